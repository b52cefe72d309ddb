# SPDX-License-Identifier: Apache-2.0
"""The parts from which CI and the suites are composed. A part lists its jobs only when it runs,
because listing may have to configure a build."""
import dataclasses
import functools
import os
from collections.abc import Callable, Collection, Mapping, Sequence

from . import (builds, cluster, deploy, fuzz, history, kernel_guest, kernels, namespaces, programs,
               sim, style)
from .jobs import Job, Mode, after, build_job
from .tally import ROOT, Outcome

BIN = f"{ROOT}/build/bin"
# The tests to run of each level. An empty list means all of them.
Selection = Mapping[str, Sequence[str]]
Part = Callable[[Selection], list[Job]]
Marks = Callable[[Collection[str]], bool]


def needs_programs(job: Job) -> bool:
    """Whether it runs the programs in BIN."""
    return job.level in ("deploy", "fresh", "kernels", "machines", "cluster") or (
        job.level == "netns" and job.config not in (builds.ASAN.name, builds.TSAN.name))


def _of_level(level: str, jobs: Callable[[Sequence[str]], list[Job]]) -> Part:
    return lambda selection: jobs(selection[level]) if level in selection else []


def _named(jobs: Sequence[Job], names: Sequence[str]) -> list[Job]:
    """A name selects one job, or all jobs that are named NAME.CASE."""
    return [job for job in jobs if not names or {job.name, job.name.partition(".")[0]} & {*names}]


def style_checks() -> Part:
    return _of_level("style", lambda names: _named(style.jobs(), names))


def clang_tidy(whole: bool) -> Part:
    return _of_level("style", lambda names: _named([style.tidy_job(whole)], names))


def cpp_tests(config: builds.Config, levels: Sequence[str], units: Sequence[str] = ()) -> Part:
    """The doctest programs of these levels. `units` limits those of the level unit."""
    def jobs(selection: Selection) -> list[Job]:
        wanted = {level: selection[level] for level in levels if level in selection}
        if wanted.get("netns") and all(namespaces.programs([name]) for name in wanted["netns"]):
            del wanted["netns"]  # only Python programs are named
        if units and "unit" in wanted:
            wanted["unit"] = [name for name in wanted["unit"] or units if name in units]
            if not wanted["unit"]:
                del wanted["unit"]
        if not wanted:
            return []
        builds.configure(config)
        targets = [target for level, names in wanted.items()
                   for target in programs.targets(config, level, names)]
        return after(build_job(config, f"tests ({', '.join(wanted)})", targets),
                     [job for level, names in wanted.items()
                      for job in programs.jobs(config, level, names)])
    return jobs


def histories(count: int, is_new: bool = False) -> Part:
    """The first seeds of the simulation, or those of this commit."""
    def jobs(_: Sequence[str]) -> list[Job]:
        first = history.first_seed() if is_new else 1
        return [sim.histories_job(first, first + count - 1)]
    return _of_level("sim", jobs)


def membership_histories(members: int, lifecycles: int) -> Part:
    return _of_level("sim", lambda _: [sim.members_job(members), sim.lifecycle_job(lifecycles)])


def mutants() -> Part:
    return _of_level("sim", lambda _: [sim.mutants_job()])


def fuzz_corpora() -> Part:
    return _of_level("fuzz", lambda _: fuzz.replay_jobs())


def fuzzing(seconds: int) -> Part:
    return _of_level("fuzz", lambda _: fuzz.jobs(seconds))


def python_tests(level: str, *own: str) -> Part:
    """The unittest programs of a level. `own` limits them to PROGRAM or PROGRAM.CLASS."""
    def jobs(names: Sequence[str]) -> list[Job]:
        whole = own or deploy.names(level)
        classes = [name for name in names if name.partition(".")[0] in {*whole} - {*names}]
        return _named(deploy.jobs(level, BIN, [*whole, *classes]), names)

    return _of_level(level, jobs)


def kernel_tests(own: Sequence[kernel_guest.Program] = kernel_guest.PROGRAMS) -> Part:
    return _of_level("kernels", lambda names: kernels.jobs(BIN, own, names))


def cluster_tests(*numbers: int, families: str = "ipv4", profile: str = "default") -> Part:
    """The programs of tests/cluster with these numbers, on one new cluster."""
    return _of_level("cluster", lambda _: [cluster.job(numbers, families, profile)])


def _netns_jobs(own: Sequence[str], names: Sequence[str],
                jobs: Callable[[Sequence[str]], list[Job]]) -> list[Job]:
    """Listing cases takes time, so only the programs that both `own` and `names` allow do it."""
    if own and names:
        named = {name.partition(".")[0] for name in names}
        own = [name for name in own if name.partition(".")[0] in named]
        if not own:
            return []
    return _named(jobs(own or names), names)


def netns(own: Sequence[str] = (), marks: Marks = lambda _: True,
          env: Mapping[str, str] | None = None, release: str = history.LAST_RELEASE) -> Part:
    """Namespace tests of the real programs: those of `own`, or all, whose marks are accepted.
    They meet the programs of `release`, if any. WEFT_RELEASED replaces the last release."""
    def jobs(names: Sequence[str]) -> list[Job]:
        is_earlier = release in history.EARLIER_RELEASES
        listed = functools.partial(namespaces.jobs, release[:7] if is_earlier else "release", BIN,
                                   accepts=marks)
        if not release or namespaces.obstacle() or "WEFT_RELEASED" in os.environ and not is_earlier:
            return _netns_jobs(own, names, functools.partial(listed, env=env))
        build = Job("build", "", f"release {release[:7]}",
                    functools.partial(_build_release, release), Mode.BACKGROUND)
        found = _netns_jobs(own, names, functools.partial(
            listed, release_job=build.key,
            env={**(env or {}), "WEFT_RELEASED": history.release_directory(release)}))
        return [build, *found] if any(job.after for job in found) else found
    return _of_level("netns", jobs)


def _build_release(commit: str) -> list[Outcome]:
    if history.build_release(commit):
        return []
    return [Outcome.of_skip("build", "", f"release {commit[:7]}",
                            "this clone lacks that commit, which tests of upgrades need")]


def sanitized_netns(config: builds.Config, own: Sequence[str]) -> Part:
    """Namespace tests of programs that are built with a sanitizer."""
    def jobs(names: Sequence[str]) -> list[Job]:
        # With this variable, the tests do not check memory bounds.
        env = {"WEFT_TEST_SANITIZED": "1", "WEFT_RELEASED": "", **programs.SANITIZERS}
        found = _netns_jobs(own, names, lambda wanted: namespaces.jobs(
            config.name, f"{config.folder}/bin", wanted, env=env))
        build = build_job(config, "programs", [*namespaces.PROGRAMS.values()])

        def build_and_link() -> list[Outcome]:
            build.work()
            namespaces.link_programs(config)
            return []
        return after(dataclasses.replace(build, work=build_and_link), found)
    return _of_level("netns", jobs)
