# SPDX-License-Identifier: Apache-2.0
"""Sends numbered bursts of datagrams through the healthy mesh, and checks their order."""
import contextlib
import socket
import time

from . import model, selection
from .judge import Judge
from .mesh import Mesh
from .model import Probe
from .world import World

DATAGRAMS = 200  # a video's keyframe
DATAGRAM_BYTES = 1200
BURSTS = 4
PAIRS_MAX = 2
PAUSE_SECONDS = 0.2
SO_RCVBUFFORCE = 33


def check_order(mesh: Mesh, world: World, judge: Judge) -> None:
    """One reordered burst proves nothing, because a link may move to another path at any time."""
    for probe in _probes(world)[:PAIRS_MAX]:
        with mesh.open_udp(probe.target, probe.port) as receiver:
            receiver.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 4 * DATAGRAMS * DATAGRAM_BYTES)
            bursts = [_burst(mesh, probe, receiver, burst) for burst in range(BURSTS)]
        if (count := sum(numbers != sorted(numbers) for numbers in bursts)) > 1:
            judge.violate("order", str(probe), f"{count} of {BURSTS} bursts were reordered",
                          model.verdict(world, probe).hosts)


def _probes(world: World) -> list[Probe]:
    """Between containers of two hosts that are sure to have a good connection of their own."""
    probes = (Probe("udp", one.source, one.target, selection.BURST_PORT)
              for one in selection.probes(world) if one.kind == "tcp" and not one.ipv6
              and {one.source, one.target} <= {*world.containers})
    return [probe for probe in probes if (verdict := model.verdict(world, probe)).passes
            and len({model.host_of(world, end) for end in (probe.source, probe.target)}) == 2
            and len(verdict.hosts) == 2
            and not any(world.hosts[name].link or world.hosts[name].released
                        for name in verdict.hosts)]


def _burst(mesh: Mesh, probe: Probe, receiver: socket.socket, burst: int) -> list[int]:
    """Each is a new flow. Returns the numbers that have arrived."""
    with mesh.open_udp(probe.source, 0) as sender:
        for number in range(DATAGRAMS):
            with contextlib.suppress(OSError):
                sender.sendto(bytes((burst, number)).ljust(DATAGRAM_BYTES), receiver.getsockname())
    time.sleep(PAUSE_SECONDS)
    arrived = []
    with contextlib.suppress(BlockingIOError):
        while True:
            arrived.append(receiver.recv(2))
    return [number for which, number in arrived if which == burst]
