# SPDX-License-Identifier: Apache-2.0
"""Fills the calling namespace's conntrack table by netlink, which is faster than real traffic."""
import errno
import itertools
import os
import socket
import struct

NETLINK_NETFILTER = 12
NEW, DELETE = 0x100, 0x102
REQUEST, ACK, CREATE, NESTED = 1, 4, 0x400, 0x8000
ORIGINAL, REPLY, STATUS, TIMEOUT, MARK, MARK_MASK = 1, 2, 3, 7, 8, 21
ESTABLISHED = 0b1110  # replied, assured and confirmed, so the kernel does not evict it
OUR_MARK = 0x40000000
BATCH = 100
_clients = itertools.count(0x7f010000)


def fill():
    """Adds entries until the kernel refuses one."""
    placeholder, server = b"ADDR", socket.inet_aton("127.0.0.1")
    entry = (_tuple(ORIGINAL, placeholder, server) + _tuple(REPLY, server, placeholder)
             + _number(STATUS, ESTABLISHED) + _number(TIMEOUT, 900) + _number(MARK, OUR_MARK))
    batch = [*[_message(NEW, CREATE, entry)] * (BATCH - 1), _message(NEW, CREATE | ACK, entry)]
    try:
        for _ in range(10_000):
            _send(b"".join(one.replace(placeholder, next(_clients).to_bytes(4, "big"))
                           for one in batch))
    except OSError as error:
        if error.errno != errno.ENOMEM:
            raise


def release():
    """Removes the entries of fill()."""
    _send(_message(DELETE, ACK, _number(MARK, OUR_MARK) + _number(MARK_MASK, OUR_MARK)))


def _attribute(kind, value):
    return struct.pack("HH", 4 + len(value), kind) + value + bytes(-len(value) % 4)


def _number(kind, value):
    return _attribute(kind, value.to_bytes(4, "big"))


def _nested(kind, *values):
    return _attribute(kind | NESTED, b"".join(itertools.starmap(_attribute, enumerate(values, 1))))


def _tuple(kind, source, target):
    port = struct.pack("!H", 9)
    return _attribute(kind | NESTED, _nested(1, source, target)
                      + _nested(2, bytes([socket.IPPROTO_UDP]), port, port))


def _message(kind, flags, body):
    return struct.pack("IHH8xB3x", 20 + len(body), kind, REQUEST | flags, socket.AF_INET) + body


def _send(messages):
    with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, NETLINK_NETFILTER) as kernel:
        kernel.send(messages)
        if code := -struct.unpack_from("i", kernel.recv(4096), 16)[0]:
            raise OSError(code, os.strerror(code))
