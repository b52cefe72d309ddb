# SPDX-License-Identifier: Apache-2.0
"""The servers of one endpoint: they echo each probe, and tell from which address it came."""
import asyncio
import collections
import contextlib
import ctypes
import dataclasses
import os
import socket
import struct
import time
from collections.abc import Callable, Coroutine
from typing import Any

from netlab import netns

from . import dns, eavesdropping
from .network import FILLER
from .selection import BROADCAST_PORT, OTHER_PORT, PORT

# The probe's number, when this message was sent, and what the server is to do.
HEADER = struct.Struct("!Idc")
ECHO, SHORT_BULK, BULK, LONG_BULK, STREAM = b"e", b"p", b"b", b"l", b"s"
# Only the longest one opens TCP's window far enough for BIG TCP packets.
BULK_BYTES = {SHORT_BULK: 10_000, BULK: 100_000, LONG_BULK: 500_000}
COPIES_MAX = 2
TICK_SECONDS = 0.5
IP_MTU_DISCOVER, IP_PMTUDISC_DONT = 10, 0
_libc = ctypes.CDLL(None, use_errno=True)


@dataclasses.dataclass(frozen=True)
class Place:
    """Where an endpoint is, and how it sends."""
    name: str
    ns: str
    addresses: tuple[str, ...]  # IPv4 first
    mtu: int = 1500
    dns_server: str = ""  # that it asks
    serves_dns: str = ""
    decoys: tuple[str, ...] = ()  # others' addresses, at which it takes note of stray packets
    serial: int = 0  # a new container may have the place of an old one


@dataclasses.dataclass(frozen=True)
class Sighting:
    number: int
    source: str
    sent: float
    at: float
    is_stray: bool = False
    copies: int = 1  # of one broadcast; reported only when they exceed a maximum
    receiver: str = ""
    read_in: str = ""  # where a host has read it, whether or not it was the target


class Endpoint:
    """All of it runs on the prober's thread."""

    def __init__(self, place: Place, report: Callable[[Sighting], None]) -> None:
        self.place, self._report = place, report
        self._ns = os.open(netns.path(place.ns), os.O_RDONLY | os.O_CLOEXEC)
        self._tasks: set[asyncio.Task[None]] = set()
        for address in place.addresses:
            for port in (PORT, OTHER_PORT):
                self.spawn(self._echo(self._bound(socket.SOCK_DGRAM, address, port), False))
            self.spawn(self._accept(self._bound(socket.SOCK_STREAM, address, PORT)))
        if place.name.startswith("h") and place.addresses:  # its transparent proxy
            self.spawn(self._accept(self._bound(socket.SOCK_STREAM, "127.0.0.1", PORT)))
            self.spawn(self._eavesdrop())
        if place.name.startswith("c"):
            self.spawn(self._count_copies(self._bound(socket.SOCK_DGRAM, "", BROADCAST_PORT)))
        for address in place.decoys:
            self.spawn(self._echo(self._bound(socket.SOCK_DGRAM, address, PORT), True))
        if place.serves_dns:
            self.spawn(self._resolve(self._bound(socket.SOCK_DGRAM, place.serves_dns, 53)))

    async def close(self) -> None:
        await asyncio.sleep(0)  # a task that has not begun would not close its socket
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)
        os.close(self._ns)

    def spawn(self, work: Coroutine[None, None, None]) -> None:
        task = asyncio.create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    def _enter(self) -> None:
        """A socket stays in the namespace in which its thread was when it was made."""
        if _libc.setns(self._ns, netns.CLONE_NEWNET) != 0:
            raise netns.LabError(f"cannot enter {self.place.ns}")

    def open(self, kind: int, ipv6: bool) -> socket.socket:
        self._enter()
        made = socket.socket(socket.AF_INET6 if ipv6 else socket.AF_INET, kind)
        made.setblocking(False)
        if kind == socket.SOCK_STREAM:
            made.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        elif self.place.name.startswith("lan"):
            # No network can help a UDP sender that forbids fragments and ignores ICMP.
            made.setsockopt(socket.SOL_IP, IP_MTU_DISCOVER, IP_PMTUDISC_DONT)
        return made

    def _bound(self, kind: int, address: str, port: int) -> socket.socket:
        made = self.open(kind, ":" in address)
        made.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        made.setsockopt(socket.SOL_IP, socket.IP_TRANSPARENT, 1)  # also before it has the address
        made.bind((address, port))
        return made

    def _note(self, message: bytes, source: str, is_stray: bool = False) -> bytes:
        number, sent, action = HEADER.unpack_from(message)
        self._report(Sighting(number, source, sent, time.monotonic(), is_stray,
                              receiver=self.place.name))
        return bytes(action)

    async def _echo(self, server: socket.socket, is_decoy: bool) -> None:
        with server:
            while True:
                with contextlib.suppress(OSError, struct.error):
                    message, sender = await _next_datagram(server)
                    self._note(message, sender[0], is_decoy)
                    if not is_decoy:
                        server.sendto(message, sender)

    async def _eavesdrop(self) -> None:
        self._enter()
        with eavesdropping.open_capture() as capture:
            while True:
                await asyncio.sleep(TICK_SECONDS)
                for number, sent in eavesdropping.on_bridge(capture):
                    self._report(Sighting(number, "", sent, sent, receiver=self.place.name,
                                          read_in="a capture on its bridge"))

    async def _count_copies(self, server: socket.socket) -> None:
        """A broadcast ends with the name of the container that is to answer."""
        copies = collections.Counter[bytes]()
        with server:
            while True:
                with contextlib.suppress(OSError, struct.error):
                    message, sender = await _next_datagram(server)
                    copies[message] += 1
                    if copies[message] - 1 == COPIES_MAX:
                        number, sent, _ = HEADER.unpack_from(message)
                        self._report(Sighting(number, sender[0], sent, sent,
                                              copies=copies[message]))
                    elif copies[message] == 1 and message[HEADER.size:] == self.place.name.encode():
                        self._note(message, sender[0])
                        server.sendto(message, sender)

    async def _resolve(self, server: socket.socket) -> None:
        with server:
            while True:
                with contextlib.suppress(OSError, ValueError):
                    query, sender = await _next_datagram(server)
                    server.sendto(dns.reply(query, self.place.addresses[0]), sender)

    async def _accept(self, server: socket.socket) -> None:
        with server:
            server.listen(128)
            while True:
                with contextlib.suppress(OSError):
                    connection, sender = await asyncio.get_running_loop().sock_accept(server)
                    self.spawn(self._serve(connection, sender[0]))

    async def _serve(self, connection: socket.socket, source: str) -> None:
        loop = asyncio.get_running_loop()
        with connection, contextlib.suppress(OSError):
            while True:
                message = await receive(connection, HEADER.size)
                action = self._note(message, source)
                if action in BULK_BYTES:
                    message = await receive(connection, BULK_BYTES[action])
                await loop.sock_sendall(connection, message)
                while action == STREAM:
                    await asyncio.sleep(TICK_SECONDS)
                    await loop.sock_sendall(connection, HEADER.pack(0, time.monotonic(), STREAM))


async def _next_datagram(server: socket.socket) -> Any:
    """The message and its sender, which mypy 1.0 takes for bytes alone."""
    return await asyncio.get_running_loop().sock_recvfrom(server, 2000)


async def receive(connection: socket.socket, size: int) -> bytes:
    data = bytearray()
    while len(data) < size:
        part = await asyncio.get_running_loop().sock_recv(connection, size - len(data))
        if not part:
            raise ConnectionResetError("the connection was closed")
        data += part
    return bytes(data)


def message_of(number: int, action: bytes) -> bytes:
    return HEADER.pack(number, time.monotonic(), action)


def filled(number: int, size: int) -> bytes:
    """The canary is last, where smaller packets do not overwrite it in a buffer."""
    return eavesdropping.canary(number, time.monotonic()).rjust(size, FILLER)
