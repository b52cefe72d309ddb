# SPDX-License-Identifier: Apache-2.0
"""Measures when a connection stops and resumes, without polling.

Each packet carries the time at which it was sent. A packet that arrives shows that the path was
open at that time or later, and a lost one that it was closed, however late a busy machine lets the
test look at it."""
import contextlib
import socket
import struct
import threading
import time

from harness import netns

INTERVAL_SECONDS = 0.01
STAMP = struct.Struct("d")


class Stream:
    """Sends from one connected socket to another, TCP or UDP, for the time of a `with` block.
    All times are those of time.monotonic() at the sender."""

    def __init__(self, sender, receiver):
        self.sent = []
        self.arrived = {}  # the source address that the receiver saw, by time; None for TCP
        self._sender, self._receiver = sender, receiver
        self._over = threading.Event()
        self._threads = [threading.Thread(target=work, daemon=True)
                         for work in (self._send, self._receive)]

    @classmethod
    def udp(cls, source_ns, target_ns, address, port):
        sender, receiver = (netns.inside(ns, lambda: socket.socket(type=socket.SOCK_DGRAM))
                            for ns in (source_ns, target_ns))
        receiver.bind(("", port))
        sender.connect((address, port))
        return cls(sender, receiver)

    def __enter__(self):
        for end in (self._sender, self._receiver):
            end.settimeout(0.2)
        for thread in self._threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self._over.set()
        for thread in self._threads:
            thread.join()
        self._sender.close()
        self._receiver.close()

    def last_arrived(self):
        return max(self.arrived.copy(), default=0.0)

    def passes_after(self, moment, seconds=20):
        """Waits until something arrives that was sent after `moment`."""
        end = max(moment, time.monotonic()) + seconds
        while self.last_arrived() <= moment and time.monotonic() < end:
            time.sleep(INTERVAL_SECONDS)
        return self.last_arrived() > moment

    def lost(self, start, end):
        """Of what was sent between these times."""
        return [at for at in self.sent if start <= at <= end and at not in self.arrived]

    def _send(self):
        while not self._over.wait(INTERVAL_SECONDS):
            now = time.monotonic()
            self.sent.append(now)
            with contextlib.suppress(OSError):  # a rejected packet counts as lost
                self._sender.send(STAMP.pack(now))

    def _receive(self):
        pending = b""
        while not self._over.is_set():
            try:
                data, source = self._receiver.recvfrom(STAMP.size - len(pending))
            except TimeoutError:
                continue
            except ConnectionError:
                return
            if not data:
                return
            pending += data
            if len(pending) == STAMP.size:
                self.arrived[STAMP.unpack(pending)[0]] = source and source[0]
                pending = b""
