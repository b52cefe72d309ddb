# SPDX-License-Identifier: Apache-2.0
"""The record of each suite's last pass: a committed file with one line for each suite."""
import contextlib
import dataclasses
import os
from collections.abc import Mapping, Sequence

from .tally import ROOT

FILE = "tests/suites.tsv"
HEADER = "# Each suite's last pass: its commit, end (UTC) and minutes. scripts/test writes this.\n"


class Damaged(Exception):
    """Its message names the line."""


@dataclasses.dataclass(frozen=True)
class Pass:
    commit: str
    ended: str  # in ISO 8601, which sorts by time
    minutes: int


def read() -> dict[str, Pass]:
    with contextlib.suppress(FileNotFoundError), open(
            f"{ROOT}/{FILE}", encoding="utf-8-sig", errors="replace") as file:
        return parse(file.read())
    return {}


def parse(text: str) -> dict[str, Pass]:
    """If a merge has left two lines for one suite, the later pass counts."""
    passes = []
    for number, line in enumerate(text.splitlines(), 1):
        words = line.partition("#")[0].split()
        if len(words) == 4 and words[1].isalnum() and words[3].isdecimal():
            passes.append((words[0], Pass(words[1], words[2], int(words[3]))))
        elif words:
            raise Damaged(f"{FILE}:{number}: expected a suite, a commit, a time and minutes; "
                          "correct or delete the line")
    return dict(sorted(passes, key=lambda entry: entry[1].ended))


def write(suite: str, new: Pass) -> None:
    passes = read() | {suite: new}
    with open(f"{ROOT}/{FILE}.new", "w", encoding="utf-8") as file:
        file.write(HEADER)
        file.writelines(f"{name}\t{one.commit}\t{one.ended}\t{one.minutes}\n"
                        for name, one in sorted(passes.items()))
    os.replace(file.name, f"{ROOT}/{FILE}")


def stalest_first(suites: Sequence[str], passes: Mapping[str, Pass]) -> list[str]:
    """Those that have never passed come first, in the order given."""
    return sorted(suites, key=lambda name: passes[name].ended if name in passes else "")
