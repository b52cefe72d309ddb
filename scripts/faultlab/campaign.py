# SPDX-License-Identifier: Apache-2.0
"""Runs what the command line has chosen, prints the results, and reduces a failure."""
import argparse
import dataclasses
import os
import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import TypeVar

from netlab import dockerd, release
from netlab.lab import ROOT

from . import breakages, deployment, pool, reduce, report
from .breakages import BREAKAGES, Breakage
from .deployment import Invalid, Line
from .findings import Result
from .known import Known
from .mesh import Programs
from .run import Job

LOGS = f"{ROOT}/build/logs"
Named = TypeVar("Named", Known, Breakage)
Check = tuple[Job, Callable[[Job, Result], bool]]


class Campaign:
    def __init__(self, entries: Sequence[Known], options: argparse.Namespace) -> None:
        self._options = options
        self._entries = entries
        self._excuses = () if options.strict else tuple(entries)
        self._known = _named((one for one in entries if one.lines), options.known, "known failure")
        self._breakages = _named(BREAKAGES, options.breakages, "breakage")
        self._results: list[tuple[Job, Result]] = []  # of seeds and files

    def print_deployments(self, chosen: Mapping[str, list[Line]]) -> None:
        every = [*((_title(name), lines) for name, lines in chosen.items()),
                 *((f"{one.name}: {one.bug}", one.lines) for one in self._known),
                 *((f"{one.name}: {one.invariant}", one.lines()) for one in self._breakages)]
        for title, lines in every:
            print(f"# {title}\n" * (len(every) > 1) + deployment.text_of(lines), end="")
        if self._options.seeds:
            print(f"# {report.coverage(report.pair_counts(chosen.values()))}")

    def fit_to_release(self, chosen: dict[str, list[Line]]) -> None:
        """Without a release, refuses what was asked for by name and needs one. Seeds and the whole
        list of known failures must run anywhere, so they are changed or skipped."""
        if release.DIRECTORY:
            return
        named = {name: lines for name, lines in chosen.items() if not name.isdigit()}
        named |= {one.name: list(one.lines) for one in self._known if self._options.known}
        for name, lines in named.items():
            if deployment.needs_release(lines):
                raise Invalid(f"{name} needs a release, but WEFT_RELEASED is not set. Set it "
                              "to a directory whose bin/ has the programs of a release")
        for name, lines in chosen.items():
            if deployment.needs_release(lines):
                print(f"{_title(name)}: WEFT_RELEASED is not set, so all hosts run one version")
                chosen[name] = deployment.without_release(lines)
        for one in [one for one in self._known if deployment.needs_release(one.lines)]:
            print(f"SKIP: known failure {one.name} needs WEFT_RELEASED")
            self._known.remove(one)

    def run(self, chosen: Mapping[str, list[Line]], programs: Programs, directory: str) -> bool:
        def job(name: str, lines: Sequence[Line]) -> Job:
            return Job(name, lines, programs, LOGS, self._excuses)

        checks: list[Check] = [(job(name, lines), self._on_deployment)
                               for name, lines in chosen.items()]
        checks += [(Job(one.name, one.lines, programs, LOGS, self._entries, one), self._on_known)
                   for one in self._known]
        checks += [(job(f"unbroken-{name}", deployment.parse(breakages.DEPLOYMENTS[name])),
                    self._on_control)
                   for name in sorted({one.deployment for one in self._breakages})]
        for one in self._breakages:
            broken = one.install(programs.current, directory)
            checks.append((Job(one.name, one.lines(), Programs(broken, broken), "", self._entries,
                               one.is_caught_by), self._on_breakage))
        every = [one for job, _ in checks for one in job.lines]
        if any("docker" in one.words for one in every):
            dockerd.programs()  # fetched once, and not while bounds are being timed
        results = pool.results((job for job, _ in checks), self._options.jobs)
        passed = [judge(job, result) for (job, judge), result in zip(checks, results, strict=True)]
        return all([*passed, self._summarize()])

    def _on_deployment(self, job: Job, result: Result) -> bool:
        self._results.append((job, result))
        is_ok = not job.unknown(result) and not result.error
        if self._options.brief or self._options.seeds or len(self._options.replay) > 1:
            self._print(is_ok, _title(job.name), result)
        else:
            print(*report.by_invariant(result, self._excuses), sep="\n")
        if not is_ok:
            print(f"    its deployment and logs are in {result.logs}", flush=True)
        return is_ok

    def _on_control(self, job: Job, result: Result) -> bool:
        is_ok = result.is_complete and not job.unknown(result)
        return self._print(is_ok, f"{job.name} passes", result)

    def _on_known(self, job: Job, result: Result) -> bool:
        assert isinstance(job.sought, Known)
        if job.has_found(result):
            is_ok = not job.unknown(result)
            print(f"KNOWN: {job.sought.bug}")
            return self._print(is_ok, f"known failure {job.name} still fails", result, is_ok)
        why = report.why_not_reproduced(job.sought, result, self._entries)
        return self._print(False, f"known failure {job.name} {why}", result)

    def _on_breakage(self, job: Job, result: Result) -> bool:
        is_ok = job.has_found(result)
        return self._print(is_ok, f"breakage {job.name} is caught", result, is_ok)

    def _print(self, is_ok: bool, text: str, result: Result, is_brief: bool = False) -> bool:
        rows = [] if is_brief else [*report.details(result.violations, self._excuses)]
        print(f"{'PASS' if is_ok else 'FAIL'}: {text}", *rows,
              *[f"    the lab itself has failed: {result.error}"] * bool(result.error), sep="\n",
              flush=True)
        return is_ok

    def _summarize(self) -> bool:
        results = [result for _, result in self._results]
        if not results:
            return True
        for row in report.verdicts(results):
            print(row)
        is_ok = True
        if self._options.seeds:
            counts = report.pair_counts(job.lines for job, _ in self._results)
            os.makedirs(LOGS, exist_ok=True)
            with open(f"{LOGS}/chaos-pairs.tsv", "w", encoding="utf-8") as file:
                file.writelines(f"{count}\t{a}\t{b}\n" for (a, b), count in counts.items())
            print(f"{report.coverage(counts)}; see {file.name}")
            is_ok = all(share <= report.EITHER_SHARE_MAX
                        for share, _ in report.either_shares(results).values())
            print(f"{'PASS' if is_ok else 'FAIL'}: of each kind of probe, at most "
                  f"{report.EITHER_SHARE_MAX:.0%} of the verdicts are \"either\"")
        failed = [one for one in self._results if one[0].unknown(one[1])]
        if failed and self._options.reduce > 0:
            self._reduce(*failed[0])
        return is_ok

    def _reduce(self, job: Job, result: Result) -> None:
        violation = job.unknown(result)[0]
        sought = dataclasses.replace(job, logs="", sought=violation.is_like)
        print(f"reducing {job.name} for up to {self._options.reduce} s: {violation.text}",
              flush=True)

        # A smaller deployment has fewer options, so each has a violation of its own.
        violations = {tuple(job.lines): violation}

        def still_fail(candidates: list[list[Line]]) -> list[bool]:
            jobs = [dataclasses.replace(sought, lines=lines) for lines in candidates]
            for lines, one in zip(candidates, pool.results(jobs, self._options.jobs), strict=True):
                if found := next(filter(violation.is_like, job.unknown(one)), None):
                    violations[tuple(lines)] = found
            return [tuple(lines) in violations for lines in candidates]

        end, path = time.monotonic() + self._options.reduce, f"{result.logs}/reduced.deployment"
        text = ""
        for smallest in reduce.reduce(job.lines, violation, still_fail, self._options.jobs):
            text = report.reduced_file(smallest, violations[tuple(smallest)])
            with open(path, "w", encoding="utf-8") as file:
                file.write(text)
            print(f"    {len(smallest)} of {len(job.lines)} lines are left", flush=True)
            if time.monotonic() > end:
                break
        print(f"{text}to run it: scripts/chaos --replay {path}")


def _title(name: str) -> str:
    return f"seed {name}" if name.isdigit() else name


def _named(every: Iterable[Named], names: list[str] | None, what: str) -> list[Named]:
    """None without the option, and all if it has no names."""
    by_name = {one.name: one for one in every}
    for name in names or ():
        if name not in by_name:
            raise Invalid(f"no {what} is called {name}. There are: {', '.join(by_name)}")
    return [] if names is None else [by_name[name] for name in names or by_name]
