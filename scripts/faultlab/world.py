# SPDX-License-Identifier: Apache-2.0
"""What a deployment's lines have set up and broken so far, as the model knows it. Pure."""
import dataclasses
from collections.abc import Iterable
from typing import Generic, TypeVar

from .deployment import Line

FULL_MESH_MAX = 64  # scale.md: more hosts form a partial mesh
CROWD = "crowd"
FIRST_OF_THE_CROWD = 11
NO_DAEMON = ("kill", "pause", "power-off")
NO_UPLINK = ("lost-uplink", "dead-uplink")
NO_PRIVATE = ("lost-private", "dead-private")
OTHER_ADDRESS = ("new-address", "failover")
BAD_DISK = ("stalled-disk", "full-disk")
Content = TypeVar("Content")


@dataclasses.dataclass(frozen=True)
class Document(Generic[Content]):
    """Signed rules or routes. `history` numbers the changes that it builds on, and itself."""
    history: frozenset[int]
    content: Content


@dataclasses.dataclass(frozen=True)
class Rules:
    mode: str = "none"  # or enforce, audit
    lines: tuple[str, ...] = ()
    bound: frozenset[str] = frozenset()  # the hosts' identities when the rules were signed


@dataclasses.dataclass(frozen=True)
class Route:
    prefix: str  # or "default"
    gateways: tuple[str, ...]  # identities
    masquerade: bool = True
    clients: tuple[str, ...] = ()  # identities, of an exit route


Routes = tuple[Route, ...]


@dataclasses.dataclass
class Host:
    name: str
    site: int
    kind: str  # of its site
    software: set[str] = dataclasses.field(default_factory=set)
    released: bool = False
    sleeve: bool = False
    link: str = ""  # the settings of a poor link
    has_stranger: bool = False
    is_on_private_network: bool = False
    has_second_uplink: bool = False
    is_gateway: bool = False  # its administrator runs `weave expose` without --no-forward
    hub: str = ""  # through which it joined
    member: bool = False
    revoked: bool = False
    tagged: bool = False
    ephemeral: bool = False  # with a lease that outlasts the run
    installation: int = 0
    passwords: int = 0  # changes that it has received
    # More than one after changes on both sides of a partition: any of them may win.
    rules: frozenset[Document[Rules]] = frozenset({Document(frozenset(), Rules())})
    routes: frozenset[Document[Routes]] = frozenset({Document(frozenset(), ())})
    # Changes that it has only if a direct path has outlived its relay.
    possible_rules: frozenset[Document[Rules]] = frozenset()
    possible_routes: frozenset[Document[Routes]] = frozenset()

    @property
    def number(self) -> int:
        return int(self.name[1:])

    @property
    def identity(self) -> str:
        """A reinstalled host is a new host, with the old nickname."""
        return f"{self.name}#{self.installation}"


@dataclasses.dataclass(frozen=True)
class Lan:
    number: int
    hosts: tuple[str, ...]
    via: str  # the host through which its machine reaches containers and other LANs
    drops_icmp: bool

    @property
    def prefix(self) -> str:
        return f"192.168.{self.number}.0/24"


@dataclasses.dataclass(frozen=True)
class Container:
    name: str
    host: str
    runtime: str
    subnet: bool


@dataclasses.dataclass
class World:
    hosts: dict[str, Host] = dataclasses.field(default_factory=dict)
    lans: dict[str, Lan] = dataclasses.field(default_factory=dict)  # "lan1"
    containers: dict[str, Container] = dataclasses.field(default_factory=dict)  # "c1"
    faults: list[Line] = dataclasses.field(default_factory=list)
    done: list[Line] = dataclasses.field(default_factory=list)
    ipv6: bool = False
    password_file: bool = False
    conn_limit: int = 0
    trusted: bool = False
    public_addresses: bool = False
    crowd_size: int = 0
    # No fault separates the hosts of the crowd, so one host stands for them all.
    crowd: Host = dataclasses.field(default_factory=lambda: Host(CROWD, 0, "public"))
    # Each name that a container has had, with the hosts on which it had it.
    names: dict[str, set[str]] = dataclasses.field(default_factory=dict)

    def copy(self) -> "World":
        return dataclasses.replace(
            self, lans={**self.lans}, containers={**self.containers}, faults=[*self.faults],
            done=[*self.done], names={name: {*hosts} for name, hosts in self.names.items()},
            crowd=dataclasses.replace(self.crowd),
            hosts={name: dataclasses.replace(host, software={*host.software})
                   for name, host in self.hosts.items()})

    def node(self, name: str) -> Host:
        """A host, or the crowd."""
        return self.crowd if name == CROWD else self.hosts[name]

    def hosts_of_the_crowd(self) -> list[Host]:
        return [dataclasses.replace(self.crowd, name=f"h{FIRST_OF_THE_CROWD + index}")
                for index in range(self.crowd_size)]

    def is_partial_mesh(self) -> bool:
        return bool(self.conn_limit) or len(self.members()) + self.crowd_size > FULL_MESH_MAX

    def has(self, host: str, *kinds: str) -> bool:
        return any(fault.kind in kinds and host in fault.hosts for fault in self.faults)

    def members(self) -> list[str]:
        return [name for name, host in self.hosts.items() if host.member]

    def runs(self, host: str) -> bool:
        return self.node(host).member and not self.has(host, *NO_DAEMON)

    def is_public(self, host: str) -> bool:
        return self.node(host).kind == "public"

    def is_plugged(self, host: str, lan: Lan) -> bool:
        return (host in lan.hosts and not self.has(host, "power-off")
                and Line("unplug", (host, str(lan.number))) not in self.faults)

    def is_current(self, identity: str) -> bool:
        host = self.hosts[nickname(identity)]
        return host.member and host.identity == identity

    def is_named(self, host: str) -> bool:
        """Whether h1's rules or routes name this host, which reserves its peer name."""
        admin, identity = self.hosts["h1"], self.hosts[host].identity
        return any(identity in one.content.bound for one in admin.rules) or any(
            identity in route.gateways + route.clients
            for one in admin.routes for route in one.content)

    def is_whole(self) -> bool:
        return all(self.connected("h1", host) for host in self.members())

    def connected(self, first: str, second: str) -> bool | None:
        """Whether the mesh has a path. None: only a direct path may remain, or too few links."""
        if second in self.component(first):
            return True
        return None if second in self.component(first, with_direct_paths=True) else False

    def carries(self, first: str, second: str) -> bool | None:
        """Whether frames pass. The kernel path outlasts weaver: a running host goes on accepting
        frames from a paused one, and keeps the path to a killed one for a minute."""
        pair = first, second
        is_up = self.has_cable(*pair) and not any(self.has(one, "power-off") for one in pair)
        stopped = [one for one in pair if self.is_public(one) and self.has(one, "kill", "pause")]
        if self.trusted and is_up and (
                first in stopped or second in stopped and self.has(second, "kill")):
            return None
        return self.connected(*pair)

    def is_isolated(self, host: str) -> bool:
        return self.component(host, with_direct_paths=True) == [host]

    def component(self, host: str, with_direct_paths: bool = False) -> list[str]:
        found = [host] if self.runs(host) else []
        for at in found:
            found += [other for other in (*self.hosts, CROWD) if other not in found
                      and self._is_linked(at, other, possibly=with_direct_paths)]
        # With so few links, the host that is missing may have been the only relay between others.
        may_split = self.conn_limit and len(found) < len(self.members())
        return found[:1] if may_split and not with_direct_paths else found

    def _is_linked(self, *pair: str, possibly: bool) -> bool:
        if not all(map(self.runs, pair)):
            return False
        if self.has_cable(*pair) and (possibly or self._dials(*pair) or self._dials(*pair[::-1])):
            return True
        return self.has_private_cable(*pair) if possibly else self.uses_private_cable(*pair)

    def has_private_cable(self, *pair: str) -> bool:
        return (all(self.node(host).is_on_private_network and not self.has(host, *NO_PRIVATE)
                    for host in pair)
                and self.has(pair[0], "partition") == self.has(pair[1], "partition"))

    def uses_private_cable(self, *pair: str) -> bool:
        """limits.md: hosts move to a private network, but after its failure they return to it only
        when their back-off has ended."""
        return self.has_private_cable(*pair) and not self.is_partial_mesh() and not any(
            one.kind in (*NO_PRIVATE, "partition", "power-off") and {*pair} & {*one.hosts}
            for one in self.done)

    def has_cable(self, *pair: str) -> bool:
        return (not any(self.has(host, *NO_UPLINK) for host in pair)
                and self.has(pair[0], "partition") == self.has(pair[1], "partition"))

    def _dials(self, source: str, target: str) -> bool:
        """Hosts remember and discover addresses, but a proxy leads only to the named peer."""
        pair = self.node(source), self.node(target)
        if pair[0].site == pair[1].site and not self.is_public(source):
            return True
        if not self.is_public(target) or self.has(target, *OTHER_ADDRESS):
            return False
        return self.node(source).kind != "proxy" or self.node(source).hub == target


def nickname(identity: str) -> str:
    return identity.partition("#")[0]


def newest(documents: Iterable[Document[Content]]) -> frozenset[Document[Content]]:
    """Those on which no other builds."""
    every = list(documents)
    return frozenset(one for one in every
                     if not any(one.history < other.history for other in every))


def unknown_to(held: frozenset[Document[Content]],
               documents: Iterable[Document[Content]]) -> frozenset[Document[Content]]:
    return frozenset(one for one in documents
                     if not any(one.history <= other.history for other in held))
