# SPDX-License-Identifier: Apache-2.0
"""In CI and in a suite, a skipped test fails unless tests/allowed_skips.toml gives its reason."""
import dataclasses
import re
import tomllib
from collections.abc import Sequence

from .tally import ROOT, Outcome

FILE = "tests/allowed_skips.toml"


class Invalid(Exception):
    """Its message names the file and the mistake."""


@dataclasses.dataclass(frozen=True)
class Allowed:
    suites: Sequence[str]
    message: re.Pattern[str]


def read() -> list[Allowed]:
    with open(f"{ROOT}/{FILE}", encoding="utf-8-sig", errors="replace") as file:
        return parse(file.read())


def parse(text: str) -> list[Allowed]:
    try:
        tables = tomllib.loads(text)
        entries = tables.pop("skip", [])
        if tables or not isinstance(entries, list):
            raise Invalid(f"{FILE}: each entry must start with the line [[skip]]")
        return [_allowed(entry, number) for number, entry in enumerate(entries, 1)]
    except (tomllib.TOMLDecodeError, re.error) as error:
        raise Invalid(f"{FILE}: {error}") from None


def _allowed(entry: dict, number: int) -> Allowed:
    types = {key: type(value) for key, value in entry.items() if value}
    if types != {"suites": list, "message": str, "reason": str}:
        raise Invalid(f"{FILE}: entry {number} must have exactly these keys, none of them empty: "
                      "suites (a list), message and reason (strings)")
    return Allowed(entry["suites"], re.compile(entry["message"]))


def judge(allowed: Sequence[Allowed], suite: str, outcome: Outcome) -> Outcome:
    """Counts the outcome's skipped cases as failed, unless all its skips are allowed."""
    unlisted = [message for message in dict.fromkeys(outcome.skips or ["it gave no reason"])
                if not any(suite in one.suites and one.message.search(message) for one in allowed)]
    if not outcome.skipped or not unlisted:
        return outcome
    log = "".join(f"\nFAIL: skipped, which {FILE} does not allow in {suite}: {message}"
                  for message in unlisted)
    return dataclasses.replace(outcome, failed=outcome.failed + outcome.skipped, skipped=0,
                               log=outcome.log.rstrip() + log)
