# SPDX-License-Identifier: Apache-2.0
"""What the user documentation promises for a packet or a DNS query, once the mesh has settled.

It shares no code with the product, and never asks a daemon. Pure.

Endpoints are containers (c1), hosts by their bridge's address (h1), the machine on a LAN (lan1), a
machine that uses a host's transparent proxy (h1:client), one that routes the containers' range to a
host's uplink (h1:stranger), a container on Docker's default network (h1:docker0), and "internet".
A target sees one of these as the source, or a host's other address: h1:lan1, h1:wan or h1:vpn."""
import dataclasses
import ipaddress
import itertools
from collections.abc import Sequence

from .deployment import RESTARTS, TAG, binds_a_name
from .world import NO_UPLINK, Lan, Route, Routes, Rules, World, nickname

OUTSIDE_NAME = "www.example.org"
NO_RULE = "no rule allows it"
DIRECT_PATH = "direct-paths.md: without a relay, only an existing direct path goes on"
BACK_OFF = "limits.md: hosts return to a private network after a back-off"
FEW_LINKS = "gossip.md promises no second relay at a connection limit"
ROUTE_BACK = "routes.md: the route back must lead to the gateway in use"
NEEDS_ROUTE = "access-rules.md: another host's LAN needs a subnet route"
NEEDS_ICMP = "limits.md: through a relay, a LAN needs ICMP errors or a subnet route"
OWN_CABLE = "chaos.md: the veth pair that stands for a VPN does not use the uplink"
TWO_CHANGES = "secrets.md: of changes on both sides of a partition, only one wins"
REVOKED_HOST = "secrets.md says nothing of a revoked host's own traffic"
KERNEL_PATH = "chaos.md: the kernel path outlasts weaver"
OWN_ADDRESS = "chaos.md: a host that has taken the server's address cannot reach that server"
OPEN_HOST = "chaos.md: a stranger must pass a host that forwards only in a plain mesh"
OLDER_FILTER = "chaos.md: the release may admit Docker's other networks"
OFFLINE_NAMES = "names.md: an offline host's names stop resolving some time after it has left"


@dataclasses.dataclass(frozen=True)
class Probe:
    kind: str  # tcp, udp, tcp-flow, udp-flow, stream, forged, broadcast or dns
    source: str
    target: str  # of dns: a name
    port: int = 0
    ipv6: bool = False
    forged: str = ""  # the container whose address it carries

    @property
    def protocol(self) -> str:
        return "tcp" if self.kind in ("tcp", "tcp-flow", "stream") else "udp"

    @property
    def lasts(self) -> bool:
        return self.kind in ("tcp-flow", "udp-flow", "stream")

    def __str__(self) -> str:
        return " ".join(filter(None, (
            self.kind, self.source, self.forged and f"as {self.forged}", "->", self.target,
            self.port and f"port {self.port}" or "", "IPv6" * self.ipv6)))


@dataclasses.dataclass(frozen=True)
class Verdict:
    passes: bool | None  # None: either
    why: str = ""  # it must not pass, or the page that allows either
    sources: frozenset[str] = frozenset()  # from which the target may see it
    hosts: frozenset[str] = frozenset()  # that it may cross
    routed: bool = False  # through a gateway or an exit host
    may_stray: bool = False  # to a default route, since no route is for it
    cut_off: str = ""  # the host whose loss is all that stops it


def host_of(world: World, endpoint: str) -> str:
    """Where its packets enter or leave the mesh; empty if that depends on routes."""
    if endpoint in world.containers:
        return world.containers[endpoint].host
    if endpoint in world.lans:
        return world.lans[endpoint].via
    return endpoint[:2] if endpoint[:2] in world.hosts else ""


def verdict(world: World, probe: Probe) -> Verdict:
    entry = host_of(world, probe.source)
    if probe.source.endswith(":client"):
        return Verdict(True, sources=frozenset({probe.source}), hosts=frozenset({entry}))
    if not entry or not (host_of(world, probe.target) or probe.target in (*world.lans, "internet")):
        return Verdict(False, "an endpoint does not exist", may_stray=True)
    host = world.hosts[entry]
    if not host.member and not host.revoked:
        return Verdict(False, "its host has not joined", may_stray=True)
    if host.revoked:
        return _revoked(world, probe)
    first, *others = [_Walk(world, probe, rules.content, routes.content).run()
                      for rules in host.rules | host.possible_rules
                      for routes in host.routes | host.possible_routes]
    for other in others:
        agree = first.passes == other.passes
        first = Verdict(first.passes if agree else None, first.why if agree else TWO_CHANGES,
                        first.sources | other.sources, first.hosts | other.hosts,
                        first.routed or other.routed, first.may_stray or other.may_stray,
                        first.cut_off if first.cut_off == other.cut_off else "")
    return first


def _revoked(world: World, probe: Probe) -> Verdict:
    far = host_of(world, probe.target)
    if far and far != host_of(world, probe.source) and probe.target not in world.lans:
        return Verdict(False, "its host is revoked")
    return Verdict(None, REVOKED_HOST, may_stray=True)


class _Walk:
    """Follows one packet, under one version of the rules and the routes."""

    def __init__(self, world: World, probe: Probe, rules: Rules, routes: Routes) -> None:
        self._world, self._probe, self._rules, self._routes = world, probe, rules, routes
        self._entry = host_of(world, probe.source)
        self._from_lan = world.lans.get(probe.source)

    def run(self) -> Verdict:
        world, probe = self._world, self._probe
        if world.has(self._entry, "power-off") or (
                self._from_lan and not world.is_plugged(self._entry, self._from_lan)):
            return Verdict(False, "its host is off or unplugged")
        if probe.forged:
            return self._forged()
        if probe.source.endswith(":stranger"):
            return self._from_stranger(host_of(world, probe.target))
        if probe.source.endswith(":docker0"):
            return self._from_other_network()
        if probe.kind == "broadcast" and self._rules.mode == "enforce":
            return self._denied([host_of(world, probe.target)])
        if probe.target in world.lans or probe.target == "internet":
            return self._to_outside(world.lans.get(probe.target))
        return self._to_mesh(host_of(world, probe.target))

    def _forged(self) -> Verdict:
        """cni.md and access-rules.md. forgeries() chooses only what they promise to drop."""
        if is_guarded(self._world, self._probe.source, self._rules):
            return Verdict(False, "its source is forged", hosts=frozenset({self._entry}))
        return Verdict(None, "cni.md: without access rules, only CNI has anti-spoofing",
                       frozenset({self._probe.forged}))

    def _from_stranger(self, far: str) -> Verdict:
        """security.md. No route of a deployment covers the stranger's address."""
        world, host = self._world, self._world.hosts[self._entry]
        if not host.is_gateway:
            return Verdict(False, f"{host.name} has forward-from = none",
                           hosts=frozenset({host.name}))
        found = self._across([far], {self._probe.source, host.name})
        is_plain = not (world.faults or self._routes or self._rules.mode != "none")
        if found.passes and not is_plain:
            return dataclasses.replace(found, passes=None, why=OPEN_HOST)
        return found

    def _from_other_network(self) -> Verdict:
        """security.md. It holds on a gateway too."""
        if self._world.hosts[self._entry].released:
            return Verdict(None, OLDER_FILTER, frozenset({self._probe.source, self._entry}))
        return Verdict(False, "it is not on the network weave", hosts=frozenset({self._entry}))

    def _to_mesh(self, far: str) -> Verdict:
        source, target = self._probe.source, self._probe.target
        own = far == self._entry and not self._from_lan and far in (source, target)
        if not own and not self._is_allowed():
            return self._denied([far])
        if not self._from_lan:
            return self._across([far], {source})
        route = self._route_to(self._from_lan)
        keeps = route is not None and not route.masquerade
        seen = {"enforce": {source}, "audit": {source, self._entry}}.get(
            self._rules.mode, {source if keeps else self._entry})
        if far == self._entry:
            seen = {source, self._entry}  # the pages describe only containers of other hosts
        return self._limited_by_way_back(self._across([far], seen))

    def _limited_by_way_back(self, found: Verdict) -> Verdict:
        """For packets from a LAN, whose replies may need a route to it."""
        if not self._from_lan or not found.passes:
            return found
        route = self._route_to(self._from_lan)
        gateways = [nickname(one) for one in route.gateways
                    if self._world.is_current(one)] if route else []
        if self._entry not in gateways and self._rules.mode != "none":
            found = dataclasses.replace(found, sources=found.sources | {self._entry})
            if not self._passes_as_its_host():
                return dataclasses.replace(found, passes=None, why=NEEDS_ROUTE)
        may_be_relayed = len(found.hosts) > 2
        if (self._entry not in gateways and self._from_lan.drops_icmp and may_be_relayed
                and self._probe.kind in ("tcp", "stream") and not found.routed):
            return dataclasses.replace(found, passes=None, why=NEEDS_ICMP)
        if route and not route.masquerade and gateways != [self._entry]:
            return dataclasses.replace(found, passes=None, why=ROUTE_BACK)
        return dataclasses.replace(found, routed=True)

    def _passes_as_its_host(self) -> bool:
        """access-rules.md: a LAN without a route is masqueraded, except on an exit host."""
        identity = self._world.hosts[self._entry].identity
        is_exit = any(route.clients and identity in route.gateways for route in self._routes)
        return self._rules.mode == "audit" or not is_exit and has_rule_for(
            self._world, self._rules, dataclasses.replace(self._probe, source=self._entry))

    def _to_outside(self, lan: Lan | None) -> Verdict:
        world, entry = self._world, self._entry
        route = self._route_to(lan) if lan else None
        if lan and world.is_plugged(entry, lan):
            return self._delivered(Verdict(True, hosts=frozenset({entry})), [entry], lan, route)
        route = route or self._exit_route()
        if route:
            return self._by_route(route, lan)
        return self._by_uplink(Verdict(True, hosts=frozenset({entry})), entry, lan)

    def _by_route(self, route: Route, lan: Lan | None) -> Verdict:
        world, entry = self._world, self._entry
        listed = [nickname(one) for one in route.gateways if world.is_current(one)]
        exact = lan is not None and route.prefix == lan.prefix
        serving = [name for name in listed if not lan or not exact or world.is_plugged(name, lan)]
        # A host's own packets are not forwarded, so nothing can hold them back.
        strays = not exact or self._probe.source == entry
        if serving != [entry] and not self._is_allowed():
            return dataclasses.replace(self._denied(listed), may_stray=self._probe.source == entry)
        found = dataclasses.replace(self._across(serving, set()), routed=True, may_stray=strays)
        if found.passes is False:
            return found
        reached = [name for name in serving
                   if name == entry or world.carries(entry, name) is not False]
        if lan and all(world.is_plugged(name, lan) for name in reached):
            return self._limited_by_way_back(self._delivered(found, reached, lan, route))
        return self._by_uplink(found, reached[0], lan)

    def _delivered(self, found: Verdict, gateways: Sequence[str], lan: Lan,
                   route: Route | None) -> Verdict:
        source = self._probe.source
        seen = {f"{name}:lan{lan.number}" for name in gateways}
        if route and not route.masquerade and source not in gateways:
            # Between two LANs, only the second route is unmasqueraded.
            seen = {source, self._entry}
            back = self._route_to(self._from_lan) if self._from_lan else None
            is_unrouted = self._from_lan and not (
                back and self._world.hosts[self._entry].identity in back.gateways)
            if list(gateways) != [lan.via] or is_unrouted:
                found = dataclasses.replace(found, passes=None, why=ROUTE_BACK)
        elif self._from_lan and gateways == [self._entry]:
            seen.add(source)  # forwarded between two of the host's own networks
            if lan.via != self._entry:
                found = dataclasses.replace(found, passes=None, why=ROUTE_BACK)
        return dataclasses.replace(found, sources=frozenset(seen))

    def _by_uplink(self, found: Verdict, host: str, lan: Lan | None) -> Verdict:
        world, kind = self._world, self._world.hosts[host].kind
        if lan:
            return Verdict(False, "no route leads there", hosts=found.hosts, may_stray=True)
        if "vpn" in world.hosts[host].software and world.has(host, *NO_UPLINK):
            return dataclasses.replace(found, passes=None, why=OWN_CABLE,
                                       sources=frozenset({f"{host}:vpn"}))
        if kind == "proxy" or world.has(host, *NO_UPLINK) or (
                kind == "no-udp" and self._probe.protocol == "udp"):
            return Verdict(False, f"{host} cannot reach the internet", hosts=found.hosts,
                           routed=found.routed)
        way = "vpn" if "vpn" in world.hosts[host].software else "wan"
        if any(world.has(name, "foreign-address") for name in (self._entry, host)):
            found = dataclasses.replace(found, passes=None, why=OWN_ADDRESS)
        return dataclasses.replace(found, sources=frozenset({f"{host}:{way}"}))

    def _across(self, candidates: Sequence[str], sources: set[str]) -> Verdict:
        """To any of these hosts."""
        paths = [far == self._entry or self._world.carries(self._entry, far)
                 for far in candidates]
        hosts = self._on_the_way(candidates)
        if any(paths):
            return Verdict(True, sources=frozenset(sources), hosts=hosts)
        if None in paths:
            is_private = any(self._world.has_private_cable(self._entry, far) for far in candidates)
            why = FEW_LINKS if self._world.conn_limit else BACK_OFF if is_private else DIRECT_PATH
            return Verdict(None, why if self._world.runs(self._entry) else KERNEL_PATH,
                           frozenset(sources), hosts)
        members = [name for name in candidates if self._world.hosts[name].member]
        return Verdict(False, "the mesh has no path", hosts=hosts, cut_off=next(iter(members), ""))

    def _on_the_way(self, candidates: Sequence[str]) -> frozenset[str]:
        """Any host may relay, unless the two are sure to connect and their network has always
        worked."""
        world, ends = self._world, {self._entry, *candidates}
        kinds = sorted(world.hosts[name].kind for name in ends if not world.is_public(name))
        troubled = any(one.kind.startswith("udp-") or one.kind in ("no-udp", "black-hole")
                       or one.kind in NO_UPLINK and world.hosts[one.hosts[0]].is_on_private_network
                       for one in world.done if ends & {*one.hosts})
        is_direct = len(ends) == 1 or (kinds in ([], ["nat"], ["symmetric-nat"]) and not troubled
                                       and not world.is_partial_mesh())
        return frozenset(ends if is_direct else world.hosts)

    def _denied(self, hosts: Sequence[str]) -> Verdict:
        return Verdict(False, NO_RULE, hosts=frozenset({self._entry, *hosts}))

    def _route_to(self, lan: Lan) -> Route | None:
        network = ipaddress.IPv4Network(lan.prefix)
        covering = [route for route in self._routes if not route.clients
                    and network.subnet_of(ipaddress.IPv4Network(route.prefix))]
        covering.sort(key=lambda route: int(route.prefix.split("/")[1]))
        return covering[-1] if covering else None

    def _exit_route(self) -> Route | None:
        """Only for containers: a host's own traffic does not move."""
        identity = self._world.hosts[self._entry].identity
        return next((route for route in self._routes if identity in route.clients
                     and self._probe.source in self._world.containers), None)

    def _is_allowed(self) -> bool:
        return self._rules.mode != "enforce" or has_rule_for(self._world, self._rules, self._probe)


def has_rule_for(world: World, rules: Rules, probe: Probe) -> bool:
    def matches(patterns: str, endpoint: str) -> bool:
        return any(_matches(world, rules, pattern, endpoint) for pattern in patterns.split(","))

    for rule in itertools.filterfalse(binds_a_name, rules.lines):
        sources, _, targets, *ports = rule.split()
        if matches(sources, probe.source) and matches(targets, probe.target) and (
                not ports or any(_has_port(word, probe) for word in ports)):
            return True
    return False


def _matches(world: World, rules: Rules, pattern: str, endpoint: str) -> bool:
    if pattern == "*":
        return True
    if pattern == "net:internet":
        return endpoint == "internet"
    if "/" in pattern:
        if endpoint not in world.lans:
            return endpoint == "internet" and pattern == "0.0.0.0/0"
        return ipaddress.IPv4Network(world.lans[endpoint].prefix).subnet_of(
            ipaddress.IPv4Network(pattern))
    name, _, host = pattern.partition("@")
    if host == TAG:
        host = host_of(world, endpoint)
        if not host or not world.hosts[host].tagged:
            return False
    elif host and world.hosts[host].identity not in rules.bound:
        return False
    if not name:
        return endpoint == host
    container = world.containers.get(endpoint)
    return container is not None and host in ("", container.host) and (
        name == "*" or name == container.name and _may_use_its_name(world, rules, endpoint))


def _may_use_its_name(world: World, rules: Rules, slot: str) -> bool:
    """access-rules.md: a bound name counts only on the listed hosts. Several lines add up."""
    container = world.containers[slot]
    bindings = (rule.split() for rule in rules.lines if binds_a_name(rule))
    holders = [holder for _, name, listed in bindings if name == container.name
               for holder in listed.split(",")]
    return not holders or any(_matches(world, rules, one, container.host) for one in holders)


def _has_port(word: str, probe: Probe) -> bool:
    protocol, _, ports = word.partition("/")
    return protocol == probe.protocol and (not ports or any(
        int(part.split("-")[0]) <= probe.port <= int(part.split("-")[-1])
        for part in ports.split(",")))


def is_guarded(world: World, source: str, rules: Rules) -> bool:
    """Whether something drops packets of this endpoint that carry another's address."""
    container = world.containers.get(source)
    return rules.mode == "enforce" or (container is not None and container.runtime == "cni")


@dataclasses.dataclass(frozen=True)
class Answer:
    """The endpoints whose addresses a DNS answer must and may have."""
    must: frozenset[str]
    may: frozenset[str] | None  # None: also addresses that an offline host has registered
    is_served: bool = True


def answer(world: World, probe: Probe) -> Answer:
    host = host_of(world, probe.source)
    if not host or not world.runs(host):
        return Answer(frozenset(), None, is_served=False)
    if probe.target == OUTSIDE_NAME:
        is_served = not world.has(host, *NO_UPLINK) and world.hosts[host].kind != "proxy"
        return Answer(frozenset({"internet"}), frozenset({"internet"}), is_served)
    online = world.component(host)
    live = frozenset(slot for slot, one in world.containers.items()
                     if one.name == probe.target and one.host in online)
    offline = [name for name in world.names.get(probe.target, ()) if name not in online]
    held = world.hosts[host].rules | world.hosts[host].possible_rules
    is_named = {slot: [one.content.mode != "enforce" or _may_use_its_name(world, one.content, slot)
                       for one in held] for slot in live}
    sure = frozenset(slot for slot in live if all(is_named[slot])
                     and not _may_ignore_names(world, host, world.containers[slot].host))
    return Answer(sure, None if offline else frozenset(one for one in live if any(is_named[one])))


def _may_ignore_names(world: World, first: str, second: str) -> bool:
    """troubleshooting.md: hosts whose clocks differ ignore each other's names. Those from before
    the jump stay, but after another step they may have to be learned again."""
    latest = next(one for one in reversed(world.done) if one.kind != "wait")
    are_neighbors = first == second or not world.is_partial_mesh() and all(
        map(world.is_public, (first, second)))
    carriers = (first, second) if are_neighbors else world.hosts
    return (len({world.has(host, "clock-jump") for host in carriers}) > 1
            and (latest.kind != "clock-jump" or _has_jumped_while_healing(world)))


def _has_jumped_while_healing(world: World) -> bool:
    """Whether the latest step came before hosts had 12 s to exchange their names again."""
    waited = 0
    steps = itertools.dropwhile(lambda one: one.kind == "wait", reversed(world.done))
    for one in itertools.islice(steps, 1, None):
        if one.kind in ("repair", "reboot", *RESTARTS):
            return waited < 12
        waited += int(one.words[0]) if one.kind == "wait" else 0
    return False


def readers(world: World, probe: Probe) -> set[str]:
    """secrets.md: the hosts that may ever have seen a probe in clear, which are its ends and their
    gateways. A revoked host's addresses may be anybody's."""
    ends = {probe.source, probe.target, probe.forged}
    found = {host_of(world, end) for end in ends}
    for one in world.done:
        if one.kind in ("container", "move") and one.words[0] in ends:
            found.update(one.hosts)
        elif one.kind == "exit" and ends & {"internet", *world.lans}:
            found.add(one.hosts[0])
        elif one.kind == "route" and any(one.words[0] in (lan.prefix, "192.168.0.0/16")
                                         for name, lan in world.lans.items() if name in ends):
            found.update(one.hosts)
    found.discard("")
    if world.trusted or any(world.hosts[name].revoked for name in found):
        return {*world.hosts, *(host.name for host in world.hosts_of_the_crowd())}
    return found


def has_dead_route(world: World, name: str) -> bool:
    """routes.md: whether this host depends on a route that has no working gateway."""
    host = world.hosts[name]

    def is_dead(route: Route) -> bool:
        lan = next((one for one in world.lans.values() if one.prefix == route.prefix), None)
        if route.clients and host.identity not in route.clients or (
                lan and world.is_plugged(name, lan)):
            return False
        return all(not world.is_current(one) or world.connected(name, nickname(one)) is False
                   or lan and not world.is_plugged(nickname(one), lan) for one in route.gateways)

    return world.runs(name) and all(any(map(is_dead, document.content))
                                    for document in host.routes | host.possible_routes)


def must_be_degraded(world: World) -> dict[str, str]:
    """Hosts on which something that a user has set up does not work, though no packet is lost."""
    admin = world.hosts["h1"]
    named = {client: "its exit route" for document in admin.routes for route in document.content
             for client in route.clients}
    for rules in (document.content for document in admin.rules):
        named |= {one: "an access rule" for one in rules.bound
                  if rules.mode == "enforce" and len(admin.rules) == 1
                  and world.hosts[nickname(one)].rules == admin.rules
                  and any(f"@{nickname(one)}" in line for line in rules.lines)}
    return {nickname(one): f"{what} names the host that it replaces" for one, what in named.items()
            if not world.is_current(one) and world.runs(nickname(one))}
