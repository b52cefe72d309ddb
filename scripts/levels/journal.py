# SPDX-License-Identifier: Apache-2.0
"""Records which jobs of `scripts/test --all` have passed, so that `--resume` can skip them.

One JSON line per finished job. A result counts only for the sources that produced it."""
import contextlib
import dataclasses
import hashlib
import json
import os
import threading
from collections.abc import Iterable

from .tally import Outcome


def fingerprint(root: str, paths: Iterable[str], environment: dict[str, str]) -> str:
    """Of the sources, and of the variables that choose what the tests do."""
    total = hashlib.sha256(repr(sorted(
        item for item in environment.items()
        if item[0].startswith("WEFT_") and item[0] != "WEFT_JOBS")).encode())
    for path in sorted(paths):
        with open(f"{root}/{path}", "rb") as file:
            total.update(path.encode() + b"\0" + hashlib.sha256(file.read()).digest())
    return total.hexdigest()


class Journal:
    def __init__(self, path: str, sources: str, resume: bool) -> None:
        self._path = path
        self._sources = sources
        self._lock = threading.Lock()
        entries = [entry for entry in _read(path) if entry["sources"] == sources]
        latest = {entry["job"]: [Outcome(**fields) for fields in entry["outcomes"]]
                  for entry in entries}
        self.passed = {job: outcomes for job, outcomes in latest.items()
                       if resume and not any(one.failed or one.skipped for one in outcomes)}
        # Rewritten, to drop other sources' results and a line that was cut off.
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "w", encoding="utf-8") as file:
            file.writelines(json.dumps(entry) + "\n" for entry in entries)

    def record(self, job: str, outcomes: list[Outcome]) -> None:
        entry = {"sources": self._sources, "job": job,
                 "outcomes": [dataclasses.asdict(one) | {"log": ""} for one in outcomes]}
        with self._lock, open(self._path, "a", encoding="utf-8") as file:
            file.write(json.dumps(entry) + "\n")


def _read(path: str) -> list[dict]:
    entries = []
    with contextlib.suppress(FileNotFoundError), open(path, encoding="utf-8") as file:
        for line in file:
            with contextlib.suppress(json.JSONDecodeError):
                entries.append(json.loads(line))
    return entries
