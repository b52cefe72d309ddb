# SPDX-License-Identifier: Apache-2.0
"""What ran and how it went: one line per test as it ends, one line over all of them at the end."""
import dataclasses
import itertools
import os
import re
import threading
from collections.abc import Sequence

from . import progress

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
TAIL_LINES = 150

# How the harness, unittest, doctest and a compiler begin a line that says what failed.
REASON = re.compile(r"\s*(FAIL|ERROR)\b|.*\berror:", re.IGNORECASE)
REASONS, REASON_LENGTH, DETAIL_LINES = 10, 300, 3


@dataclasses.dataclass
class Outcome:
    """One test program or check; `passed` and `failed` count the cases in it."""
    level: str
    config: str
    name: str
    passed: int = 0
    failed: int = 0
    skipped: int = 0
    seconds: float = 0.0
    log: str = ""
    note: str = ""
    skips: Sequence[str] = ()  # the reason that each skip gave

    @classmethod
    def of_skip(cls, level: str, config: str, name: str, why: str) -> "Outcome":
        return cls(level, config, name, skipped=1, skips=[why])


def _reasons(log):
    """Each with the last of the indented lines below it, such as the end of a daemon's log."""
    lines = log.splitlines()
    for at in [at for at, line in enumerate(lines) if REASON.match(line)][:REASONS]:
        yield lines[at].strip()
        details = itertools.takewhile(lambda line: line[:1] == " " and not REASON.match(line),
                                      lines[at + 1:])
        yield from ("    " + line.strip() for line in list(details)[-DETAIL_LINES:])


class Tally:
    def __init__(self):
        self.passed = self.failed = self.skipped = 0
        self.outcomes = []
        self._lock = threading.Lock()

    def add(self, outcome):
        with self._lock:
            self.passed += outcome.passed
            self.failed += outcome.failed
            self.skipped += outcome.skipped
            self.outcomes.append(outcome)
            self._print(outcome)

    def failures(self):
        """What failed, once more in short: logs in between are long, and CI keeps the end."""
        lines = []
        for outcome in filter(lambda one: one.failed, self.outcomes):
            lines.append(f"FAILED: {outcome.level} {outcome.config} {outcome.name}")
            lines += ["    " + line[:REASON_LENGTH] for line in _reasons(outcome.log)]
        return "".join(line + "\n" for line in lines)

    def closing_line(self):
        line = f"{self.passed} passed, {self.failed} failed"
        return line + (f", {self.skipped} skipped" if self.skipped else "")

    def _print(self, outcome):
        words = [f"{outcome.passed} passed"]
        if outcome.failed:
            words.append(f"{outcome.failed} FAILED")
        if outcome.skipped:
            words.append(f"{outcome.skipped} skipped")
        note = outcome.note or "; ".join(dict.fromkeys(outcome.skips))
        note = f"  ({note})" if note else ""
        lines = [f"{outcome.level:7}{outcome.config:12}{outcome.name:43} {', '.join(words):22}"
                 f"{outcome.seconds:7.1f} s{note}"]
        if outcome.failed:
            lines += ["    | " + line for line in outcome.log.rstrip().splitlines()[-TAIL_LINES:]]
        progress.say("\n".join(lines))
