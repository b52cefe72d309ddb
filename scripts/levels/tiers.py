# SPDX-License-Identifier: Apache-2.0
"""What each tier of the tests runs, and in which order. Each tier includes the one before it."""
import contextlib
import time
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence

from . import builds, deploy, fuzz, kernels, namespaces, programs, progress, sim, style
from .jobs import Job, Runner
from .tally import ROOT, Outcome

LEVELS = ("style", "unit", "golden", "sim", "fuzz", "deploy", "netns", "fresh")
BY_HAND = ("kernels",)  # QEMU: only when named
BIN = f"{ROOT}/build/bin"
CORES = int(builds.JOBS)

QUICK_SEEDS = 100
QUICK_NETNS = ("disk", "first_use", "kill", "lab", "names", "password")
QUICK_PROGRAMS = ("weaver", "weave", "weave-net")
CI_SEEDS = 1000
# Worth running on sanitized programs too: hostile input, crashes, many requests at once.
SANITIZED_NETNS = ("cni_parallel", "garbage", "kill")
# Whole weavers under load, for the thread sanitizer.
THREADED_NETNS = ("kill", "swift_peers")


def _build_fuzz_targets() -> list[Outcome]:
    """Only saves time: the fuzz stage builds again, and reports a failure or a missing compiler."""
    if not builds.missing_tool(builds.FUZZ.compiler):
        with contextlib.suppress(builds.BuildFailed):
            fuzz.build()
    return []


class Tiers:
    def __init__(self, runner: Runner, levels: Mapping[str, Sequence[str]]) -> None:
        """`levels` names the tests to run of each level. An empty list means all of them."""
        self._runner = runner
        self._levels = levels
        self._builds: dict[tuple[str, Sequence[str]], bool] = {}
        self.stages: list[tuple[str, float]] = []  # wall time, in the order run

    def quick(self) -> None:
        self._level("style", style.jobs, CORES)
        self._test_programs(builds.ASAN, ("unit", "golden", "sim"))
        self._level("sim", lambda: [sim.histories_job(1, QUICK_SEEDS)])
        if "netns" in self._levels and self._built(builds.RELEASE, QUICK_PROGRAMS):
            self._level("netns", lambda: namespaces.jobs("release", BIN, QUICK_NETNS),
                        namespaces.AT_ONCE)

    def ci(self, whole: bool = False) -> None:
        """`whole`: with the sizes of --all."""
        self._level("style", lambda: self._selected(style.jobs()), CORES)
        self._test_programs(builds.ASAN, ("unit", "golden", "sim"))
        self._test_programs(builds.ASAN, ("netns",))
        needs_programs = bool({"deploy", "fresh", "kernels"} & {*self._levels}) or (
            "netns" in self._levels and bool(namespaces.programs(self._levels["netns"])))
        has_programs = needs_programs and self._built(builds.RELEASE)
        self._netns_and_background(has_programs, whole)
        self._fuzz(60 if whole else 3)
        if not has_programs:
            return
        self._level("fresh", lambda: deploy.fresh_jobs(BIN, self._levels["fresh"],
                                                       whole or bool(self._levels["fresh"])))
        if "kernels" in self._levels:
            with self._stage("kernels"), progress.activity("kernels"):
                kernels.run(self._runner.tally, BIN, list(self._levels["kernels"]))

    def all(self) -> None:
        self.ci(whole=True)
        if {"unit", "golden", "sim"} & {*self._levels} and self._has_clang("unit"):
            self._test_programs(builds.FUZZ, ("unit", "golden", "sim"))
        self._test_programs(builds.GCC_RELEASE, ("unit", "golden", "sim"))
        self._test_programs(builds.TSAN, ("unit",))
        self._sanitized_netns(builds.ASAN, SANITIZED_NETNS)
        self._sanitized_netns(builds.TSAN, THREADED_NETNS)

    def _netns_and_background(self, has_programs: bool, whole: bool) -> None:
        """Namespace tests mostly wait, so all work that has no deadline runs beside them."""
        background = self._selected([
            sim.histories_job(1, CI_SEEDS), sim.mutants_job(),
            sim.members_job(10_000 if whole else 1_000),
            *(deploy.jobs(BIN) if has_programs else ()),
            # Fuzzing itself is limited by wall time, so it gets the idle machine afterwards.
            Job("fuzz", builds.FUZZ.name, "build", _build_fuzz_targets),
            style.tidy_job(whole)])
        waiting = []
        if has_programs and "netns" in self._levels:
            waiting = namespaces.jobs("release", BIN, self._levels["netns"], whole)
        if waiting or background:
            with self._stage("netns and background jobs"):
                self._runner.run(waiting, CORES if whole else namespaces.AT_ONCE, background)

    def _selected(self, jobs: Iterable[Job]) -> list[Job]:
        return [job for job in jobs if job.level in self._levels
                and job.name in (self._levels[job.level] or [job.name])]

    def _test_programs(self, config: builds.Config, suites: Sequence[str]) -> None:
        wanted = {suite: self._levels[suite] for suite in suites if suite in self._levels}
        if wanted.get("netns") and {*wanted["netns"]} <= {*namespaces.names()}:
            del wanted["netns"]  # only Python programs are named
        if not wanted:
            return
        if any(wanted.values()):
            built = self._try_build(config, lambda: builds.build(config, [
                target for suite, names in wanted.items()
                for target in programs.targets(config, suite, names)]))
        else:
            built = self._built(config)
        if built:
            with self._stage(f"{', '.join(wanted)} ({config.name})"):
                self._runner.run([job for suite, names in wanted.items()
                                  for job in programs.jobs(config, suite, names)], CORES)

    def _fuzz(self, seconds: int) -> None:
        if "fuzz" not in self._levels or not self._has_clang("fuzz"):
            return
        targets: dict[str, str] = {}
        if self._try_build(builds.FUZZ, lambda: targets.update(fuzz.build())):
            self._level("fuzz", lambda: fuzz.jobs(targets, seconds), CORES)

    def _sanitized_netns(self, config: builds.Config, names: Sequence[str]) -> None:
        if "netns" not in self._levels:
            return
        if self._built(config, tuple(namespaces.PROGRAMS.values())):
            # Memory bounds do not apply to sanitized programs.
            env = {"WEFT_TEST_SANITIZED": "1", **programs.SANITIZERS}
            self._level("netns", lambda: namespaces.jobs(
                config.name, namespaces.sanitized_binaries(config), names, env=env), CORES)

    def _level(self, level: str, jobs: Callable[[], list[Job]], at_once: int = 1) -> None:
        if level in self._levels:
            with self._stage(level):
                self._runner.run(jobs(), at_once)

    def _has_clang(self, level: str) -> bool:
        why_not = builds.missing_tool(builds.FUZZ.compiler)
        if why_not:
            self._runner.tally.add(Outcome(level, builds.FUZZ.name, "all", skipped=1, note=why_not))
        return not why_not

    def _built(self, config: builds.Config, targets: Sequence[str] = ()) -> bool:
        key = (config.name, targets)
        if key not in self._builds:
            self._builds[key] = self._try_build(config, lambda: builds.build(config, targets))
        return self._builds[key]

    def _try_build(self, config: builds.Config, build: Callable[[], None]) -> bool:
        """A build that fails counts as one failed test."""
        try:
            with self._stage(f"build {config.name}"):
                build()
        except builds.BuildFailed as failure:
            self._runner.tally.add(Outcome("build", config.name, "", failed=1, log=str(failure)))
            return False
        return True

    @contextlib.contextmanager
    def _stage(self, name: str) -> Iterator[None]:
        start = time.monotonic()
        try:
            yield
        finally:
            self.stages.append((name, time.monotonic() - start))
