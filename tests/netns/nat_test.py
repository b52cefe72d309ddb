#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Direct paths between hosts behind routers that nobody can dial: which routers open, what pods
notice of it, and who carries on when a path dies. WEFT_NAT=all tries every pair of routers."""
import itertools
import json
import os
import re
import socket
import subprocess
import tempfile
import time

import real_weave
import released
from harness import (PREFIX, alone, check, in_pod, lab, lab_of, main, metric, netns, ping,
                     pod_address, require, running, slow, state, status, wait_for)

KINDS = ("open", "masq", "drop", "random", "fw", "cgn")
ALL = [*itertools.combinations_with_replacement(KINDS, 2), ("same", "same")]
SOME = [("masq", "masq"), ("random", "drop"), ("same", "same")]
OPENS_WITHIN = 5  # seconds
NAT = "drop,drop"


def way_to(host, other):
    """The line of `weave status paths` about another host; empty if it is a neighbour."""
    return next((line for line in status(host, "paths").splitlines() if f"({other})" in line), "")


def is_direct(host, other):
    return way_to(host, other).split()[1:2] == ["direct"]


def await_path(host, other):
    wait_for("there is a path", OPENS_WITHIN, lambda: is_direct(host, other),
             lambda: f"{way_to(host, other)}; {way_to(other, host)}")


def may_open(kinds):
    """A router that gives each target another port lets nobody in, whom it has not met."""
    return "random" not in kinds or "open" in kinds


def routers():
    count = 0
    pairs = ALL if os.environ.get("WEFT_NAT") == "all" else SOME
    for kinds in pairs:
        what = " and ".join(kinds)
        with running("--hosts", "3", "--nat", ",".join(kinds)):
            check(f"{what}: no ping is lost while a path is sought",
                  ping("p1", pod_address("p2"), 20, 0.1) == 100)
            if may_open(kinds):
                wait_for(f"{what}: both ends send directly", OPENS_WITHIN, lambda: all(
                    way_to(*ends) == "" if {"open", "same"} & {*kinds} else is_direct(*ends)
                    for ends in (("h1", "h2"), ("h2", "h1"))))
                count += 1
            else:
                wait_for(f"{what}: relayed, and both say why", OPENS_WITHIN, lambda: all(
                    re.search(r"relayed  by h3: .*another port; next try in \d+s", way_to(*ends))
                    for ends in (("h1", "h2"), ("h2", "h1"))))
    print(f"{count} of {len(pairs)} pairs of routers are direct")


def one_segment():
    """No TTL stops a probe between routers that have no other between them."""
    with running("--hosts", "3", "--nat", "masq,masq"):
        netns.sh(*netns.command(f"{PREFIX}sw", "nft", "delete", "table", "bridge", "hops"))
        ping("p1", pod_address("p2"), 20, 0.1)
        wait_for("two routers on one segment that answer strangers: direct", OPENS_WITHIN,
                 lambda: is_direct("h1", "h2"))


def lost_address_request():
    """The first packets from the hosts' ports for direct paths do not reach the relay."""
    with running("--hosts", "3", "--nat", NAT):
        for router in ("r1", "r2"):
            netns.sh(*netns.command(PREFIX + router, "nft", "insert rule ip filter forward "
                                    "udp dport 6783 ct state new numgen inc mod 1000 < 1 drop"))
        ping("p1", pod_address("p2"), 20, 0.1)
        await_path("h1", "h2")


class Pings:
    """Ten a second for some seconds; afterwards the longest time without an answer."""

    def __init__(self, seconds):
        self._ping = subprocess.Popen(
            in_pod("p1", "ping", "-n", "-i", "0.1", "-c", str(10 * seconds), "-W", "1",
                   pod_address("p2")), stdout=subprocess.PIPE, text=True)
        self._count = 10 * seconds

    def silence(self):
        numbers = [int(n) for n in re.findall(r"icmp_seq=(\d+) ttl", self._ping.communicate()[0])]
        ends = [0, *numbers, self._count + 1]
        return max(after - before - 1 for before, after in itertools.pairwise(ends)) / 10


def relayed_frames():
    return int(metric("h3", r'weft_frames_total\{action="relayed"\}'))


def deaths():
    """What a path does for pods, and without them."""
    with running("--hosts", "3", "--nat", NAT):
        ping("p1", pod_address("p2"), 10, 0.1)
        await_path("h1", "h2")
        check("it is no connection", status("h1", "connections").count("established") == 1)
        drawn = lab("weave", "h1", "map")
        check("the map shows it", re.search(r"h2 .*direct path, encrypted", drawn), drawn)
        check("the overview counts it", re.search(r"Direct: 1 peer via NAT", status("h1")))
        before = relayed_frames()
        answered = ping("p1", pod_address("p2"), 40, 0.05)
        passed = relayed_frames() - before
        check("pings go by it", answered == 100 and passed < 20,
              f"{answered} % answered, {passed} frames through the relay")
        pings = Pings(6)
        time.sleep(1)
        rule = "insert rule ip filter forward ip daddr 10.99.0.102 drop"
        netns.sh(*netns.command(f"{lab_of.Settings().prefix}r1", "nft", *rule.split()))
        silence = pings.silence()
        check("a path that dies: pods hear nothing for at most 2 s", silence <= 2, f"{silence}")
        check("and the relay carries on", " relayed  by h3" in way_to("h1", "h2"),
              way_to("h1", "h2"))


def strangers():
    """Whoever finds the direct port, and has no keys, hears nothing from it."""
    with running("--hosts", "3", "--nat", "fw,drop"):
        ping("p1", pod_address("p2"), 10, 0.1)
        await_path("h2", "h1")
        address, port = re.search(r"direct +(\S+):(\d+)", way_to("h2", "h1")).groups()
        dropped = r'weft_worker_dropped_total\{.*reason="foreign_index"'
        before = metric("h1", dropped)
        router = f"{lab_of.Settings().prefix}r1"
        with netns.inside(router, lambda: socket.socket(type=socket.SOCK_DGRAM)) as stranger:
            for _ in range(100):
                stranger.sendto(b"\1\0" + os.urandom(78), (address, int(port)))
            wait_for("a stranger's datagrams are dropped, and counted", 10,
                     lambda: metric("h1", dropped) > before)
            stranger.settimeout(0.5)
            try:
                answer = stranger.recv(2048)
            except TimeoutError:
                answer = None
        check("and not answered", answer is None)


def iperf(*options):
    with subprocess.Popen(in_pod("p2", "iperf3", "-s", "-1"), stdout=subprocess.DEVNULL) as server:
        time.sleep(0.5)
        said = subprocess.run(in_pod("p1", "iperf3", "-J", "-t", "5", "-c", pod_address("p2"),
                                     *options), capture_output=True, text=True, check=False)
        server.kill()
    result = json.loads(said.stdout)
    require(f"iperf3 succeeds: {result.get('error')}", "error" not in result)
    return result["end"]


@slow
@alone
def load():
    """Needs a machine that is not busy, or it loses datagrams itself."""
    with running("--hosts", "3", "--nat", NAT):
        netns.sh(*netns.command(state().host("h3").ns, *"tc qdisc add dev eth0 root tbf rate "
                                "200mbit burst 256k latency 50ms".split()))
        # The datagrams must also fit the relayed path, whose MTU is smaller.
        lost = iperf("-u", "-b", "20M", "-l", "1300")["sum"]["lost_packets"]
        check("no datagram of a stream is lost while its way changes",
              lost == 0 and is_direct("h1", "h2"), f"{lost} lost")
        before = relayed_frames()
        rate = iperf()["sum_received"]["bits_per_second"] / 1e6
        check("a TCP stream passes the relay by", relayed_frames() - before < 200,
              f"{rate:.0f} Mbit/s beside a relay of 200")


def weave_host():
    if not real_weave.PROGRAM:
        print("SKIP: a host of Weave's: WEFT_REAL_WEAVE names no weaver")
        return
    with running("--hosts", "3", "--nat", NAT, "--no-pods"):
        lab("stop", "h2")
        netns.ip(state().host("h2").ns, "link del weave")
        real_weave.start("h2", [])
        for name, host in (("p1", "h1"), ("p2", "h2")):
            lab("pod", "add", name, host)
        wait_for("a host of Weave's is reached", 30, lambda: ping("p1", pod_address("p2")) == 100)
        check("through the relay",
              "relayed  by h3: NAT traversal is off or unsupported" in way_to("h1", "h2"),
              status("h1", "paths"))


def relay_gone():
    """Keys and addresses stay known while there is a path."""
    with running("--hosts", "3", "--nat", NAT):
        ping("p1", pod_address("p2"), 10, 0.1)
        await_path("h1", "h2")
        name = way_to("h1", "h2").split("(")[0]  # its nickname goes with the topology
        pings = Pings(8)
        time.sleep(1)
        lab("kill", "h3")
        time.sleep(4)
        paths = status("h1", "paths")
        check("the relay is gone, and the path is not",
              re.search(rf"^{name}\S* +direct ", paths, re.MULTILINE), paths)
        lab("start", "h3")
        silence = pings.silence()
        check("no ping is lost when the relay dies and comes back", silence == 0, f"{silence}")


def office():
    """Two hosts behind one router, and one behind another."""
    with running("--hosts", "4", "--nat", "same,same,drop"):
        for pod in ("p1", "p2"):
            ping(pod, pod_address("p3"), 10, 0.1)
        wait_for("office: both hosts have a path to the third", OPENS_WITHIN, lambda: all(
            is_direct(host, "h3") for host in ("h1", "h2")))
        with tempfile.TemporaryDirectory() as directory:
            key = f"--admin-key={directory}/key"
            lab("weave", "h4", "secret", "change", key)
            lab("weave", "h4", "revoke", "h3", key)
            wait_for("a host that is revoked: its path ends, and no other leads there", 2,
                     lambda: not is_direct("h1", "h3"))
            check("a host that is revoked: pods are cut off from it",
                  ping("p1", pod_address("p3"), 3) == 0)


def versions():
    """A host of an earlier version finds a direct path if it can, and is relayed otherwise."""
    with tempfile.TemporaryDirectory() as directory:
        old = released.program("weaver", directory)
        if old is None:
            print("SKIP: versions: WEFT_RELEASED names no directory of a released version")
            return
        direct = released.has_ipv6_and_direct_paths()
        os.environ["WEFT_LAB_WEAVER_h2"] = old
        with running("--hosts", "3", "--nat", NAT):
            check("an older host: no ping is lost", ping("p1", pod_address("p2"), 20, 0.1) == 100)
            why = "relayed  by h3: NAT traversal is off or unsupported"
            check("an older host: its path", is_direct("h1", "h2") if direct
                  else why in way_to("h1", "h2"), way_to("h1", "h2"))
            check("an older host has nothing to warn of", "level=warn" not in lab("log", "h2"))
        del os.environ["WEFT_LAB_WEAVER_h2"]


def switched_off():
    with running("--hosts", "3", "--nat", NAT, "--", "--no-discovery"):
        ping("p1", pod_address("p2"), 20, 0.1)
        time.sleep(1)
        check("--no-discovery: frames are relayed", " relayed  by h3" in way_to("h1", "h2"),
              way_to("h1", "h2"))
        sockets = netns.sh(*state().host("h1").command("ss", "-Huln")).splitlines()
        # A worker has two threads, each with a socket on 6783 and one on its own port.
        check("and no port is open for more", len(sockets) == 1 + 4 * workers(), str(len(sockets)))


def workers():
    return int(re.search(r"(\d+) workers", status("h1"))[1])


main(routers, one_segment, lost_address_request, deaths, strangers, load, relay_gone, office,
     versions, weave_host, switched_off)
