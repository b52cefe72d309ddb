# SPDX-License-Identifier: Apache-2.0
"""Runs one deployment with real daemons, while probes and the judge watch."""
import dataclasses
import glob
import os
import shutil
import subprocess
import threading
import time
import traceback
from collections.abc import Callable, Sequence

from netlab import crashes
from netlab.netns import LabError

from . import (bursts, deployment, diagnosis, faults, gaps, known, overload, paths, selection,
               transitions)
from .admin import Admin
from .deployment import Line
from .findings import HEALTHY_SECONDS, LOSSY_SECONDS, Result, Violation
from .inspection import Inspector
from .judge import Judge
from .known import Known
from .machine import CommandFailed
from .mesh import Mesh, Programs
from .prober import Attempt, Prober
from .timeline import CHANGE_SECONDS, Step, Timeline
from .world import World

LOOK_SECONDS = 1.0
HOST_LIST_SECONDS = 22  # for a host whose reports are rate limited to be shown as healthy
VERDICTS_SECONDS = 35  # after the last step, every deadline has passed


@dataclasses.dataclass(frozen=True)
class Job:
    name: str  # of the directory with its logs
    lines: Sequence[Line]
    programs: Programs
    logs: str = ""  # where the logs of a failure go
    excuses: Sequence[Known] = ()
    # The run ends at the first violation that is this known failure, or unknown and like this.
    sought: Known | Callable[[Violation], bool] | None = None

    def unknown(self, result: Result) -> list[Violation]:
        return [one for one in result.violations if not known.explanation(self.excuses, one)]

    def has_found(self, result: Result) -> bool:
        if isinstance(self.sought, Known):
            return any(known.explanation(self.excuses, one) == self.sought
                       for one in result.violations)
        return self.sought is not None and any(map(self.sought, self.unknown(result)))


class _Found(Exception):
    pass


def run(job: Job, prefix: str, directory: str) -> Result:
    os.makedirs(directory, mode=0o700)
    return _Run(job, prefix, directory).run()


class _Run:
    def __init__(self, job: Job, prefix: str, directory: str) -> None:
        self._job, self._directory = job, directory
        self._timeline = Timeline()
        self._prober = Prober(lambda probe, opened: bool(self._timeline.verdict(probe).passes)
                              and self._timeline.may_break(probe, opened),
                              self._timeline.may_cross_a_poor_link)
        self._mesh = Mesh(prefix, directory, job.programs, self._prober)
        self._judge = Judge(self._timeline, self._mesh.owners, self._note)
        self._admin = Admin(self._mesh, self._judge)
        self._inspector = Inspector(self._mesh, self._timeline, self._judge)
        self._over = threading.Event()
        self._watchers = [threading.Thread(target=self._watch, args=(work,), daemon=True)
                          for work in (self._judge_results, self._inspect)]

    def run(self) -> Result:
        result = self._judge.result
        try:
            self._play()
            result.is_complete = True
        except _Found:
            pass
        except CommandFailed as failure:
            kind = self._timeline.world.done[-1].subject.kind
            self._judge.violate("command", "a command", str(failure), (), [f"failed:{kind}"],
                                failure.waited)
        except (LabError, subprocess.TimeoutExpired) as error:
            result.error = str(error)
        except Exception:  # a bug of the lab must not stop the other deployments
            result.error = traceback.format_exc()
        finally:
            self._stop_watching()
            self._prober.close()
            for crash in crashes.find(self._directory):
                self._judge.violate("crash", crash.host, crash.text, [crash.host])
            if self._job.logs and (result.violations or result.error):
                result.logs = self._keep_logs()
            self._mesh.close()
        result.longest_stall, result.stalls = self._prober.longest_stall, self._prober.stalls
        return result

    def _play(self) -> None:
        lines, world = self._job.lines, World()
        for one in lines:
            if one.kind in deployment.LAYOUT:
                world = transitions.apply(world, one)
        self._timeline.steps.append(Step(world.done[-1], (world,), 0, 0))
        self._mesh.build(world, any(one.kind == "black-hole" for one in lines))
        for watcher in self._watchers:
            watcher.start()
        for one in lines[len(world.done):]:
            self._perform(one)
        for one in transitions.final_repairs(self._timeline.world):
            self._perform(one)
        self._await_health()
        self._inspector.check_changes()
        self._inspector.check_policy_test()
        diagnosis.check_self_test(self._mesh, self._timeline, self._judge)
        diagnosis.check_pings(self._mesh, self._timeline, self._judge)
        self._inspector.check_wire()
        self._stop_watching()
        self._judge_results()
        self._prober.update({}, {}, [])
        bursts.check_order(self._mesh, self._timeline.world, self._judge)
        self._admin.check_public_addresses(self._timeline.world)
        diagnosis.check_restart(self._mesh, self._timeline.world, self._judge)
        # Docker keeps its own network, and the rules for it.
        self._inspector.check_reset(host for host in self._timeline.world.members()
                                    if host not in self._mesh.dockers)

    def _perform(self, one: Line) -> None:
        timeline = self._timeline
        # The model knows who has which rules and routes only if no link is about to come or go.
        if one.kind in deployment.ADMIN:
            self._sleep_until(timeline.paths_settled_at())
        elif one.kind == "overload" or paths.needs_settled_links(timeline.world, one):
            self._sleep_until(timeline.settled_at())
        if one.kind in deployment.REMOVALS:
            self._mesh.save_rulesets(timeline.world)
        first = transitions.apply(timeline.world, one)
        world = transitions.gossip(first)
        if one.kind == "wait":
            now = time.monotonic()
            timeline.steps.append(Step(one, (first, world), now, now))
            self._sleep_until(now + int(one.words[0]))
            return
        with gaps.measuring(self._mesh, self._judge, paths.protected(timeline.world, first)):
            step = Step(one, (first, world), time.monotonic())
            timeline.steps.append(step)
            self._carry_out(one, world)
            step.end = time.monotonic()
            self._mesh.update_probes(world)
        if step.spreads_changes:
            self._sleep_until(timeline.paths_settled_at())

    def _carry_out(self, one: Line, world: World) -> None:
        self._note(str(one))
        if one.kind in deployment.ADMIN:
            self._admin.perform(one, world)
        elif one.kind == "overload":
            overload.perform(self._mesh, self._judge, one, world)
        else:
            with self._inspector.comparing_state(one, world):
                faults.perform(self._mesh, one, world)

    def _await_health(self) -> None:
        changed = max(step.end for step in self._timeline.steps
                      if step.delay or step.line.kind == "stalled-helper")
        probes = selection.probes(self._timeline.world)
        while time.monotonic() < changed + VERDICTS_SECONDS and not self._judge.all_done(
                probes, changed + CHANGE_SECONDS):
            self._sleep_until(time.monotonic() + 0.2)
        while True:
            asked = time.monotonic()
            unhealthy = self._inspector.unhealthy()
            if not unhealthy or asked > changed + HEALTHY_SECONDS and not all(
                    self._may_still_be_lossy(host, asked) for host in unhealthy):
                break
            self._sleep_until(time.monotonic() + 1)
        for host, text in unhealthy.items():
            self._judge.violate("healthy", host, text, (),
                                ["status:refused"] * ("was refused" in text), (changed, asked))
        if not unhealthy:
            self._await_host_lists()

    def _may_still_be_lossy(self, host: str, at: float) -> bool:
        """Whether a recent overload explains all of its problems."""
        return any(step.line.kind == "overload" and at <= step.end + LOSSY_SECONDS
                   for step in self._timeline.steps) and (
            {*self._mesh.machines[host].condition_codes(only_problems=True)} <= {"link-lossy"})

    def _await_host_lists(self) -> None:
        world = self._timeline.world
        is_slow = world.crowd_size > 40 or any(one.kind == "visitor" for one in world.done)
        begin = time.monotonic()
        end = begin + HOST_LIST_SECONDS * (2 if is_slow else 1)
        while (wrong := self._inspector.wrong_host_lists()) and time.monotonic() < end:
            self._sleep_until(time.monotonic() + 1)
        for host, text in wrong.items():
            self._judge.violate("hosts", f"weave hosts on {host}", text, waited=(begin, end))

    def _sleep_until(self, end: float) -> None:
        while True:
            result = self._judge.result
            if result.error:
                raise LabError(result.error)
            if self._job.has_found(result):
                raise _Found
            if time.monotonic() >= end:
                return
            time.sleep(max(0.0, min(0.2, end - time.monotonic())))

    def _watch(self, work: Callable[[], None]) -> None:
        try:
            while not self._over.is_set():
                work()
        except Exception:  # a judge that has died must not pass the run
            self._judge.result.error = traceback.format_exc()

    def _stop_watching(self) -> None:
        self._over.set()
        for watcher in self._watchers:
            if watcher.is_alive():
                watcher.join()

    def _judge_results(self) -> None:
        self._over.wait(0.2)  # in batches: each wakeup would take the interpreter from the prober
        for _ in range(self._prober.results.qsize()):
            seen = self._prober.results.get()
            if isinstance(seen, Attempt):
                self._judge.on_attempt(seen)
            else:
                self._judge.on_arrival(seen)

    def _inspect(self) -> None:
        self._inspector.look()
        self._over.wait(LOOK_SECONDS)

    def _note(self, text: str) -> None:
        with open(f"{self._directory}/steps.log", "a", encoding="utf-8") as file:
            file.write(f"{time.strftime('%H:%M:%S')} {text}\n")

    def _keep_logs(self) -> str:
        kept = f"{self._job.logs}/chaos-{self._job.name}"
        shutil.rmtree(kept, ignore_errors=True)
        os.makedirs(kept)
        for path in glob.glob(f"{self._directory}/h*/weaver.log"):
            shutil.copy(path, f"{kept}/{os.path.basename(os.path.dirname(path))}.log")
        for path in glob.glob(f"{self._directory}/steps.log"):
            shutil.copy(path, kept)
        with open(f"{kept}/full.deployment", "w", encoding="utf-8") as file:
            file.write(deployment.text_of(self._job.lines))
        return kept
