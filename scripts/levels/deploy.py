# SPDX-License-Identifier: Apache-2.0
"""Levels of unittest programs, tests/LEVEL/*_test.py. Those of deploy check the scripts and what is
installed, those of fresh run on bare root file systems, and those of machines boot guests."""
import functools
import glob
import os
import re
import subprocess
import sys
import time

from . import history, namespaces
from .jobs import Job, Mode
from .tally import ROOT, Outcome

TIMEOUT_SECONDS = 900
WHOLE_SECONDS = 7200  # whole builds
DERIVED_CLASS = re.compile(r"^class (\w+)\(", re.MULTILINE)
SKIP = re.compile(r"\bskipped ['\"](.*)['\"]$", re.MULTILINE)


def names(level):
    return [_name(path) for path in sorted(glob.glob(f"{ROOT}/tests/{level}/*_test.py"))]


def class_names(level, wanted):
    """PROGRAM.CLASS for each derived class of the programs that `wanted` names in that form."""
    found = []
    for program in names(level):
        if any(name.startswith(f"{program}.") for name in wanted):
            with open(f"{ROOT}/tests/{level}/{program}_test.py", encoding="utf-8") as file:
                found += [f"{program}.{name}" for name in DERIVED_CLASS.findall(file.read())]
    return found


def jobs(level, bin_dir, wanted=()):
    """`wanted` has names of the form PROGRAM or PROGRAM.CLASS. Outside the level deploy, a test
    runs alone and may take long, unless its class is named Quick."""
    found = []
    for name in wanted or names(level):
        is_quick = level == "deploy" or ".Quick" in name
        found.append(Job(level, "", name, functools.partial(
            _run_one, level, name, bin_dir, TIMEOUT_SECONDS if is_quick else WHOLE_SECONDS),
            Mode.SHARED if is_quick else Mode.ALONE))
    return found


def _name(path):
    return os.path.basename(path).removesuffix("_test.py")


def _run_one(level, name, bin_dir, seconds):
    if level != "deploy" and namespaces.obstacle():
        return Outcome.of_skip(level, "", name, namespaces.obstacle())
    start = time.monotonic()
    program, *classes = name.split(".")
    path, env = f"{ROOT}/tests/{level}/{program}_test.py", dict(os.environ, WEFT_BIN=bin_dir)
    if program == "systemd" and "WEFT_RELEASED_DEB" not in env:
        env["WEFT_RELEASED_DEB"] = history.last_release_package()
    try:
        done = subprocess.run([sys.executable, path, "-v", *classes], stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, errors="replace",
                              env=env, timeout=seconds)
        log, code = done.stdout, done.returncode
    except subprocess.TimeoutExpired as late:
        log, code = (late.stdout or b"").decode(errors="replace") + f"\nFAIL: over {seconds} s", 1
    count = {word: int(number) for word, number in re.findall(
        r"\b(failures|errors|skipped)=(\d+)", log.rstrip().rpartition("\n")[2])}
    ran = re.search(r"^Ran (\d+) tests?", log, re.MULTILINE)
    failed = count.get("failures", 0) + count.get("errors", 0)
    skipped = count.get("skipped", 0)
    passed = max(0, int(ran[1]) - failed - skipped) if ran else 0
    if failed == 0 and (code != 0 or not ran):
        failed = 1
    return Outcome(level, "", name, passed, failed, skipped, time.monotonic() - start, log,
                   skips=SKIP.findall(log) if skipped else ())
