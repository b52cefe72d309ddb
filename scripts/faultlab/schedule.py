# SPDX-License-Identifier: Apache-2.0
"""Which faults a seed brings and when, and between which hosts a working path remains. Pure."""
import dataclasses
import random
from collections.abc import Collection

HOSTS = (1, 2, 3, 4, 5)
ACTIVE_MAX = 3
# Over as soon as they have happened.
INSTANT = ("reboot", "flushed-rules", "new-container")
OF_DOCKER = ("docker-restart", "docker-prune")
DOCKER_HOST = 3
# A host has one of these at a time: weaver cannot start on a disk that stalls.
OF_THE_MACHINE = ("kill", "power-off", "wiped-disk", "stalled-disk", "full-disk", "clock-jump",
                  *INSTANT)
OF_AN_UPLINK = ("lost-uplink", "dead-uplink", "new-address", "black-hole", "no-udp")
OF_A_PAIR = ("udp-one-way", "udp-both-ways")
# In one event several hosts may have these.
TOGETHER = ("kill", "power-off", "reboot")
# No container is left, or nothing passes its daemon or its uplink.
NO_CONTAINER = ("power-off", "wiped-disk")
NO_DAEMON = ("kill", *NO_CONTAINER)
CUT_OFF = (*NO_DAEMON, "lost-uplink", "dead-uplink")


@dataclasses.dataclass(frozen=True)
class Fault:
    kind: str
    hosts: tuple[int, ...]  # of a pair: from, to

    def __str__(self) -> str:
        return f"{self.kind} {' '.join(f'h{number}' for number in self.hosts)}"


@dataclasses.dataclass(frozen=True)
class Event:
    at: int  # seconds
    fault: Fault
    repair: bool

    def __str__(self) -> str:
        return f"{self.at:4} s  {'repair' if self.repair else 'fault '}  {self.fault}"


def make(seed: int, seconds: int) -> list[Event]:
    """At `seconds` everything is repaired; a wiped disk last, because its host has to rejoin."""
    dice = random.Random(seed)
    events: list[Event] = []
    active: list[Fault] = []
    at = 1
    while at < seconds - 5:
        repairable = [fault for fault in active if fault.kind != "wiped-disk"]
        if repairable and dice.random() < len(active) / (ACTIVE_MAX + 1) + 0.25:
            fault = dice.choice(repairable)
            active.remove(fault)
            events.append(Event(at, fault, True))
        else:
            fault = _new_fault(dice, active)
            if fault.kind not in INSTANT:
                active.append(fault)
            events.append(Event(at, fault, False))
        # Short gaps make faults overlap; only long ones give the mesh its full time to heal.
        at += dice.choice((1, 3, 7, 15, 15, 18))
    active.sort(key=lambda fault: fault.kind == "wiped-disk")
    return events + [Event(seconds, fault, True) for fault in active]


def with_docker(events: list[Event], seed: int, seconds: int) -> list[Event]:
    """Adds faults of Docker, in turn. A seed has the same other faults with and without them."""
    dice = random.Random(f"docker {seed}")
    times = sorted(dice.sample(range(2, seconds - 5), max(2, seconds // 30)))
    added = [Event(at, Fault(OF_DOCKER[(seed + turn) % 2], (DOCKER_HOST,)), False)
             for turn, at in enumerate(times)]
    return sorted(events + added, key=lambda event: event.at)


def _new_fault(dice: random.Random, active: list[Fault]) -> Fault:
    while True:
        kind = dice.choice((*OF_THE_MACHINE, *OF_AN_UPLINK, *OF_A_PAIR, "udp-both-ways"))
        count = dice.randint(1, 4) if kind in TOGETHER else 2 if kind in OF_A_PAIR else 1
        fault = Fault(kind, tuple(dice.sample(HOSTS, count)))
        if not any(_conflict(fault, other) for other in active):
            return fault


def _conflict(new: Fault, old: Fault) -> bool:
    # Two hosts that both have a new address cannot find each other.
    if new.kind == old.kind and new.kind in ("new-address", "wiped-disk") or new == old:
        return True
    return bool({*new.hosts} & {*old.hosts}) and any(
        new.kind in group and old.kind in group for group in (OF_THE_MACHINE, OF_AN_UPLINK))


def having(active: Collection[Fault], kinds: Collection[str]) -> set[int]:
    return {host for fault in active if fault.kind in kinds for host in fault.hosts}


def has_path(active: Collection[Fault], source: int, target: int) -> bool:
    """Running daemons with TCP between them: without UDP, a relay or the TCP fallback serves."""
    return not {source, target} & having(active, CUT_OFF)
