# SPDX-License-Identifier: Apache-2.0
"""Traffic from inside containers, through sockets, since starting a program would take longer than
what is measured."""
import collections
import contextlib
import select
import socket
import struct
import threading
import time
from collections.abc import Callable, Iterator

from netlab import netns

BROADCAST = b"\xff" * 6
EXPERIMENTAL_ETHERTYPE = 0x88b5
SO_RCVBUFFORCE = 33


def open_socket(namespace: str, family: int, kind: int, protocol: int = 0) -> socket.socket:
    opened: socket.socket = netns.inside(namespace, lambda: socket.socket(family, kind, protocol))
    return opened


def packet_socket(namespace: str, ethertype: int = 0, device: str = "eth0") -> socket.socket:
    def open_and_bind() -> socket.socket:
        raw = socket.socket(socket.AF_PACKET, socket.SOCK_RAW)
        raw.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 64 << 20)
        raw.bind((device, ethertype))
        return raw
    opened: socket.socket = netns.inside(namespace, open_and_bind)
    return opened


def ping_ms(namespace: str, address: str) -> float | None:
    """Time until the first reply, with a request every 250 ms for 5 s."""
    with open_socket(namespace, socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_ICMP) as raw:
        raw.connect((address, 0))
        start = time.monotonic()
        for number in range(20):
            with contextlib.suppress(OSError):  # the address could not be resolved yet
                raw.send(struct.pack("!BBHHH", 8, 0, 0xf7ff - number, 0, number))
                if select.select([raw], [], [], 0.25)[0] and raw.recv(100)[20] == 0:
                    return (time.monotonic() - start) * 1000
    return None


def send_padded_arp(namespace: str, sender: str, target: str) -> None:
    with packet_socket(namespace) as raw:
        mac = raw.getsockname()[4]
        request = (BROADCAST + mac + bytes.fromhex("0806 0001 0800 06 04 0001") + mac
                   + socket.inet_aton(sender) + bytes(6) + socket.inet_aton(target))
        raw.send(request.ljust(120, b"\0"))


@contextlib.contextmanager
def repeating(interval: float, send: Callable[[int], object]) -> Iterator[None]:
    """Calls send(0), send(1) and so on in the background."""
    done = threading.Event()

    def run() -> None:
        number = 0
        while not done.wait(interval):
            with contextlib.suppress(OSError):  # the kernel's queues are full
                send(number)
            number += 1

    thread = threading.Thread(target=run)
    thread.start()
    try:
        yield
    finally:
        done.set()
        thread.join()


@contextlib.contextmanager
def counted_broadcasts(senders: list[str], receivers: list[str]) -> Iterator[list[int]]:
    """Each sender broadcasts five numbered frames a second. After the block, the list holds the
    number of copies of each frame that each receiver got."""
    copies: list[int] = []
    with contextlib.ExitStack() as stack:
        sending = [stack.enter_context(packet_socket(namespace)) for namespace in senders]
        receiving = [stack.enter_context(packet_socket(namespace, EXPERIMENTAL_ETHERTYPE))
                     for namespace in receivers]

        def send(number: int) -> None:
            for raw in sending:
                raw.send(BROADCAST + raw.getsockname()[4]
                         + struct.pack("!HI", EXPERIMENTAL_ETHERTYPE, number))
        with repeating(0.2, send):
            yield copies
        for raw in receiving:
            frames: collections.Counter[bytes] = collections.Counter()
            with contextlib.suppress(BlockingIOError):
                for _ in range(1_000_000):
                    frames[raw.recv(18, socket.MSG_DONTWAIT)] += 1
            copies.extend(frames.values())
