# SPDX-License-Identifier: Apache-2.0
"""Runs the test programs that meson knows (levels unit, golden, sim) and counts their cases."""
import functools
import os
import re
import subprocess
import time

from . import builds
from .jobs import Job, Mode
from .tally import Outcome

DOCTEST_TOTALS = re.compile(
    r"\[doctest\] test cases:\s*\d+ \|\s*(\d+) passed \|\s*(\d+) failed \|\s*(\d+) skipped")
# doctest cannot skip a case that has started, so the case prints this message and returns.
SKIPPED = re.compile(r"MESSAGE: skipped: (.*)")
TIMEOUT_FACTOR = 3  # for sanitizers and busy machines
SANITIZERS = {
    "ASAN_OPTIONS": "halt_on_error=1:abort_on_error=1:detect_leaks=1:print_summary=1",
    "UBSAN_OPTIONS": "halt_on_error=1:abort_on_error=1:print_stacktrace=1",
    "TSAN_OPTIONS": "halt_on_error=1:abort_on_error=1:second_deadlock_stack=1",
}


def names(config, suite):
    builds.configure(config)
    return sorted(test["name"] for test in _tests(config, suite))


def targets(config, suite, wanted=()):
    """What ninja must build for the wanted tests of a suite, or for all of them."""
    needed = {one for test in _tests(config, suite, wanted) for one in test["depends"]}
    return [os.path.relpath(target["filename"][0], config.folder)
            for target in builds.introspect(config, "targets") if target["id"] in needed]


def _tests(config, suite, wanted=()):
    return [test for test in builds.introspect(config, "tests")
            if any(name.split(":")[-1] == suite for name in test["suite"])
            and (not wanted or test["name"] in wanted)]


def jobs(config, suite, wanted=()):
    """The tests of one meson suite, in a configured build directory."""
    return [Job(suite, config.name, test["name"], functools.partial(_run, test, config, suite),
                Mode.SHARED if test["is_parallel"] else Mode.ALONE)
            for test in _tests(config, suite, wanted)]


def skipped_cases(log):
    """How many test cases lacked something that they need. doctest counts them as passed."""
    found = set()
    for part in log.split("TEST CASE:")[1:]:
        if SKIPPED.search(part):
            found.add(part.splitlines()[0].strip())
    return len(found)


def _run(test, config, suite):
    start, limit = time.monotonic(), test["timeout"] * TIMEOUT_FACTOR
    try:
        done = subprocess.run(test["cmd"], cwd=test["workdir"] or config.folder, timeout=limit,
                              env={**os.environ, **SANITIZERS, **test["env"]},
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT)
        output, problem = done.stdout, f"exit status {done.returncode}" if done.returncode else ""
    except subprocess.TimeoutExpired as late:
        output, problem = late.stdout or b"", f"over {limit} s"
    log = output.decode(errors="replace")
    outcome = Outcome(suite, config.name, test["name"], seconds=time.monotonic() - start, log=log)
    totals = DOCTEST_TOTALS.search(log)
    if totals:
        outcome.passed, outcome.failed, outcome.skipped = (int(n) for n in totals.groups())
        unseen = min(skipped_cases(log), outcome.passed)
        outcome.passed -= unseen
        outcome.skipped += unseen
        outcome.skips = SKIPPED.findall(log)
    if outcome.failed == 0 and (problem or not totals):
        outcome.failed, outcome.note = 1, problem or "it printed no totals"
    return outcome
