# SPDX-License-Identifier: Apache-2.0
"""Passive eavesdropping on a lab's host: which probes can be read on its bridge, or in the memory
of its weaver. Probes carry a canary that names them."""
import contextlib
import ctypes
import mmap
import os
import re
import socket
import struct
import zlib
from collections.abc import Iterator

from .selection import OTHER_PORT, PORT

_MAGIC = b"<canary>"
_IDENTITY = struct.Struct("!Id")  # the probe's number, and when it was sent
_CANARY = re.compile(rb"%s(.{%d})(.{4})" % (_MAGIC, _IDENTITY.size), re.DOTALL)
_ETH_P_ALL, _ETH_P_IP, _SO_ATTACH_FILTER = 3, 0x800, 26
_SKF_AD_PROTOCOL, _SKF_AD_PKTTYPE = 0xfffff000, 0xfffff004
# Classic BPF: code, jump if true, jump if false, operand. Offsets count from the IP header.
_INCOMING_UDP_PROBES = (
    (0x20, 0, 0, _SKF_AD_PROTOCOL), (0x15, 0, 8, _ETH_P_IP),
    (0x20, 0, 0, _SKF_AD_PKTTYPE), (0x15, 6, 0, socket.PACKET_OUTGOING),
    (0x30, 0, 0, 9), (0x15, 0, 4, socket.IPPROTO_UDP),
    (0x28, 0, 0, 22), (0x15, 1, 0, PORT), (0x15, 0, 1, OTHER_PORT),
    (0x06, 0, 0, 2000),  # accept
    (0x06, 0, 0, 0))  # drop
# In the last byte of a page's entry in /proc/PID/pagemap, the highest bit says that it is resident.
_RESIDENT_PAGES = re.compile(rb"[\x80-\xff]{1,256}")
Reading = tuple[int, float]


def canary(number: int, sent: float) -> bytes:
    """The checksum keeps one that is partly overwritten from naming another probe."""
    identity = _IDENTITY.pack(number, sent)
    return _MAGIC + identity + zlib.crc32(identity).to_bytes(4, "big")


def canaries_in(data: bytes) -> Iterator[Reading]:
    for identity, checksum in {*_CANARY.findall(data)}:
        if zlib.crc32(identity).to_bytes(4, "big") == checksum:
            number, sent = _IDENTITY.unpack(identity)
            yield number, sent


def open_capture() -> socket.socket:
    """In this thread's namespace. It is bound to no device, since weaver may recreate its own."""
    capture = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, socket.htons(_ETH_P_ALL))
    program = ctypes.create_string_buffer(
        b"".join(struct.pack("HBBI", *instruction) for instruction in _INCOMING_UDP_PROBES))
    capture.setsockopt(socket.SOL_SOCKET, _SO_ATTACH_FILTER,
                       struct.pack("HP", len(_INCOMING_UDP_PROBES), ctypes.addressof(program)))
    capture.setblocking(False)
    return capture


def on_bridge(capture: socket.socket) -> set[Reading]:
    """Since the previous call."""
    packets = []
    with contextlib.suppress(OSError):
        while True:
            packet, (device, *_) = capture.recvfrom(2000)
            if device.startswith("vethwe-"):
                packets.append(packet)
    return {*canaries_in(b"".join(packets))}


def in_memory(process: str) -> set[Reading]:
    """`process` is a directory such as /proc/7. A relay decrypts each link's layer, so what has no
    end-to-end encryption stays in its buffers."""
    found: set[Reading] = set()
    with contextlib.suppress(FileNotFoundError, ProcessLookupError), \
            open(f"{process}/maps", "rb") as maps, open(f"{process}/pagemap", "rb") as pages, \
            open(f"{process}/mem", "rb") as memory:
        for area in re.findall(rb"^(\w+)-(\w+) rw", maps.read(), re.MULTILINE):
            first, end = (int(address, 16) // mmap.PAGESIZE for address in area)
            # A sanitizer's shadow memory has terabytes.
            flags = os.pread(pages.fileno(), 8 * min(end - first, 1 << 16), 8 * first)[7::8]
            for run in _RESIDENT_PAGES.finditer(flags):
                with contextlib.suppress(OSError):  # unmapped meanwhile
                    found.update(canaries_in(os.pread(memory.fileno(), len(run[0]) * mmap.PAGESIZE,
                                                      (first + run.start()) * mmap.PAGESIZE)))
    return found
