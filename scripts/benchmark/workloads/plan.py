# SPDX-License-Identifier: Apache-2.0
"""Which measurements there are, which meshes they need, and in which order they run."""
import concurrent.futures
import contextlib
import dataclasses
import random
import sys
from collections.abc import Callable, Sequence
from functools import partial

from .. import traffic, variants
from . import loads, meshes

# measurement → figure → variant → the value of each round
Results = dict[str, dict[str, dict[str, list[float]]]]


@dataclasses.dataclass(frozen=True)
class Measurement:
    text: str
    load: Callable[[meshes.Mesh, int], loads.Figures]
    setup: meshes.Setup = partial(variants.over, wire=variants.Wire())
    swift_only: bool = False
    slow: bool = False  # It needs little CPU time, so it runs once, in all meshes at once.
    base: str = ""  # The measurement that it is relative to, and runs with.


SLOW_WIRE = variants.Wire(cut=True, link=variants.SLOW_LINK)
APPLICATIONS = {
    "redis1": Measurement("Redis, 1 client", partial(loads.redis, clients=1, requests=2500)),
    "redis50": Measurement("Redis, 50 clients", partial(loads.redis, clients=50, requests=12000)),
    "nginx-small": Measurement("nginx, 600 B, keep-alive", partial(loads.nginx, size=600)),
    "nginx-large": Measurement("nginx, 30 kB, keep-alive", partial(loads.nginx, size=30000)),
    "nginx-new": Measurement("nginx, 600 B, new connections",
                             partial(loads.nginx, size=600, connection="close")),
}
ALL = {
    "transfers": Measurement("1 MB on new connections; counts are per transfer", loads.transfers),
    "stream": Measurement("one stream", loads.stream),
    **APPLICATIONS,
    "quiet": Measurement("a quiet pod's round trip beside 16 streams",
                         partial(loads.quiet, busy=loads.busy_streams)),
    "quiet-cpu": Measurement("the same beside CPU-bound programs",
                             partial(loads.quiet, busy=loads.busy_cores)),
    "quiet-redis": Measurement("the same beside Redis with 50 clients",
                               partial(loads.quiet, busy=loads.busy_redis)),
    "quiet-1mb": Measurement("the same beside 16 transfers of 1 MB at a time",
                             partial(loads.quiet, busy=loads.busy_transfers)),
    "stream-cpu": Measurement("one stream beside CPU-bound programs",
                              partial(loads.on_busy_hosts, load=loads.stream)),
    "redis50-cpu": Measurement("Redis, 50 clients, beside CPU-bound programs",
                               partial(loads.on_busy_hosts, load=APPLICATIONS["redis50"].load)),
    "stream-20ms": Measurement(
        "one stream over a round trip of 20 ms", partial(loads.stream, omit=1),
        partial(variants.over, wire=variants.Wire(link="delay=10ms")), swift_only=True),
    "relay-equal": Measurement("one stream through a relay; all hosts have 8 workers",
                               loads.stream, lambda _: variants.relayed(8, 8), swift_only=True),
    "relay": Measurement("the same through a relay with 1 worker", loads.stream,
                         lambda _: variants.relayed(8, 1), swift_only=True, base="relay-equal"),
    "lossy": Measurement("8 streams over 20 Mbit/s, 40 ms and 1 % loss", loads.lossy,
                         partial(variants.over, wire=SLOW_WIRE), slow=True),
    "fallback": Measurement("the same over the TCP fallback", loads.lossy,
                            lambda _: variants.over("tcp", SLOW_WIRE),
                            swift_only=True, slow=True, base="lossy"),
    "uplink-host": Measurement("a host's round trip while it uploads at 10 Mbit/s",
                               partial(loads.uplink, from_host=True), slow=True),
    "uplink": Measurement("the same while its pod uploads", loads.uplink,
                          slow=True, base="uplink-host"),
    "memory": Measurement("resident memory of an idle weaver", loads.memory,
                          swift_only=True, slow=True),
}
Job = tuple[str, meshes.Variant]


def groups(names: Sequence[str], chosen: Sequence[meshes.Variant]) -> list[list[Job]]:
    """The jobs of a group are compared with each other, so they run close together."""
    wanted = {*names, *(ALL[name].base for name in names)}
    found: dict[str, list[Job]] = {}
    for name, what in ALL.items():
        for variant in chosen:
            if name in wanted and (variant.kind == "swift" or not what.swift_only):
                found.setdefault(what.base or name, []).append((name, variant))
    return list(found.values())


def run(planned: list[list[Job]], rounds: int, seconds: int, slow_seconds: int,
        results: Results) -> None:
    slow = [jobs for jobs in planned if ALL[jobs[0][0]].slow]
    for _ in range(rounds):
        _in_turn([jobs for jobs in planned if jobs not in slow], seconds, results)
    for jobs in slow:
        _at_once(jobs, slow_seconds, results)


def _in_turn(planned: list[list[Job]], seconds: int, results: Results) -> None:
    """One round. Measurements with the same setup share a variant's mesh."""
    up: dict[tuple[meshes.Variant, meshes.Setup], meshes.Mesh] = {}
    with contextlib.ExitStack() as stack:
        for jobs in planned:
            for name, variant in jobs:
                if (key := (variant, ALL[name].setup)) not in up:
                    up[key] = stack.enter_context(meshes.running(len(up), *key))
        for jobs in planned:
            for name, variant in random.sample(jobs, len(jobs)):
                found = _measure(name, up[variant, ALL[name].setup], seconds)
                _record(results, (name, variant), found)


def _at_once(jobs: list[Job], seconds: int, results: Results) -> None:
    # After an interruption, the meshes go first, which ends the threads' processes.
    with concurrent.futures.ThreadPoolExecutor(len(jobs)) as pool, contextlib.ExitStack() as stack:
        up = [stack.enter_context(meshes.running(number, variant, ALL[name].setup))
              for number, (name, variant) in enumerate(jobs)]
        started = [pool.submit(_measure, name, mesh, seconds) for (name, _), mesh in zip(jobs, up)]
        for job, future in zip(jobs, started):
            _record(results, job, future.result())


def _measure(name: str, mesh: meshes.Mesh, seconds: int) -> loads.Figures:
    traffic._wait_connected(mesh.pods)
    return ALL[name].load(mesh, seconds)


def _record(results: Results, job: Job, found: loads.Figures) -> None:
    name, variant = job
    for key, value in found.items():
        results.setdefault(name, {}).setdefault(key, {}).setdefault(variant.name, []).append(value)
    print(f"{name:12} {variant.name:14}", *(f"{key} {value:.5g}" for key, value in found.items()),
          sep="  ", file=sys.stderr)
