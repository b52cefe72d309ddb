# SPDX-License-Identifier: Apache-2.0
"""Sends all probes again and again from one thread, and queues what became of them."""
import asyncio
import collections
import contextlib
import dataclasses
import errno
import itertools
import queue
import random
import socket
import threading
import time
from collections.abc import Callable, Collection, Iterator, Mapping

from . import dns, endpoint
from .endpoint import (BULK, BULK_BYTES, ECHO, HEADER, LONG_BULK, SHORT_BULK, STREAM, TICK_SECONDS,
                       Endpoint, Place)
from .findings import STALL_SECONDS, Interval
from .model import OUTSIDE_NAME, Probe
from .selection import PORT
from .software import PROXIED_SERVER

INTERVAL_SECONDS = 2.0
TIMEOUT_SECONDS = 2.0
BULK_PER_SECOND = 10  # in all, which leaves most of a core to the daemons
LONG_BULK_SHARE = 0.1
BLOCK_BYTES = 1000  # a transfer's blocks are numbered, so that a misplaced one shows
DATAGRAM_TRIES = 3
CORRUPTED = "the data came back changed"
FIRST_FIXED_PORT = 61000  # as high as real clients' ports, but beyond those that the kernel picks
# All senders to one address take them in turn, since masquerading gives several the same source: a
# port that was used lately would make a new datagram part of a flow that conntrack remembers.
SOURCE_PORTS = range(10000, 20000)


@dataclasses.dataclass(frozen=True)
class Attempt:
    probe: Probe
    begin: float
    end: float
    error: str  # empty if it succeeded
    opened: float | None = None  # when a lasting flow first worked
    addresses: frozenset[str] = frozenset()  # in a DNS answer


@dataclasses.dataclass(frozen=True)
class Arrival:
    probe: Probe
    sighting: endpoint.Sighting


class Prober:
    def __init__(self, may_reopen: Callable[[Probe, float], bool],
                 is_slow: Callable[[Probe], bool]) -> None:
        """`may_reopen`: whether a failing flow that has worked since a time may start again.
        `is_slow`: whether a probe may cross a link that only carries a short transfer in time."""
        self.results: queue.SimpleQueue[Attempt | Arrival] = queue.SimpleQueue()
        self.longest_stall = 0.0
        self.stalls: list[Interval] = []
        self._may_reopen, self._is_slow = may_reopen, is_slow
        self._numbers: dict[Probe, int] = {}
        self._probes: list[Probe] = []
        self._endpoints: dict[str, Endpoint] = {}
        self._running: dict[tuple[Probe, Place, str, int], asyncio.Task[None]] = {}
        self._ports: dict[str, Iterator[int]] = collections.defaultdict(
            lambda: itertools.cycle(SOURCE_PORTS))
        self._bulk_interval = INTERVAL_SECONDS
        self._loop = asyncio.new_event_loop()
        self._thread = threading.Thread(target=self._loop.run_forever, daemon=True)
        self._thread.start()
        self._watch = asyncio.run_coroutine_threadsafe(self._watch_the_clock(), self._loop)

    def close(self) -> None:
        self._watch.cancel()
        self.update({}, {}, [])
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join()

    def update(self, up: Mapping[str, Place], known: Mapping[str, Place],
               probes: Collection[Probe]) -> None:
        """`up` have sockets. `known` are targets, also while their host is off."""
        asyncio.run_coroutine_threadsafe(self._update(up, known, probes), self._loop).result()

    async def _update(self, up: Mapping[str, Place], known: Mapping[str, Place],
                      probes: Collection[Probe]) -> None:
        wanted = {}
        for probe in probes:
            if probe.source in up and (address := _address(probe, up[probe.source], known)):
                serials = sum(known[name].serial for name in (probe.target, probe.forged)
                              if name in known)
                wanted[probe, up[probe.source], address, serials] = known.get(probe.forged)
        ended = [self._running.pop(key) for key in self._running.keys() - wanted.keys()]
        for task in ended:
            task.cancel()
        for task in ended:
            with contextlib.suppress(asyncio.CancelledError):
                await task  # raises what a bug in a probe has raised
        for name in [name for name, one in self._endpoints.items() if up.get(name) != one.place]:
            await self._endpoints.pop(name).close()
        for name in up.keys() - self._endpoints.keys():
            self._endpoints[name] = Endpoint(up[name], self.on_sighting)
        self._bulk_interval = max(INTERVAL_SECONDS,
                                  sum(key[0].kind == "tcp" for key in wanted) / BULK_PER_SECOND)
        for key in wanted.keys() - self._running.keys():
            probe, owner = key[0], wanted[key]
            if probe not in self._numbers:
                self._numbers[probe] = len(self._probes)
                self._probes.append(probe)
            sender = _Sender(probe, self._numbers[probe], self._endpoints[probe.source], key[2],
                             owner.addresses[0] if owner else "",
                             self._ports[key[2]], self.results.put)
            self._running[key] = asyncio.create_task(self._repeat(probe, sender))

    def on_sighting(self, sighting: endpoint.Sighting) -> None:
        self.results.put(Arrival(self._probes[sighting.number], sighting))

    async def _repeat(self, probe: Probe, sender: "_Sender") -> None:
        await asyncio.sleep(random.random())
        while True:
            if probe.lasts:
                await sender.flow(self._may_reopen)
                await asyncio.sleep(TICK_SECONDS)
                continue
            # Hosts disagree about the topology for only a second, so broadcasts are frequent.
            interval = TICK_SECONDS if probe.kind == "broadcast" else INTERVAL_SECONDS
            begin = time.monotonic()
            if await sender.attempt(self._is_slow) and probe.kind == "tcp":
                interval = self._bulk_interval
            await asyncio.sleep(begin + interval * random.uniform(0.8, 1.2) - time.monotonic())

    async def _watch_the_clock(self) -> None:
        """A transfer takes about ten turns of the loop, so it suffers from many short delays as
        from a long one."""
        while True:
            before = time.monotonic()
            for _ in range(10):
                await asyncio.sleep(0.05)
            late = time.monotonic() - before - 0.5
            self.longest_stall = max(self.longest_stall, late)
            if late >= STALL_SECONDS:
                self.stalls.append((before, time.monotonic()))


def _address(probe: Probe, source: Place, known: Mapping[str, Place]) -> str:
    """Empty if an end is missing, or lacks the family."""
    if probe.kind == "dns":
        return source.dns_server
    if probe.target not in known or probe.forged not in ("", *known):
        return ""
    if probe.source.endswith(":client"):
        return PROXIED_SERVER
    return next((address for address in known[probe.target].addresses
                 if (":" in address) == probe.ipv6), "")


class _Sender:
    def __init__(self, probe: Probe, number: int, source: Endpoint, address: str, forged: str,
                 ports: Iterator[int], report: Callable[[Attempt | Arrival], None]) -> None:
        self._probe, self._number, self._source, self._report = probe, number, source, report
        self._target = (address, 53 if probe.kind == "dns" else probe.port or PORT)
        self._forged, self._ports = forged, ports
        self._loop = asyncio.get_running_loop()

    def _open(self) -> socket.socket:
        is_tcp = self._probe.protocol == "tcp"
        return self._source.open(socket.SOCK_STREAM if is_tcp else socket.SOCK_DGRAM,
                                 self._probe.ipv6)

    async def attempt(self, is_slow: Callable[[Probe], bool]) -> bool:
        begin, error, addresses = time.monotonic(), "", frozenset[str]()
        try:
            with self._open() as client:
                async with asyncio.timeout(TIMEOUT_SECONDS):
                    if self._probe.kind == "tcp":
                        await self._bulk(client, is_slow(self._probe))
                    elif self._probe.kind == "dns":
                        addresses = await self._query(client)
                    elif self._probe.kind == "broadcast":
                        await self._broadcast(client)
                    else:
                        await self._datagram(client)
        except OSError as failure:
            error = _describe(failure)
        self._report(Attempt(self._probe, begin, time.monotonic(), error, addresses=addresses))
        return not error

    async def _bulk(self, client: socket.socket, is_slow: bool) -> None:
        action = SHORT_BULK if is_slow else LONG_BULK if random.random() < LONG_BULK_SHARE else BULK
        header = endpoint.message_of(self._number, action)
        rest = endpoint.filled(self._number, BLOCK_BYTES - 8)
        body = b"".join(b"%8d" % at + rest for at in range(0, BULK_BYTES[action], BLOCK_BYTES))
        await self._loop.sock_connect(client, self._target)
        await self._loop.sock_sendall(client, header + body)
        if await endpoint.receive(client, len(body)) != body:
            raise OSError(CORRUPTED)

    def _bind_next_port(self, client: socket.socket) -> None:
        """Skips the ports that this sender's probes of other targets are using."""
        for port in itertools.islice(self._ports, len(SOURCE_PORTS)):
            try:
                return client.bind((self._forged, port))
            except OSError as error:
                if error.errno != errno.EADDRINUSE:
                    raise

    async def _datagram(self, client: socket.socket) -> None:
        if self._forged:
            client.setsockopt(socket.SOL_IP, socket.IP_TRANSPARENT, 1)
        self._bind_next_port(client)
        size = self._source.place.mtu - (48 if self._probe.ipv6 else 28)
        message = endpoint.message_of(self._number, ECHO)
        message += endpoint.filled(self._number, size - len(message))
        if await self._exchange(client, message, message[:HEADER.size]) != message:
            raise OSError("the datagram came back changed")

    async def _broadcast(self, client: socket.socket) -> None:
        """Each is sent once, so that all copies are the mesh's."""
        client.setsockopt(socket.SOL_SOCKET, socket.SO_BROADCAST, 1)
        client.sendto(endpoint.message_of(self._number, ECHO) + self._probe.target.encode(),
                      ("255.255.255.255", self._probe.port))
        async with asyncio.timeout(TICK_SECONDS):
            await self._loop.sock_recv(client, 2000)

    async def _query(self, client: socket.socket) -> frozenset[str]:
        name = self._probe.target
        query = dns.query(name if name == OUTSIDE_NAME else f"{name}.weave.local")
        return dns.addresses(await self._exchange(client, query))

    async def _exchange(self, client: socket.socket, message: bytes, prefix: bytes = b"") -> bytes:
        """The first tries may only teach each end the path's MTU. An answer without `prefix` is a
        late one for another probe that had this port."""
        failure: OSError = TimeoutError()
        for _ in range(DATAGRAM_TRIES):
            try:
                client.sendto(message, self._target)
                async with asyncio.timeout(TIMEOUT_SECONDS / (DATAGRAM_TRIES + 0.5)):
                    while True:
                        answer = await self._loop.sock_recv(client, 2000)
                        if answer.startswith(prefix):
                            return answer
            except OSError as error:
                failure = error
        raise failure

    async def flow(self, may_reopen: Callable[[Probe, float], bool]) -> None:
        """Returns when the flow may start again. One that breaks without a reason stays broken."""
        begin = time.monotonic()
        with self._open() as client:
            try:
                if self._probe.protocol == "udp":
                    client.bind(("", FIRST_FIXED_PORT + self._number))
                async with asyncio.timeout(TIMEOUT_SECONDS):
                    if self._probe.protocol == "tcp":
                        await self._loop.sock_connect(client, self._target)
                    self._send(client)
                    await self._loop.sock_recv(client, HEADER.size)
            except OSError as failure:
                self._report(Attempt(self._probe, begin, time.monotonic(), _describe(failure)))
                return
            await self._keep_flowing(client, begin, may_reopen)

    async def _keep_flowing(self, client: socket.socket, opened: float,
                            may_reopen: Callable[[Probe, float], bool]) -> None:
        while True:
            begin, error = time.monotonic(), "nothing has arrived"
            for _ in range(round(INTERVAL_SECONDS / TICK_SECONDS)):
                try:
                    if self._probe.kind != "stream":
                        self._send(client)
                except OSError as failure:
                    error = error and _describe(failure)
                await asyncio.sleep(TICK_SECONDS)
                with contextlib.suppress(OSError):
                    while message := client.recv(HEADER.size):
                        error = ""
                        if self._probe.kind == "stream" and len(message) == HEADER.size:
                            self._report(Arrival(self._probe, endpoint.Sighting(
                                self._number, "", HEADER.unpack(message)[1], time.monotonic())))
            self._report(Attempt(self._probe, begin, time.monotonic(), error, opened))
            if error and may_reopen(self._probe, opened):
                return

    def _send(self, client: socket.socket) -> None:
        action = STREAM if self._probe.kind == "stream" else ECHO
        message = endpoint.message_of(self._number, action)
        if self._probe.protocol == "tcp":
            client.send(message)
        else:
            client.sendto(message + endpoint.filled(self._number, 0), self._target)


def _describe(failure: OSError) -> str:
    return str(failure) or "no answer"
