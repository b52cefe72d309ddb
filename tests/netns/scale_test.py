#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What a host pays in a large mesh, by the instruments of `scripts/bench scale`. These cases judge
counts and bytes, because elapsed times on a saturated machine say more about the machine."""
import json
import os
import subprocess
import sys

from harness import ROOT, alone, check, main, require


def bench(*arguments):
    env = {"WEFT_BIN": f"{ROOT}/build/bin", **os.environ, "PYTHONPATH": f"{ROOT}/scripts"}
    done = subprocess.run([sys.executable, "-m", "benchmark.scale", "-o", "json", *arguments],
                          env=env, stdout=subprocess.PIPE, text=True, check=False)
    require("The mesh reaches all its goals.", done.returncode == 0)
    return json.loads(done.stdout)["figures"]


def check_bounds(figures, **bounds):
    for key, bound in bounds.items():
        check(f"The figure {key} is at most {bound:,}.", 0 < figures[key] <= bound,
              f"{figures[key]:,.1f}")


def cluster_node():
    figures = bench("--mesh=synthetic", "--hosts=1000", "--phases=churn,status", "--window=5")
    check_bounds(figures, agent_bytes_per_host=500, peak_mb=64)


def large_report():
    figures = bench("--mesh=synthetic", "--hosts=1000", "--names=200", "--phases=report")
    check("weave report prints more than 64 MiB for 200,000 names.",
          figures["report_mb"] * 1e6 > 64 << 20, f"{figures['report_mb']:.0f} MB")


def simulated_cluster():
    """The simulator itself checks the routes, the ring, and that no address is a duplicate."""
    check_bounds(bench("--mesh=simulated", "--hosts=300", "--kind=cluster"), start_kb=1100,
                 start_route_changes=65, start_commits=100, start_signatures=1000, idle_kb=0.2)


def simulated_standalone():
    figures = bench("--mesh=simulated", "--hosts=300", "--kind=standalone", "--phases=add")
    check_bounds(figures, start_kb=1100, start_route_changes=65, start_signatures=3000)


@alone
def real_daemons():
    figures = bench("--hosts=130", "--phases=idle,add,arp", "--window=10", "--patience=600")
    check_bounds(figures, links=32, idle_packets_per_s=35, rss_mb=32, arp_packets=3)


main(cluster_node, large_report, simulated_cluster, simulated_standalone, real_daemons)
