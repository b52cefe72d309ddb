# SPDX-License-Identifier: Apache-2.0
"""The invariants of a chaos run, and what a run has found. Pure."""
import collections
import dataclasses

from .deployment import SYNTAX
from .timeline import CHANGE_SECONDS, HEAL_SECONDS

HEALTHY_SECONDS = 30
GAP_SECONDS = 5  # limits.md: without traffic, while a link moves to another path
LOSSY_SECONDS = 60  # conditions.md: how long link-lossy may outlast the loss
# The bounds are the product's, so a timeout while the machine stood still this long proves nothing.
STALL_SECONDS = 1.5
Interval = tuple[float, float]
INVARIANTS = {
    "reach": f"allowed traffic passes, within {HEAL_SECONDS} s of a fault that leaves a path",
    "gap": f"traffic stops for at most {GAP_SECONDS} s if a private network or one uplink fails",
    "public-address": "a new host finds every public host, whichever links the others use",
    "source": "a target sees the documented source address",
    "deny": "no forbidden or forged packet arrives",
    "flow": "a lasting flow that stays allowed survives restarts and changes of rules",
    "cut": f"a lasting flow that becomes forbidden stops within {CHANGE_SECONDS} s",
    "leak": "nothing that should use a route or an exit host leaves another way",
    "congestion": "an overloaded link stays on swift, and keeps its MTU",
    "order": "a burst of datagrams keeps its order on a healthy path",
    "storm": "a broadcast arrives at most twice",
    "dns": "containers resolve live and outside names, and no dead ones",
    "policy-test": "weave policy test agrees with the model",
    "ping": "weave ping --from passes on working paths, and finds a planted rule",
    "self-test": "the self-test raises no false alarm, and a check after a restart waits for it",
    "truth": f"after {HEAL_SECONDS} s without traffic, a running host reports it, with the cause",
    "healthy": f"every host is healthy {HEALTHY_SECONDS} s after the last repair",
    "hosts": "weave hosts lists exactly the members, and in the end as healthy",
    "command": "commands succeed, and take effect or their host reports the loss",
    "host": "other software keeps working, and weave reset leaves the host as it was",
    "addresses": "no address is on two live containers",
    "plaintext": "no plaintext is on the wire",
    "relay": "no host can read unicast traffic between others",
    "stored": "a host that restarts in isolation has the same state as before",
    "lease": "an ephemeral host keeps working with a late lease, and reports it",
    "invitation": "an open invitation gives a host its addresses, and a cancelled one nothing",
    "crash": "no daemon crashes",
    "root": "the daemons run without root",
    "growth": "descriptors and memory do not grow",
}
RELEASED = "version:released"  # a host that is involved runs the release
# Every trait that a violation can have, as KEY:VALUE. A known failure can need only these and
# deployment.OPTIONS.
TRAITS = {
    "probe": ("tcp", "udp", "tcp-flow", "udp-flow", "stream", "forged", "broadcast", "dns", "ipv6"),
    "from": ("container", "host", "lan", "proxy-client", "stranger"),
    "to": ("container", "host", "lan", "internet"),
    "rules": ("none", "audit", "enforce"),
    "after": ("reset",),
    "left": ("rp_filter", "src_valid_mark", "forwarding", "bridge-nf-call-iptables",
             "bridge-nf-call-ip6tables", "bridge-nf-call-arptables", "other"),
    "status": ("unreachable", "exit", "refused", "route", "path"),
    "version": ("released",),
    "missing": ("rules", "routes", "tag"),
    "lost": ("change",),
    "failed": tuple(SYNTAX),
}


@dataclasses.dataclass(frozen=True)
class Violation:
    invariant: str
    text: str
    lines: int  # of the deployment, that had begun by then
    traits: frozenset[str]  # of the probe, such as to:lan
    options: frozenset[str]  # of the lines so far that concern its hosts, and the traits
    hosts: frozenset[str]
    # Of a timeout: when the product should have acted. Load cannot cause any other violation.
    waited: Interval | None = None

    def is_like(self, other: "Violation") -> bool:
        return (self.invariant, self.traits) == (other.invariant, other.traits)


@dataclasses.dataclass
class Result:
    violations: list[Violation] = dataclasses.field(default_factory=list)
    # By the kind of probe, and "pass", "blocked" or "either".
    verdicts: collections.Counter[tuple[str, str]] = dataclasses.field(
        default_factory=collections.Counter)
    pages: collections.Counter[str] = dataclasses.field(default_factory=collections.Counter)
    longest_silence: float = 0.0  # after a step, of traffic that had a path
    longest_gap: float = 0.0  # of traffic whose link had to move to another path
    longest_stall: float = 0.0  # of this machine
    stalls: list[Interval] = dataclasses.field(default_factory=list)  # of at least STALL_SECONDS
    is_complete: bool = False  # all lines ran, and all invariants were checked
    error: str = ""  # of the lab itself
    logs: str = ""

    def overlaps_a_stall(self, violation: Violation) -> bool:
        waited = violation.waited
        return waited is not None and any(begin < waited[1] and waited[0] < end
                                          for begin, end in self.stalls)
