#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Joins two interfaces by a slow, lossy wire, for kernels without netem. Runs until its standard
input is closed. usage: delay_line.py INTERFACE INTERFACE ONE_WAY_SECONDS LOSS"""
import collections
import contextlib
import random
import select
import socket
import sys
import time

ALL_PROTOCOLS = 3
SOL_PACKET, PACKET_VNET_HDR, PACKET_IGNORE_OUTGOING = 263, 15, 23


def opened(interface: str) -> socket.socket:
    end = socket.socket(socket.AF_PACKET, socket.SOCK_RAW)
    # With the virtio header a frame keeps its offloads: veth leaves checksums uncomputed.
    end.setsockopt(SOL_PACKET, PACKET_VNET_HDR, 1)
    end.setsockopt(SOL_PACKET, PACKET_IGNORE_OUTGOING, 1)
    end.bind((interface, ALL_PROTOCOLS))
    return end


def carry(left: socket.socket, right: socket.socket, delay: float, loss: float) -> None:
    other = {left: right, right: left}
    wire: collections.deque[tuple[float, socket.socket, bytes]] = collections.deque()
    dice = random.Random(1)
    while True:
        wait = max(wire[0][0] - time.monotonic(), 0) if wire else None
        for end in select.select([left, right, sys.stdin], [], [], wait)[0]:
            if not isinstance(end, socket.socket):
                return
            with contextlib.suppress(OSError):  # an offload that the header cannot express
                frame = end.recv(1 << 17)
                if dice.random() >= loss:
                    wire.append((time.monotonic() + delay, other[end], frame))
        while wire and wire[0][0] <= time.monotonic():
            _, end, frame = wire.popleft()
            with contextlib.suppress(OSError):
                end.send(frame)


if __name__ == "__main__":
    carry(opened(sys.argv[1]), opened(sys.argv[2]), float(sys.argv[3]), float(sys.argv[4]))
