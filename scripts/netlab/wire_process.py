# SPDX-License-Identifier: Apache-2.0
"""The process that carries the packets of one poor link; poor_link.py starts and controls it.

usage: python3 -m netlab.wire_process PORT UP_DEVICE DOWN_DEVICE MARK whole|split

Standard input is a listening socket. Each connection brings a shape, or nothing to end the process.
"""
import collections
import contextlib
import math
import random
import select
import socket
import struct
import sys
import time

from . import wire

ALL_PROTOCOLS = 3
SOL_PACKET, PACKET_VNET_HDR, PACKET_IGNORE_OUTGOING = 263, 15, 23
SO_RCVBUFFORCE, SO_TIMESTAMPNS = 33, 35
TIMESPEC = struct.Struct("ll")
BUFFER_BYTES = 8 << 20
FRAME_BYTES_MAX = 65 << 10
FRAMES_PER_TURN = 64


class Direction:
    def __init__(self, name: str, source: str, target: str, mark: int, whole: bool) -> None:
        self.name = name
        self.wire = wire.Wire(wire.Shape(), random.Random())
        self._target = (target, 0)
        self._under_way: collections.deque[tuple[float, bytes]] = collections.deque()
        self.socket = socket.socket(socket.AF_PACKET, socket.SOCK_RAW | socket.SOCK_NONBLOCK)
        self.socket.setsockopt(SOL_PACKET, PACKET_IGNORE_OUTGOING, 1)
        self.socket.setsockopt(SOL_PACKET, PACKET_VNET_HDR, whole)
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_MARK, mark)
        # With the kernel's timestamps, a busy machine delays packets but does not drop more.
        self.socket.setsockopt(socket.SOL_SOCKET, SO_TIMESTAMPNS, 1)
        try:
            self.socket.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, BUFFER_BYTES)
        except PermissionError:
            self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, BUFFER_BYTES)
        self.socket.bind((source, ALL_PROTOCOLS))

    def receive(self) -> None:
        epoch = time.time() - time.monotonic()
        with contextlib.suppress(BlockingIOError):
            for _ in range(FRAMES_PER_TURN):
                frame, control, _, _ = self.socket.recvmsg(FRAME_BYTES_MAX, 64)
                seconds, nanoseconds = TIMESPEC.unpack(control[0][2])
                arrival = self.wire.arrival(seconds - epoch + nanoseconds / 1e9, len(frame))
                if arrival is not None:
                    self._under_way.append((arrival, frame))

    def deliver(self, now: float) -> float:
        """Sends what is due, and returns when the next frame is."""
        while self._under_way and self._under_way[0][0] <= now:
            with contextlib.suppress(OSError):  # the port is down, or its MTU is too small
                self.socket.sendto(self._under_way.popleft()[1], self._target)
        return self._under_way[0][0] if self._under_way else math.inf


def obey(listener: socket.socket, directions: list[Direction]) -> None:
    with listener.accept()[0] as connection:
        text = connection.recv(4096).decode()
        shape = wire.parse(text)
        for direction in directions:
            direction.wire.shape = shape if shape.only in ("", direction.name) else wire.Shape()
            if not text:
                direction.receive()
                direction.deliver(math.inf)
        if not text:
            listener.close()
        connection.send(b"ok")


def main(port: str, up: str, down: str, mark: str, batches: str) -> None:
    listener = socket.socket(fileno=0)
    directions = [Direction("up", up, up, int(mark), batches == "whole"),
                  Direction("down", down, port, int(mark), batches == "whole")]
    sockets = [listener, *(direction.socket for direction in directions)]
    while listener.fileno() >= 0:
        due = min([direction.deliver(time.monotonic()) for direction in directions])
        wait = None if due == math.inf else max(due - time.monotonic(), 0)
        ready = select.select(sockets, [], [], wait)[0]
        for direction in directions:
            if direction.socket in ready:
                direction.receive()
        if listener in ready:
            obey(listener, directions)


if __name__ == "__main__":
    main(*sys.argv[1:])
