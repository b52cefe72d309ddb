#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Failures of the network between hosts: the mesh heals within seconds, and says so meanwhile."""
import re
import tempfile
import time

import released
from harness import (PREFIX, check, empty_lab, lab, main, metric, netns, ping, pod_address,
                     pods_talk, running, slow, state, status, wait_for, weave)
from netlab import underlay
from probes import is_clean, ping_from

SWITCH = f"{PREFIX}sw"


def launch(name, peers, *flags, program=None):
    made = state()
    host = made.host(name)
    host.start(program or made.settings.weaver_of(name), list(flags), peers,
               made.state["password_file"])
    made.save()
    wait_for(f"{name} is ready", 20, lambda: host.http("GET", "/readyz")[0] == 200)


def established(name):
    return status(name, "connections").count(" established ")


def talk(source, target):
    return pods_talk(source, target, seconds=0.5)


def drop_on_switch(*rules):
    netns.sh(*netns.command(SWITCH, "nft", "-f", "-"), stdin="\n".join((
        "table bridge t", "delete table bridge t", "table bridge t {", "chain c {",
        "type filter hook forward priority 1", *(f"{rule} drop" for rule in rules), "}", "}", "")))


def without_the_first_host():
    with empty_lab(), tempfile.TemporaryDirectory() as directory:
        state().prepare(3, "x", "full", [])
        launch("h1", [])
        for name in ("h2", "h3"):
            launch(name, [1])
        wait_for("all three are connected", 10,
                 lambda: [established(name) for name in ("h1", "h2", "h3")] == [2, 2, 2])
        for name in ("h1", "h2", "h3"):
            lab("stop", name)
        for name in ("h2", "h3"):
            launch(name, [1])
        wait_for("two hosts that name only the first find each other without it", 5,
                 lambda: established("h2") == 1)
        check("a remembered address is no target", status("h2", "targets").split() == ["10.99.0.1"])
        launch("h1", [])
        wait_for("the first host, which names nobody, comes back at once", 3,
                 lambda: established("h1") == 2)
        for name in ("h1", "h2", "h3"):
            lab("stop", name)
        launch("h3", [1], "--no-discovery")
        launch("h2", ["10.99.0.77"])
        time.sleep(4)  # beyond the first back-off
        check("another peer list, and --no-discovery, end the dialing of remembered peers",
              not established("h2"))
        old = released.program("weaver", directory)
        if not old:
            return print("SKIP: rollback: WEFT_RELEASED names no released version")
        launch("h1", [], program=old)
        wait_for("a released weaver starts on the state with the address book", 10,
                 lambda: established("h1") >= 1 and "put aside" not in lab("log", "h1"))


def dead_udp():
    with running("--hosts", "3"):
        wait_for("all links use swift", 10,
                 lambda: status("h1", "connections").count(" swift ") == 2)
        drop_on_switch('iifname "h1" oifname "h2" meta l4proto udp')
        wait_for("dead UDP: status --check says so", 5,
                 lambda: "UDP 6783" in weave("h1", "status", "--check").stderr)
        wait_for("dead UDP: a third host relays", 7, lambda: talk("p1", "p2"))
        drop_on_switch()
        wait_for("dead UDP: the link returns, and the status is good", 10,
                 lambda: weave("h1", "status", "--check").returncode == 0 and talk("p1", "p2"))


def black_hole():
    with running("--hosts", "2"):
        underlay.disturb(SWITCH, {host.number: host.ns for host in state().hosts()},
                         "meta length > 1400 drop")
        for number in range(100):
            state().host("h2").http("PUT", f"/name/c{number}/192.0.2.1?fqdn=n{number}.weave.local")
        lab("stop", "h1")
        lab("start", "h1")
        wait_for("black hole: a restarted host gets the large gossip, and its pods talk", 10,
                 lambda: "n99" in status("h1", "dns") and talk("p1", "p2"))


def late_black_hole():
    def reported():
        return [re.findall(r"mtu=(\d+)", status(name, "connections")) for name in ("h1", "h2")]

    def large(size):
        return is_clean(state().pod("p1")["netns"], pod_address("p2"), f"-s{size}", "-Mdont",
                        seconds=0.5)

    with running("--hosts", "2", "--password", "x", "--", "--overlays=sleeve"):
        underlay.disturb(SWITCH, {host.number: host.ns for host in state().hosts()})
        wait_for("sleeve: large packets pass", 10,
                 lambda: reported() == [["1414"]] * 2 and large(3000))
        drop_on_switch("meta length > 1300")
        wait_for("sleeve: after a black hole has begun, they pass again", 15, lambda: large(3000))
        check("sleeve: the status has the smaller MTU", reported() == [["1214"]] * 2, reported())
        drop_on_switch("meta l4proto udp meta length > 500")
        wait_for("sleeve: a path that is too narrow is a problem", 15, lambda: talk("p1", "p2") and
                 "packets of only 414" in weave("h1", "status", "--check").stderr)


def unequal_rekey_intervals():
    """In the line, h2 dials h1. Of the ends, the one with the lower name offers keys."""
    with running("--hosts", "3", "--topology", "line"):
        for short, other in (("h1", "h3"), ("h3", "h1")):
            for host, seconds in ((short, 1), (other, 120)):
                lab("stop", host)
                lab("start", host, "--", f"--rekey-interval={seconds}")
            wait_for("rekeying: the ends talk", 15, lambda: talk("p1", "p3"))
            answered = ping("p1", pod_address("p3"), 120, 0.1)
            check(f"rekeying: a short interval on {short} alone loses neither swift nor packets",
                  answered == 100 and metric(short, "weft_swift_paths_lost_total") == 0, answered)


def new_address():
    with running("--hosts", "2"):
        netns.ip(state().host("h2").ns, "addr flush dev eth0 scope global",
                 "addr add 10.99.0.102/24 dev eth0")
        wait_for("new address: pods talk again", 12,
                 lambda: "10.99.0.102" in status("h1", "connections") and talk("p1", "p2"))


def two_rings():
    """Each side has the address 10.32.0.N, which only a frame from the other side can reach."""
    with empty_lab():
        state().prepare(6, "x", "full", [])
        for first in (1, 4):
            launch(f"h{first}", [])
            lab("weave", f"h{first}", "expose", f"10.32.0.{first}/12")
            for number in (first + 1, first + 2):
                launch(f"h{number}", [first], "--ipalloc-init=observer")
        wait_for("two rings: each mesh is connected in itself", 10,
                 lambda: all(established(f"h{number}") == 2 for number in range(1, 7)))
        for number in (4, 5, 6):
            lab("weave", f"h{number}", "connect", "10.99.0.1")
        check("two rings: no frame passes, however many links are tried",
              ping_from(state().host("h1").ns, "10.32.0.4", "-c60", "-i0.2", "-W1") == 0)
        check("two rings: the status says so", "rings have met" in status("h1"))


@slow
def satellite():
    """h2 is behind a round trip of 640 ms that loses 5 % each way. h1 and h3 answer each other
    quickly, so either may blame h2."""
    with running("--hosts", "3"):
        lab("link", "h2", "delay=320ms", "loss=5%")
        before = {name: lab("log", name) for name in ("h1", "h2", "h3")}
        said = lab("exec", "p1", "ping", "-q", "-c", "300", "-i", "0.2", pod_address("p2"))
        received = int(re.search(r"(\d+) received", said)[1])
        shortest = float(re.search(r"= ([\d.]+)/", said)[1])
        check("satellite: pods talk, as slowly and with as much loss as the wire has",
              240 < received < 300 and shortest >= 640, said.strip()[-140:])
        for name, old in before.items():
            since = lab("log", name).removeprefix(old)
            check(f"satellite: {name} drops no link in a minute",
                  "connection closed" not in since.replace("closed: Multiple", ""), since)


main(without_the_first_host, dead_udp, black_hole, late_black_hole, unequal_rekey_intervals,
     new_address, two_rings, satellite)
