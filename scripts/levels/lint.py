# SPDX-License-Identifier: Apache-2.0
"""Linters over new code: flake8 for Python, mypy for Python outside tests. tidy.py checks C++.

older_files.txt lists what is older than these checks; a file leaves it when it is rewritten."""
import os
import subprocess
from collections.abc import Iterable

from .tally import ROOT

OLDER = "scripts/levels/older_files.txt"
MYPY = ("mypy", "--disallow-untyped-defs", "--ignore-missing-imports", "--follow-imports=silent",
        "--no-error-summary", "--scripts-are-modules")


def new_only(paths: Iterable[str]) -> list[str]:
    """Those that no list excuses."""
    with open(f"{ROOT}/{OLDER}", encoding="utf-8") as file:
        older = set(file.read().split())
    return [path for path in paths if path not in older]


def flake8(paths: list[str]) -> list[str]:
    return _output("flake8", "--max-line-length=100", *paths) if paths else []


def mypy(paths: list[str]) -> list[str]:
    """Each package once: mypy follows its imports."""
    return _output(*MYPY, *paths, MYPYPATH="scripts") if paths else []


def _output(*argv: str, **env: str) -> list[str]:
    done = subprocess.run(argv, cwd=ROOT, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, env=dict(os.environ, **env))
    return done.stdout.splitlines() or ["failed"] if done.returncode != 0 else []
