#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Three hosts, a pod on each: everybody reaches everybody, bytes arrive unharmed also on a lossy
underlay, and with a password the underlay never shows them."""
import contextlib
import os
import re
import tempfile
import time

from harness import (PREFIX, Transfer, alone, capture, check, lab, main, netns, pod_address,
                     pods_talk, resident_mb, running, send_datagrams, state, status, wait_for,
                     wakeups_per_thread)

from benchmark.scale.probes import packet_socket

ALL_ETHERTYPES = 3
CANARY = b"weft-canary-5f2c17e09ab4-the-wire-must-not-show-this"
MB = 1_000_000
IDLE_SECONDS = 10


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


@alone
def idle():
    """The cost of a wakeup differs between machines by a factor of two; their number does not.
    `scripts/bench idle` measures the CPU time."""
    with running("--hosts", "3", "--password", "x") as seconds:
        check("up: three hosts and pods are ready within 15 s", seconds < 15, f"{seconds:.1f} s")
        time.sleep(3)  # for MTU discovery, and the multicasts of new interfaces
        before = {host: wakeups_per_thread(host) for host in ("h1", "h2", "h3")}
        time.sleep(IDLE_SECONDS)
        for host, wakeups in before.items():
            rate, size = (wakeups_per_thread(host) - wakeups) / IDLE_SECONDS, resident_mb(host)
            check(f"idle: {host} wakes a thread at most 13 times a second", rate <= 13,
                  f"{rate:.1f}")
            check(f"idle: {host} is under 20 MB", size < 20, f"{size:.1f} MB")


def canary_is_hidden():
    arrived, shown, size = canary_on_the_wire()
    check("canary: arrives in the other pod", arrived == 50, f"{arrived} datagrams")
    check("canary: is not on the underlay", not shown and size > 1000, f"{size} bytes seen")


def encrypted():
    with running("--hosts", "3", "--password", "x"):
        pods = ("p1", "p2", "p3")
        addresses = {pod_address(pod) for pod in pods}
        check("up: three pods have three addresses", len(addresses) == 3, str(sorted(addresses)))
        for source in pods:
            for target in pods:
                if source != target:
                    check(f"ping: {source} reaches {target}",
                          pods_talk(source, target, tries=2))
        for host in ("h1", "h2", "h3"):
            text = status(host, "connections")
            good = text.count("established encrypted") == 2
            check(f"status: {host} shows two encrypted connections", good)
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
                 lambda: pods_talk("p1", "p2"))
        arrived, shown, _ = canary_on_the_wire()
        check("canary: without a password arrives", arrived == 50, f"{arrived} datagrams")
        check("canary: without a password is on the underlay", shown)
        good = "Encryption: disabled" in status("h1")
        check("status: says that encryption is disabled", good)


def in_pod(pod, *words):
    return netns.sh(*netns.command(PREFIX + pod, *words))


def start_floods():
    with running("--hosts", "2", "--password", "x"):
        wait_for("p1 reaches p2", 15, lambda: pods_talk("p1", "p2"))
        with packet_socket(PREFIX + "p2", ALL_ETHERTYPES) as listener:
            lab("pod", "add", "new", "h1")
            time.sleep(5)
            listener.setblocking(False)
            frames = []
            with contextlib.suppress(BlockingIOError):
                while True:
                    frames.append(listener.recv(2000))
        shown = in_pod("new", "ip", "addr", "show", "eth0")
        mac = bytes.fromhex(re.search(r"link/ether (\S+)", shown)[1].replace(":", ""))
        kinds = [frame[12:14].hex() for frame in frames if frame[6:12] == mac]
        check("A new container announces its address to other hosts.", "0806" in kinds)
        check("It floods at most five frames.", len(kinds) <= 5, " ".join(kinds))
        check("It keeps its link-local IPv6 address.", "inet6 fe80::" in shown)


def own_ipv6_addresses():
    """Containers use IPv6 by themselves in a mesh that assigns only IPv4 addresses."""
    def addresses(pod, *selector):
        shown = in_pod(pod, "ip", "-6", "addr", "show", "dev", "eth0", *selector)
        return re.findall(r"inet6 ([^/]+)", shown)

    with running("--hosts", "2", "--password", "x"):
        wait_for("p1 reaches p2", 15, lambda: pods_talk("p1", "p2"))
        wait_for("The link-local addresses are ready.", 10,
                 lambda: addresses("p1", "-tentative") and addresses("p2", "-tentative"))
        local = addresses("p2")
        check("A container has one IPv6 address.", len(local) == 1, " ".join(local))
        check("Other containers reach that link-local address.", " 0% packet loss" in
              in_pod("p1", "ping", "-c", "1", "-W", "5", f"{local[0]}%eth0"))
        in_pod("p1", "ip", "addr", "add", "fd77::1/64", "dev", "eth0", "nodad")
        in_pod("p2", "ip", "addr", "add", "fd77::1/64", "dev", "eth0")
        wait_for("A container notices that it added another container's address.", 10,
                 lambda: addresses("p2", "dadfailed") == ["fd77::1"])


def ipv6_settings():
    """A container's own IPv6 settings decide whether it has a link-local address, and which."""
    def link_local_addresses(pod, setting):
        netns.add(PREFIX + pod)
        in_pod(pod, "sysctl", f"net.ipv6.conf.default.{setting}")
        lab("weave", "h1", "attach", netns.path(PREFIX + pod))
        check(f"With {setting}, the container reaches another over IPv4.", " 0% packet loss" in
              in_pod(pod, "ping", "-c", "1", "-W", "5", pod_address("p1")))
        return re.findall(r"inet6 (fe80:[^/]+)", in_pod(pod, "ip", "addr", "show"))

    with running("--hosts", "1", "--password", "x"):
        for pod, setting, count in (("p2", "disable_ipv6=1", 0),
                                    ("p3", "addr_gen_mode=1", 0),
                                    ("p4", "addr_gen_mode=3", 1)):
            found = link_local_addresses(pod, setting)
            check(f"With {setting}, its number of link-local addresses is {count}.",
                  len(found) == count, " ".join(found))


main(idle, encrypted, encrypted_by_sleeve, plain, start_floods, own_ipv6_addresses, ipv6_settings)
