# SPDX-License-Identifier: Apache-2.0
"""Compares builds of Weft. The machine's speed drifts within seconds, so their meshes run at once
and take short turns. Two meshes of one build differ too, so each round makes new ones."""
import contextlib
import dataclasses
import math
import statistics
import sys
from collections.abc import Sequence

from . import traffic, variants

FIGURES = ("tcp1", "cpu", "rr")
# Student's t for 95 %, from one degree of freedom. The last also serves for more.
T_95 = (12.71, 4.30, 3.18, 2.78, 2.57, 2.45, 2.36, 2.31, 2.26, 2.23, 2.20, 2.18, 2.16, 2.14, 2.13)


@dataclasses.dataclass(frozen=True)
class Ratio:
    mean: float
    low: float
    high: float

    def __str__(self) -> str:
        return f"{self.mean:.3f} ({self.low:.3f} to {self.high:.3f})"


def ratio(values: Sequence[float], bases: Sequence[float]) -> Ratio:
    """The geometric mean of two or more pairs' ratios, with its 95 % confidence interval."""
    logs = [math.log(value / base) for value, base in zip(values, bases)]
    mean = statistics.mean(logs)
    margin = T_95[min(len(logs) - 1, len(T_95)) - 1] * statistics.stdev(logs) / math.sqrt(len(logs))
    return Ratio(math.exp(mean), math.exp(mean - margin), math.exp(mean + margin))


def _round(variant: str, wire: variants.Wire, builds: Sequence[str], figures: Sequence[str],
           turns: int) -> list[dict[str, float]]:
    with contextlib.ExitStack() as stack:
        meshes = {}
        for number, build in enumerate(builds):
            with variants.of_build(f"b{number}-", build):
                meshes[number] = stack.enter_context(variants.over(variant, wire))
        found = traffic.in_turn(meshes, turns, figures)
    return list(found.values())


def run(variant: str, wire: variants.Wire, others: Sequence[str], figures: Sequence[str],
        rounds: int, turns: int) -> dict[str, dict[str, Ratio]]:
    """Each figure of each of the other builds, relative to this tree's."""
    results = []
    for number in range(1, rounds + 1):
        results.append(_round(variant, wire, [variants.settings().bin, *others], figures, turns))
        print(f"round {number} {variant}: " + " | ".join(
            "  ".join(f"{key} {found[key]:.3g}" for key in figures) for found in results[-1]),
            file=sys.stderr)
    return {build: {key: ratio([found[at][key] for found in results],
                               [found[0][key] for found in results]) for key in figures}
            for at, build in enumerate(others, 1)}
