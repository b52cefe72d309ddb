# SPDX-License-Identifier: Apache-2.0
"""Runs several deployments at once, each in a process and a lab of its own."""
import collections
import glob
import multiprocessing
import os
import signal
import sys
import time
from collections.abc import Iterable, Iterator
from multiprocessing.pool import AsyncResult

from netlab import netns

from . import mesh, run
from .findings import Result
from .known import Known
from .run import Job

REPEATS_MAX = 2
# A third or later deployment starts only while this share of the machine is idle. On a slow
# machine, a fixed number of them would stall each other.
IDLE_SHARE_MIN = 0.4
ALWAYS_AT_ONCE = 2
SAMPLE_SECONDS = 1.0


def results(jobs: Iterable[Job], at_once: int) -> Iterator[Result]:
    """In the jobs' order."""
    _remove_abandoned_labs()
    if at_once == 1:
        yield from map(_run, jobs)
        return
    # Leaving the block terminates the workers, which then remove their labs.
    with multiprocessing.get_context("spawn").Pool(at_once, _leave_signals_to_the_parent) as pool:
        started: collections.deque[AsyncResult[Result]] = collections.deque()
        for job in jobs:
            while not _has_room(sum(not one.ready() for one in started), at_once):
                while started and started[0].ready():
                    yield started.popleft().get()
            started.append(pool.apply_async(_work, (job,)))
        yield from (one.get() for one in started)
        pool.close()
        pool.join()


def _has_room(running: int, at_once: int) -> bool:
    """Takes SAMPLE_SECONDS before it says no."""
    if running < min(ALWAYS_AT_ONCE, at_once):
        return True
    idle, total = _cpu_ticks()
    time.sleep(SAMPLE_SECONDS)
    idle_now, total_now = _cpu_ticks()
    return running < at_once and idle_now - idle >= IDLE_SHARE_MIN * (total_now - total)


def _cpu_ticks() -> tuple[int, int]:
    """Idle and all, since the boot."""
    with open("/proc/stat", encoding="ascii") as file:
        ticks = [int(word) for word in file.readline().split()[1:9]]
    return ticks[3] + ticks[4], sum(ticks)


def _leave_signals_to_the_parent() -> None:
    """Ctrl-C and timeout(1) signal a whole process group. An idle worker would then die with the
    queue's lock, for which the parent waits before it ends the others."""
    os.setpgrp()


def exit_on_sigterm() -> None:
    """Through all `finally` blocks."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(128 + signal.SIGTERM))


def _lab_of(pid: int | str) -> tuple[str, str]:
    """The prefix of its namespaces, and its directory."""
    return (f"{os.environ.get('WEFT_LAB_PREFIX', 'wf-')}c{pid}-",
            f"{os.path.abspath(os.environ.get('WEFT_LAB_DIR', '/tmp/weft'))}-chaos-{pid}")


def _remove_abandoned_labs() -> None:
    """Those of runs that were killed."""
    for directory in glob.glob(_lab_of("[0-9]*")[1]):
        pid = directory.rpartition("-")[2]
        if not netns.alive(pid):
            mesh.remove_lab(*_lab_of(pid))


def _work(job: Job) -> Result:
    """An idle worker must not have a handler for SIGTERM. Python can miss the signal while it waits
    for the queue's lock, and the parent would then wait for that worker forever."""
    exit_on_sigterm()
    try:
        return _run(job)
    finally:
        signal.signal(signal.SIGTERM, signal.SIG_DFL)


def _run(job: Job) -> Result:
    for _ in range(REPEATS_MAX):
        result = run.run(job, *_lab_of(os.getpid()))
        unknown = job.unknown(result)
        if not all(map(result.overlaps_a_stall, unknown)):
            return result
        if unknown:
            why = (f"this machine stalled for up to {result.longest_stall:.1f} s during each "
                   f"timeout, such as: {unknown[0].text}")
        elif isinstance(job.sought, Known) and not job.has_found(result):
            why = "it has not failed, but some bugs depend on timing"
        else:
            return result
        print(f"{job.name}: {why}; running it again", flush=True)
    return run.run(job, *_lab_of(os.getpid()))
