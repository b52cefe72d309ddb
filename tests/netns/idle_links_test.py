#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Ten hosts, so that some links rest at both ends: traffic wakes them, their failure is still
noticed in time, and a paused weaver loses neither paths nor connections."""
import re
import signal
import time

from harness import (PREFIX, check, lab, main, netns, ping, pod_address, pods_talk, require,
                     running, slow, state, status, wait_for, weave)
from stream import Stream

HOSTS = [f"h{n}" for n in range(1, 11)]
MESH = ("--hosts", str(len(HOSTS)), "--password", "x")
WATCHED = 4


def healthy():
    return all(status(host, "connections").count(" swift ") == len(HOSTS) - 1
               and "Degraded" not in status(host) for host in HOSTS)


def logged(text):
    return sum(state().host(host).log_tail(10_000).count(text) for host in HOSTS)


def resting_pairs():
    """Two pairs of hosts of which neither watches the other."""
    ring = sorted(HOSTS, key=lambda host: weave(host, "report", "-f", "/Router/Name").stdout)
    return (ring[0], ring[WATCHED + 1]), (ring[1], ring[WATCHED + 2])


def pod(host):
    return "p" + host[1:]


def outage(source, target, port):
    """Seconds without traffic, if the path fails under a running stream."""
    with Stream.udp(PREFIX + pod(source), PREFIX + pod(target), pod_address(pod(target)),
                    port) as stream:
        require("the stream passes", stream.passes_after(time.monotonic()))
        lab("cut", source, target)
        cut = time.monotonic()
        require("the stream passes again", stream.passes_after(cut))
        return min(at for at in stream.arrived.copy() if at > cut) - cut


def count_packets(matches, meanwhile):
    """How many packets cross the switch and fit one of the nftables matches."""
    nft = netns.command(f"{PREFIX}sw", "nft")
    netns.sh(*nft, "add table bridge count; "
             "add chain bridge count c { type filter hook forward priority 0; }; "
             + "; ".join(f"add rule bridge count c {match} counter" for match in matches))
    meanwhile()
    listing = netns.sh(*nft, "list table bridge count")
    netns.sh(*nft, "delete table bridge count")
    return sum(map(int, re.findall(r"packets (\d+)", listing)))


def datagrams_in_five_seconds(source, target):
    return count_packets([f"iifname {source} oifname {target} meta l4proto udp"],
                         lambda: time.sleep(5))


def traffic_wakes(source, target):
    """In 5 s, each end sends one heartbeat and one echo at rest, and five of each when busy."""
    wait_for("a link rests at both ends", 45,
             lambda: 0 < datagrams_in_five_seconds(source, target) <= 4)
    require("a ping crosses it", ping(pod(source), pod_address(pod(target)), 1) == 100)
    count = datagrams_in_five_seconds(source, target)
    check("one ping wakes it", count >= 10, f"{count} datagrams in 5 s")


def failures():
    with running(*MESH):
        wait_for("the mesh is healthy", 30, healthy)
        (source, target), busy = resting_pairs()
        traffic_wakes(*busy)
        lab("cut", source, target)
        cut = time.monotonic()
        wait_for("an idle path that died is given up", 12,
                 lambda: f"({target})" not in "".join(
                     row for row in status(source, "connections").splitlines()
                     if "established" in row or "pending" in row))
        while ping(pod(source), pod_address(pod(target)), 1, options=("-W", "0.2")) == 0:
            require("a relay takes over", time.monotonic() < cut + 30)
        seconds = time.monotonic() - cut
        check("its traffic is relayed within 12 s", seconds <= 12, f"{seconds:.1f} s")
        seconds = outage(*busy, 9000)
        # A relay's routes follow the closing of the connection by up to a second.
        check("a path with traffic is replaced within 7 s", seconds <= 7, f"{seconds:.1f} s")


def pause(hosts, seconds, meanwhile=lambda: None):
    end = time.monotonic() + seconds
    try:
        for host in hosts:
            state().host(host).signal(signal.SIGSTOP)
        meanwhile()
        time.sleep(max(0.0, end - time.monotonic()))
    finally:
        for host in hosts:
            state().host(host).signal(signal.SIGCONT)


def pauses():
    with running(*MESH):
        wait_for("the mesh is healthy", 30, healthy)
        closed, lost = logged("connection closed"), logged("path is lost")
        pause(HOSTS, 4)
        time.sleep(4)
        check("a pause of all hosts loses no path", logged("path is lost") == lost)

        def while_paused():
            wait_for("all other hosts report the paused one", 6, lambda: all(
                any("Degraded" in row and "(h10)" in row for row in status(host).splitlines())
                for host in HOSTS[:-1]))
            wait_for("they route around it", 6,
                     lambda: logged("routing around it") == len(HOSTS) - 1)

        pause(["h10"], 10, while_paused)
        wait_for("it is reachable soon after its pause", 5,
                 lambda: pods_talk("p1", "p10"))
        wait_for("the mesh is healthy again", 10, healthy)
        check("no connection was closed", logged("connection closed") == closed)


@slow
def stalled_host():
    def packets(meanwhile):
        return count_packets(["iifname h10", "oifname h10"], meanwhile)

    def stall():
        pause(["h10"], 4)
        time.sleep(11)

    with running(*MESH):
        wait_for("the mesh is healthy", 30, healthy)
        time.sleep(35)  # until no link counts as busy
        usual = packets(lambda: time.sleep(15))
        extra = (packets(stall) - usual) / (len(HOSTS) - 1)
        check("A pause of 4 s causes at most 100 extra packets per idle link.", 0 < extra <= 100,
              f"{extra:.0f}")
        wait_for("the mesh is healthy again", 10, healthy)


main(failures, pauses, stalled_host)
