# SPDX-License-Identifier: Apache-2.0
"""Makes a failing deployment smaller while it still fails in the same way (delta debugging). Pure:
the caller runs the candidates."""
import dataclasses
import re
from collections.abc import Callable, Iterator, Sequence

from . import deployment, transitions
from .deployment import Invalid, Line
from .findings import Violation
from .world import World

FLAGS = ("drops-icmp", "password-file", "ipv6", "no-masquerade", "subnet", "partitioned",
         "returns", "rmpeer", "keep-secret")
# A line's number, or 0 for every line, and the word or rule to drop from it, or "" for the line.
Cut = frozenset[tuple[int, str]]
Trial = Callable[[list[list[Line]]], list[bool]]


def reduce(lines: Sequence[Line], violation: Violation, still_fail: Trial,
           at_once: int) -> Iterator[list[Line]]:
    """Yields after each round of trials the smallest so far, so that the caller can stop."""
    best = [dataclasses.replace(one, number=number) for number, one in enumerate(lines, 1)]
    waiting = _guesses(best, violation) + _single_cuts(best)
    while waiting:
        batch: list[tuple[Cut, list[Line]]] = []
        while waiting and len(batch) < at_once:
            cut = waiting.pop(0)
            smaller = apply_cut(best, cut)
            if smaller and smaller != best and all(smaller != other for _, other in batch):
                batch.append((cut, smaller))
        failed = still_fail([smaller for _, smaller in batch])
        good = sorted((one for one, fails in zip(batch, failed) if fails),
                      key=lambda one: len(deployment.text_of(one[1])))
        if good:
            best = good[0][1]
            # The others probably hold on top of it too.
            others = [cut for cut, _ in good[1:]]
            waiting = [frozenset().union(*others), *waiting, *others]
        yield best


def _guesses(lines: list[Line], violation: Violation) -> list[Cut]:
    """Large cuts that often hold."""
    def numbers(chosen: Sequence[Line]) -> Cut:
        return frozenset((one.number, "") for one in chosen)

    later = numbers(lines[violation.lines:])
    waits = [one.number for one in lines if one.kind == "wait"]
    steps = [one for one in lines[waits[0]:violation.lines] if one.kind != "wait"] if waits else []
    hosts = {host for one in lines if one.kind == "site" for host in one.hosts}
    named = {*re.findall(r"\b[ch]\d\b", violation.text), "h1"}
    return [
        *(later | numbers(lines[waits[0]:steps[-kept].number - 1])
          for kept in (1, 2) if len(steps) > kept),
        later | numbers(lines[waits[0]:] if waits else []),
        later,
        frozenset((0, host) for host in hosts - violation.hosts - named),
        numbers([one for one in lines if one.kind == "container" and one.words[0] not in named]),
        numbers([one for one in lines if one.kind in ("software", "release", "join-policy")]),
        frozenset((0, flag) for flag in FLAGS),
    ]


def _single_cuts(lines: list[Line]) -> list[Cut]:
    hosts = [host for one in lines if one.kind == "site" for host in one.hosts if host != "h1"]
    return [frozenset({cut}) for cut in (
        *((0, host) for host in reversed(hosts)),
        *((one.number, "") for one in reversed(lines) if one.kind not in ("site", "init", "join")),
        *((one.number, word) for one in lines for word in one.words
          if word in FLAGS or word.startswith("via=")),
        *((one.number, rule) for one in lines if one.kind == "rules" for rule in one.rules))]


def apply_cut(lines: Sequence[Line], cut: Cut) -> list[Line]:
    """Also drops the lines that this makes impossible. Empty if no mesh is left."""
    world = World()
    for one in lines:
        dropped = {what for number, what in cut if number in (0, one.number)}
        try:
            if "" not in dropped:
                world = transitions.gossip(transitions.apply(world, _without(one, dropped)))
        except Invalid:
            continue
    return world.done if world.members() else []


def _without(one: Line, dropped: set[str]) -> Line:
    if one.kind == "rules":
        kept = [rule for rule in one.rules
                if rule not in dropped and not any(f"@{what}" in rule for what in dropped)]
        words = [one.words[0], *(word for word in one.words if word.startswith("by=")),
                 " ; ".join(kept)]
    elif one.kind == "join" and one.words[1] in dropped:
        words = [one.words[0], "h1"]
    else:
        words = [word for word in one.words if not {word, word.removeprefix("via=")} & dropped]
    return deployment.line(" ".join((one.kind, *words)), one.number)
