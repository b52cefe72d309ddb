# SPDX-License-Identifier: Apache-2.0
"""Builds Weft and runs its tests. The last line is "N passed, N failed".

Without options: style checks, the core's unit and golden tests, a short simulation, and a few
end-to-end tests in network namespaces. Time per test goes to build/logs/times.tsv.

With --ci and in a suite, a skipped test fails unless tests/allowed_skips.toml lists it. A suite
that passes on a clean commit is recorded in tests/suites.tsv."""
import argparse
import collections
import os
import signal
import sys
import time

from . import builds, history, namespaces, progress, record, selection, skips, suites
from .run import Run
from .suites import Suite
from .tally import ROOT, Outcome

TIMES = f"{ROOT}/build/logs/times.tsv"
CI_LEVELS = ("style", "unit", "golden", "sim", "fuzz", "deploy", "netns", "fresh")
LEVELS = (*CI_LEVELS, "kernels", "machines", "cluster")
SUITES = {suite.name: suite for suite in suites.SUITES}


def argument_parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="test", description=__doc__, allow_abbrev=False,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    what = parser.add_mutually_exclusive_group()
    what.add_argument("--suites", action="store_true", help="list the suites and their last pass")
    what.add_argument("--suite", action="append", choices=SUITES, metavar="NAME",
                      help="run this suite; may be repeated")
    what.add_argument("--next", action="store_true", help="run the suite whose last pass is oldest")
    what.add_argument("--all", action="store_true", help="run CI and all other suites (hours)")
    parser.add_argument("--ci", action="store_true",
                        help="run what every change must pass: also sanitizers, clang-tidy, the "
                             "fuzz corpora, packaging, most namespace tests, and the last release")
    parser.add_argument("--resume", action="store_true",
                        help="with --all: skip the suites that have passed on the same sources")
    parser.add_argument("--only", action="append", choices=LEVELS, metavar="LEVEL",
                        help="only this level of CI, or of the chosen suites; may be repeated: "
                             + " ".join(LEVELS))
    parser.add_argument("tests", nargs="*", metavar="NAME",
                        help="with --only style, unit, deploy, netns, fresh, kernels or machines: "
                             "build and run only these tests; an unknown name lists the known "
                             "ones. netns also accepts PROGRAM.CASE")
    return parser


def arguments() -> argparse.Namespace:
    parser = argument_parser()
    options = parser.parse_intermixed_args()
    if options.resume and not options.all:
        parser.error("--resume needs --all")
    if options.ci and (options.suite or options.next or options.suites):
        parser.error("--ci cannot be combined with --suite, --suites or --next")
    if options.only and (options.next or options.suites):
        parser.error("--only cannot be combined with --suites or --next")
    if not options.only and options.tests:
        parser.error("test names need --only LEVEL")
    if "cluster" in (options.only or ()) and not (options.all or options.suite):
        parser.error("the level cluster needs --all or --suite")
    try:
        options.selected = selection.by_level(options.only or LEVELS, options.tests)
    except selection.UnknownName as error:
        parser.error(str(error))
    return options


def list_suites() -> None:
    passes = record.read()
    print(f"{'SUITE':18}{'LAST PASS':12}{'COMMIT':10}{'BEHIND':>6}{'MINUTES':>9}  WHAT IT RUNS")
    for name, suite in SUITES.items():
        last = passes.get(name)
        columns = f"{'never':37}"
        if last:
            behind = history.commits_since(last.commit)
            columns = (f"{last.ended[:10]:12}{last.commit[:8]:10}"
                       f"{'?' if behind is None else behind:>6}{last.minutes:>9}")
        print(f"{name:18}{columns}  {suite.summary}")


def chosen_suites(options: argparse.Namespace) -> list[Suite]:
    passes = record.read()
    if options.suite:
        return [SUITES[name] for name in dict.fromkeys(options.suite)]
    if options.next:
        # Every change runs CI anyway.
        for name in record.stalest_first([name for name in SUITES if name != "ci"], passes):
            if not (obstacle := SUITES[name].obstacle()):
                return [SUITES[name]]
            progress.say(f"suite  {name} is left out: {obstacle}")
    done = [name for name, last in passes.items()
            if options.resume and history.has_same_sources(last.commit)]
    if done:
        progress.say(f"resuming: these suites have passed on the same sources: {' '.join(done)}")
    return [suite for name, suite in SUITES.items() if name not in done]


def run_tests(run: Run, options: argparse.Namespace) -> None:
    if options.suite or options.next or options.all:
        chosen = chosen_suites(options)
        for suite in chosen:
            if options.only:
                run.suite(suite, options.selected, is_strict=True)
            else:
                run.whole_suite(suite, options.selected)
        if not chosen:
            return
    elif options.only:
        of_ci = {level: names for level, names in options.selected.items()
                 if level in CI_LEVELS and not names}
        others = {level: names for level, names in options.selected.items() if level not in of_ci}
        run.suite(suites.CI, of_ci, options.ci)
        run.suite(suites.by_name(others), others, options.ci)
    elif options.ci:
        run.suite(suites.CI, options.selected, is_strict=True)
    else:
        run.suite(suites.QUICK, options.selected, programs=suites.QUICK_PROGRAMS)
    if not run.tally.outcomes:
        run.tally.add(Outcome("suite", "", "selection", failed=1, log="FAIL: no test is selected"))


def report_times(stages: list[tuple[str, float]], outcomes: list[Outcome], total: float) -> None:
    os.makedirs(os.path.dirname(TIMES), exist_ok=True)
    with open(TIMES, "w", encoding="utf-8") as file:
        file.writelines(f"{one.seconds:.1f}\t{one.level}\t{one.config}\t{one.name}\n"
                        for one in sorted(outcomes, key=lambda one: -one.seconds))
    totals: dict[str, float] = collections.defaultdict(float)
    for name, seconds in stages:
        totals[name] += seconds
    totals["total"] = total
    progress.say("\n".join(f"time   {name:30}{progress.clock(seconds):>7}"
                           for name, seconds in totals.items()))


def main() -> int:
    options = arguments()
    if options.suites:
        signal.signal(signal.SIGPIPE, signal.SIG_DFL)  # for `| head`
        list_suites()
        return 0
    # scripts/test checks this before it installs iproute2, and so may not have tried any links.
    if (options.ci or options.all or "netns" in (options.only or ())) and namespaces.obstacle():
        sys.exit(f"test: {namespaces.obstacle()}")
    # Ctrl-C does not reach the namespace tests; they are killed when this process exits.
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    start = time.monotonic()
    progress.start()
    run = Run()
    run_tests(run, options)
    report_times(run.stages, run.tally.outcomes, time.monotonic() - start)
    progress.say(run.tally.failures() + run.tally.closing_line())
    return 1 if run.tally.failed else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except (builds.BuildFailed, record.Damaged, skips.Invalid) as failure:
        sys.exit(f"test: {failure}")
