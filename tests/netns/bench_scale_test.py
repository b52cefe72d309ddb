#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs every phase of `scripts/bench scale` with five hosts, and interrupts one run."""
import json
import os
import re
import subprocess
import sys

from harness import PREFIX, ROOT, check, main, netns

HOSTS = 5


def bench(name, *arguments):
    env = dict(os.environ, PYTHONPATH=f"{ROOT}/scripts", WEFT_LAB_PREFIX=f"{PREFIX}{name}")
    env.setdefault("WEFT_BIN", f"{ROOT}/build/bin")
    return subprocess.Popen([sys.executable, "-m", "benchmark.scale", f"--hosts={HOSTS}",
                             "--window=1", "--patience=40", *arguments],
                            env=env, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)


def leftovers(name):
    return netns.names(re.escape(PREFIX + name) + ".*")


def finish(run, name, status):
    output, errors = run.communicate(timeout=300)
    check(f"run {name} exits with status {status}", run.returncode == status,
          "" if run.returncode == status else errors)
    check(f"run {name} leaves no namespace", not leftovers(name))
    return output


def all_phases():
    # Two runs at once, since both wait most of the time.
    runs = bench("a", "--phases=idle,ping,arp,flood,join", "-o", "json"), bench(
        "b", "--phases=die,names")
    measured, table = finish(runs[0], "a", 0), finish(runs[1], "b", 0)
    figures = json.loads(measured)["figures"]
    print(figures, table, sep="\n")
    check("a small mesh is a full one", figures["links"] == HOSTS - 1)
    check("idle hosts use CPU time and send packets",
          figures["idle_cpu_ms_per_s"] > 0 and figures["idle_packets_per_s"] > 0)
    check("ARP requests are counted, and not flooded", 1 <= figures["arp_packets"] < HOSTS - 2)
    check("broadcasts are counted", 1 <= figures["most_copies"] <= 2)
    dead = re.search(r"^\| a dead host .* \| (\S+) \|$", table, re.MULTILINE)
    check("the dead host is noticed by its silence, not by a reset", float(dead[1]) > 1)
    restart = re.search(r"^\| one restart .* \| (\S+) \|$", table, re.MULTILINE)
    check("the restart is measured", float(restart[1]) > 0)


def interrupted():
    run = bench("c", "--phases=idle", "--window=60")
    next(line for line in run.stderr if line.startswith("start:"))
    daemons = [pid for name in leftovers("c") for pid in netns.pids(name)]
    run.terminate()
    table = finish(run, "c", 1)
    check("it prints the figures so far", "| all hosts started together" in table)
    check("its processes are gone", len(daemons) > HOSTS and not any(map(netns.alive, daemons)))


def missed_goal():
    run = bench("d", "--phases=start", "--weaver-flag=--no-such-flag", "-o", "json")
    check("it says why", "weaver has exited" in json.loads(finish(run, "d", 1))["missed"])


main(all_phases, interrupted, missed_goal)
