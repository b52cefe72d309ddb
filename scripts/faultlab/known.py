# SPDX-License-Identifier: Apache-2.0
"""The product's known bugs, from tests/known_failures.toml. Pure."""
import dataclasses
import re
import tomllib
from collections.abc import Collection, Iterable

from . import deployment, transitions
from .deployment import Invalid, Line
from .findings import INVARIANTS, RELEASED, TRAITS, Violation

_KEYS = {"test": ("name", "bug"), "chaos": ("name", "bug", "invariant", "needs", "deployment"),
         "released": ("name", "bug", "invariant", "needs")}


@dataclasses.dataclass(frozen=True)
class Known:
    name: str
    bug: str
    invariants: tuple[str, ...]
    needs: tuple[str, ...]  # all of them; "a|b" is either, and "!a" its absence
    lines: tuple[Line, ...]  # a deployment that shows it

    def matches(self, violation: Violation) -> bool:
        return violation.invariant in self.invariants and not self.unmet_needs(violation)

    def unmet_needs(self, violation: Violation) -> list[str]:
        return [need for need in self.needs
                if all((option.removeprefix("!") in violation.options) == option.startswith("!")
                       for option in need.split("|"))]


def parse(text: str, file: str) -> list[Known]:
    """The [[chaos]] entries."""
    return [_known(entry, f"{file}: {name}")
            for name, entry in _entries(text, file, "chaos").items()]


def bugs_of_release(text: str, file: str) -> list[Known]:
    """The [[released]] entries. They explain nothing between hosts of the current version."""
    return [_known({**entry, "needs": f"{entry['needs']} {RELEASED}"}, f"{file}: {name}")
            for name, entry in _entries(text, file, "released").items()]


def bugs_of_tests(text: str, file: str) -> dict[str, str]:
    """The [[test]] entries: the bug that makes a namespace test fail, by PROGRAM.CASE."""
    return {name: entry["bug"] for name, entry in _entries(text, file, "test").items()}


def _entries(text: str, file: str, table: str) -> dict[str, dict[str, str]]:
    """By name. Each has exactly the keys of its table."""
    try:
        tables = tomllib.loads(text)
    except tomllib.TOMLDecodeError as error:
        raise Invalid(f"{file}: {error}") from None
    _need_among(tables, _KEYS, file, "table")
    entries = tables.get(table, [])
    if not isinstance(entries, list) or not all(isinstance(one, dict) for one in entries):
        raise Invalid(f"{file}: each {table} entry must start with the line [[{table}]]")
    found = {}
    for number, entry in enumerate(entries, 1):
        name = entry.get("name")
        where = f"{file}: " + (name if name and isinstance(name, str)
                               else f"[[{table}]] entry {number}")
        _need_among(entry, _KEYS[table], where, "key")
        for key in _KEYS[table]:
            if key not in entry:
                raise Invalid(f"{where}: the key {key!r} is missing")
            if not isinstance(entry[key], str):
                raise Invalid(f'{where}: {key!r} must be one string, as in {key} = "..."')
            if not entry[key].strip():
                raise Invalid(f"{where}: {key!r} must not be empty")
        if name in found:
            raise Invalid(f"{where}: two [[{table}]] entries have this name; rename one")
        found[name] = entry
    return found


def _known(entry: dict[str, str], where: str) -> Known:
    # The name becomes that of a directory, beside those of the seeds.
    if not re.fullmatch(r"[a-z][a-z0-9-]*", entry["name"]):
        raise Invalid(f"{where}: a name has only lowercase letters, digits and hyphens, and starts "
                      "with a letter")
    invariants, needs = entry["invariant"].split("|"), entry["needs"].split()
    _need_among(invariants, INVARIANTS, where, "invariant")
    for need in needs:
        for option in need.split("|"):
            _need_option(option.removeprefix("!"), f"{where}: needs")
    lines = deployment.parse(entry.get("deployment", ""), where)
    if "deployment" in entry:
        transitions.check(lines, where)
    return Known(entry["name"], entry["bug"], tuple(invariants), tuple(needs), tuple(lines))


def _need_option(option: str, where: str) -> None:
    key, colon, _ = option.partition(":")
    if not option:
        raise Invalid(f"{where}: write a|b and !a without spaces")
    if colon and key in TRAITS:
        valid = [f"{key}:{value}" for value in TRAITS[key]]
    else:
        valid = [*sorted({*deployment.OPTIONS, *deployment.NEVER_GENERATED}),
                 *(f"{key}:..." for key in TRAITS)]
    _need_among([option], valid, where, "option")


def _need_among(words: Iterable[str], valid: Collection[str], where: str, what: str) -> None:
    for word in words:
        if word not in valid:
            raise Invalid(f"{where}: unknown {what} {word!r}. There are: {', '.join(valid)}")


def explanation(entries: Iterable[Known], violation: Violation) -> Known | None:
    return next((entry for entry in entries if entry.matches(violation)), None)
