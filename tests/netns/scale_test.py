#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What a host pays in a large mesh, by the instruments of `scripts/bench scale`. These cases judge
counts and bytes, because elapsed times on a saturated machine say more about the machine."""
import json
import os
import socket
import subprocess
import sys
import time

from harness import (ROOT, alone, check, main, netns, pods_talk, require, running, state, status,
                     wait_for)
from benchmark.scale import synthetic  # by the path that harness has set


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


def full_mac_table():
    """Frames from 120,000 MAC addresses, as many as 1,090 hosts with 110 containers have."""
    with running("--hosts", "2", "--password", "x"):
        host = state().host("h1").ns
        netns.ip(host, "link add many up master weave type veth peer name source",
                 "link set source up")
        check("At first, there is no such advice.", "MAC addresses" not in status("h2"))
        with netns.inside(host, lambda: socket.socket(socket.AF_PACKET, socket.SOCK_RAW)) as wire:
            def fill():
                for number in range(120_000):
                    wire.sendto(b"\xff" * 6 + b"\x06\0" + number.to_bytes(4, "big") + b"\x88\xb5"
                                + bytes(46), ("source", 0))
                    if number % 100 == 0:
                        time.sleep(0.01)
                return "limit of 114688 MAC addresses" in status("h2")
            wait_for("The status names the limit.", 120, fill)
        check("Containers still reach each other.", pods_talk("p1", "p2", tries=5))


def many_pod_announcements():
    netns.sh(f"{ROOT}/scripts/build", synthetic.TARGET)
    mesh = synthetic.SyntheticMesh(state().settings, 100, 0, 60, 1)
    try:
        mesh.launch(f"{ROOT}/build/release/{synthetic.TARGET}", [])
        list(synthetic.start(mesh))
        mesh.cause("p" * 4000, 0.002)
        time.sleep(3)
        check("4,000 new pods cause no advice.", "announced pods" not in mesh.request("/status"))
        # A pod that reuses an address replaces an announcement, so about 4,400 remain.
        mesh.cause("p" * 1000, 0.002)
        wait_for("With 5,000, the status names the limit.", 10,
                 lambda: "limit of 4096 announced pods" in mesh.request("/status"))
    finally:
        mesh.destroy(None)


@alone
def real_daemons():
    figures = bench("--hosts=130", "--phases=idle,add,arp", "--window=10", "--patience=600")
    check_bounds(figures, links=32, idle_packets_per_s=35, rss_mb=32, arp_packets=3)


main(cluster_node, large_report, simulated_cluster, simulated_standalone, full_mac_table,
     many_pod_announcements, real_daemons)
