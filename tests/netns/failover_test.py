#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Connections leave a dead path within seconds, and hosts' addresses outlast restarts."""
import itertools
import time

import released
from harness import (PREFIX, check, lab, main, metric, netns, pod_address, require, running, slow,
                     state, status, wait_for, weave)
from stream import Stream
from two_networks import (add_cable, advertised, connect_publicly, connection, drop_at_switch,
                          has_condition, pods_talk, restart_both, uses)

GAP_MAX_SECONDS = 5
DIAL_SECONDS = 12  # an unanswered dial has ended by then
HOSTS = ("h1", "h2")
TWO_HOSTS = ("--hosts", "2", "--password", "x")
PUBLIC = ("192.0.2.1", "192.0.2.2")
CABLES = {"192.0.2.1": "eth1", "198.51.100.1": "eth2"}  # by the address of h1


def must(statement, seconds, condition):
    require(statement, wait_for(statement, seconds, condition))


def is_healthy():
    return all(weave(host, "status", "--check").returncode == 0 for host in HOSTS)


def kill_cable(name):
    """It keeps its carrier, and any other cable works again."""
    for host in HOSTS:
        netns.sh(*netns.command(f"{PREFIX}{host}", "nft", "-f", "-"), stdin=f"""table inet dead
delete table inet dead
table inet dead {{ chain in {{ type filter hook input priority 0; iifname "{name}" drop; }}; }}
""")


def check_gap(statement, fault, prepare=lambda: None):
    """A daemon that runs late waits longer on purpose, so a busy machine gets three tries."""
    gaps = []
    while len(gaps) < 3 and min(gaps, default=GAP_MAX_SECONDS + 1) > GAP_MAX_SECONDS:
        if gaps:
            time.sleep(DIAL_SECONDS)  # or an earlier dial may find its path repaired
        prepare()
        ends = (state().pod(name)["netns"] for name in ("p1", "p2"))
        with Stream.udp(*ends, pod_address("p2"), 7000) as stream:
            require("traffic passes before the fault", stream.passes_after(time.monotonic() + 2))
            fault()
            require("traffic returns", stream.passes_after(time.monotonic() + GAP_MAX_SECONDS, 60))
        gaps.append(max(b - a for a, b in itertools.pairwise(sorted(stream.arrived))))
    check(f"{statement}, traffic stops for at most {GAP_MAX_SECONDS} s",
          min(gaps) <= GAP_MAX_SECONDS, ", ".join(f"{gap:.1f} s" for gap in gaps))


def move_to_private(address="10.99.0.1"):
    lab("heal")
    must("the connection moves to the private network", 90, lambda: uses(address))


def _private_network_fails(public, private):
    check_gap("when the private network fails", lambda: lab("cut", *HOSTS),
              lambda: move_to_private(private))
    wait_for("the connection is public, and both hosts are healthy", 10,
             lambda: uses(public) and is_healthy())


def private_network_fails():
    with running(*TWO_HOSTS):
        connect_publicly()
        _private_network_fails(PUBLIC[0], "10.99.0.1")
        for host in HOSTS:
            rows = status(host, "connections")
            check(f"{host} does not list the dead address", len(rows.splitlines()) == 1, rows)
        move_to_private()


def private_network_fails_with_ipv6():
    public = ("2001:db8::1", "2001:db8::2")
    with running(*TWO_HOSTS, "--underlay", "ipv6", "--", "--host=::"):
        connect_publicly(*public)
        move_to_private("fd99::1")
        wait_for("the public addresses are advertised", 30, lambda: advertised() == {*public},
                 advertised)
        _private_network_fails(public[0], "fd99::1")


def _second_target_takes_over():
    add_cable(1500, *PUBLIC)
    add_cable(1500, "198.51.100.1", "198.51.100.2", "eth2")
    weave("h1", "connect", "--replace")
    weave("h2", "connect", "--replace", *CABLES)
    lab("cut", *HOSTS)
    for host in HOSTS:  # nothing private is left to dial
        netns.ip(f"{PREFIX}{host}", "addr flush dev eth0")
    check_gap("when one of two targets fails",
              lambda: kill_cable(CABLES[connection("h2", "h1")["address"]]),
              lambda: must("a target is connected", 60, lambda: any(map(uses, CABLES))))


@slow
def second_target():
    with running(*TWO_HOSTS, "--", "--no-discovery"):
        _second_target_takes_over()
        wait_for("both hosts are healthy", 10, is_healthy)


@slow
def uplink_changes():
    hub, gateways = "203.0.113.1", itertools.cycle(CABLES)

    def change_uplink():
        gateway = next(gateways)
        kill_cable(next(name for address, name in CABLES.items() if address != gateway))
        netns.ip(f"{PREFIX}h2", f"route replace {hub} via {gateway}")

    with running(*TWO_HOSTS, "--", "--no-discovery"):
        add_cable(1500, *PUBLIC)
        add_cable(1500, "198.51.100.1", "198.51.100.2", "eth2")
        netns.ip(f"{PREFIX}h1", f"addr add {hub}/32 dev lo")
        change_uplink()
        weave("h1", "connect", "--replace")
        weave("h2", "connect", "--replace", hub)
        restart_both()
        check_gap("when the route moves off a dead uplink", change_uplink,
                  lambda: must("the hub is connected", 60, lambda: uses(hub)))


def _with_release(host):
    lab("stop", host)
    released.start(host)


@slow
def older_peer():
    if not released.has("weaver") or not released.can_change_paths():
        return print("SKIP: WEFT_RELEASED names no release that replaces a silent connection")
    with running(*TWO_HOSTS):
        _with_release("h1")
        _second_target_takes_over()
    for host in () if released.is_before(0, 4, 0) else HOSTS:
        with running(*TWO_HOSTS):
            connect_publicly()
            _with_release(host)
            _private_network_fails(PUBLIC[0], "10.99.0.1")
    return None


def _start_servers():
    connect_publicly()
    move_to_private()
    time.sleep(2)  # for the address book


def _check_advertised(statement, expected):
    wait_for(statement, 30, lambda: uses("10.99.0.1") and advertised() == {*expected}, advertised)


def addresses_outlast_restarts():
    with running(*TWO_HOSTS):
        _start_servers()
        kill_cable("eth1")  # so that only the stored addresses can tell
        for hosts in (["h1"], HOSTS):
            for step in itertools.product(("stop", "start"), hosts):
                lab(*step)
            _check_advertised(f"the public addresses outlast a restart of {' and '.join(hosts)}",
                              PUBLIC)
        time.sleep(DIAL_SECONDS)
        check("the dead target is no problem, since its peer is connected", is_healthy(),
              status("h2", "connections"))
        kill_cable("none")
        ended = metric("h1", "weave_connection_terminations_total")
        weave("h2", "forget", PUBLIC[0])  # or its next dial would be one more connection
        netns.ip(f"{PREFIX}h1", "addr flush dev eth1", "addr add 192.0.2.11/24 dev eth1")
        _check_advertised("a new public address replaces the old one", ("192.0.2.11", PUBLIC[1]))
        check("no connection has ended for that",
              metric("h1", "weave_connection_terminations_total") == ended)


@slow
def target_moves():
    with running(*TWO_HOSTS):
        weave("h2", "connect", "--replace", "10.99.0.1")
        weave("h1", "connect", "--replace")
        restart_both()
        must("the target is connected", 30, lambda: uses("10.99.0.1"))
        netns.ip(f"{PREFIX}h1", "addr flush dev eth0", "addr add 10.99.0.11/24 dev eth0")
        must("the host connects from its new address", 30, lambda: uses("10.99.0.11"))
        for step in ("stop", "start"):
            lab(step, "h2")
        time.sleep(DIAL_SECONDS)
        wait_for("the old address is no problem after a restart", 10, is_healthy)
        lab("stop", "h1")
        wait_for("it is one when its host is down", 30,
                 lambda: has_condition("h2", "target-unreachable"))


@slow
def rollback():
    if not released.has("weaver"):
        return print("SKIP: WEFT_RELEASED is not set")
    with running(*TWO_HOSTS):
        _start_servers()
        for host in HOSTS:
            _with_release(host)
        wait_for("the release starts with the new state", 60, pods_talk)
        restart_both()
        _check_advertised("the public addresses are known after the next upgrade", PUBLIC)
    return None


@slow
def advice_on_a_lossy_private_network():
    with running(*TWO_HOSTS):
        _start_servers()
        drop_at_switch("numgen random mod 100 < 5")
        ends = (state().pod(name)["netns"] for name in ("p1", "p2"))
        with Stream.udp(*ends, pod_address("p2"), 7000):
            wait_for("the status advises blocking the port", 300, lambda: any(
                "block TCP and UDP port 6783 between their" in status(host) for host in HOSTS))
        check("the loss has moved no traffic", connection("h2", "h1").get("address") == "10.99.0.1")
        for host, protocol in itertools.product(HOSTS, ("tcp", "udp")):
            other = "10.99.0.2" if host == "h1" else "10.99.0.1"
            rule = f"iptables -I INPUT -s {other} -p {protocol} --dport 6783 -j DROP"
            netns.sh(*netns.command(f"{PREFIX}{host}", *rule.split()))
        wait_for("the connection returns to the public addresses", 20, lambda: uses(PUBLIC[0]))
        time.sleep(DIAL_SECONDS)
        check("it stays there", uses(PUBLIC[0]))
        restart_both()
        wait_for("it is there after a restart, without a problem or that advice", 30, lambda: (
            uses(PUBLIC[0]) and is_healthy() and
            not any(has_condition(host, "packet-loss") for host in HOSTS)))


@slow
def dial_by_mistake():
    """At its own site, h1 has the private address that h3 of another mesh has beside h2."""
    with running("--hosts", "3", "--password", "x"):
        for host in ("h1", "h2", "h3"):
            weave(host, "connect", "--replace")
        lab("stop", "h3")
        netns.ip(f"{PREFIX}h1", "addr flush dev eth0", "link set eth0 down",
                 "link add site up type veth", "addr add 10.99.0.3/24 dev site")
        add_cable(1500, *PUBLIC)
        weave("h2", "connect", "--replace", PUBLIC[0])
        weave("h1", "connect", "--replace")
        restart_both()
        lab("start", "h3", "--password", "theirs")
        weave("h3", "connect", "--replace")
        must("h3 lists the attempt", 60, lambda: "<- 10.99.0.2:" in status("h3", "connections"))
        time.sleep(5)  # for a call back, and for a second attempt
        check("neither mesh reports a refusal",
              not any(has_condition(host, "connection-refused") for host in ("h2", "h3")),
              status("h2", "connections") + status("h3", "connections"))
        weave("h2", "connect", "10.99.0.3")
        wait_for("a host that keeps dialing is reported", 10,
                 lambda: has_condition("h3", "connection-refused"))


if __name__ == "__main__":
    main(private_network_fails, private_network_fails_with_ipv6, second_target, uplink_changes,
         older_peer, addresses_outlast_restarts, target_moves, rollback,
         advice_on_a_lossy_private_network, dial_by_mistake)
