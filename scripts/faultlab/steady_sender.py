# SPDX-License-Identifier: Apache-2.0
"""Sends UDP at a steady rate. As a thread, it would keep taking the interpreter from the prober.

usage: python3 steady_sender.py ADDRESS BYTES_PER_SECOND SECONDS"""
import contextlib
import socket
import sys
import time

DATAGRAM_BYTES = 1200
DISCARD_PORT = 9
IP_MTU_DISCOVER, IP_PMTUDISC_DONT = 10, 0


def send(address: str, bytes_per_second: float, seconds: float) -> None:
    with socket.socket(type=socket.SOCK_DGRAM | socket.SOCK_NONBLOCK) as sender:
        sender.setsockopt(socket.SOL_IP, IP_MTU_DISCOVER, IP_PMTUDISC_DONT)
        begin, sent = time.monotonic(), 0
        while (elapsed := time.monotonic() - begin) < seconds:
            time.sleep(max(0, sent / bytes_per_second - elapsed))
            with contextlib.suppress(BlockingIOError):
                sender.sendto(bytes(DATAGRAM_BYTES), (address, DISCARD_PORT))
            sent += DATAGRAM_BYTES


if __name__ == "__main__":
    send(sys.argv[1], float(sys.argv[2]), float(sys.argv[3]))
