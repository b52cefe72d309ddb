# SPDX-License-Identifier: Apache-2.0
"""The text of a chaos run's results. Pure."""
import collections
import itertools
from collections.abc import Iterable, Iterator, Sequence

from . import deployment, known
from .deployment import Line
from .findings import INVARIANTS, Result, Violation
from .known import Known

EITHER_SHARE_MAX = 0.1
SHOWN_MAX = 4


def by_invariant(result: Result, entries: Sequence[Known]) -> Iterator[str]:
    for name, text in INVARIANTS.items():
        found = [one for one in result.violations if one.invariant == name]
        mark = "PASS" if result.is_complete else "SKIP"
        if found:
            mark = "KNOWN" if all(known.explanation(entries, one) for one in found) else "FAIL"
        yield f"{mark}: {text} ({name})"
        yield from details(found, entries)
    if result.error:
        yield f"FAIL: the lab itself: {result.error}"


def details(violations: Iterable[Violation], entries: Sequence[Known]) -> Iterator[str]:
    groups = collections.defaultdict(list)
    for one in violations:
        entry = known.explanation(entries, one)
        groups[entry.name if entry else "", "" if entry else one.invariant].append(one)
    for (name, invariant), group in sorted(groups.items()):
        if name:
            yield f"    known failure {name}, {len(group)} times"
            continue
        # One of each kind first.
        shown = [*{one.traits: one for one in reversed(group)}.values()][::-1][:SHOWN_MAX]
        for one in shown:
            yield f"    {invariant}: {one.text}"
            yield f"      with {' '.join(sorted(one.options))}"
        if len(group) > len(shown):
            yield f"    {invariant}: and {len(group) - len(shown)} more"


def why_not_reproduced(entry: Known, result: Result, entries: Sequence[Known]) -> str:
    """For a run of the entry's deployment in which it has explained no violation."""
    found = [one for one in result.violations if one.invariant in entry.invariants]
    if found:
        closest = min(found, key=lambda one: len(entry.unmet_needs(one)))
        other = known.explanation(entries, closest)
        if other and entry.matches(closest):
            return f"still fails, but the earlier entry {other.name} matches it too; narrow that"
        return (f"violates {closest.invariant}, but these needs are not met: "
                + " ".join(entry.unmet_needs(closest)))
    if not result.is_complete:
        return "was not checked, because its deployment did not run to the end"
    if result.violations:
        others = ", ".join(sorted({one.invariant for one in result.violations}))
        return f"no longer violates {'|'.join(entry.invariants)}, but violates {others}"
    return "no longer fails; if it is fixed, remove it from tests/known_failures.toml"


def reduced_file(lines: Sequence[Line], violation: Violation) -> str:
    return (f"# invariant: {violation.invariant}\n"
            f"# options for a known failure's needs: {' '.join(sorted(violation.options))}\n"
            + deployment.text_of(lines))


def either_shares(results: Iterable[Result]) -> dict[str, tuple[float, int]]:
    """For each kind of probe: the share of "either", and the number of verdicts."""
    counts = sum((result.verdicts for result in results), collections.Counter[tuple[str, str]]())
    totals = collections.Counter[str]()
    for (kind, _), count in counts.items():
        totals[kind] += count
    return {kind: (counts[kind, "either"] / total, total) for kind, total in sorted(totals.items())}


def verdicts(results: Sequence[Result]) -> Iterator[str]:
    if not (shares := either_shares(results)):
        return
    yield 'verdicts that were "either": ' + ", ".join(
        f"{kind} {share:.1%} of {total}" for kind, (share, total) in shares.items())
    pages = sum((result.pages for result in results), collections.Counter[str]())
    yield from (f"  {count:7}  {page}" for page, count in pages.most_common())
    silence = max((result.longest_silence for result in results), default=0)
    yield f"the longest silence with a working path was {silence:.1f} s"
    if gap := max(result.longest_gap for result in results):
        yield f"the longest gap after a private network or an uplink had failed was {gap:.1f} s"


def pair_counts(deployments: Iterable[Sequence[Line]]) -> dict[tuple[str, str], int]:
    """How many deployments have each pair of options."""
    counts = dict.fromkeys(itertools.combinations(sorted(deployment.OPTIONS), 2), 0)
    for lines in deployments:
        options = {option for one in lines for option in deployment.options_of(one)}
        for pair in itertools.combinations(sorted(options & deployment.OPTIONS), 2):
            counts[pair] += 1
    return counts


def coverage(counts: dict[tuple[str, str], int]) -> str:
    def at_least(times: int) -> int:
        return sum(count >= times for count in counts.values())

    return (f"of {len(counts)} pairs of options, {at_least(1)} were covered, {at_least(3)} at "
            f"least 3 times, and {at_least(10)} at least 10 times")
