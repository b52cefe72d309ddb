#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks the ratios and arguments of `scripts/bench workloads`, and runs it briefly. Redis and
nginx are left out, because the packages for tests do not include them."""
import json
import math
import os
import re
import subprocess
import sys
import tempfile

from harness import PREFIX, ROOT, check, main, netns, slow

from benchmark.workloads import plan, report  # found by the path that harness has set


def bench(arguments):
    with tempfile.TemporaryDirectory() as directory:
        env = dict(os.environ, PYTHONPATH=f"{ROOT}/scripts", WEFT_BENCH_PREFIX=f"{PREFIX}b",
                   WEFT_BENCH_DIR=f"{directory}/lab")
        env.setdefault("WEFT_BIN", f"{ROOT}/build/bin")
        return subprocess.run([sys.executable, "-m", "benchmark.workloads", *arguments.split()],
                              env=env, capture_output=True, text=True, timeout=300)


def ratios():
    results = {name: {"rate": {"new": [2, 4], "old": [2, 4]}} for name in plan.APPLICATIONS}
    results["redis1"]["rate"]["new"] = [64, 128]
    results["lossy"] = {"rate": {"new": [16], "old": [10]}}
    results["fallback"] = {"rate": {"new": [12], "old": [0]}}
    found = report.between_variants(results, "new")
    check("the first variant is divided by the other", found["lossy"] == {"old": 1.6})
    check("the mean is geometric", math.isclose(found["applications"]["old"].mean, 2))
    check("nothing is divided by zero", not found["fallback"])
    check("the fallback is divided by swift of the same build",
          report.between_measurements(results) == {"fallback / lossy": {"new": 0.75, "old": 0}})


def bad_arguments():
    for arguments in ("none", "vxlan+--workers=2", "--compare /none", "-m relay vxlan", "-r 0",
                      "swift@0"):
        check(f"{arguments} is refused", bench(arguments).returncode == 2)


@slow
def short_run():
    done = bench("-r 1 --slow-seconds 3 -o json -m quiet -m transfers -m relay -m fallback "
                 "-m quiet-cpu -m quiet-1mb -m stream-cpu -m uplink -m memory "
                 "swift+--workers=2 vxlan")
    check("it succeeds", done.returncode == 0, done.stderr)
    check("it leaves no namespace", not netns.names(re.escape(PREFIX) + "b.*"))
    found = json.loads(done.stdout)
    check("only weaver has its unit's weight",
          found["weights"] == "swift+--workers=2 1000, vxlan 100, each container 100",
          found["weights"])
    for name in ("quiet", "quiet-cpu", "quiet-1mb", "stream-cpu", "transfers",
                 "relay / relay-equal", "fallback / lossy", "uplink / uplink-host"):
        check(f"there is a ratio for {name}", bool(found["ratios"][name]))
    check("the uplink limits the rate", 0 < found["medians"]["uplink Mbit/s"]["vxlan"] < 11)


main(ratios, bad_arguments, short_run)
