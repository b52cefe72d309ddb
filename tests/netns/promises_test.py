#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Every data path keeps the same promises, between neighbors, through a relay and in floods. Each
case runs them all on one path, in a line h1 - h2 - h3 where h3 has a smaller MTU."""
import os
import signal
import subprocess
import time

import real_weave
from fastdp_lab import BROADCAST, Station, copies
from harness import (PREFIX, check, empty_lab, in_pod, lab, main, netns, ping, pod_address, require,
                     slow, state, wait_for, weave)
from mac_lab import VIRTUAL_MAC, silent_container, virtual_router
from restricted import block, overlays, talk

HOSTS = ("h1", "h2", "h3")
FULL_MTU, SMALL_MTU = 1410, 1376
ALL_PODS = "10.47.255.255"
ABSENT_MAC, NESTED_MAC = "02:00:00:00:00:99", "02:00:00:00:00:98"
# What is sent, its IP size, ping's options, and whether it must be answered instead of arriving.
LARGE_PACKETS = (
    ("unicast without DF", 3000, ("-M", "dont"), False),
    ("unicast with DF", FULL_MTU, ("-M", "do"), True),
    ("a broadcast without DF", 3000, ("-b", "-M", "dont"), False),
    ("a broadcast with DF", FULL_MTU, ("-b", "-M", "do"), False),
)


def large_packets():
    target = pod_address("p3")
    netns.sh(*in_pod("p3", "sysctl", "-qw", "net.ipv4.icmp_echo_ignore_broadcasts=0"))
    for sender, way in (("p2", "from a neighbor"), ("p1", "through a relay")):
        for what, size, options, answered in LARGE_PACKETS:
            netns.ip(state().pod(sender)["netns"], "route flush cache")
            text = subprocess.run(
                in_pod(sender, "ping", "-c", "1", "-W", "3", "-s", str(size - 28), *options,
                       ALL_PODS if "-b" in options else target),
                capture_output=True, text=True).stdout
            good = ("Frag needed" if answered else f"bytes from {target}") in text
            check(f"too large: {what} {way} {'is answered' if answered else 'arrives'}", good,
                  "" if good else text)


def unknown_macs(overlay, private):
    """Without a password nothing is private, so such a frame is flooded as by any switch."""
    near, far, others = "02:00:00:00:00:02", "02:00:00:00:00:03", 0 if private else 1
    pods = [Station(name) for name in ("p1", "p2", "p3")]
    check("a broadcast reaches each host once", copies(pods, 0, BROADCAST) == [0, 1, 1])
    got = copies(pods, 0, ABSENT_MAC)
    check(f"unknown MAC: other hosts get {others} copies", got == [0, others, others], str(got))
    if not private:
        return
    # A container that is there before weaver starts is not announced, so no host knows it.
    for host in ("h2", "h3"):
        lab("stop", host)
    with silent_container("h2", near), silent_container("h3", far):
        for host in ("h2", "h3"):
            lab("start", host)
        await_path(overlay)
        for host, mac, bystander in (("h2", near, pods[2]), ("h3", far, pods[1])):
            stations = [pods[0], bystander, Station(f"silent-{host}")]
            # The second frame takes the path that the first one has found.
            got = [copies(stations, 0, mac) for _ in range(2)]
            check(f"unknown MAC: only {host} gets frames for its silent container",
                  got == [[0, 0, 1]] * 2, str(got))


def nested_mac():
    """No weaver knows this address, so only the container's own ARP reply locates it."""
    mac, address = "02:00:00:00:00:97", "10.40.9.9"
    with virtual_router("h2"):
        inside = f"{PREFIX}router-h2"
        netns.ip(inside, f"link add link eth0 name inner address {mac} up type macvlan",
                 f"addr add {address}/12 dev inner")
        netns.ip(state().pod("p1")["netns"], f"neigh add {address} lladdr {mac} dev eth0")
        check("unknown MAC: the first packet for a nested one arrives",
              ping("p1", address, 1) == 100)


def duplicate_macs():
    with virtual_router("h1"), virtual_router("h3"):
        routers = [Station("router-h1"), Station("router-h3")]

        def problems(hosts, *options):
            for router in routers:
                for mac in (VIRTUAL_MAC, NESTED_MAC):
                    router.send(BROADCAST, b"active %f" % time.monotonic(), mac)
                time.sleep(0.3)
            return "".join(weave(host, "status", "--check", *options).stderr for host in hosts)

        wait_for("duplicate MAC: a VRRP address is reported", 25,
                 lambda: f"{VIRTUAL_MAC} is also in use on another host" in problems(["h3"]))
        # Both hosts claim a nested address once. The one that loses this race reports it.
        both = ["h1", "h3"]
        wait_for("duplicate MAC: a nested container's is reported", 25,
                 lambda: f"{NESTED_MAC} is also in use on another host" in problems(both))
        for code in ("mac-duplicate", "host-setup-wrong"):
            check(f"duplicate MAC: --ignore {code} skips it",
                  "also in use" not in problems(both, "--ignore", code))


def await_path(overlay):
    require("the path works", wait_for(f"p1 reaches p3 over {overlay}", 30, lambda: (
        overlays("h1") + overlays("h2") == [overlay] * 3 and talk("p1", "p3"))))


def attach_pods(overlay):
    for host in HOSTS:
        lab("pod", "add", host.replace("h", "p"), host)
    await_path(overlay)


def promises(overlay, password, *flags):
    with empty_lab():
        state().prepare(3, password, "line", [])
        if overlay == "tcp":
            block("meta l4proto udp")
        for host, mtu in zip(HOSTS, (FULL_MTU, FULL_MTU, SMALL_MTU)):
            state().start_host(host, ["--no-discovery", f"--mtu={mtu}", *flags], ready="/status")
        attach_pods(overlay)
        large_packets()
        unknown_macs(overlay, private=bool(password))
        nested_mac()
        duplicate_macs()


def swift():
    promises("swift", "x")


@slow
def sleeve():
    promises("sleeve", "x", "--overlays=sleeve")


@slow
def tcp():
    promises("tcp", "x")


def fastdp():
    promises("fastdp", None)


def fastdp_in_trusted_subnets():
    promises("fastdp", "x", "--trusted-subnets=10.99.0.0/24")


@slow
def stalled_helper():
    """Kernels such as 5.10 let only the root helper use the kernel path's hash maps."""
    with empty_lab():
        state().prepare(3, None, "line", [])
        for host in ("h1", "h2"):
            state().start_host(host, ["--no-discovery"], ready="/status")
        helper, = (pid for pid in netns.pids(state().host("h2").ns)
                   if netns.sh("cat", f"/proc/{pid}/comm", check=False).strip() == "weft-helper")
        os.kill(helper, signal.SIGSTOP)
        try:
            state().start_host("h3", ["--no-discovery"], ready="/status")
            for number, host in ((1, "h1"), (3, "h3")):
                netns.ip(state().host(host).ns, f"addr add 10.2.0.{number}/24 dev weave")
            wait_for("h2 relays for a new host while its helper is stopped", 30, lambda: (
                " 0% packet loss" in netns.sh("ip", "netns", "exec", state().host("h1").ns,
                                              "ping", "-c3", "-W1", "10.2.0.3", check=False)))
            wait_for("its status says why", 20,
                     lambda: "helper-stalled" in weave("h2", "status").stdout)
        finally:
            os.kill(helper, signal.SIGCONT)
        attach_pods("fastdp")


@slow
def toward_weave():
    if not real_weave.PROGRAM:
        return print("SKIP: large packets for Weave need WEFT_REAL_WEAVE")
    with empty_lab():
        state().prepare(3, "x", "line", [])
        for host in ("h1", "h2"):
            state().start_host(host, ["--no-discovery", "--overlays=sleeve"], ready="/status")
        real_weave.start("h3", ["--no-discovery", f"--mtu={SMALL_MTU}"])
        attach_pods("sleeve")
        large_packets()


main(swift, sleeve, tcp, fastdp, fastdp_in_trusted_subnets, stalled_helper, toward_weave)
