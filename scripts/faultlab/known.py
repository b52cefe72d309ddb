# SPDX-License-Identifier: Apache-2.0
"""The product's known bugs, from tests/known_failures.toml. Pure."""
import dataclasses
import tomllib
from collections.abc import Iterable

from . import deployment, transitions
from .deployment import Invalid, Line
from .findings import INVARIANTS, Violation


@dataclasses.dataclass(frozen=True)
class Known:
    name: str
    bug: str
    invariants: tuple[str, ...]
    needs: tuple[str, ...]  # all of them; "a|b" is either, and "!a" its absence
    lines: tuple[Line, ...]  # a deployment that shows it

    def matches(self, violation: Violation) -> bool:
        return violation.invariant in self.invariants and all(
            any((option.lstrip("!") in violation.options) != option.startswith("!")
                for option in need.split("|")) for need in self.needs)


def parse(text: str, name: str) -> list[Known]:
    try:
        return [_entry(table, name) for table in tomllib.loads(text).get("chaos", [])]
    except tomllib.TOMLDecodeError as error:
        raise Invalid(f"{name}: {error}") from None
    except KeyError as error:
        raise Invalid(f"{name}: a [[chaos]] entry lacks {error}") from None


def _entry(table: dict[str, str], file: str) -> Known:
    where = f"{file}: {table['name']}"
    invariants, needs = table["invariant"].split("|"), table["needs"].split()
    options = {option.lstrip("!") for need in needs for option in need.split("|")}
    unknown = [*(one for one in invariants if one not in INVARIANTS),
               *(one for one in options if ":" not in one and one not in deployment.OPTIONS)]
    if unknown or not needs:
        raise Invalid(f"{where}: unknown invariant or option {unknown}, or it needs none")
    lines = deployment.parse(table["deployment"], where)
    transitions.check(lines, where)
    return Known(table["name"], table["bug"], tuple(invariants), tuple(needs), tuple(lines))


def explanation(entries: Iterable[Known], violation: Violation) -> Known | None:
    return next((entry for entry in entries if entry.matches(violation)), None)
