# SPDX-License-Identifier: Apache-2.0
"""Runs jobs, the units of a test run: several at a time, and each at most once."""
import concurrent.futures
import dataclasses
import os
import traceback
from collections.abc import Callable, Iterable

from . import builds, progress
from .journal import Journal
from .tally import Outcome, Tally


@dataclasses.dataclass(frozen=True)
class Job:
    """One test program or check. Level, configuration and name identify it."""
    level: str
    config: str
    name: str
    work: Callable[[], Outcome | Iterable[Outcome]]
    alone: bool = False  # nothing else may run meanwhile

    @property
    def key(self) -> str:
        return " ".join(filter(None, (self.level, self.config, self.name)))


class Runner:
    def __init__(self, tally: Tally, journal: Journal | None = None) -> None:
        self.tally = tally
        self._journal = journal
        self._started: set[str] = set()

    def run(self, jobs: Iterable[Job], at_once: int = 1, background: Iterable[Job] = ()) -> None:
        """In the order given, except that jobs which run alone come first. `background` jobs run
        one by one beside the others, at the lowest priority: they use the idle time."""
        first, second = self._new(jobs), self._new(background)
        for job in first:
            if job.alone:
                self._run_one(job)
        pool = concurrent.futures.ThreadPoolExecutor(at_once)
        # Linux has a priority for each thread, and its children inherit it.
        idle = concurrent.futures.ThreadPoolExecutor(1, initializer=lambda: os.nice(19))
        try:
            started = [pool.submit(self._run_one, job) for job in first if not job.alone]
            started += [idle.submit(self._run_one, job) for job in second]
            for future in started:
                future.result()
        finally:
            for executor in (pool, idle):
                executor.shutdown(wait=False, cancel_futures=True)  # after Ctrl-C

    def _new(self, jobs: Iterable[Job]) -> list[Job]:
        new = [job for job in jobs if job.key not in self._started]
        self._started.update(job.key for job in new)
        return new

    def _run_one(self, job: Job) -> None:
        if self._journal and job.key in self._journal.passed:
            for outcome in self._journal.passed[job.key]:
                self.tally.add(dataclasses.replace(outcome, note="in an earlier run"))
            return
        outcomes = []
        with progress.activity(job.key):
            for outcome in _outcomes_of(job):
                outcomes.append(outcome)
                self.tally.add(outcome)
        if self._journal:
            self._journal.record(job.key, outcomes)


def _outcomes_of(job: Job) -> Iterable[Outcome]:
    """A job that raises fails, and the others still run."""
    try:
        result = job.work()
        yield from [result] if isinstance(result, Outcome) else result
    except builds.BuildFailed as failure:
        yield Outcome(job.level, job.config, job.name, failed=1, note="does not build",
                      log=str(failure))
    except Exception:
        yield Outcome(job.level, job.config, job.name, failed=1, log=traceback.format_exc())
