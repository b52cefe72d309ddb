# SPDX-License-Identifier: Apache-2.0
"""Runs five real daemons with a container each in network namespaces, applies a seeded series of
faults, and prints PASS or FAIL for each rule. A failure prints the schedule and keeps the logs.

WEFT_BIN names other programs, WEFT_LAB_WEAVER_h2 another weaver for one host. Different seeds can
run at the same time."""
import argparse
import os
import shutil
import subprocess
import sys
import time

from netlab import netns
from netlab.lab import ROOT, Lab, Settings

from . import schedule
from .containers import CANARY
from .judge import HEALTHY_SECONDS, RULES, Judge
from .mesh import Mesh
from .schedule import HOSTS, Event

LOOK_INTERVAL = 0.25


def watch_until(judge: Judge, end: float) -> None:
    while time.monotonic() < end:
        judge.look()
        time.sleep(LOOK_INTERVAL)


def await_health(judge: Judge) -> None:
    end = time.monotonic() + HEALTHY_SECONDS
    while time.monotonic() < end:
        if judge.all_talk() and not any(judge.problems(number) for number in HOSTS):
            return
        watch_until(judge, time.monotonic() + 1)
    if not judge.all_talk():
        judge.violate("healthy", "containers", "not all of them run and talk")
    for number in HOSTS:
        if problems := judge.problems(number):
            judge.violate("healthy", f"h{number}", problems.strip())


def play(mesh: Mesh, events: list[Event], seconds: int) -> Judge:
    before = Judge(mesh)
    await_health(before)
    if any(before.violations.values()):
        return before
    judge, start = Judge(mesh), time.monotonic()
    for event in events:
        watch_until(judge, start + event.at)
        print(event, flush=True)
        (mesh.repair if event.repair else mesh.apply)(event.fault)
    watch_until(judge, start + seconds)
    await_health(judge)
    return judge


def run(lab: Lab, events: list[Event], seconds: int, docker: bool, rules: bool) -> Judge:
    mesh = Mesh(lab, docker, rules)
    capture = f"{lab.settings.folder}/wire.pcap"
    with subprocess.Popen(netns.command(mesh.switch, "tcpdump", "-i", "br0", "-Z", "root", "-w",
                                        capture), stderr=subprocess.DEVNULL) as tcpdump:
        try:
            judge = play(mesh, events, seconds)
        finally:
            tcpdump.terminate()
            mesh.containers.close()
            mesh.lan.close()
            if mesh.docker:
                mesh.docker.close()
    with open(capture, "rb") as file:
        if CANARY in file.read():
            judge.violate("plaintext", "the switch", "it has seen the containers' text")
    if not netns.sh("tcpdump", "-r", capture, "-c", "1", "udp port 6783"):
        judge.violate("plaintext", "the switch", "nothing was captured")
    return judge


def keep_logs(lab: Lab, seed: int) -> str:
    directory = f"{ROOT}/build/logs/chaos-{seed}"
    os.makedirs(directory, exist_ok=True)
    for host in lab.hosts():
        shutil.copy(host.log, f"{directory}/{host.name}.log")
    return directory


def main() -> int:
    parser = argparse.ArgumentParser(prog="chaos", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seed", type=int, default=1, help="chooses the faults (1)")
    parser.add_argument("--seconds", type=int, default=120, help="of faults (120)")
    parser.add_argument("--docker", action="store_true",
                        help="also run Docker on one host, and restart and prune it")
    parser.add_argument("--rules", action="store_true",
                        help="enforce access rules, and send packets that they forbid")
    parser.add_argument("--dry-run", action="store_true", help="only print the schedule")
    options = parser.parse_args()
    events = schedule.make(options.seed, options.seconds)
    if options.docker:
        events = schedule.with_docker(events, options.seed, options.seconds)
    if options.dry_run:
        print(*events, sep="\n")
        return 0
    if os.geteuid() != 0:
        parser.error("needs root (it makes network namespaces)")
    settings = Settings({"WEFT_LAB_DIR": f"/tmp/weft-chaos-{options.seed}",
                         "WEFT_LAB_PREFIX": f"wf-c{options.seed}-", **os.environ})
    Lab(settings).down()
    lab = Lab(settings)
    try:
        judge = run(lab, events, options.seconds, options.docker, options.rules)
        logs = keep_logs(lab, options.seed) if any(judge.violations.values()) else ""
    finally:
        lab.down()
    for rule, found in judge.violations.items():
        print(f"{'FAIL' if found else 'PASS'}: {RULES[rule]}", *found.values(), sep="\n    ")
    print(f"the longest silence with a working path was {judge.slowest:.1f} s")
    if logs:
        print(f"seed {options.seed} failed; the logs are in {logs}. Its schedule:", *events,
              sep="\n")
    return 1 if logs else 0


if __name__ == "__main__":
    sys.exit(main())
