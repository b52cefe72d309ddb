# SPDX-License-Identifier: Apache-2.0
"""A DNS client that sees each answer as it is, and servers that answer as a test wants. They share
no code with the product."""
import collections
import contextlib
import os
import socket
import struct
import threading
import time

from harness import netns

TYPES = {"A": 1, "SOA": 6, "PTR": 12, "AAAA": 28}
NAMES = {number: name for name, number in TYPES.items()}
SO_RCVBUFFORCE = 33
RCODES = {0: "NOERROR", 2: "SERVFAIL", 3: "NXDOMAIN", 5: "REFUSED"}


def _wire(name):
    labels = [label.encode() for label in name.rstrip(".").split(".") if label]
    return b"".join(bytes([len(label)]) + label for label in labels) + b"\0"


def _read_name(message, at):
    """(text, where it ends); a pointer stands for the rest of a name."""
    text, end = "", None
    while size := message[at]:
        if size >= 0xC0:
            end = end or at + 2
            at = struct.unpack_from(">H", message, at)[0] & 0x3FFF
            continue
        text += message[at + 1:at + 1 + size].decode() + "."
        at += 1 + size
    return text or ".", end or at + 1


class Answer:
    """`records` are (section, owner, type, ttl, value); section 0 has answers, 1 authority."""

    def __init__(self, message):
        self.size = len(message)
        flags, questions, *counts = struct.unpack_from(">HHHHH", message, 2)
        self.flags = {name for name, bit in (("qr", 15), ("aa", 10), ("tc", 9), ("rd", 8),
                                             ("ra", 7)) if flags >> bit & 1}
        self.rcode = RCODES.get(flags & 15, flags & 15)
        at = 12
        for _ in range(questions):
            at = _read_name(message, at)[1] + 4
        self.records = []
        for section, count in enumerate(counts):
            for _ in range(count):
                owner, at = _read_name(message, at)
                kind, _, ttl, size = struct.unpack_from(">HHIH", message, at)
                at += 10
                value = message[at:at + size].hex()
                if kind == TYPES["A"]:
                    value = socket.inet_ntoa(message[at:at + 4])
                elif kind == TYPES["AAAA"]:
                    value = socket.inet_ntop(socket.AF_INET6, message[at:at + 16])
                elif kind == TYPES["PTR"]:
                    value = _read_name(message, at)[0]
                self.records.append((section, owner, NAMES.get(kind, kind), ttl, value))
                at += size

    def values(self):
        return [value for section, _, _, _, value in self.records if section == 0]

    def authority(self):
        return [kind for section, _, kind, _, _ in self.records if section == 1]


def question(name, kind="A"):
    return (os.urandom(2) + struct.pack(">HHHHH", 0x0100, 1, 0, 0, 0) + _wire(name)
            + struct.pack(">HH", TYPES[kind], 1))


def ask(ns, server, name, kind="A", tcp=False, seconds=3):
    """Asks from within a namespace; None: nobody has answered in time."""
    def work():
        family = socket.AF_INET6 if ":" in server else socket.AF_INET
        made = socket.socket(family, socket.SOCK_STREAM if tcp else socket.SOCK_DGRAM)
        with made, contextlib.suppress(TimeoutError, ConnectionError):
            made.settimeout(seconds)
            made.connect((server, 53))
            asked = question(name, kind)
            made.sendall((struct.pack(">H", len(asked)) if tcp else b"") + asked)
            if not tcp:
                return Answer(made.recv(65536))
            with made.makefile("rb") as stream:
                return Answer(stream.read(struct.unpack(">H", stream.read(2))[0]))
        return None
    return netns.inside(ns, work)


def reverse(address):
    return ".".join(reversed(address.split("."))) + ".in-addr.arpa."


@contextlib.contextmanager
def serving(ns, address, value):
    """A server in a namespace whose every answer is `value`; None: it never answers. Counts what it
    is asked."""
    made = netns.inside(ns, lambda: socket.socket(socket.AF_INET, socket.SOCK_DGRAM))
    netns.inside(ns, lambda: made.bind((address, 53)))
    asked = []

    def work():
        with contextlib.suppress(OSError):
            while True:
                message, client = made.recvfrom(4096)
                if not message:
                    return
                asked.append(message)
                if value is None:
                    continue
                record = b"\xc0\x0c" + struct.pack(">HHIH", 1, 1, 60, 4) + socket.inet_aton(value)
                made.sendto(message[:2] + b"\x81\x80\0\x01\0\x01\0\0\0\0" + message[12:] + record,
                            client)

    thread = threading.Thread(target=work, daemon=True)
    thread.start()
    try:
        yield asked
    finally:
        with made:
            netns.inside(ns, lambda: socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
                         .sendto(b"", (address, 53)))
            thread.join(5)


@contextlib.contextmanager
def site(ns, address, names, delay=0.0, rcode=3):
    """A server that knows `names`, name → IPv4 address, and says `rcode` to others after `delay`
    seconds. "*" stands for any first label. Yields the names that it is asked for."""
    made = netns.inside(ns, lambda: socket.socket(socket.AF_INET, socket.SOCK_DGRAM))
    made.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 8 << 20)
    made.bind((address, 53))
    asked, due, over = [], collections.deque(), threading.Event()

    def answer(message):
        name, end = _read_name(message, 12)
        asked.append(name := name.rstrip(".").lower())
        value = names.get(name) or names.get("*." + name.partition(".")[2])
        record = b""
        if value and message[end + 1] == TYPES["A"]:
            record = b"\xc0\x0c" + struct.pack(">HHIH", 1, 1, 60, 4) + socket.inet_aton(value)
        flags = 0x8180 | (0 if value else rcode)
        return (message[:2] + struct.pack(">5H", flags, 1, bool(record), 0, 0)
                + message[12:end + 4] + record)

    def work():
        while not over.is_set():
            made.settimeout(max(due[0][0] - time.monotonic(), 0.001) if due else 0.1)
            with contextlib.suppress(OSError):
                message, client = made.recvfrom(4096)
                due.append((time.monotonic() + delay, answer(message), client))
            while due and due[0][0] <= time.monotonic():
                with contextlib.suppress(OSError):
                    made.sendto(*due.popleft()[1:])

    thread = threading.Thread(target=work, daemon=True)
    thread.start()
    try:
        yield asked
    finally:
        over.set()
        thread.join(5)
        made.close()


def ask_many(ns, server, names, seconds=10):
    """Sends all queries at once, and none again; returns the answers that have come."""
    with netns.inside(ns, lambda: socket.socket(socket.AF_INET, socket.SOCK_DGRAM)) as made:
        made.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 8 << 20)
        made.settimeout(seconds)
        made.connect((server, 53))
        for name, kind in names:
            made.send(question(name, kind))
        answers = []
        with contextlib.suppress(TimeoutError):
            while len(answers) < len(names):
                answers.append(Answer(made.recv(65536)))
        return answers
