# SPDX-License-Identifier: Apache-2.0
"""Runs jobs, the units of a test run, in one pool. Each job runs at most once."""
import concurrent.futures
import dataclasses
import enum
import os
import time
import traceback
from collections.abc import Callable, Iterable, Sequence

from . import builds, progress
from .load import Load
from .tally import Outcome, Tally

CORES = int(builds.JOBS)
AT_ONCE = int(os.environ.get("WEFT_TESTS_AT_ONCE", "12"))
# Most tests wait most of the time, so more of them than cores start while this share is free.
FREE_SHARE_MIN = 0.4
# The load of a new job must show before the next one starts.
ADMISSION_SECONDS = 1.0


class Mode(enum.Enum):
    SHARED = enum.auto()
    ALONE = enum.auto()  # nothing else runs meanwhile
    BACKGROUND = enum.auto()  # has no deadline, and gets the lowest priority


@dataclasses.dataclass(frozen=True)
class Job:
    """One test case, program, check or build. Level, configuration and name identify it."""
    level: str
    config: str
    name: str
    work: Callable[[], Outcome | Iterable[Outcome]]
    mode: Mode = Mode.SHARED
    after: str = ""  # the key of a job that must pass first; if it fails, this one does not run

    @property
    def key(self) -> str:
        return " ".join(filter(None, (self.level, self.config, self.name)))


def next_job(ready: Sequence[Job], running: Sequence[Job], shared_max: int) -> Job | None:
    """The first job that may start now. One that runs alone waits until the pool is empty."""
    modes = [job.mode for job in running]
    if Mode.ALONE in modes:
        return None
    has_room = {Mode.ALONE: not running, Mode.BACKGROUND: modes.count(Mode.BACKGROUND) < CORES,
                Mode.SHARED: modes.count(Mode.SHARED) < shared_max}
    alone_first = sorted(ready, key=lambda job: job.mode != Mode.ALONE)
    return next((job for job in alone_first if has_room[job.mode]), None)


class Runner:
    def __init__(self, tally: Tally, judge: Callable[[Outcome], Outcome] | None = None) -> None:
        """`judge` may change each outcome before it is counted."""
        self.tally = tally
        self._judge = judge or (lambda outcome: outcome)
        self._passed: dict[str, bool] = {}  # of each job that has ended

    def run(self, jobs: Iterable[Job], at_once: int = 1) -> None:
        """Starts the jobs in the order given. `at_once` limits those of Mode.SHARED."""
        waiting = [job for job in jobs if job.key not in self._passed]
        unknown = {job.after for job in waiting} - {"", *self._passed, *(j.key for j in waiting)}
        if unknown:
            raise ValueError(f"jobs wait for {unknown}, which will never run")
        normal = concurrent.futures.ThreadPoolExecutor(at_once)
        # Linux has a priority for each thread, and its children inherit it.
        idle = concurrent.futures.ThreadPoolExecutor(CORES, initializer=lambda: os.nice(19))
        running: dict[concurrent.futures.Future[bool], Job] = {}
        load, last_start = Load(), time.monotonic()
        try:
            while True:
                is_calm = (load.free_share() >= FREE_SHARE_MIN
                           and time.monotonic() >= last_start + ADMISSION_SECONDS)
                job = next_job([one for one in waiting if not one.after or self.passed(one.after)],
                               [*running.values()], at_once if is_calm else min(at_once, CORES))
                if job:
                    waiting.remove(job)
                    executor = idle if job.mode == Mode.BACKGROUND else normal
                    running[executor.submit(self._run_one, job)] = job
                    last_start = time.monotonic()
                    continue
                if not running:
                    return
                ended, _ = concurrent.futures.wait(running, ADMISSION_SECONDS / 2,
                                                   concurrent.futures.FIRST_COMPLETED)
                for future in ended:
                    self._passed[running.pop(future).key] = future.result()
        finally:
            for executor in (normal, idle):
                executor.shutdown(wait=False, cancel_futures=True)  # after Ctrl-C

    def passed(self, key: str) -> bool:
        return self._passed.get(key, False)

    def _run_one(self, job: Job) -> bool:
        outcomes = []
        with progress.activity(job.key):
            for outcome in map(self._judge, _outcomes_of(job)):
                outcomes.append(outcome)
                self.tally.add(outcome)
        return not any(outcome.failed for outcome in outcomes)


def build_job(config: builds.Config, name: str, targets: Sequence[str] = ()) -> Job:
    """A build that fails counts as one failed test."""
    def work() -> list[Outcome]:
        builds.build(config, targets)
        return []
    return Job("build", config.name, name, work, Mode.BACKGROUND)


def after(first: Job, jobs: Sequence[Job]) -> list[Job]:
    """`first` and the jobs that need it; nothing if no job does."""
    return [first, *(dataclasses.replace(job, after=first.key) for job in jobs)] if jobs else []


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
