#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The chaos test's cases: each deployment of tests/chaos, some seeds that depend on the commit,
each known failure, and each breakage with its control. usage: chaos_test.py --list | [CASE]..."""
import collections
import sys

from harness import KNOWN_FAILURES
from faultlab import __main__ as chaos  # found by the path that harness has set
from faultlab import breakages, deployment, known, pool, stored
from levels import history
from netlab import release

Case = collections.namedtuple("Case", "arguments lines marks")
AT_ONCE = 4
NEW_SEEDS = 12


def all_cases():
    cases = {name: Case(["--replay", one.path], one.lines, [] if one.is_in_ci else ["slow"])
             for name, one in stored.deployments().items()}
    # One case, because the bound on undecided verdicts is about the mix of many seeds.
    first = history.first_seed()
    cases["new-seeds"] = Case(["--seeds", f"{first}..{first + NEW_SEEDS - 1}"], [],
                              ["slow", "released"])
    with open(KNOWN_FAILURES, encoding="utf-8") as file:
        for one in known.parse(file.read(), KNOWN_FAILURES):
            cases[f"known-{one.name}"] = Case(["--known", one.name], one.lines, [])
    for one in breakages.BREAKAGES:
        cases[f"breakage-{one.name}"] = Case(["--breakages", one.name], one.lines(), ["judge"])
    return cases


def main(names):
    cases = all_cases()
    if names == ["--list"]:
        for name, case in cases.items():
            print(name, *case.marks, *["released"] * deployment.needs_release(case.lines))
        return 0
    if unknown := sorted({*names} - {*cases}):
        sys.exit(f"no case is named {', '.join(unknown)}; --list prints the names")
    arguments = []
    for name in names or cases:
        if deployment.needs_release(cases[name].lines) and not release.DIRECTORY:
            print(f"SKIP: {name} needs WEFT_RELEASED", flush=True)
        else:
            arguments += cases[name].arguments
    if not arguments:
        return 0
    # The test runner starts other cases when the machine has time to spare. More seeds at once
    # would claim the same time, and then stall in each of their repetitions.
    jobs = pool.ALWAYS_AT_ONCE if "--seeds" in arguments else min(len(names or cases), AT_ONCE)
    return min(chaos.main(["--no-build", "--brief", "--reduce=0", f"--jobs={jobs}", *arguments]), 1)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
