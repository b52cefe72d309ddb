# SPDX-License-Identifier: Apache-2.0
"""Turns the figures of all rounds into medians and ratios."""
import statistics
from collections.abc import Sequence

from .. import compare
from .plan import ALL, APPLICATIONS, Results

# row → variant → value
Table = dict[str, dict[str, float | compare.Ratio]]


def medians(results: Results) -> Table:
    return {f"{name} {key}": {variant: statistics.median(values) for variant, values in row.items()}
            for name in ALL for key, row in results.get(name, {}).items()}


def between_variants(results: Results, subject: str) -> Table:
    """The main figures of `subject`, divided by those of each other variant."""
    rows = _main_figures(results)
    if APPLICATIONS.keys() <= rows.keys():
        rows["applications"] = {
            variant: [statistics.geometric_mean(rates) if all(rates) else 0 for rates in
                      zip(*(rows[name].get(variant, []) for name in APPLICATIONS))]
            for variant in rows["redis1"]}
    return {name: _ratios({other: row.get(subject, []) for other in row if other != subject}, row)
            for name, row in rows.items()}


def between_measurements(results: Results) -> Table:
    rows = _main_figures(results)
    return {f"{name} / {ALL[name].base}": _ratios(row, rows[ALL[name].base])
            for name, row in rows.items() if ALL[name].base in rows}


def _main_figures(results: Results) -> dict[str, dict[str, list[float]]]:
    return {name: next(iter(results[name].values())) for name in ALL if name in results}


def _ratios(values: dict[str, list[float]],
            bases: dict[str, list[float]]) -> dict[str, float | compare.Ratio]:
    """A single round, or one with a zero, allows no confidence interval."""
    found: dict[str, float | compare.Ratio] = {}
    for variant, above in values.items():
        below = bases.get(variant, [])
        if min(len(above), len(below)) > 1 and all(above + below):
            found[variant] = compare.ratio(above, below)
        elif above and any(below):
            found[variant] = round(statistics.mean(above) / statistics.mean(below), 3)
    return found


def show(title: str, table: Table, columns: Sequence[str]) -> None:
    columns = [name for name in columns if any(name in row for row in table.values())]
    if not columns:
        return
    lines = [["", *columns], *([name, *(_cell(row.get(column, "-")) for column in columns)]
                               for name, row in table.items() if row)]
    widths = [max(map(len, column)) for column in zip(*lines)]
    print(f"\n{title}:")
    for name, *cells in lines:
        print(name.ljust(widths[0]), *map(str.rjust, cells, widths[1:]), sep="   ")


def _cell(value: object) -> str:
    if isinstance(value, float):
        return f"{value:.0f}" if value >= 100 else f"{value:.3g}"
    return str(value)
