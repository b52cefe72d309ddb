# SPDX-License-Identifier: Apache-2.0
"""Adds further networks, poor links, an overload, strangers and ephemeral hosts to a generated
deployment. Pure.

Each has a random stream of its own, so a seed's other lines are the same without it."""
import contextlib
import itertools
import random
from collections.abc import Collection, Iterator, Mapping

from . import deployment, transitions
from .deployment import Line
from .world import NO_PRIVATE, World

# The probes alone must not congest a link: they need up to 4 Mbit/s on a relay.
RATES = ("rate=10mbit", "rate=20mbit", "rate=50mbit")
LIMITERS = ("queue=30ms", "queue=300ms", "queue=64kb", "queue=50p", "policer=64kb", "policer=128kb")
DELAYS = ("", "delay=2ms", "delay=10ms", "delay=25ms")
LOSSES = ("", "", "loss=0.1%", "loss=0.5%")
OVERLOADED_RATES = ("rate=1mbit", "rate=2mbit", "rate=5mbit")
LONGER_SEED_SECONDS_MIN = 60  # shorter seeds get no further steps


def add(lines: list[Line], seed: int, seconds: int, unwanted: Collection[str]) -> list[Line]:
    lines = _with_networks(random.Random(f"networks {seed}"), lines, seconds, unwanted)
    hosts = [host for one in lines if one.kind == "site" for host in one.hosts]
    proposed = map(deployment.line, (*_links(random.Random(f"links {seed}"), hosts),
                                     *_strangers(random.Random(f"strangers {seed}"), hosts)))
    layout = sum(one.kind in deployment.LAYOUT for one in lines)
    lines = [*lines[:layout],
             *(one for one in proposed if deployment.options_of(one).isdisjoint(unwanted)),
             *lines[layout:]]
    dice = random.Random(f"overload {seed}")
    if "overload" not in unwanted and seconds >= LONGER_SEED_SECONDS_MIN and dice.random() < 0.5:
        if possible := [*_overloads(dice, lines)]:
            index, one = dice.choice(possible)
            lines[index:index] = [one, deployment.line("wait 18")]
    for kind, flag, share in (("join", "ephemeral", 0.3), ("visitor", "reused", 0.7),
                              ("visitor", "cloned", 0.5)):
        if flag not in unwanted:
            lines = _with_flag(random.Random(f"{flag} {seed}"), lines, kind, flag, share)
    return lines


def _with_networks(dice: random.Random, lines: list[Line], seconds: int,
                   unwanted: Collection[str]) -> list[Line]:
    """Public addresses, a private network and a second uplink, and a failure of each."""
    if dice.random() < 0.5:
        return lines
    public = [host for one in lines if one.kind == "site" and one.words[0] == "public"
              for host in one.hosts]
    private = sorted(dice.sample(public, dice.randint(2, len(public))))
    host = dice.choice(public)
    layout, faults = ["public-addresses"], []
    if dice.random() < 0.75:
        layout.append(f"private {' '.join(private)}")
        faults.append(dice.choice((f"dead-private {' '.join(private)}", *(
            f"{kind} {dice.choice(private)}" for kind in NO_PRIVATE))))
    if dice.random() < 0.5:
        layout.append(f"second-uplink {host}")
        faults.append(f"failover {host}")
    at = sum(one.kind in deployment.LAYOUT for one in lines)
    layout = [text for text in layout if text.split()[0] not in unwanted]
    if not (with_layout := _with_lines(lines, {at: layout})):
        return lines
    lines = with_layout
    for fault in faults if seconds >= LONGER_SEED_SECONDS_MIN else ():
        if fault.split()[0] not in unwanted:
            lines = _with_fault(dice, lines, fault)
    return lines


def _with_fault(dice: random.Random, lines: list[Line], fault: str) -> list[Line]:
    """Half of them last over the next steps. Most begin while no other fault is active, because
    only then is the pause in the traffic measured."""
    places = [index for index, one in enumerate(lines, 1) if one.kind == "wait"]
    active = [0, *itertools.accumulate((one.kind in deployment.FAULTS) - (one.kind == "repair")
                                       for one in lines)]
    calm = [index for index in places if not active[index]]
    for _ in range(10):
        begin = dice.choice(calm if dice.random() < 0.8 else places)
        end = dice.choice([index for index in places if index >= begin][:dice.choice((1, 4))])
        added = {begin: [fault, "wait 8"]}
        added.setdefault(end, []).extend((f"repair {fault}", "wait 3"))
        if changed := _with_lines(lines, added):
            return changed
    return lines


def _with_lines(lines: list[Line], added: Mapping[int, list[str]]) -> list[Line]:
    """Inserts them at these places. Empty if a line is then impossible."""
    changed = [*lines]
    for index in sorted(added, reverse=True):
        changed[index:index] = map(deployment.line, added[index])
    try:
        transitions.check(changed)
    except deployment.Invalid:
        return []
    return changed


def _with_flag(dice: random.Random, lines: list[Line], kind: str, flag: str,
               share: float) -> list[Line]:
    """Adds it to that share of such lines, if the later lines stay possible."""
    for index, one in enumerate(lines):
        if one.kind == kind and dice.random() < share:
            changed = [*lines[:index], deployment.line(f"{one} {flag}"), *lines[index + 1:]]
            with contextlib.suppress(deployment.Invalid):
                transitions.check(changed)
                lines = changed
    return lines


def _links(dice: random.Random, hosts: list[str]) -> Iterator[str]:
    for host in dice.sample(hosts, dice.choice((0, 0, 0, 1, 1, 2))):
        settings = (dice.choice(some) for some in (RATES, LIMITERS, DELAYS, LOSSES))
        yield f"link {host} {' '.join(settings)}"


def _strangers(dice: random.Random, hosts: list[str]) -> Iterator[str]:
    for host in dice.sample(hosts, dice.choice((0, 0, 1, 2))):
        yield f"stranger {host} {'forward' * (dice.random() < 0.2)}"


def _overloads(dice: random.Random, lines: list[Line]) -> Iterator[tuple[int, Line]]:
    """Each that is possible after a wait, with its place among the lines."""
    world = World()
    for index, previous in enumerate(lines, 1):
        world = transitions.gossip(transitions.apply(world, previous))
        for host in world.members() if previous.kind == "wait" else ():
            for target in ("", *world.members()):
                one = deployment.line(f"overload {host} {target} {dice.choice(OVERLOADED_RATES)}")
                try:
                    transitions.apply(world, one)
                except deployment.Invalid:
                    continue
                yield index, one
