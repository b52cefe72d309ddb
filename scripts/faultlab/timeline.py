# SPDX-License-Identifier: Apache-2.0
"""Which of the model's worlds may hold at a time: a step takes effect within a documented delay.
Pure."""
import dataclasses
import functools
import math

from . import deployment, model
from .deployment import Line
from .model import Answer, Probe, Verdict
from .world import NO_DAEMON, NO_UPLINK, World

HEAL_SECONDS = 12  # restricted-networks.md: the longest change of a path
ROUTE_SECONDS = 8  # routes.md: after that, a gateway is chosen
CHANGE_SECONDS = 5  # access-rules.md: removing a line cuts its connections
# limits.md: a resumed host notices failed neighbors after about 7 s, and others a second later.
RESUME_SECONDS = 9
FLUSH_SECONDS = 1  # access-rules.md: flushed tables return
# These change what is allowed or where it goes, but no path.
CHANGES = ("rules", "unrules", "route", "unroute", "exit", "unexit", "container", "remove", "reuse",
           "move", "vpn", "flushed-rules", "deleted-ip-rules", "tag", "untag", "foreign-address")
JOINS = ("init", "join", "crowd")
HARMLESS = ("wait", "password", "join-policy", "stalled-helper", *deployment.LAYOUT)
# A connection that stays allowed, and keeps its addresses, must outlive these.
KEEP_FLOWS = (*HARMLESS, "rules", "unrules", "container", "remove", "reuse", *deployment.RESTARTS,
              "move", "join", "crowd", "revoke", "clock-jump", "tag", "untag")


@dataclasses.dataclass(eq=False)
class Step:
    line: Line
    worlds: tuple[World, ...]  # right after it, and once hosts have exchanged what they know
    begin: float
    end: float = math.inf
    _verdicts: dict[Probe, list[Verdict]] = dataclasses.field(default_factory=dict)

    @functools.cached_property
    def delay(self) -> int:
        """Until what it allows must work."""
        kind = self.line.kind
        return 0 if kind in HARMLESS else CHANGE_SECONDS if kind in CHANGES else HEAL_SECONDS

    @functools.cached_property
    def spreads_changes(self) -> bool:
        """Whether it reconnects hosts that know different things."""
        return self.line.kind == "repair" and self.worlds[0].hosts != self.worlds[-1].hosts

    def linger(self, probe: Probe) -> int:
        """Until what it forbids or moves must have stopped. A cut wire carries nothing, and
        `weave policy apply` returns when all hosts judge new connections by the new rules."""
        kind = self.line.kind
        if kind in ("kill", "pause") and self.worlds[-1].trusted:
            return self.delay  # the kernel forwards until the other end has noticed
        is_cut = kind in (*NO_DAEMON, *NO_UPLINK, "partition")
        if kind in (*JOINS, "container") or probe.kind != "dns" and (
                is_cut or kind == "rules" and not probe.lasts):
            return 0
        return self.delay

    def verdicts(self, probe: Probe) -> list[Verdict]:
        if probe not in self._verdicts:
            self._verdicts[probe] = [model.verdict(world, probe) for world in self.worlds]
        return self._verdicts[probe]

    def concerns(self, hosts: frozenset[str]) -> bool:
        is_global = self.line.kind in deployment.ADMIN or self.line.subject.kind == "partition"
        return is_global or not self.line.hosts or bool(hosts & {*self.line.hosts})


class Timeline:
    def __init__(self) -> None:
        self.steps: list[Step] = []

    @property
    def world(self) -> World:
        return self.steps[-1].worlds[-1]

    def verdict(self, probe: Probe) -> Verdict:
        """Once the latest step has taken effect."""
        return self.steps[-1].verdicts(probe)[-1]

    def verdicts(self, probe: Probe, begin: float, end: float) -> list[Verdict]:
        """All that may hold at some time in between, the newest last."""
        return [step.verdicts(probe)[index] for step, index in self._possible(probe, begin, end)]

    def may_cross_a_poor_link(self, probe: Probe) -> bool:
        return any(self.world.hosts[host].link for host in self.verdict(probe).hosts)

    def answers(self, probe: Probe, begin: float, end: float) -> list[Answer]:
        return [model.answer(step.worlds[index], probe)
                for step, index in self._possible(probe, begin, end)]

    def _possible(self, probe: Probe, begin: float, end: float) -> list[tuple[Step, int]]:
        found, after = [], None
        for step in self.steps[::-1]:
            if after and after.end + HEAL_SECONDS < begin:
                break
            if step.begin <= end:
                if after is None or begin <= after.end + after.linger(probe):
                    found.append((step, -1))
                if begin <= step.end + step.delay and step.spreads_changes:
                    found.append((step, 0))
            after = step
        return found[::-1]

    def settled_at(self, hosts: frozenset[str] | None = None, routed: bool = False) -> float:
        """When traffic through these hosts, or through any, must work again."""
        return max((step.end + step.delay + ROUTE_SECONDS * (routed and step.delay == HEAL_SECONDS)
                    for step in self.steps if step.delay
                    and (hosts is None or step.concerns(hosts))), default=0)

    def worlds_since(self, begin: float) -> list[World]:
        """The newest first."""
        found: list[World] = []
        for step in self.steps[::-1]:
            found += step.worlds[::-1]
            if step.end <= begin:
                break
        return found

    def paths_settled_at(self) -> float:
        """When all hosts have noticed the latest fault or repair."""
        return max((step.end + step.delay for step in self.steps if step.delay == HEAL_SECONDS
                    and step.line.kind not in JOINS), default=0)

    def follows(self, kinds: tuple[str, ...], hosts: frozenset[str], begin: float, end: float,
                seconds: float) -> bool:
        """Whether some time in between is within so many seconds of such a step."""
        return any(step.line.kind in kinds and hosts & {*step.line.hosts}
                   and step.begin <= end and begin <= step.end + seconds for step in self.steps)

    def resumes_with_old_rules(self, hosts: frozenset[str], at: float) -> bool:
        """Whether one of these hosts has just returned, and has missed a change of the rules."""
        return any(step.line.kind == "repair" and step.begin <= at <= step.end + CHANGE_SECONDS
                   and step.worlds[0].hosts[host].rules != step.worlds[-1].hosts[host].rules
                   for step in self.steps for host in hosts)

    def resumes_a_paused_host(self, at: float, seconds: int = FLUSH_SECONDS) -> bool:
        """It then delivers what has waited in its sockets, and still advertises its old links."""
        return any(step.line.kind == "repair" and step.line.subject.kind == "pause"
                   and step.begin <= at <= step.end + seconds for step in self.steps)

    def may_break(self, probe: Probe, opened: float) -> bool:
        """Whether anything since then has excused the loss of a connection."""
        verdicts = self.verdicts(probe, opened, math.inf)
        hosts = frozenset(host for one in verdicts for host in one.hosts)
        is_outside = probe.target == "internet" or probe.target in self.world.lans
        return (not all(one.passes for one in verdicts)
                or (is_outside and len({one.sources for one in verdicts}) > 1)
                or any(step.end + step.delay >= opened and step.line.kind not in KEEP_FLOWS
                       and step.concerns(hosts) for step in self.steps))
