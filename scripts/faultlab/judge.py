# SPDX-License-Identifier: Apache-2.0
"""Compares what the probes saw with the model. It starts no process and opens no socket."""
import dataclasses
import math
from collections.abc import Callable, Collection, Mapping

from . import deployment, model
from .endpoint import Sighting
from .findings import GAP_SECONDS, RELEASED, Interval, Result, Violation
from .model import Probe, Verdict
from .prober import CORRUPTED, FIRST_FIXED_PORT, Arrival, Attempt
from .timeline import CHANGE_SECONDS, FLUSH_SECONDS, HEAL_SECONDS, ROUTE_SECONDS, Timeline

# UDP may lose a datagram, and a busy machine may delay one. Traffic fails when it fails this long.
PATIENCE_SECONDS = 4
WITHIN_A_DELAY = "within the documented delay after a step"


class Judge:
    def __init__(self, timeline: Timeline, owners: Mapping[str, frozenset[str]],
                 log: Callable[[str], None]) -> None:
        """`owners`: the model's names for each address."""
        self._timeline, self._owners, self._log = timeline, owners, log
        self.result = Result()
        self._reported: set[tuple[str, ...]] = set()
        self._latest: dict[Probe, Attempt] = {}
        self._readers: dict[Probe, set[str]] = {}  # a cache; these only ever grow
        self._last_failed: dict[Probe, float] = {}
        # Since when a probe fails that no rule forbids: it must pass, or only a fault stops it.
        self.failing: dict[Probe, float] = {}
        self._overdue: set[Probe] = set()  # must pass, and its deadline is still ahead

    def violate(self, invariant: str, subject: str, text: str, hosts: Collection[str] = (),
                traits: Collection[str] = (), waited: Interval | None = None) -> None:
        """Only the first time for each subject and its traits, which known failures depend on.
        `waited` makes it a timeout."""
        traits = [*traits, *self._version(hosts, waited[0] if waited else math.inf)]
        key = (invariant, subject, *traits, *["timeout"] * bool(waited))
        if key in self._reported:
            return
        self._reported.add(key)
        self._log(f"FAIL {invariant}: {subject}: {text}")
        done = self._timeline.world.done
        options = {option for one in done for option in deployment.options_of(one)
                   if not hosts or one.kind in deployment.ADMIN or not one.hosts
                   or one.kind in ("partition", "foreign-address") or {*hosts} & {*one.hosts}}
        self.result.violations.append(Violation(
            invariant, f"{subject}: {text} (after line {len(done)}: {done[-1]})", len(done),
            frozenset(traits), frozenset({*options, *traits}), frozenset(hosts), waited))

    def all_done(self, probes: Collection[Probe], since: float) -> bool:
        """Whether each probe has had a verdict since then, and none is about to fail."""
        return not self._overdue & {*probes} and all(
            self._latest[probe].begin >= since for probe in probes if probe in self._latest)

    def on_attempt(self, attempt: Attempt) -> None:
        probe = attempt.probe
        self._latest[probe] = attempt
        if attempt.error:
            self._last_failed[probe] = attempt.end
        if probe.kind == "dns":
            self._on_query(attempt)
            return
        verdicts = self._timeline.verdicts(probe, attempt.begin, attempt.end)
        now = verdicts[-1]
        if attempt.error == CORRUPTED:
            self._violate("reach", probe, CORRUPTED, verdicts)
        if not attempt.error or not (now.passes or now.cut_off):
            self._note_recovery(attempt, now)
        else:
            self.failing.setdefault(probe, attempt.begin)
        if now.passes and attempt.error:
            self._on_failure(attempt, verdicts)
            return
        if probe in self._overdue and not now.passes:
            self._count(probe, "either", WITHIN_A_DELAY)  # the next step came before its deadline
        self._overdue.discard(probe)
        if now.passes:
            self._count(probe, "pass")
        elif all(one.passes is False for one in verdicts):
            self._count(probe, "blocked")
        else:
            self._count(probe, "either", now.why if now.passes is None else WITHIN_A_DELAY)

    def _note_recovery(self, attempt: Attempt, now: Verdict) -> None:
        since = self.failing.pop(attempt.probe, None)
        if since and now.passes and not attempt.probe.lasts:
            changed = max(step.end for step in self._timeline.steps if step.delay)
            self.result.longest_silence = max(self.result.longest_silence,
                                              attempt.begin - max(since, changed))

    def _on_failure(self, attempt: Attempt, verdicts: list[Verdict]) -> None:
        probe = attempt.probe
        hosts = frozenset(host for one in verdicts for host in one.hosts)
        deadline = max(self.failing[probe] + PATIENCE_SECONDS,
                       self._timeline.settled_at(hosts, any(one.routed for one in verdicts)))
        if attempt.begin < deadline or not all(one.passes for one in verdicts):
            self._overdue.add(probe)
            return
        new = dataclasses.replace(probe, kind=probe.protocol)
        if probe.lasts and new not in self.failing and not self._fails_alone(attempt, new):
            self._overdue.add(probe)
            return
        self._overdue.discard(probe)
        self._count(probe, "pass")
        if probe.lasts and new in self.failing:
            self.failing[probe] = attempt.end
            return
        invariant = "flow" if probe.lasts else "host" if ":client" in probe.source else "reach"
        self._violate(invariant, probe, f"{attempt.error}, for "
                      f"{attempt.end - self.failing[probe]:.0f} s", verdicts,
                      (max(self.failing[probe], deadline - HEAL_SECONDS - ROUTE_SECONDS),
                       attempt.end))

    def _fails_alone(self, attempt: Attempt, new: Probe) -> bool:
        """Whether a flow fails while new connections work, and is not about to be replaced."""
        if attempt.opened and self._timeline.may_break(attempt.probe, attempt.opened):
            return False
        return new not in self._latest or (
            self._last_failed.get(new, -math.inf) + PATIENCE_SECONDS <= attempt.begin
            and self._latest[new].begin > self.failing[attempt.probe] + PATIENCE_SECONDS / 2)

    def on_gap(self, probe: Probe, gap: Interval) -> None:
        """The longest pause of a stream whose link may have had to move."""
        seconds = gap[1] - gap[0]
        self.result.longest_gap = max(self.result.longest_gap, seconds)
        if seconds > GAP_SECONDS:
            self._violate("gap", probe, f"nothing arrived for at least {seconds:.1f} s",
                          [self._timeline.verdict(probe)], gap)

    def on_arrival(self, arrival: Arrival) -> None:
        probe, seen = arrival.probe, arrival.sighting
        if seen.read_in:
            self._on_reading(probe, seen)
            return
        verdicts = self._timeline.verdicts(probe, seen.sent, seen.at)
        hosts = frozenset(host for one in verdicts for host in one.hosts)
        if seen.copies > 1:
            self._violate("storm", probe, f"a container has received it {seen.copies} times",
                          verdicts)
            return
        if seen.is_stray:
            if not any(one.may_stray for one in verdicts):
                self._violate("leak", probe, f"it left by the default route of {seen.source}",
                              verdicts)
            return
        if self._has_new_owner(probe, seen.receiver):
            return
        possible = [one for one in verdicts if one.passes is not False]
        if not possible:
            if not seen.source and verdicts[-1].why != model.NO_RULE:
                return  # a stream's server has no source address to tell by which way it came
            # access-rules.md: a host is unprotected after a flush, and until it has the rules.
            # A datagram is repeated unchanged, so it may have left at any time until it arrived.
            if any(self._timeline.follows(kinds, hosts, seen.sent, seen.at, seconds)
                   for kinds, seconds in ((("flushed-rules",), FLUSH_SECONDS),
                                          (("join", "reinstall", "replace"), 0))):
                return
            if verdicts[-1].why == model.NO_RULE and self._may_be_tracked_backward(probe):
                return
            is_leak = probe.target == "internet" and self._is_own_uplink(probe, seen.source)
            # access-rules.md: a host enforces its stored rules until it reconnects.
            if not is_leak and self._timeline.resumes_with_old_rules(hosts, seen.at):
                return
            if not is_leak and self._timeline.resumes_a_paused_host(seen.at) and any(
                    one.cut_off for one in verdicts):
                return
            self._violate("leak" if is_leak else "cut" if probe.lasts else "deny", probe,
                          f"it arrived from {seen.source or 'the server'}, but "
                          f"{verdicts[-1].why}", verdicts)
            return
        allowed = {source for one in possible for source in one.sources}
        if any(one.why == model.REVOKED_HOST for one in possible):
            return
        if not seen.source or self._owners.get(seen.source, frozenset()) & allowed:
            return
        text = f"it was seen from {seen.source}, not from {' or '.join(sorted(allowed))}"
        if probe.target == "internet" and self._is_own_uplink(probe, seen.source) and all(
                one.routed for one in verdicts):
            self._violate("leak", probe, text, verdicts)
        elif not probe.lasts and seen.sent >= self._timeline.settled_at(hosts):
            self._violate("source", probe, text, verdicts)

    def _may_be_tracked_backward(self, probe: Probe) -> bool:
        """reference/access-rules.md: of a UDP flow that is older than the first rules, whoever
        sends first counts as the client. Bridged flows are not tracked until then."""
        timeline = self._timeline
        reply = Probe("udp", probe.target, probe.source, FIRST_FIXED_PORT)
        if probe.kind != "udp-flow" or not timeline.verdict(reply).passes:
            return False
        return any({probe.source, probe.target} <= {*world.containers}
                   and any(one.content.mode == "none" for one in world.hosts["h1"].rules)
                   for world in timeline.worlds_since(-math.inf))

    def _on_reading(self, probe: Probe, seen: Sighting) -> None:
        if seen.receiver in self._readers.get(probe, ()):
            return
        readers = self._readers[probe] = model.readers(self._timeline.world, probe)
        if seen.receiver not in readers:
            self.violate("relay", str(probe), f"{seen.receiver} has read it in {seen.read_in}",
                         readers, [*self._traits(probe), *self._version(readers, seen.sent)])

    def _version(self, hosts: Collection[str], since: float) -> list[str]:
        """The trait that lets the known bugs of the release explain a violation."""
        return [RELEASED] * any(
            host.released and (not hosts or name in hosts)
            for world in self._timeline.worlds_since(since) for name, host in world.hosts.items())

    def _has_new_owner(self, probe: Probe, receiver: str) -> bool:
        """A packet for a revoked host's address may wait for ARP until a member has been given that
        address. Later ones are not sent: see selection.unambiguous()."""
        world = self._timeline.world

        def is_revoked(endpoint: str) -> bool:
            host = model.host_of(world, endpoint)
            return bool(host) and world.hosts[host].revoked

        return (bool(receiver) and is_revoked(probe.target) and not is_revoked(receiver)
                and not is_revoked(probe.source))

    def _is_own_uplink(self, probe: Probe, address: str) -> bool:
        host = model.host_of(self._timeline.world, probe.source)
        return bool(self._owners.get(address, frozenset()) & {f"{host}:wan", f"{host}:vpn"})

    def _on_query(self, attempt: Attempt) -> None:
        probe, timeline = attempt.probe, self._timeline
        answers = timeline.answers(probe, attempt.begin, attempt.end)
        found = [self._owners.get(address, frozenset({address})) for address in attempt.addresses]
        missing = sorted(name for name in answers[-1].must
                         if not any(name in names for names in found))
        allowed = {name for one in answers for name in one.may or ()}
        stale = sorted(min(names) for names in found if not names & allowed)
        is_open = any(one.may is None for one in answers)
        wrong = attempt.error or (missing and f"the answer lacks {', '.join(missing)}") or (
            not is_open and stale and f"the answer has {', '.join(stale)}")
        if not wrong or not answers[-1].is_served:
            self.failing.pop(probe, None)
            self._overdue.discard(probe)
            is_either = answers[-1].may is None and not answers[-1].must
            self._count(probe, "either" if is_either else "pass" if found else "blocked",
                        model.OFFLINE_NAMES)
            return
        since = self.failing.setdefault(probe, attempt.begin)
        self._overdue.add(probe)
        if attempt.begin >= max(since + PATIENCE_SECONDS, timeline.settled_at()):
            self._overdue.discard(probe)
            self._count(probe, "pass")
            self.violate("dns", str(probe), wrong, (), ["probe:dns"], (since, attempt.end))

    def cut_off_pairs(self, now: float) -> list[tuple[str, str]]:
        """Hosts between which a fault has stopped traffic for long enough to be reported."""
        if now < max((step.end for step in self._timeline.steps if step.delay), default=math.inf) \
                + CHANGE_SECONDS:
            return []
        return sorted({(probe.source, probe.target) for probe, since in list(self.failing.items())
                       if {probe.source, probe.target} <= {*self._timeline.world.members()}
                       # A flow that is no longer probed has never had the chance to recover.
                       and now - self._latest[probe].end < PATIENCE_SECONDS
                       and now - since > HEAL_SECONDS and all(
                           one.cut_off
                           for one in self._timeline.verdicts(probe, now - HEAL_SECONDS, now))})

    def _violate(self, invariant: str, probe: Probe, text: str, verdicts: list[Verdict],
                 waited: Interval | None = None) -> None:
        entry = model.host_of(self._timeline.world, probe.source)
        hosts = frozenset({entry, *(host for one in verdicts for host in one.hosts)} - {""})
        self.violate(invariant, str(probe), text, hosts, self._traits(probe), waited)

    def _traits(self, probe: Probe) -> list[str]:
        world = self._timeline.world
        traits = [f"probe:{probe.kind}", f"from:{_kind_of(probe.source)}",
                  f"to:{_kind_of(probe.target)}", *["probe:ipv6"] * probe.ipv6]
        entry = model.host_of(world, probe.source)
        if entry:
            traits += [f"rules:{one.content.mode}" for one in world.hosts[entry].rules]
        return traits

    def _count(self, probe: Probe, verdict: str, page: str = "") -> None:
        self.result.verdicts[probe.kind, verdict] += 1
        if verdict == "either":
            self.result.pages[page] += 1


def _kind_of(endpoint: str) -> str:
    if endpoint.endswith(":client"):
        return "proxy-client"
    if endpoint.endswith((":stranger", ":docker0")):
        return "stranger"
    return {"c": "container", "h": "host", "l": "lan", "i": "internet"}[endpoint[0]]
