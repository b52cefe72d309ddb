# SPDX-License-Identifier: Apache-2.0
"""Runs the jobs of a suite in stages, and records the suite's pass."""
import contextlib
import functools
import math
import os
import subprocess
import time
from collections.abc import Iterable, Iterator, Sequence

from . import builds, history, parts, progress, record, skips
from .jobs import Job, Mode, Runner, build_job
from .parts import Selection
from .suites import Suite
from .tally import ROOT, Outcome, Tally

# The longest jobs of an earlier run, as in build/logs/times.tsv.
DURATIONS = f"{ROOT}/scripts/levels/durations.tsv"
# These add tests, or change only where and how fast they run.
HARMLESS_VARIABLES = ("WEFT_BROWSER", "WEFT_BROWSER_DRIVER", "WEFT_CLUSTER_CACHE", "WEFT_JOBS",
                      "WEFT_LAB_PREFIX", "WEFT_REAL_WEAVE", "WEFT_ROOTS", "WEFT_TESTS_AT_ONCE")


def longest_first(jobs: Iterable[Job]) -> list[Job]:
    """So that no long job is left to run at the end. Builds come first: others wait for them."""
    with open(DURATIONS, encoding="utf-8") as file:
        rows = [line.rstrip("\n").split("\t") for line in file]
    seconds = {(level, name): float(duration) for duration, level, _, name in rows}
    return sorted(jobs, key=lambda job: (job.level != "build",
                                         -seconds.get((job.level, job.name), 0)))


class Run:
    """One call of scripts/test."""

    def __init__(self) -> None:
        self.tally = Tally()
        self.stages: list[tuple[str, float]] = []  # wall time, in the order run

    def suite(self, suite: Suite, selection: Selection, is_strict: bool = False,
              programs: Sequence[str] = ()) -> None:
        """With `is_strict`, skips fail. `programs` limits the build of the product."""
        try:
            jobs = [job for part in suite.parts for job in part(selection)]
        except builds.BuildFailed as failure:
            self.tally.add(Outcome("build", "", "meson", failed=1, log=str(failure)))
            return
        if jobs and (obstacle := suite.obstacle() or _install(suite.packages)):
            self._fail(suite, obstacle)
            return
        runner = Runner(self.tally, functools.partial(skips.judge, skips.read(), suite.name)
                        if is_strict else None)

        def stage(name: str, chosen: Sequence[Job]) -> None:
            if chosen:
                with self._timed(f"{suite.name}: {name}"):
                    runner.run(longest_first(chosen), suite.at_once)

        stage("style", [job for job in jobs if job.level == "style" and job.mode == Mode.SHARED])
        if any(map(parts.needs_programs, jobs)):
            stage("build", [build := build_job(builds.RELEASE, "programs", programs)])
            if not runner.passed(build.key):
                jobs = [job for job in jobs if not parts.needs_programs(job)]
        stage("timings", [job for job in jobs if job.mode == Mode.ALONE and job.level == "netns"
                          and not job.after])
        stage("tests", jobs)

    def whole_suite(self, suite: Suite, selection: Selection) -> None:
        """Records a pass, if the sources were one commit from its start to its end."""
        progress.say(f"suite  {suite.name}: {suite.summary}")
        commit, start, first = history.clean_commit(), time.monotonic(), len(self.tally.outcomes)
        if why_not := _why_not_recorded(commit):
            progress.say(f"suite  {suite.name} will not be recorded, because {why_not}")
        self.suite(suite, selection, is_strict=True)
        outcomes = self.tally.outcomes[first:]
        if any(one.failed for one in outcomes):
            progress.say(f"suite  {suite.name} failed")
        elif not any(one.passed for one in outcomes):
            self._fail(suite, "it has tested nothing")
        elif why_not := _why_not_recorded(commit):
            progress.say(f"suite  {suite.name} passed, but is not recorded, because {why_not}")
        else:
            record.write(suite.name, record.Pass(
                commit, time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime()),
                math.ceil((time.monotonic() - start) / 60)))
            progress.say(f"suite  {suite.name} passed; commit {record.FILE} to share that")

    def _fail(self, suite: Suite, why: str) -> None:
        self.tally.add(Outcome("suite", "", suite.name, failed=1, log=f"FAIL: {why}"))

    @contextlib.contextmanager
    def _timed(self, name: str) -> Iterator[None]:
        start = time.monotonic()
        try:
            yield
        finally:
            self.stages.append((name, time.monotonic() - start))


def _why_not_recorded(commit: str) -> str:
    """`commit` is the clean commit at the suite's start, if there was one."""
    if changed := sorted(name for name in os.environ
                         if name.startswith("WEFT_") and name not in HARMLESS_VARIABLES):
        return f"these variables may change what it tests: {' '.join(changed)}"
    if not commit:
        return "the sources have uncommitted changes, or are not a git checkout"
    return "" if commit == history.clean_commit() else "the sources changed while it ran"


def _install(groups: Sequence[str]) -> str:
    """Returns why that failed."""
    if groups and subprocess.call([f"{ROOT}/scripts/install-deps", *groups]) != 0:
        return "its packages could not be installed"
    return ""
