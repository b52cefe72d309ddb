# SPDX-License-Identifier: Apache-2.0
"""The invariants that probes cannot see: what `weave` prints, the daemons' processes, and what is
left on a host."""
import collections
import contextlib
import json
import re
import time
from collections.abc import Iterable, Iterator

from . import deployment, model, network, paths, selection, software
from .deployment import Line
from .findings import Interval
from .judge import Judge
from .machine import Machine, Process
from .mesh import Mesh
from .timeline import HEAL_SECONDS, RESUME_SECONDS, ROUTE_SECONDS, Timeline
from .world import Host, World, nickname

# Above what a daemon had soon after its start. Links, routes and rules need less than this.
DESCRIPTORS_MORE_MAX = 32
RESIDENT_KB_MORE_MAX = 20_000
SAMPLES = 5  # the lowest of so many counts, since a request holds descriptors for a moment
POLICY_TESTS_MAX = 12
MEMORY_INTERVAL_SECONDS = 5
RESTARTS = (*deployment.RESTARTS, "join", "kill", "power-off", "reboot", "reinstall", "revoke",
            "replace")


class Inspector:
    def __init__(self, mesh: Mesh, timeline: Timeline, judge: Judge) -> None:
        self._mesh, self._timeline, self._judge = mesh, timeline, judge
        self._samples: dict[tuple[str, str], list[Process]] = collections.defaultdict(list)
        self._sampled_at = self._searched_at = 0.0
        self._truthful: dict[tuple[str, ...], int] = {}  # at which line the status last agreed

    def look(self) -> None:
        self._look_at_processes()
        self._look_at_addresses()
        self._look_at_statuses()
        self._look_at_routes()
        self._look_at_paths()
        if time.monotonic() > self._searched_at + MEMORY_INTERVAL_SECONDS:
            self._searched_at = time.monotonic()
            if len(members := self._timeline.world.members()) > 2:
                for host in members:
                    self._mesh.search_memory(host)

    @contextlib.contextmanager
    def comparing_state(self, one: Line, world: World) -> Iterator[None]:
        """Around a step. A connected host would get back from others what it has not stored."""
        before = {host: _state_of(self._mesh.machines[host]) for host in one.hosts
                  if one.kind in deployment.RESTARTS and world.is_isolated(host)}
        yield
        for host, old in before.items():
            for what, new in _state_of(self._mesh.machines[host]).items():
                if new != old[what]:
                    self._judge.violate("stored", f"{what} on {host}",
                                        f"{old[what]} has become {new}", [host])

    def _look_at_routes(self) -> None:
        waited = _last(HEAL_SECONDS + ROUTE_SECONDS)
        world, *earlier = self._timeline.worlds_since(waited[0])
        if waited[1] < self._timeline.settled_at():
            return
        for host in world.members():
            if self._truthful.get((host, "route")) == len(world.done) or not all(
                    model.has_dead_route(one, host) for one in (world, *earlier)):
                continue
            self._truthful[host, "route"] = len(world.done)
            codes = self._mesh.machines[host].condition_codes()
            if "route-down" not in codes and self._timeline.world is world:
                self._judge.violate("truth", host, "a route has no working gateway, and its "
                                    f"conditions are {codes}", [host], ["status:route"], waited)

    def _look_at_paths(self) -> None:
        """While other paths replace those that have failed, a status shows no connection at a dead
        address, and no problem with a connection."""
        world, waited = self._timeline.world, _last(HEAL_SECONDS)
        if not paths.has_replaced_paths(world) or waited[1] < self._timeline.settled_at():
            return
        is_healthy = waited[1] >= paths.healthy_at(self._timeline)
        for host in (name for name in world.members() if not world.hosts[name].released):
            machine = self._mesh.machines[host]
            wrong = [f"it shows a working connection at {address}, which is dead" for address in
                     {*machine.connections().values()} & network.dead_addresses(world, host)]
            if is_healthy and paths.false_problems(world, host).intersection(
                    machine.condition_codes(only_problems=True)):
                wrong.append(f"every host is reachable, but it says {machine.problems()!r}")
            if wrong and self._timeline.world is world:
                self._judge.violate("truth", host, "; ".join(wrong), (), ["status:path"], waited)

    def _look_at_processes(self) -> None:
        timeline, begin = self._timeline, time.monotonic()
        if any(step.line.kind == "crowd" and step.end >= self._sampled_at
               for step in timeline.steps):
            for samples in self._samples.values():
                del samples[:-1]  # each new link has a descriptor, so growth counts from here
        for host in timeline.world.members():
            running = self._mesh.machines[host].processes()
            may_end = any(step.line.kind in RESTARTS and host in step.line.hosts
                          for step in timeline.steps if step.end >= self._sampled_at)
            held = timeline.world.hosts[host]
            rules_may_end = any(one.content.mode == "none"
                                for one in held.rules | held.possible_rules) or any(
                step.line.kind == "unrules" or step.spreads_changes for step in timeline.steps
                if step.end + step.delay >= self._sampled_at)
            for name in ("weaver", "weave-npc"):
                samples, now = self._samples[host, name], running.get(name)
                if samples and (not now or now.pid != samples[-1].pid):
                    if not may_end and not (name == "weave-npc" and rules_may_end):
                        log = self._mesh.machines[host].host.log_tail(3)
                        self._judge.violate("crash", f"{name} on {host}", f"it has ended\n{log}",
                                            [host])
                    samples.clear()
                if now:
                    samples.append(now)
                    self._look_at_growth(f"{name} on {host}", host, samples)
                    self._look_at_privileges(f"{name} on {host}", held, samples)
            if (timeline.world.runs(host) and "weaver" not in running
                    and timeline.steps[-1].end < begin):
                self._judge.violate("crash", f"weaver on {host}", "it does not run", [host])
        self._sampled_at = begin

    def _look_at_privileges(self, subject: str, host: Host, samples: list[Process]) -> None:
        """A daemon is root for a moment when it starts."""
        may_start = self._timeline.steps[-1].end >= self._sampled_at
        if not may_start and len(samples) > 1 and (excess := samples[-1].excess_privileges):
            self._judge.violate("root", subject, f"it has {excess}", [host.name])

    def _look_at_growth(self, subject: str, host: str, samples: list[Process]) -> None:
        for field, limit in (("descriptors", DESCRIPTORS_MORE_MAX),
                             ("resident_kb", RESIDENT_KB_MORE_MAX)):
            first = max(getattr(one, field) for one in samples[:SAMPLES])
            last = min(getattr(one, field) for one in samples[-SAMPLES:])
            if last > first + limit:
                self._judge.violate("growth", subject, f"{field} from {first} to {last}", [host])

    def _look_at_addresses(self) -> None:
        world, holders = self._timeline.world, collections.defaultdict(list)
        for name, place in list(self._mesh.known.items()):
            if model.host_of(world, name) in world.members():
                for address in place.addresses:
                    holders[address].append(name)
        for address, names in holders.items():
            if len(names) > 1:
                self._judge.violate("addresses", address, f"{' and '.join(names)} have it")

    def _look_at_statuses(self) -> None:
        world = self._timeline.world
        problems, begin = _Problems(self._mesh.machines), time.monotonic()
        if self._timeline.resumes_a_paused_host(begin, RESUME_SECONDS):
            return
        for pair in {tuple(sorted(pair)) for pair in self._judge.cut_off_pairs(begin)}:
            ends = [(host, other) for host, other in (pair, pair[::-1]) if world.runs(host)]
            if not ends or self._truthful.get(pair) == len(world.done):
                continue
            self._look_at_host_lists(world, ends)
            # invitations.md: ephemeral hosts are expected to vanish.
            if all(world.hosts[other].ephemeral for _, other in ends) or any(
                    self._names(problems[host], cause) for host, other in ends
                    for cause in _causes(world, host, other)):
                self._truthful[pair] = len(world.done)
            elif self._timeline.world is world:
                said = "; ".join(f"{host} says {problems[host] or 'nothing'!r}" for host, _ in ends)
                self._judge.violate("truth", " and ".join(pair), f"no traffic passes, and {said}",
                                    pair, ["status:unreachable"], _last(HEAL_SECONDS))
                self._truthful[pair] = len(world.done)
        if time.monotonic() < self._timeline.settled_at():
            return
        for host, why in model.must_be_degraded(world).items():
            if self._truthful.get((host,)) != len(world.done) and not problems[host] \
                    and self._timeline.world is world:
                self._judge.violate("truth", host, f"{why}, and its status is healthy", [host],
                                    ["status:exit"], _last(HEAL_SECONDS))
            self._truthful[host,] = len(world.done)

    def _look_at_host_lists(self, world: World, ends: list[tuple[str, str]]) -> None:
        """A host that no traffic reaches is not listed as if it were online."""
        for host, other in ends:
            if world.connected(host, other) is not False:
                continue
            states = self._mesh.machines[host].host_states()
            state = states.get(self._mesh.machines[other].peer_name, "offline")
            if state not in ("offline", "unreachable") and self._timeline.world is world:
                self._judge.violate("truth", f"{host} and {other}", "no traffic passes, and weave "
                                    f"hosts on {host} says that {other} is {state}", (host, other),
                                    ["status:unreachable"], _last(HEAL_SECONDS))

    def wrong_host_lists(self) -> dict[str, str]:
        """Once all hosts are healthy, each lists them so, and lists no other."""
        world, excused = self._timeline.world, self._excused()
        everybody = {self._mesh.machines[host.name].peer_name: host for host in _everybody(world)}
        found = {}
        for viewer in world.members():
            states = self._mesh.machines[viewer].host_states()
            wrong = [f"it lists {name}, which is no member" for name in states.keys() - everybody]
            for name, host in everybody.items():
                right = {"ok", *["degraded"] * (host.name in excused)}
                if states.get(name) not in right:
                    wrong.append(f"{host.name} is {states.get(name, 'missing')}")
            wrong += self._wrong_host_names(world, viewer)
            if wrong:
                found[viewer] = ", ".join(wrong)
        return found

    def _wrong_host_names(self, world: World, viewer: str) -> Iterator[str]:
        current = [name for name in world.members() if not world.hosts[name].released]
        for name in current if viewer in current else ():
            wanted = {*re.findall(r"inet6? ([^/]+)/.* scope global", self._mesh.machines[name].must(
                "ip", "address", "show", "weave"))}
            found = {*self._mesh.machines[viewer].weave(
                "dns-lookup", f"{name}.hosts.weave.local").split()}
            if found != wanted:
                yield f"the name of {name} has {sorted(found)} instead of {sorted(wanted)}"

    def _names(self, text: str, host: str) -> bool:
        """By its nickname, its peer name or an address that it has had."""
        names = [host, self._mesh.machines[host].peer_name,
                 *(address for address, owners in list(self._mesh.owners.items())
                   if f"{host}:wan" in owners)]
        return bool(re.search(rf"\b({'|'.join(map(re.escape, names))})\b", text))

    def _excused(self) -> set[str]:
        """A host whose change has lost may say so."""
        world = self._timeline.world
        signers = {one.value("by", "h1") for one in world.done if one.kind in _SIGNED}
        first = world.hosts["h1"]
        return signers if len(first.rules) > 1 or len(first.routes) > 1 else set()

    def unhealthy(self) -> dict[str, str]:
        world, excused = self._timeline.world, self._excused()
        found = {host.name: self._mesh.machines[host.name].problems() for host in _everybody(world)
                 if host.name not in excused}
        return {host: text for host, text in found.items() if text}

    def check_changes(self) -> None:
        """Each host has what was signed last."""
        for host in _everybody(self._timeline.world):
            name, machine = host.name, self._mesh.machines[host.name]
            self._check_document(name, "rules", _rules_of(machine), [
                ((one.content.mode, one.content.lines), one.history) for one in host.rules])
            self._check_document(name, "routes", _routes_of(machine), [
                ({(route.prefix, tuple(map(nickname, route.gateways)), route.masquerade)
                  for route in one.content if not route.clients}, one.history)
                for one in host.routes])

    def _check_document(self, host: str, what: str, held: object,
                        candidates: list[tuple[object, frozenset[int]]]) -> None:
        """Of changes on both sides of a partition, the one that has lost is reported."""
        if all(held != content for content, _ in candidates):
            self._judge.violate("command", f"{what} on {host}", f"it has {held}", [host],
                                [f"missing:{what}"])
            return
        for content, history in candidates:
            if content != held:
                one = self._timeline.world.done[max(history)]
                if one.value("by", "h1") == host and not self._mesh.machines[host].problems():
                    self._judge.violate("command", f"`{one}`", "it was undone, and the status of "
                                        f"{host} is healthy", (), ["lost:change"])

    def check_policy_test(self) -> None:
        world = self._timeline.world
        rules, *others = (one.content for one in world.hosts["h1"].rules)
        if others or rules.mode != "enforce":
            return
        probes = [probe for probe in selection.probes(world) if probe.kind in ("tcp", "udp")
                  and not probe.ipv6 and {probe.source, probe.target} <= {*world.containers}
                  and all(world.runs(model.host_of(world, end))
                          for end in (probe.source, probe.target))]
        for probe in probes[::len(probes) // POLICY_TESTS_MAX + 1]:
            addresses = (self._mesh.known[end].addresses[0] for end in (probe.source, probe.target))
            said = self._mesh.machines["h1"].weave("policy", "test", *addresses,
                                                   f"{probe.protocol}/{probe.port}")
            expected = "allowed" if model.has_rule_for(world, rules, probe) else "denied"
            if not said.startswith(expected):
                self._judge.violate("policy-test", str(probe), f"it is {expected}, not {said!r}")

    def check_wire(self) -> None:
        for host in _everybody(self._timeline.world):
            self._mesh.search_memory(host.name)
        seen, plain = self._mesh.network.wiretap()
        if plain and not self._timeline.world.trusted:
            self._judge.violate("plaintext", "the wire", f"packets had it: {', '.join(plain)}")
        if not seen and len(self._timeline.world.members()) > 1:
            self._judge.violate("plaintext", "the wire", "no packet was seen, so none was checked")

    def check_reset(self, hosts: Iterable[str]) -> None:
        for host in hosts:
            machine, containers = self._mesh.machines[host], self._mesh.containers[host]
            for slot in list(containers.running):
                containers.remove(slot)
            machine.weave("reset", "--force")
            if left := sorted(software.state_of(machine.ns) - self._mesh.before_weft[host]):
                self._judge.violate("host", host, f"after weave reset it has {left}", [host], [
                    "after:reset", *("left:" + (row.split(" = ")[0].rpartition(".")[2]
                                                if " = " in row else "other") for row in left)])


_SIGNED = ("rules", "unrules", "route", "unroute", "exit", "unexit")


class _Problems(dict[str, str]):
    """Asks each host at most once."""

    def __init__(self, machines: dict[str, Machine]) -> None:
        super().__init__()
        self._machines = machines

    def __missing__(self, host: str) -> str:
        return self.setdefault(host, self._machines[host].problems())


def _last(seconds: float) -> Interval:
    now = time.monotonic()
    return now - seconds, now


def _everybody(world: World) -> list[Host]:
    return [*(world.hosts[name] for name in world.members()), *world.hosts_of_the_crowd()]


def _causes(world: World, host: str, other: str) -> list[str]:
    """Why a host does not reach another: that one, or one that used to relay for them."""
    if world.is_public(host) and world.is_public(other) and not world.conn_limit:
        return [other]
    return [other, *(name for name in world.members()
                     if (world.is_public(name) or world.conn_limit)
                     and not world.connected(host, name))]


def _state_of(machine: Machine) -> dict[str, object]:
    report = json.loads(machine.weave("report"))
    owned = json.loads(machine.host.http("GET", "/ip")[1])["owned"] or ()
    return {
        "the peer name": report["Router"]["Name"],
        "the ring": [(one["Token"], one["Peer"]) for one in report["IPAM"]["Entries"] or ()],
        "the allocations": {one["containerid"]: sorted(one["addrs"]) for one in owned},
        "the rules": _rules_of(machine),
        "the routes": _routes_of(machine),
    }


def _rules_of(machine: Machine) -> object:
    if "AccessRules:" not in machine.weave("status"):
        return "none", ()
    shown = json.loads(machine.weave("policy", "show", "-o", "json"))
    return shown["Mode"], tuple(row for row in shown["Text"].splitlines() if row)


def _routes_of(machine: Machine) -> object:
    if "Routes:" not in machine.weave("status"):
        return set()
    return {(route["Prefix"], tuple(one["NickName"] for one in route["Gateways"]),
             route["Masquerade"]) for route in json.loads(machine.weave("route", "-o", "json"))
            if not route["Prefix"].endswith("/0")}
