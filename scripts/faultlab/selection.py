# SPDX-License-Identifier: Apache-2.0
"""Which probes run in a world. Pure."""
import collections
import itertools
import zlib
from collections.abc import Collection, Iterable, Iterator, Mapping

from . import model
from .model import Probe
from .world import World

PORT, OTHER_PORT, BROADCAST_PORT, GAP_PORT, BURST_PORT = range(8000, 8005)
FLOW_PAIRS_MAX = 16
FORGERIES_MAX = 8


def probes(world: World) -> list[Probe]:
    pairs = list(_pairs(world))
    found = [Probe(kind, source, target, port) for source, target in pairs
             for kind, port in (("tcp", PORT), ("udp", PORT), ("udp", OTHER_PORT))]
    found += [Probe("udp", source, target, PORT)
              for source, target in itertools.permutations(_hosts(world), 2)]
    found += [Probe("tcp", f"{name}:client", name, PORT) for name in world.members()
              if "tproxy" in world.hosts[name].software]
    if world.ipv6:
        found += [Probe(kind, source, target, PORT, ipv6=True) for source, target in pairs
                  if {source, target} <= {*world.containers} for kind in ("tcp", "udp")]
    # The same pairs have flows from step to step, and in a reduced deployment. Few have a host.
    lasting = sorted([*pairs, *zip(world.members()[1:], world.members())],
                     key=lambda pair: _rank(pair) * (4 if {*pair} & {*world.hosts} else 1))
    found += [Probe(kind, source, target, PORT) for source, target in lasting[:FLOW_PAIRS_MAX]
              for kind in ("tcp-flow", "udp-flow", "stream")]
    found += sorted(_forgeries(world), key=_rank)[:FORGERIES_MAX]
    return [*found, *_of_strangers(world), *_broadcasts(world), *_queries(world)]


def unambiguous(world: World, addresses: Mapping[str, Collection[str]]) -> list[Probe]:
    """The mesh gives away a revoked host's addresses, which that host keeps using. A packet to such
    an address reaches the owner on the sender's side, whichever the probe was for."""
    def is_revoked(endpoint: str) -> bool:
        host = model.host_of(world, endpoint)
        return bool(host) and world.hosts[host].revoked

    uses = collections.Counter(one for some in addresses.values() for one in some)
    return [probe for probe in probes(world)
            if all(uses[one] == 1 for one in addresses.get(probe.target, ()))
            or is_revoked(probe.source) == is_revoked(probe.target)]


def _rank(item: object) -> int:
    return zlib.crc32(str(item).encode())


def _hosts(world: World) -> list[str]:
    """A revoked host keeps trying."""
    return [name for name, host in world.hosts.items() if host.member or host.revoked]


def _pairs(world: World) -> Iterator[tuple[str, str]]:
    containers = world.containers
    for source, target in itertools.permutations(containers, 2):
        if containers[source].subnet == containers[target].subnet:
            yield source, target
    members = world.members()
    inside = [slot for slot, one in containers.items() if one.host in members]
    plain = [slot for slot in inside if not containers[slot].subnet]
    yield from itertools.product(inside, [*world.lans, "internet"])
    for name, lan in world.lans.items():
        if lan.via in members:
            yield from ((name, target) for target in [*plain, *world.lans] if target != name)
    for index, host in enumerate(members):
        yield from ((host, target) for target in world.lans)
        if plain:
            yield host, plain[(index + 1) % len(plain)]
            yield plain[(index + 2) % len(plain)], host


def _forgeries(world: World) -> Iterator[Probe]:
    """Each has a control: the same packet from the address's owner, which must arrive."""
    plain = [slot for slot, one in world.containers.items() if not one.subnet]
    for owner, target in itertools.permutations(plain, 2):
        if not model.verdict(world, Probe("udp", owner, target, PORT)).passes:
            continue
        ends = (world.containers[owner].host, world.containers[target].host)
        for source in [*plain, *world.members()]:
            host = world.hosts[model.host_of(world, source)]
            if source not in (owner, target, *ends) and host.member and all(
                    model.is_guarded(world, source, one.content)
                    for name in (host.name, ends[1])
                    for one in world.hosts[name].rules | world.hosts[name].possible_rules):
                yield Probe("forged", source, target, PORT, forged=owner)


def _of_strangers(world: World) -> Iterator[Probe]:
    hosts = [world.hosts[name] for name in world.members()]
    sources = [*(f"{host.name}:stranger" for host in hosts if host.has_stranger),
               *(f"{host.name}:docker0" for host in hosts if "docker" in host.software)]
    for source, slot, kind in itertools.product(sources, world.containers, ("tcp", "udp")):
        probe = Probe(kind, source, slot, PORT)
        passes = model.verdict(world, probe).passes
        # A host may have no address in another subnet, and so no route to it.
        if passes is False or passes and not world.containers[slot].subnet:
            yield probe


def _broadcasts(world: World) -> Iterator[Probe]:
    """From one container of each host. All containers count the copies, and one answers."""
    senders = [*_askers(world)]
    for source, target in zip(senders, [*senders[1:], *senders[:1]]):
        if source != target:
            yield Probe("broadcast", source, target, BROADCAST_PORT)


def _askers(world: World) -> Iterable[str]:
    return {one.host: slot for slot, one in world.containers.items()
            if not one.subnet and world.runs(one.host)}.values()


def _queries(world: World) -> Iterator[Probe]:
    """From one container of each host. Other subnets have no DNS server."""
    for slot in _askers(world):
        for name in (*world.names, "never-registered", model.OUTSIDE_NAME):
            probe = Probe("dns", slot, name)
            if model.answer(world, probe).is_served:
                yield probe
