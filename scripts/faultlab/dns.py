# SPDX-License-Identifier: Apache-2.0
"""DNS messages for A records (RFC 1035), as far as the probes need them. Pure."""
import ipaddress
import struct

from .model import OUTSIDE_NAME

HEADER = struct.Struct("!6H")
A_RECORD = b"\0\1\0\1"
NXDOMAIN = 3


def _encoded(name: str) -> bytes:
    return b"".join(bytes([len(label)]) + label.encode() for label in name.split(".")) + b"\0"


def query(name: str) -> bytes:
    return HEADER.pack(7, 0x0100, 1, 0, 0, 0) + _encoded(name) + A_RECORD


def reply(asked: bytes, address: str) -> bytes:
    """Of the server on the internet, which knows one name."""
    question = asked[HEADER.size:asked.index(b"\0", HEADER.size) + 5]
    is_known = question.lower() == _encoded(OUTSIDE_NAME) + A_RECORD
    header = HEADER.pack(0, 0x8180 | (0 if is_known else NXDOMAIN), 1, is_known, 0, 0)
    record = b"\xc0\x0c" + A_RECORD + b"\0\0\0\0\0\4" + ipaddress.IPv4Address(address).packed
    return asked[:2] + header[2:] + question + record * is_known


def addresses(message: bytes) -> frozenset[str]:
    """Raises OSError if the server reports a failure."""
    _, flags, _, count, _, _ = HEADER.unpack_from(message)
    if flags & 0xf not in (0, NXDOMAIN):
        raise OSError(f"DNS error {flags & 0xf}")
    at, found = _after_name(message, HEADER.size) + 4, set()
    for _ in range(count):
        at = _after_name(message, at)
        kind, _, _, size = struct.unpack_from("!HHIH", message, at)
        at += 10 + size
        if kind == 1:
            found.add(str(ipaddress.IPv4Address(message[at - size:at])))
    return frozenset(found)


def _after_name(message: bytes, at: int) -> int:
    while 0 < message[at] < 0xc0:
        at += message[at] + 1
    return at + (2 if message[at] else 1)
