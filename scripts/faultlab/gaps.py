# SPDX-License-Identifier: Apache-2.0
"""Measures for how long a step stops traffic. The other probes are too far apart for that."""
import contextlib
import dataclasses
import socket
import threading
import time
from collections.abc import Iterator, Sequence

from .findings import GAP_SECONDS, Interval
from .judge import Judge
from .mesh import Mesh
from .model import Probe

TICK_SECONDS = 0.1
LEAD_SECONDS = 2  # an idle link rests, and would notice a failure later
WATCH_SECONDS = GAP_SECONDS + 2


def longest(arrivals: Sequence[float], begin: float, end: float) -> Interval:
    """The longest time between begin and end in which nothing arrived."""
    times = [begin, *(at for at in arrivals if at > begin), end]
    return max(zip(times, times[1:]), key=lambda gap: gap[1] - gap[0])


@dataclasses.dataclass
class _Stream:
    sender: socket.socket
    target: tuple[str, int]
    arrivals: list[float] = dataclasses.field(default_factory=list)


@contextlib.contextmanager
def measuring(mesh: Mesh, judge: Judge, probes: Sequence[Probe]) -> Iterator[None]:
    """Around a step. Each probe is a stream of datagrams in one direction."""
    if not probes:
        yield
        return
    with contextlib.ExitStack() as stack:
        streams = [_Stream(stack.enter_context(mesh.open_udp(probe.source, 0)),
                           (mesh.known[probe.target].addresses[0], probe.port)) for probe in probes]
        receivers = [stack.enter_context(mesh.open_udp(*end))
                     for end in {(probe.target, probe.port) for probe in probes}]
        over = threading.Event()
        thread = threading.Thread(target=_exchange, args=(streams, receivers, over), daemon=True)
        thread.start()
        stack.callback(thread.join)
        stack.callback(over.set)
        time.sleep(LEAD_SECONDS)
        begin = time.monotonic()
        yield
        done = time.monotonic()
        time.sleep(WATCH_SECONDS)
    for probe, stream in zip(probes, streams):
        judge.on_gap(probe, longest(stream.arrivals, begin, max([done + WATCH_SECONDS,
                                                                 *stream.arrivals])))


def _exchange(streams: Sequence[_Stream], receivers: Sequence[socket.socket],
              over: threading.Event) -> None:
    while not over.wait(TICK_SECONDS):
        for number, stream in enumerate(streams):
            with contextlib.suppress(OSError):
                stream.sender.sendto(b"%d" % number, stream.target)
        for receiver in receivers:
            with contextlib.suppress(OSError):
                while True:
                    streams[int(receiver.recv(16))].arrivals.append(time.monotonic())
