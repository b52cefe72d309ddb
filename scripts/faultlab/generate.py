# SPDX-License-Identifier: Apache-2.0
"""Turns a seed into a deployment. Pure.

It proposes lines at random and keeps those that are possible. Each option is on in a minority of
seeds, so that one bug does not hide the others."""
import random
from collections.abc import Collection, Iterator

from . import deployment, surroundings, transitions
from .deployment import Invalid, Line
from .selection import OTHER_PORT, PORT
from .world import World, nickname

NAMES = ("web", "db", "cache")
PORTS = ("", "", "", "tcp", "udp", f"tcp/{PORT}", f"tcp/{PORT} udp/{PORT}", f"udp/{OTHER_PORT}",
         f"tcp/80,{PORT} udp/{PORT}-{OTHER_PORT}")
# Short pauses make faults overlap; only long ones give the mesh its full time to heal.
PAUSES = (1, 3, 7, 14, 14, 18)
FIRST_PAUSE = 4
HELD_SECONDS = 28  # longer than any bound, including that of a gateway's failover
RESTING_MESH_MIN = 6  # scale.md: a host with more than four links lets idle ones rest
LARGE_MESH_MIN = 10  # from here on, some links rest at both ends
# Relative frequencies. Those that need a feature are often impossible, so they are proposed more.
STEPS = {
    "restart": 5, "reboot": 3, "kill": 2, "power-off": 2, "stalled-disk": 1, "full-disk": 1,
    "clock-jump": 1, "lost-uplink": 1, "dead-uplink": 1, "new-address": 1, "black-hole": 1,
    "no-udp": 1, "udp-one-way": 1, "udp-both-ways": 1, "partition": 4, "flushed-rules": 2,
    "unplug": 7, "deleted-ip-rules": 3, "stalled-proxy": 8, "docker-restart": 6, "docker-prune": 6,
    "vpn": 3, "upgrade": 8, "join": 8, "password": 2, "revoke": 6, "reinstall": 3, "container": 1,
    "remove": 1, "reuse": 4, "rules": 7, "unrules": 4, "route": 4, "unroute": 1, "exit": 1,
    "stalled-helper": 3,
    "unexit": 4, "pause": 4, "visitor": 6, "replace": 8, "tag": 3, "untag": 5, "duplicate": 12,
    "move": 8, "downed-devices": 2, "packet-loss": 3, "foreign-address": 2, "cancel": 4,
    "rollback": 8,
}


def make(seed: int, seconds: int, wanted: Collection[str] = (),
         unwanted: Collection[str] = ()) -> list[Line]:
    """`wanted` may have "docker" and "rules"."""
    lines = _Generator(random.Random(seed), wanted, unwanted).run(seconds)
    return surroundings.add(lines, seed, seconds, unwanted)


class _Generator:
    def __init__(self, dice: random.Random, wanted: Collection[str],
                 unwanted: Collection[str]) -> None:
        self._dice, self._wanted, self._unwanted = dice, wanted, {*unwanted}
        self._world = World()
        self._has_rules = "rules" in wanted or self._chance(0.5)

    def run(self, seconds: int) -> list[Line]:
        for text in self._layout():
            self._add(text)
        for text in self._installation():
            self._add(text)
        elapsed = FIRST_PAUSE
        self._add(f"wait {FIRST_PAUSE}")
        hold_at = self._dice.uniform(0, max(0, seconds - HELD_SECONDS - max(PAUSES)))
        while elapsed < seconds:
            if hold_at <= elapsed <= seconds - HELD_SECONDS and self._hold_a_fault():
                hold_at = seconds
                elapsed += HELD_SECONDS
                continue
            # Bounded, because the options may rule out every step.
            any(self._add(self._step()) for _ in range(200))
            is_fault = self._world.done[-1].subject.kind in deployment.FAULTS
            pause = min(self._dice.choice(PAUSES if is_fault else (3, 7, 10)), seconds - elapsed)
            self._add(f"wait {pause}")
            elapsed += pause
        return self._world.done

    def _hold_a_fault(self) -> bool:
        """Preferably on a gateway that is in use and has a standby."""
        dice, world = self._dice, self._world
        routes = [route for document in world.hosts["h1"].routes for route in document.content]
        routes = [route for route in routes if len(route.gateways) > 1] or routes
        cables = [f"unplug {nickname(route.gateways[0])} {lan.number}"
                  for lan in world.lans.values() for route in routes if route.prefix == lan.prefix]
        gateways = sorted(nickname(route.gateways[0]) for route in routes)
        for _ in range(20):
            host = dice.choice(gateways if gateways and self._chance(0.8) else world.members())
            kind = dice.choice(("kill", "kill", "pause", "power-off", "dead-uplink", "partition"))
            fault = dice.choice(cables) if cables and self._chance(0.25) else f"{kind} {host}"
            if self._add(fault):
                self._add(f"wait {HELD_SECONDS}")
                if self._world.is_isolated(host):
                    self._add(f"restart {host}")
                return self._add(f"repair {fault}")
        return False

    def _add(self, text: str) -> bool:
        try:
            one = deployment.line(text)
            if deployment.options_of(one) & self._unwanted:
                return False
            self._world = transitions.gossip(transitions.apply(self._world, one))
        except Invalid:
            return False
        return True

    def _chance(self, share: float, option: str = "") -> bool:
        return self._dice.random() < share and option not in self._unwanted

    def _flag(self, share: float, word: str) -> str:
        return word if self._chance(share, word) else ""

    def _some(self, items: Collection[str], most: int) -> list[str]:
        return self._dice.sample([*items], min(len(items), self._dice.randint(1, most)))

    def _layout(self) -> Iterator[str]:
        dice, free = self._dice, [f"h{number}" for number in range(1, 8)]
        sites = dice.choice((1, 1, 2, 2, 3))
        for index in range(sites):
            kind = dice.choice(("nat", "nat", "symmetric-nat", "no-udp", "proxy", "proxy"))
            size = dice.choice((1, 1, 2) if index else (3, 3, 4, 5) if sites == 1 else (2, 2, 3))
            hosts, free = " ".join(free[:size]), free[size:]
            if not index or not self._add(f"site {kind} {hosts}"):
                yield f"site public {hosts}"
        every = self._world.hosts
        for number in range(1, dice.choice((0, 1, 1, 2, 2)) + 1):
            site = every[dice.choice([*every])].site
            near = [name for name in every if every[name].site == site
                    and not any(name in lan.hosts for lan in self._world.lans.values())]
            on_it = dice.sample(near, min(len(near), dice.choice((1, 2, 2))))
            via = f"via={dice.choice(on_it)}" if on_it and self._chance(0.6, "route-back") else ""
            yield f"lan {number} {' '.join(on_it)} {via} {self._flag(0.3, 'drops-icmp')}"
            if self._chance(0.4):
                yield from (f"software {host} libvirt" for host in on_it)
        for name in ("rp-filter", "forward-drop", "br-netfilter", "connmark", "tproxy"):
            if self._chance(0.2):
                yield from (f"software {host} {name}" for host in self._some(every, 3))
        if "docker" in self._wanted or self._chance(0.15):
            host = dice.choice([*every])
            yield f"software {host} docker"
            if self._chance(0.6):
                yield f"software {host} docker-first"
        if not self._has_rules and self._chance(0.3):
            yield "trusted"
        line, = dice.choices(("release", "", "conn-limit 2", "conn-limit 3"), (15, 60, 15, 10))
        if line == "release":
            yield f"release {dice.choice([*every])}"
        elif line and len(every) > int(line[-1]) + 1:
            yield line

    def _installation(self) -> Iterator[str]:
        dice, hosts = self._dice, [*self._world.hosts]
        yield f"init h1 {self._flag(0.2, 'password-file')} {self._flag(0.25, 'ipv6')}"
        if self._chance(0.4):
            yield f"join-policy {dice.choice(('weave', 'invited'))}"
        is_late = len(hosts) > 3 and not self._world.hosts[hosts[-1]].software and self._chance(0.2)
        for host in hosts[1:len(hosts) - is_late]:
            needs_its_hub = self._world.hosts[host].kind == "proxy"
            hub = "h2" if self._chance(0.6 if needs_its_hub else 0.3) else "h1"
            if not self._add(f"join {host} {hub} {self._flag(0.4, 'token')}"):
                yield f"join {host} h1"
        members = self._world.members()
        has_subnet = self._chance(0.2, "subnet")
        for host in [*members, *self._some(members, 2)][:7]:
            yield self._container(host, has_subnet and self._chance(0.4))
        for lan in self._world.lans.values():
            if lan.via or self._chance(0.85):
                yield self._route(lan.prefix)
        if self._world.lans and self._chance(0.2):
            yield self._route("192.168.0.0/16")
        if self._chance(0.4):
            yield self._exit()
        if "rules" in self._wanted:
            yield f"rules enforce {self._random_rules()}"
        elif self._has_rules and self._chance(0.7):
            yield self._rules()
        if self._chance(0.3):
            size = dice.choice((RESTING_MESH_MIN, LARGE_MESH_MIN))
            yield f"crowd {max(0, size - len(members)) + dice.randint(1, 2)}"

    def _container(self, host: str, subnet: bool = False) -> str:
        slot = next(f"c{n}" for n in range(1, 99) if f"c{n}" not in self._world.containers)
        runtime = "attach" if self._chance(0.25, "attach") else "cni"
        if "docker" in self._world.hosts[host].software:
            runtime, subnet = "docker", False
        return f"container {slot} {self._dice.choice(NAMES)} {host} {runtime} {'subnet' * subnet}"

    def _route(self, prefix: str) -> str:
        lan = next((one for one in self._world.lans.values() if one.prefix == prefix), None)
        if not lan:
            host = self._dice.choice(self._world.members())
            return f"route {prefix} {host} {self._flag(0.6, 'no-masquerade')}"
        if lan.via and self._chance(0.3, "no-masquerade"):
            return f"route {prefix} {lan.via} no-masquerade"
        gateways = self._dice.sample(lan.hosts, len(lan.hosts))
        if "two-gateways" in self._unwanted:
            gateways = [lan.via or gateways[0]]
        return f"route {prefix} {' '.join(gateways)}"

    def _exit(self) -> str:
        members = self._world.members()
        gateway = self._dice.choice([name for name in members if self._world.is_public(name)])
        clients = [name for name in members if name != gateway and self._chance(0.7)]
        return f"exit {gateway} for {' '.join(clients)}"

    def _rules(self, by: str = "") -> str:
        style = self._dice.choice(("audit", "all", "random", "random", "random"))
        if style == "all":
            return f"rules enforce {by} * -> *"
        return f"rules {'audit' if style == 'audit' else 'enforce'} {by} {self._random_rules()}"

    def _random_rules(self) -> str:
        dice, world = self._dice, self._world
        containers = [(one.host, one.name) for one in world.containers.values()
                      if one.host in world.members()] or [("h1", NAMES[0])]
        names = sorted({name for _, name in containers})

        def end() -> str:
            host, name = dice.choice(containers)
            if self._chance(0.7 if world.hosts[host].tagged else 0.1, "tag"):
                host = deployment.TAG
            internet = dice.choice(("net:internet", "0.0.0.0/0"))
            return dice.choice((*[name] * 5, "*", f"{name}@{host}", f"*@{host}", f"@{host}",
                                internet, *(lan.prefix for lan in world.lans.values())))

        def ends() -> str:
            return ",".join(sorted({end() for _ in range(dice.choice((1, 1, 2)))}))

        rules = [f"{ends()} -> {ends()} {dice.choice(PORTS)}" for _ in range(dice.randint(2, 6))]
        if self._chance(0.4, "bound-name"):
            holders = [*world.members(), *[deployment.TAG] * ("tag" not in self._unwanted)]
            rules += [f"name {name} {','.join(f'@{one}' for one in self._some(holders, 2))}"
                      for name in self._some(names, 2)]
        return " ; ".join(rules)

    def _replace(self, host: str) -> str:
        """A revoked host is preferably a hub."""
        if not self._chance(0.6, "revoked"):
            return f"replace {host}"
        hubs = [one.hub for one in self._world.hosts.values() if one.hub not in ("", "h1")]
        return f"replace {self._dice.choice([*hubs, *hubs, host])} revoked"

    def _step(self) -> str:
        dice, world = self._dice, self._world
        latest = next(one for one in reversed(world.done) if one.kind != "wait")
        if latest.kind in deployment.REMOVALS and self._chance(0.7, "saved"):
            return f"flushed-rules {dice.choice(world.members())} saved"
        if world.faults and self._chance(0.2 + 0.2 * len(world.faults)):
            return f"repair {dice.choice(world.faults)}"
        members = world.members()
        is_divided = any(fault.kind == "partition" for fault in world.faults)
        kind = dice.choices([*STEPS], [*STEPS.values()])[0]
        if is_divided and self._chance(0.7):  # administrators work on both sides
            kind = dice.choice(("rules", "route"))
        host = dice.choice(members)
        by = f"by={host}" if is_divided and not world.connected("h1", host) else ""
        prefix = dice.choice([*(lan.prefix for lan in world.lans.values()), "192.168.0.0/16"])
        slot = dice.choice([*world.containers, "c1"])
        if kind == "rules":
            return self._rules(by) if self._has_rules else "none"
        if kind in ("kill", "pause", "power-off", "reboot", "restart", "partition"):
            return f"{kind} {' '.join(sorted(self._some(members, dice.choice((1, 2, 4)))))}"
        is_mixed = deployment.needs_release(world.done)
        proposals = {
            "route": lambda: f"{self._route(prefix)} {by}" if world.lans else "none",
            "unroute": lambda: f"unroute {prefix} {by}",
            "exit": self._exit,
            "visitor": lambda: f"visitor {host} " + (
                self._flag(0.3, "partitioned") or self._flag(0.4, "returns")
                or self._flag(0.6, "rmpeer")),
            "revoke": lambda: f"revoke {host} {self._flag(0.5, 'keep-secret')}",
            "replace": lambda: self._replace(host),
            "flushed-rules": lambda: f"{kind} {host} {self._flag(0.3, 'saved')}",
            "rollback": lambda: f"rollback {host}" if is_mixed else "none",
            "container": lambda: self._container(host),
            "remove": lambda: f"remove {slot}",
            "reuse": lambda: f"reuse {slot} {dice.choice((*NAMES, 'guest', 'guest'))}",
            **dict.fromkeys(("duplicate", "move"), lambda: f"{kind} {slot} {host}"),
            "join": lambda: f"join {[*world.hosts][-1]} h1 {self._flag(0.5, 'token')}",
            "unplug": lambda: f"unplug {host} {dice.randint(1, 2)}",
            "udp-one-way": lambda: f"{kind} {host} {dice.choice(members)}",
            "udp-both-ways": lambda: f"{kind} {host} {dice.choice(members)}",
            **dict.fromkeys(("password", "unrules", "unexit"), lambda: kind),
        }
        return proposals[kind]() if kind in proposals else f"{kind} {host}"
