#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Fast failure detection must not mistake a busy machine for a dead link."""
import contextlib
import os
import subprocess

from harness import alone, check, in_pod, lab, main, ping, pod_address, running

SECONDS = 40
BUSY_LOOPS_PER_CORE = 16


@alone
def overloaded():
    with running("--hosts", "3", "--password", "x"), contextlib.ExitStack() as stack:
        check("before: pods talk", ping("p1", pod_address("p2")) == 100)
        before = {name: lab("log", name) for name in ("h1", "h2", "h3")}
        for _ in range(BUSY_LOOPS_PER_CORE * len(os.sched_getaffinity(0))):
            stack.enter_context(subprocess.Popen(
                ["timeout", str(SECONDS), "sh", "-c", "while :; do :; done"]))
        stack.enter_context(subprocess.Popen(
            in_pod("p2", "timeout", str(SECONDS), "iperf3", "-s"), stdout=subprocess.DEVNULL))
        ping("p3", pod_address("p2"), 20)
        said = lab("exec", "p1", "iperf3", "-c", pod_address("p2"), "-P4", f"-t{SECONDS - 12}")
        check("overloaded: a bulk transfer runs to its end", "receiver" in said, said[-120:])
        stack.close()
        for name, old in before.items():
            since = lab("log", name).removeprefix(old).replace("closed: Multiple", "")
            check(f"overloaded: {name} drops no link and leaves no path",
                  "connection closed" not in since and "path is lost" not in since, since)


main(overloaded)
