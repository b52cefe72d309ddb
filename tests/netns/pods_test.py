#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Three hosts, a pod on each: everybody reaches everybody, bytes arrive unharmed also on a lossy
underlay, and with a password the underlay never shows them."""
import os
import re
import tempfile
import time

from harness import (PREFIX, Transfer, capture, check, cpu_seconds, lab, main, netns, ping,
                     pod_address, resident_mb, running, send_datagrams, state, status, wait_for,
                     wakeups_per_thread)

os.environ["WEFT_BENCH_PREFIX"], os.environ["WEFT_BENCH_DIR"] = PREFIX, os.environ["WEFT_LAB_DIR"]
from benchmark import daemon  # noqa: E402  (it reads where its labs are to be)

CANARY = b"weft-canary-5f2c17e09ab4-the-wire-must-not-show-this"
MB = 1_000_000


def transfer(statement, source, target, size, seconds):
    moved = Transfer(source, target, size)
    good = moved.finish(seconds)
    check(statement, good, moved.text)


def canary_on_the_wire():
    """(datagrams that arrived in the other pod, whether the underlay shows the canary, capture)"""
    with tempfile.TemporaryDirectory() as folder:
        file = f"{folder}/underlay.pcap"
        with capture("h1", file):
            arrived = send_datagrams("p1", "p2", CANARY)
        with open(file, "rb") as pcap:
            seen = pcap.read()
    return arrived, CANARY in seen, len(seen)


def idle(hosts, seconds):
    """The cost of a wakeup differs between machines by a factor of two; their number does not."""
    before = {host: (cpu_seconds(host), wakeups_per_thread(host)) for host in hosts}
    time.sleep(seconds)
    for host in hosts:
        percent = (cpu_seconds(host) - before[host][0]) / seconds * 100
        rate = (wakeups_per_thread(host) - before[host][1]) / seconds
        check(f"idle: {host} wakes a thread at most 13 times a second", rate <= 13, f"{rate:.1f}")
        check(f"idle: {host} uses at most 0.2 % of a core", percent <= 0.2, f"{percent:.3f} %")
        check(f"idle: {host} is under 20 MB", resident_mb(host) < 20, f"{resident_mb(host):.1f} MB")


def connected():
    """From the last launch until every link is established. Other work on the machine only slows
    it down, so the best of three counts."""
    took = [daemon.connect()["connect_s"] for _ in range(3)]
    check("connect: three hosts within 0.5 s of the last launch", min(took) < 0.5,
          ", ".join(f"{seconds:.2f} s" for seconds in took))


def canary_is_hidden():
    arrived, shown, size = canary_on_the_wire()
    check("canary: arrives in the other pod", arrived > 0, f"{arrived} datagrams")
    check("canary: is not on the underlay", not shown and size > 1000, f"{size} bytes seen")


def encrypted():
    with running("--hosts", "3", "--password", "x") as seconds:
        check("up: three hosts and pods are ready within 15 s", seconds < 15, f"{seconds:.1f} s")
        pods = ("p1", "p2", "p3")
        addresses = {pod_address(pod) for pod in pods}
        check("up: three pods have three addresses", len(addresses) == 3, str(sorted(addresses)))
        for source in pods:
            for target in pods:
                if source != target:
                    check(f"ping: {source} reaches {target}",
                          ping(source, pod_address(target)) > 0)
        for host in ("h1", "h2", "h3"):
            text = status(host, "connections")
            good = text.count("established encrypted") == 2
            check(f"status: {host} shows two encrypted connections", good)
        idle(("h1", "h2", "h3"), 10)
        canary_is_hidden()
        transfer("tcp: 100 MB arrive with the right SHA-256", "p1", "p2", 100 * MB, 120)
        lab("loss", "2")
        transfer("tcp: 100 MB arrive over 2 % loss", "p2", "p3", 100 * MB, 240)
        lab("heal")
        names = netns.names(PREFIX + ".*")
        record = state().state
    check("down: no namespace is left", len(names) == 7 and not netns.names(PREFIX + ".*"))
    left = [host["weaver"] for host in record["hosts"].values() if netns.alive(host["weaver"])]
    check("down: no process is left", not left, str(left or ""))
    check("down: no file is left", not os.path.exists(os.environ["WEFT_LAB_DIR"]))


def encrypted_by_sleeve():
    """The same without swift and its workers, as between Weft and Weave."""
    with running("--hosts", "3", "--password", "x", "--", "--overlays=sleeve", "--capture=pcap"):
        for host in ("h1", "h2", "h3"):
            wait_for(f"sleeve: {host} has two encrypted connections, by sleeve", 15,
                     lambda h=host: len(re.findall(r"established encrypted +sleeve",
                                                   status(h, "connections"))) == 2)
        canary_is_hidden()
        transfer("sleeve: 20 MB arrive with the right SHA-256", "p1", "p2", 20 * MB, 60)
        lab("loss", "2")
        transfer("sleeve: 3 MB arrive over 2 % loss", "p2", "p3", 3 * MB, 60)


def plain():
    with running("--hosts", "2", "--no-password"):
        # "Ready" does not wait for links between hosts, and datagrams are not sent again.
        wait_for("ping: without a password p1 reaches p2", 10,
                 lambda: ping("p1", pod_address("p2"), count=1) > 0)
        arrived, shown, _ = canary_on_the_wire()
        check("canary: without a password arrives", arrived > 0, f"{arrived} datagrams")
        check("canary: without a password is on the underlay", shown)
        good = "Encryption: disabled" in status("h1")
        check("status: says that encryption is disabled", good)


main(connected, encrypted, encrypted_by_sleeve, plain)
