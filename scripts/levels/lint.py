# SPDX-License-Identifier: Apache-2.0
"""Linters over new code: clang-tidy for C++, flake8 for Python, mypy for Python outside tests.

older_files.txt lists what is older than these checks; a file leaves it when it is rewritten."""
import hashlib
import json
import math
import os
import re
import subprocess
from collections.abc import Callable, Iterable

from . import builds
from .tally import ROOT

OLDER = f"{ROOT}/scripts/levels/older_files.txt"
# A file that clang-tidy has passed is not looked at again until it, or what it includes, changes.
PASSED = os.path.join(os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache"),
                      "weft-clang-tidy")
INCLUDE = re.compile(r'^\s*#\s*include\s+"([^"]+)"', re.MULTILINE)
# Paths begin with "../../", since the compiler runs in the build directory.
FAULT = re.compile(r"^(?:\S*\.\./)?(\S+:\d+:\d+: (?:error|warning): .*)$", re.MULTILINE)
MYPY = ("mypy", "--disallow-untyped-defs", "--ignore-missing-imports", "--follow-imports=silent",
        "--no-error-summary", "--scripts-are-modules")


def new_only(paths: Iterable[str]) -> list[str]:
    """Those that no list excuses."""
    with open(OLDER, encoding="utf-8") as file:
        older = set(file.read().split())
    return [path for path in paths if path not in older]


def flake8(paths: list[str]) -> list[str]:
    return _output("flake8", "--max-line-length=100", *paths) if paths else []


def mypy(paths: list[str]) -> list[str]:
    """Each package once: mypy follows its imports."""
    return _output(*MYPY, *paths, MYPYPATH="scripts") if paths else []


def clang_tidy(paths: Iterable[str], in_parallel: Callable,
               cpu_seconds: float = math.inf) -> list[str]:
    """Starts no further file after `cpu_seconds`, and leaves the rest to the next run. The budget
    is CPU time, so that a run in the background checks as many files as one on idle cores."""
    builds.configure(builds.TIDY)
    with open(f"{builds.TIDY.folder}/compile_commands.json", encoding="utf-8") as file:
        known = {os.path.relpath(os.path.join(entry["directory"], entry["file"]), ROOT)
                 for entry in json.load(file)}
    os.makedirs(PASSED, exist_ok=True)
    texts: dict[str, bytes] = {}
    spent: list[float] = []
    left = []

    def check(path: str) -> list[str]:
        passed = f"{PASSED}/{_fingerprint(path, texts)}"
        if os.path.exists(passed):
            return []
        if sum(spent) > cpu_seconds:
            left.append(path)
            return []
        status, output, seconds = timed("clang-tidy-14", "-p", builds.TIDY.folder, "--quiet", path)
        spent.append(seconds)
        if status != 0 or output.strip():
            return FAULT.findall(output) or [f"{path}: clang-tidy failed"]
        open(passed, "w", encoding="utf-8").close()
        return []

    faults = in_parallel(check, [path for path in paths if path in known])
    if left:
        print(f"clang-tidy: no time for {len(left)} files, left for the next run, or for --all: "
              + " ".join(left[:5]) + (" …" if len(left) > 5 else ""), flush=True)
    return faults


def timed(*argv: str) -> tuple[int, str, float]:
    """A command's exit status, standard output and CPU seconds."""
    with subprocess.Popen(argv, cwd=ROOT, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL,
                          text=True) as process:
        output = process.stdout.read() if process.stdout else ""
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
    return process.returncode, output, usage.ru_utime + usage.ru_stime


def newest_first(paths: list[str]) -> list[str]:
    """By their last commit, those without one first: what is new is looked at before time ends."""
    text = subprocess.run(["git", "-c", "safe.directory=*", "-C", ROOT, "log", "--format=",
                           "--name-only", "--no-renames"], capture_output=True, text=True).stdout
    turn: dict[str, int] = {}
    for path in text.split():
        turn.setdefault(path, len(turn))
    return sorted(paths, key=lambda path: turn.get(path, -1))


def _fingerprint(path: str, texts: dict[str, bytes]) -> str:
    """Of the file, all of the project's that it includes, and the checks."""
    seen, waiting = set(), [path, ".clang-tidy", "meson.build"]
    while waiting:
        at = waiting.pop()
        if at in seen:
            continue
        seen.add(at)
        for name in INCLUDE.findall(_text(at, texts).decode(errors="replace")):
            beside = os.path.normpath(os.path.join(os.path.dirname(at), name))
            waiting += [found for found in (name, beside) if os.path.isfile(f"{ROOT}/{found}")]
    total = hashlib.sha256()
    for at in sorted(seen):
        total.update(at.encode() + b"\0" + hashlib.sha256(_text(at, texts)).digest())
    return total.hexdigest()


def _text(path: str, texts: dict[str, bytes]) -> bytes:
    if path not in texts:
        with open(f"{ROOT}/{path}", "rb") as file:
            texts[path] = file.read()
    return texts[path]


def _output(*argv: str, **env: str) -> list[str]:
    done = subprocess.run(argv, cwd=ROOT, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, env=dict(os.environ, **env))
    return done.stdout.splitlines() or ["failed"] if done.returncode != 0 else []
