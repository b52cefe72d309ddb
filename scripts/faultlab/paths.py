# SPDX-License-Identifier: Apache-2.0
"""What limits.md promises when a private network or one of two uplinks fails. Pure."""
import itertools

from . import model
from .deployment import Line
from .findings import HEALTHY_SECONDS
from .model import Probe
from .selection import GAP_PORT
from .timeline import HEAL_SECONDS, JOINS, Timeline
from .world import NO_PRIVATE, NO_UPLINK, World

# After these faults, a link can move to another path.
REPLACEABLE = (*NO_PRIVATE, "failover")
_LINK_PROBLEMS = frozenset({"target-unreachable", "connection-pending", "connection-refused",
                            "peer-unreachable", "peer-unrouted", "name-collision"})


def needs_settled_links(world: World, one: Line) -> bool:
    """Whether the promises for this step assume that hosts have finished moving their links."""
    is_private = any(world.hosts[name].is_on_private_network for name in one.hosts)
    return (one.kind in NO_UPLINK and is_private
            or _moves_links(one) and _has_only_replaceable_faults(world))


def protected(before: World, after: World) -> list[Probe]:
    """The traffic that the step between these worlds may stop for at most GAP_SECONDS: one probe in
    each direction between two hosts, if the access rules allow any."""
    one = after.done[-1]
    if not needs_settled_links(before, one) or not _has_only_replaceable_faults(before):
        return []
    found: list[Probe] = []
    for pair in itertools.permutations(after.members(), 2):
        if _is_protected(after, one, pair):
            probes = (Probe("udp", source, target, GAP_PORT) for source, target
                      in itertools.product(*(_endpoints(after, host) for host in pair)))
            found += itertools.islice((probe for probe in probes if all(
                _passes_on_good_links(world, probe) for world in (before, after))), 1)
    return found


def has_replaced_paths(world: World) -> bool:
    """Whether paths have failed, but every host must be as well connected as before."""
    return bool(world.faults) and _has_only_replaceable_faults(world) and world.is_whole()


def false_problems(world: World, name: str) -> frozenset[str]:
    """The codes that this host must not report then. A host without UDP or in a partial mesh need
    not connect to its hub's new address, and conditions.md counts a target that only relays reach
    as a problem."""
    host = world.hosts[name]
    may_be_relayed = host.kind == "no-udp" or world.is_partial_mesh()
    if may_be_relayed and world.has(host.hub, "failover"):
        return _LINK_PROBLEMS - {"target-unreachable"}
    return _LINK_PROBLEMS


def healthy_at(timeline: Timeline) -> float:
    """When the problems that other faults have caused must have ended."""
    return max((step.end + HEALTHY_SECONDS for step in timeline.steps
                if step.delay == HEAL_SECONDS
                and step.line.subject.kind not in (*JOINS, *REPLACEABLE)), default=0)


def _moves_links(one: Line) -> bool:
    """The repair of a failover is the failure of the second uplink."""
    return one.kind in NO_PRIVATE or one.subject.kind == "failover"


def _has_only_replaceable_faults(world: World) -> bool:
    return all(fault.kind in REPLACEABLE for fault in world.faults)


def _is_protected(world: World, one: Line, pair: tuple[str, ...]) -> bool:
    hosts = [world.hosts[name] for name in world.members()]
    if any(host.sleeve for host in hosts):
        return False
    if one.kind in NO_UPLINK:
        return world.uses_private_cable(*pair)
    if one.kind in NO_PRIVATE:
        # One end of a link is enough to move it.
        return sum(host.released and host.is_on_private_network for host in hosts) <= 1
    # The host with the new address must dial. Others may have used it as their relay.
    return not world.hosts[one.hosts[0]].released and all(map(world.is_public, pair))


def _endpoints(world: World, host: str) -> list[str]:
    return [*(slot for slot, one in world.containers.items()
              if one.host == host and not one.subnet), host]


def _passes_on_good_links(world: World, probe: Probe) -> bool:
    """On a lossy or congested link, a host waits longer before it gives up a path."""
    verdict = model.verdict(world, probe)
    return bool(verdict.passes) and not any(world.hosts[name].link for name in verdict.hosts)
