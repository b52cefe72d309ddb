#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""STATUS is asked every few seconds by runtimes that know it: it answers in milliseconds while the
daemon is up, and fails only for a lasting outage, since a failure makes the node NotReady."""
import concurrent.futures
import json
import os
import signal
import statistics
import subprocess
import time

from harness import alone, check, main, netns, running, state, wait_for
from faultlab import shim  # found by the path that harness has set

CONFIG = {"cniVersion": "1.1.0", "name": "weave", "type": "weave-net"}
CALLS = 20
# Far above what is measured, for machines that do other things: it is to catch waiting.
QUICK_SECONDS = 0.1
RETRY_SECONDS = 5


def call(host, bin_dir, **fields):
    """One call: (seconds of the whole process, exit code, what it printed)."""
    env = dict(os.environ, CNI_COMMAND="STATUS", CNI_PATH=bin_dir,
               WEAVE_HTTP_ADDR=host.record["http"], WEFT_CNI_STATE_DIR=f"{host.folder}/cni")
    start = time.monotonic()
    done = netns.inside(host.ns, lambda: subprocess.run(
        [f"{bin_dir}/weave-net"], input=json.dumps(CONFIG | fields), env=env, capture_output=True,
        text=True))
    printed = json.loads(done.stdout) if done.stdout.strip() else {}
    return time.monotonic() - start, done.returncode, printed


def median(calls):
    return statistics.median(seconds for seconds, _, _ in calls)


@alone
def at_once():
    with running("--hosts", "1"):
        host, bin_dir = state().host("h1"), state().settings.bin
        up = [call(host, bin_dir) for _ in range(CALLS)]
        check("STATUS: the daemon is up, and nothing is printed",
              all((code, printed) == (0, {}) for _, code, printed in up), up[0][1:])
        check("STATUS: answers in milliseconds", median(up) < QUICK_SECONDS,
              f"median of {CALLS}: {median(up) * 1000:.1f} ms")


def answers():
    with running("--hosts", "1"):
        host, bin_dir = state().host("h1"), state().settings.bin
        no_npc = call(host, bin_dir, policySocket=f"{host.folder}/absent.sock")
        check("STATUS: succeeds without weave-npc", no_npc[1] == 0, no_npc[2])
        host.signal(signal.SIGSTOP)
        outlasts("a pause of the daemon", host, bin_dir, lambda: host.signal(signal.SIGCONT))
        host.kill()
        seconds, code, said = call(host, bin_dir)
        check("STATUS: the daemon is down: code 51, and the message names CNI, plugin and cure",
              code == 1 and said["code"] == 51
              and said["msg"].startswith("CNI plugin weave-net: STATUS: cannot reach the daemon")
              and "Start it" in said["details"], said)
        check("STATUS: it fails only after retrying, and long before the kubelet gives up",
              RETRY_SECONDS <= seconds < 3 * RETRY_SECONDS, f"{seconds:.1f} s")
        made = state()
        host = made.host("h1")
        program = shim.wrap(made.settings.weaver_of("h1"), host)
        outlasts("a restart of the daemon", host, bin_dir,
                 lambda: host.start(program, [], [], made.state["password_file"]))
        made.save()
        stalled_disk(host, bin_dir)


def outlasts(what, host, bin_dir, end_outage):
    with concurrent.futures.ThreadPoolExecutor() as pool:
        asked = pool.submit(call, host, bin_dir)
        time.sleep(1)
        end_outage()
        check(f"STATUS: outlasts {what}", asked.result()[1] == 0, asked.result()[2])


def stalled_disk(host, bin_dir):
    with concurrent.futures.ThreadPoolExecutor() as pool:
        shim.switch(host, "stalled-disk", True)
        pool.submit(host.http, "POST", "/ip/new", 60)
        wait_for("the disk stalls", 20,
                 lambda: "has not completed a write" in host.http("GET", "/status")[1])
        _, code, printed = call(host, bin_dir)
        shim.switch(host, "stalled-disk", False)
        check("STATUS: succeeds while the disk stalls", code == 0, printed)


main(at_once, answers)
