# SPDX-License-Identifier: Apache-2.0
"""The measurements. Each phase yields its figures, and leaves a healthy mesh for the next."""
import collections
import dataclasses
import itertools
import json
import random
import socket
import statistics
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor

from netlab import pod
from netlab.host import Host

from .. import daemon
from . import probes
from .mesh import Mesh, Missed, metric, neighbors, request, view

NAMES = 5000
NAMES_PER_SECOND = 1000
PAIRS = 20
# UDP lengths of a padded ARP request in any encapsulation. Probes are shorter or longer.
PADDED_ARP_SIZES = range(150, 300)
# A daemon floods a request that repeats one of the last 3 s.
REPEAT_SECONDS = 3
# So many new hosts dial each other only once the mesh has not grown for this long.
WAVE_HOSTS, WAVE_QUIET_SECONDS = 16, 3


@dataclasses.dataclass(frozen=True)
class Figure:
    key: str
    label: str
    value: float


def start(mesh: Mesh) -> Iterator[Figure]:
    mesh.hosts.launch(mesh.members)
    since = time.monotonic()
    if len(mesh.members) >= WAVE_HOSTS:
        # At first, all hosts are healthy with links to the seeds alone.
        mesh.wait_healthy([mesh.witness], since)
        mesh.sleep(WAVE_QUIET_SECONDS)
        mesh.settle()
    yield Figure("healthy_s", "all hosts started together are healthy, s",
                 mesh.wait_healthy(mesh.members, since))


def idle(mesh: Mesh) -> Iterator[Figure]:
    pids = [host.record["weaver"] for host in mesh.members]

    def totals() -> tuple[float, float, int]:
        return time.monotonic(), sum(map(daemon.cpu_seconds, pids)), mesh.hosts.sent()[1]
    mesh.settle()
    before = totals()
    mesh.sleep(mesh.window)
    seconds, cpu, packets = (after - first for after, first in zip(totals(), before))
    yield Figure("idle_cpu_ms_per_s", "idle CPU per host, ms/s", 1000 * cpu / seconds / len(pids))
    yield Figure("idle_packets_per_s", "idle packets per host and second",
                 packets / seconds / len(pids))
    yield Figure("links", "links per host", view(mesh.witness).mesh_links / len(pids))
    yield Figure("rss_mb", "RSS per host, median MB",
                 statistics.median(map(daemon.resident_mb, pids)))


def add(mesh: Mesh) -> Iterator[Figure]:
    """These are the mesh's first addresses, so the hosts must first agree on a ring."""
    since = time.monotonic()
    pool = ThreadPoolExecutor(len(mesh.members))
    try:
        adds = [pool.submit(_add_container, mesh, host) for host in mesh.members]
        mesh.wait("every CNI ADD ends", lambda: all(one.done() for one in adds), since)
    finally:
        pool.shutdown(wait=False)
    errors = [error for one in adds if (error := one.exception())]
    duplicates = len(mesh.addresses) - len(set(mesh.addresses.values()))
    yield Figure("add_slowest_s", "first CNI ADD on all hosts at once: slowest, s",
                 max((one.result() for one in adds if not one.exception()), default=since) - since)
    yield Figure("add_failures", "failed ADDs", len(errors))
    yield Figure("add_duplicates", "duplicate addresses", duplicates)
    if errors or duplicates:
        raise Missed(str(errors[0]) if errors else "two containers have the same address")
    mesh.settle()
    shares = collections.Counter({host.name: 0 for host in mesh.members})
    for entry in json.loads(request(mesh.witness, "/report?format=/IPAM/Entries") or "[]"):
        shares[entry["Nickname"]] += entry["Size"]
    yield Figure("smallest_share", "smallest share of the range, addresses",
                 min(shares[host.name] for host in mesh.members))


def _add_container(mesh: Mesh, host: Host) -> float:
    result = pod.call(host, mesh.hosts.bin, "ADD", f"{host.number:064x}",
                      mesh.hosts.pod_namespace(host))
    mesh.addresses[host.name] = result["ips"][0]["address"].split("/")[0]
    return time.monotonic()


def ping(mesh: Mesh) -> Iterator[Figure]:
    """Between containers that have never exchanged a packet, so it includes ARP and any keys."""
    times = []
    for source, target in _pairs(mesh, seed=1):
        mesh.sleep(0.05)
        times.append(_ping(mesh, source, target))
    yield Figure("first_ping_ms", "first ping, median ms", statistics.median(times))
    yield Figure("first_ping_p90_ms", "first ping, 90th percentile, ms",
                 sorted(times)[(len(times) - 1) * 9 // 10])


def _pairs(mesh: Mesh, seed: int) -> list[tuple[Host, Host]]:
    pairs = list(itertools.combinations(mesh.members, 2))
    return random.Random(seed).sample(pairs, min(PAIRS, len(pairs)))


def _ping(mesh: Mesh, source: Host, target: Host) -> float:
    ms = probes.ping_ms(mesh.hosts.pod_namespace(source), mesh.addresses[target.name])
    if ms is None:
        raise Missed(f"the container on {target.name} does not answer the one on {source.name}")
    return ms


def arp(mesh: Mesh) -> Iterator[Figure]:
    """Containers ask for each other's addresses, after a ping has set up any keys and direct paths.
    The requests are padded, so that the switch can tell them from heartbeats by their size."""
    pairs = _pairs(mesh, seed=2)
    for source, target in pairs:
        _ping(mesh, source, target)
    mesh.sleep(REPEAT_SECONDS)
    count = mesh.hosts.count_datagrams(PADDED_ARP_SIZES)
    for source, target in pairs:
        probes.send_padded_arp(mesh.hosts.pod_namespace(source), mesh.addresses[source.name],
                               mesh.addresses[target.name])
        mesh.sleep(0.02)
    mesh.sleep(0.3)
    yield Figure("arp_packets", "mesh packets per ARP request", count() / len(pairs))


def flood(mesh: Mesh) -> Iterator[Figure]:
    """A host that has a container leaves and joins again, while it and another broadcast."""
    host = mesh.members.pop()
    host.stop()
    mesh.settle()
    senders = [mesh.hosts.pod_namespace(one) for one in (host, mesh.witness)]
    receivers = [mesh.hosts.pod_namespace(one) for one in mesh.sample(8)]
    with probes.counted_broadcasts(senders, receivers) as copies:
        _join(mesh, host)
        mesh.settle()
    if not copies:
        raise Missed("no broadcast has arrived")
    yield Figure("most_copies", "most copies of one broadcast while a host joins", max(copies))


def _join(mesh: Mesh, host: Host) -> float:
    mesh.members.append(host)
    mesh.hosts.launch([host])
    return mesh.wait_healthy([host, mesh.witness], time.monotonic())


def join(mesh: Mesh) -> Iterator[Figure]:
    mesh.settle()
    yield Figure("join_s", "one more host has joined and is healthy, s",
                 _join(mesh, mesh.hosts.newcomer))
    mesh.members.pop().stop()
    mesh.settle()


def die(mesh: Mesh) -> Iterator[Figure]:
    """A neighbor's container sends ten datagrams a second to the host that loses power."""
    victim = mesh.members[-1]
    linked = neighbors(victim) or set()
    senders = [host for host in mesh.members if host.name in linked]
    if not senders:
        raise Missed(f"{victim.name} has no established link")
    sender = senders[-1]

    def noticed() -> bool:
        names = neighbors(sender)
        return names is not None and victim.name not in names
    _ping(mesh, sender, victim)
    namespace = mesh.hosts.pod_namespace(sender)
    with probes.open_socket(namespace, socket.AF_INET, socket.SOCK_DGRAM) as udp, \
            probes.repeating(0.1, lambda _: udp.sendto(b"x", (mesh.addresses[victim.name], 9))):
        mesh.sleep(min(2, mesh.window))
        since = time.monotonic()
        mesh.hosts.cut_power(victim)
        seconds = mesh.wait(f"{sender.name} notices that {victim.name} is dead", noticed, since)
    yield Figure("dead_noticed_s", "a dead host that carried traffic is noticed, s", seconds)
    mesh.hosts.restore_power(victim)
    mesh.wait_healthy([victim, sender], time.monotonic())


def names(mesh: Mesh) -> Iterator[Figure]:
    """Every host registers an equal share of the names. Then one daemon restarts."""
    since = time.monotonic()
    for number, host in zip(range(NAMES), itertools.cycle(mesh.members)):
        mesh.sleep(since + number / NAMES_PER_SECOND - time.monotonic())
        target = (f"/name/{host.number:064x}/{mesh.addresses[host.name]}"
                  f"?fqdn=app{number}.weave.local")
        if request(host, target, "PUT") is None:
            raise Missed(f"{host.name} does not register name number {number}")
    _wait_for_names(mesh, mesh.sample(8))
    mesh.settle()

    def restart() -> None:
        host = mesh.members.pop()
        host.stop()
        _join(mesh, host)
        _wait_for_names(mesh, [host, *mesh.sample(8)])
        mesh.settle()
    yield Figure("restart_mb", f"one restart with {NAMES:,} names: mesh MB",
                 mesh.excess_bytes(restart) / 1e6)


def _wait_for_names(mesh: Mesh, hosts: list[Host]) -> None:
    mesh.wait(f"the hosts have {NAMES} names",
              lambda: all(metric(host, "weave_dns_entries") >= NAMES for host in hosts),
              time.monotonic())


# In the order in which they run. The first always does.
PHASES: dict[str, Callable[[Mesh], Iterator[Figure]]] = {
    phase.__name__: phase for phase in (start, idle, add, ping, arp, flood, join, die, names)}
NEED_CONTAINERS = {"ping", "arp", "flood", "die", "names"}
