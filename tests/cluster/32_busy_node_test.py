# SPDX-License-Identifier: Apache-2.0
"""Throughput between nodes beside a pod that requests half of the CPUs and keeps them all busy.
It compares timings, so it needs an otherwise idle machine."""
import json
import os
import statistics
import subprocess
import time

from harness import (SPACE, SYSTEM, apply, check, cluster, ensure_installed, images, kubectl, main,
                     netns, pod_spec, rolled_out, start_web, wait_for)
from netlab import batching

SHARE_MIN = 0.4


def megabits(source, target):
    time.sleep(1)
    said = netns.sh(*netns.command(source.netns(), "iperf3", "-J", "-t3", "-c", target.address))
    return json.loads(said)["end"]["sum_received"]["bits_per_second"] / 1e6


def beside_busy_pod(source, target):
    cpus = os.cpu_count()
    burn = "timeout 60 sh -c 'while :; do :; done' & " * cpus + "wait"
    apply({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "busy", "namespace": SPACE},
           "spec": pod_spec({"name": "busy", "image": images.TOOLS, "command": ["sh", "-c", burn],
                             "resources": {"requests": {"cpu": f"{500 * cpus}m"}}},
                            nodeName=source.node, terminationGracePeriodSeconds=1)})
    try:
        kubectl("wait", "--for=condition=Ready", "pod/busy", "--timeout=60s")
        return megabits(source, target)
    finally:
        kubectl("delete", "pod", "busy")


def measure(source, target):
    """(the median share of three rounds, their figures)."""
    rounds = [(megabits(source, target), beside_busy_pod(source, target)) for _ in range(3)]
    share = statistics.median(busy / quiet for quiet, busy in rounds)
    figures = ", ".join(f"{busy:.0f} of {quiet:.0f}" for quiet, busy in rounds)
    return share, f"{share:.2f}: {figures} Mbit/s at load {os.getloadavg()[0]:.0f}"


def select_primaries(value):
    kubectl("-n", SYSTEM, "patch", "ds/weave-net", "-p",
            json.dumps({"spec": {"template": {"spec": {"nodeSelector": {"test": value}}}}}))


def test_busy_neighbor():
    ensure_installed()
    rolled_out()
    source, target = list(start_web().values())[:2]
    with subprocess.Popen(netns.command(target.netns(), "iperf3", "-s"),
                          stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as server:
        try:
            share, figures = measure(source, target)
            check(f"a busy pod leaves {SHARE_MIN} of the throughput", share >= SHARE_MIN, figures)
            select_primaries("nowhere")
            wait_for("the standbys serve", 60, lambda: all(
                "standby, serves" in node.sh("curl", "-s", "http://127.0.0.1:6786/status")
                for node in cluster().nodes()))
            print("while the standby serves, it leaves", measure(source, target)[1])
        finally:
            server.terminate()
            select_primaries(None)
    rolled_out()


def test_batching_in_a_pod():
    ensure_installed()
    rolled_out()
    source, target = list(start_web().values())[:2]
    weaver = batching.find_weaver(cluster().node(source.node).ns)
    check("weaver batches many small frames", os.SCHED_BATCH in batching.policies_under_load(
        weaver, source.netns(), target.address, 20))
    wait_for("it stops batching when they end", 5,
             lambda: batching.policies(weaver) == {os.SCHED_OTHER})


main(test_batching_in_a_pod, test_busy_neighbor)
