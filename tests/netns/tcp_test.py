#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The TCP fallback on networks that block UDP, and `weave ping` on each kind of path."""
import json
import os
import socket
import tempfile
import time

import harness
import released
from harness import check, lab, netns, running, state, status, wait_for, weave
from restricted import block, lines, overlays, talk
from restricted import start_host as start

# Beyond the documented times, for a machine that runs other tests too.
SLACK = 4


def ping(host, *words):
    done = weave(host, "ping", "-o", "json", *words)
    return done.returncode, {one["nickname"]: one for one in json.loads(done.stdout)}


def healthy(*hosts):
    return all(weave(host, "status", "--check").returncode == 0 for host in hosts)


def without_udp():
    with running("--hosts", "3", "--password", "x"), tempfile.TemporaryDirectory() as directory:
        for rules, name in ((['oifname "h3" meta l4proto udp'], "UDP to the host is blocked"),
                            (['iifname "h3" meta l4proto udp'], "UDP from the host is blocked"),
                            (['iifname "h3" meta l4proto udp', 'oifname "h3" meta l4proto udp'],
                             "no UDP")):
            lab("stop", "h3")
            block(*rules)
            lab("start", "h3")
            wait_for(f"{name}: its container reaches all others", 6 + SLACK,
                     lambda: talk("p3", "p1") and talk("p3", "p2"))
            check(f"{name}: over exactly one TCP link", overlays("h3").count("tcp") == 1,
                  status("h3", "connections"))
        near = "h1" if "tcp" in overlays("h1") else "h2"
        far = "h2" if near == "h1" else "h1"
        wait_for("the spare link is no problem at either end", 5, lambda: healthy("h1", "h2", "h3"))
        wait_for("the status advises opening UDP, and the metric has the overlay", 10,
                 lambda: "go over TCP" in status("h3") and harness.metric(
                     "h3", r'weave_connections\{.*"established".*type="tcp"') == 1)
        code, hosts = ping("h3", "--all")
        check("ping: names the TCP link, and the relay behind it",
              code == 0 and hosts[near]["path"] == "tcp" and hosts[far].get("relay") == near
              and hosts[far]["endToEnd"] and hosts[far]["mtu"] < hosts[near]["mtu"], str(hosts))
        secrecy(directory, near, far)
        lab("stop", near)
        wait_for("the neighbor stops: the spare takes over", 6 + SLACK,
                 lambda: "tcp" in overlays(far) and talk("p3", f"p{far[1]}"))
        done = weave("h3", "ping", near)
        check("ping: a stopped host fails, with the step and the port",
              done.returncode == 1 and "step 'connect'" in done.stdout and "6783" in done.stdout,
              done.stdout + done.stderr)


def secrecy(directory, near, far):
    target, marker = f"p{far[1]}", b"only for the other container"
    transfer = harness.Transfer("p3", target, 100_000_000)
    check("100 MB arrive intact through the relay", transfer.finish(100), transfer.text)
    with harness.capture("h3", f"{directory}/wire"):
        arrived = harness.send_datagrams("p3", target, marker)
    with open(f"{directory}/wire", "rb") as file:
        wire = file.read()
    check("no plaintext is on the wire", arrived == 50 and len(wire) > 5000 and marker not in wire)
    check("the relay cannot read the frames",
          harness.metric("h3", r'weft_relayed_peers\{readable="no"') == 1
          and harness.metric(near, r'weft_frames_total\{action="injected"') < 1000)


def udp_stops():
    with running("--hosts", "2", "--password", "x"):
        wait_for("the link uses swift", 10, lambda: overlays("h1") == ["swift"])
        code, hosts = ping("h1", "h2")
        check("ping: a direct path", code == 0 and hosts["h2"]["path"] == "direct"
              and hosts["h2"]["overlay"] == "swift" and hosts["h2"]["encrypted"]
              and hosts["h2"]["lostPercent"] == 0 and hosts["h2"]["mtu"] > 1300, str(hosts))
        block("meta length > 1000 meta l4proto udp")
        code, hosts = ping("h1", "-c", "1", "h2")
        check("ping: a path that drops large frames fails, or has found its lower MTU",
              hosts["h2"]["step"] == "mtu" and code == 1 or hosts["h2"]["mtu"] < 1000, str(hosts))
        block()
        shape("rate 20mbit burst 16kb latency 40ms")
        transfer = harness.Transfer("p1", "p2", 40_000_000)
        time.sleep(1)
        block("meta l4proto udp")
        wait_for("UDP stops during a transfer: traffic goes on over TCP", 12 + SLACK,
                 lambda: overlays("h1") == ["tcp"] and talk("p1", "p2"))
        flood()
        ended = harness.metric("h1", "weave_connection_terminations_total")
        block()
        wait_for("UDP returns: swift carries the link", 70, lambda: overlays("h1") == ["swift"])
        check("no connection breaks", transfer.finish(100) and ended == harness.metric(
            "h1", "weave_connection_terminations_total"), transfer.text)


def shape(how):
    netns.sh(*netns.command(state().host("h1").ns, "tc", "qdisc", "replace", "dev", "eth0", "root",
                            "tbf", *how.split()))


def flood():
    """Twice the link's rate for five seconds, while a new DNS name is timed each second."""
    sender = netns.inside(state().pod("p1")["netns"], lambda: socket.socket(type=socket.SOCK_DGRAM))
    target, before = (harness.pod_address("p2"), 9), harness.resident_mb("h1")
    first, second, delays = state().host("h1"), state().host("h2"), []
    with sender:
        began, sent = time.monotonic(), 0
        for number in range(5):
            first.http("PUT", f"/name/c{number}/192.0.2.1?fqdn=n{number}.weave.local")
            told, delay = time.monotonic(), None
            while time.monotonic() < told + 1 or delay is None and time.monotonic() < told + 5:
                while sent < (time.monotonic() - began) * 5_000_000:
                    sent += sender.sendto(bytes(1200), target)
                if delay is None and f"n{number}" in second.http("GET", "/status/dns")[1]:
                    delay = time.monotonic() - told
                time.sleep(0.005)
            delays.append(5 if delay is None else round(delay, 2))
    check("flood: gossip arrives within a second", sorted(delays)[-2] < 1 and max(delays) < 3,
          str(delays))
    check("flood: frames are dropped and counted, and memory stays flat",
          harness.metric("h1", r'weft_dropped_total\{reason="tcp_queue"') > 1000
          and harness.resident_mb("h1") < before + 8, f"{harness.resident_mb('h1') - before} MB")


def with_a_relay():
    with running("--hosts", "3", "--no-password"):
        wait_for("the kernel path carries the links", 10, lambda: overlays("h1") == ["fastdp"] * 2)
        code, hosts = ping("h1", "--all")
        check("ping: the kernel path", code == 0 and len(hosts) == 2 and all(
            one["overlay"] == "fastdp" and not one["encrypted"] for one in hosts.values()),
            str(hosts))
        block("udp dport 6784")
        done = weave("h1", "ping", "-c", "1", "h2")
        check("ping: takes the kernel path, and so fails with it, or reports its successor",
              "UDP 6784" in done.stdout or "swift" in done.stdout, done.stdout)
        block('iifname "h1" oifname "h2" meta l4proto udp',
              'iifname "h2" oifname "h1" meta l4proto udp')
        wait_for("a third host relays", 30, lambda: ping("h1", "-c", "1", "h2")[1]["h2"].get(
            "relay") == "h3" and talk("p1", "p2"))
        time.sleep(5)
        check("hosts with a relay do not use TCP",
              "tcp" not in overlays("h1") and ping("h1", "h2")[0] == 0, str(lines("h1")))
        for words, code, text in ((["h9"], 1, "no host"), (["h1"], 1, "this host"),
                                  ([], 2, "TARGET or --all")):
            done = weave("h1", "ping", *words)
            check(f"ping {words}: a clear error", done.returncode == code and text in done.stderr,
                  done.stderr)


def a_relay_appears():
    with running("--hosts", "3", "--password", "x"):
        lab("stop", "h3")
        block('iifname "h3" meta l4proto udp', 'oifname "h3" meta l4proto udp')
        lab("start", "h3")
        wait_for("a host without UDP has a TCP link", 6 + SLACK, lambda: "tcp" in overlays("h3"))
        near = "h1" if "tcp" in overlays("h1") else "h2"
        block(f'iifname "h3" oifname "{near}" meta l4proto udp',
              f'iifname "{near}" oifname "h3" meta l4proto udp')
        wait_for("UDP to another host works: the TCP link is closed, and that host relays", 90,
                 lambda: overlays("h3") == ["swift"] and talk("p3", f"p{near[1]}"))


def outage():
    with running("--hosts", "3", "--password", "x"):
        wait_for("all links use swift", 10,
                 lambda: all(overlays(host) == ["swift"] * 2 for host in ("h1", "h2", "h3")))
        ended = harness.metric("h1", "weave_connection_terminations_total")
        block("meta l4proto { tcp, udp }")
        time.sleep(10)
        block()
        wait_for("outage: the status recovers", 15, lambda: healthy("h1") and talk("p1", "p2"))
        time.sleep(4)
        check("outage: no link was closed",
              ended == harness.metric("h1", "weave_connection_terminations_total"))


def congestion_control():
    def uses_bbr(host):
        return " bbr " in netns.sh(*netns.command(
            state().host(host).ns, "ss", "-Hti", "sport = 6783 or dport = 6783"))

    with running("--hosts", "2", "--password", "x"):
        check("a link that carries only gossip keeps the host's default", not uses_bbr("h1"))
        lab("link", "h1", "rate=20mbit", "delay=20ms", "loss=1%")
        block("meta l4proto udp")
        wait_for("the link falls back to TCP", 30,
                 lambda: overlays("h1") == ["tcp"] and talk("p1", "p2"))
        with open("/proc/sys/net/ipv4/tcp_available_congestion_control") as file:
            # In Debian's kernels it is a module, which weaver's request must load.
            available = "bbr" in file.read().split() or "WEFT_KERNEL_GUEST" in os.environ
        check("both ends use BBR if the kernel has it",
              uses_bbr("h1") == uses_bbr("h2") == available)
        transfer = harness.Transfer("p1", "p2", 10_000_000)
        time.sleep(2)
        block("meta l4proto { tcp, udp }")
        time.sleep(8)
        check("BBR is off during an outage, which it could take for a slow path",
              not uses_bbr("h1") and not uses_bbr("h2"))
        block("meta l4proto udp")
        wait_for("traffic returns after an outage", 15 + SLACK, lambda: talk("p1", "p2"))
        wait_for("BBR returns too", 15 + SLACK,
                 lambda: uses_bbr("h1") == uses_bbr("h2") == available)
        check("the interrupted transfer finishes", transfer.finish(60), transfer.text)


def old_version():
    with tempfile.TemporaryDirectory() as directory:
        old = released.program("weaver", directory)
        if not old:
            return print("SKIP: old version: WEFT_RELEASED names no released version")
        with running("--hosts", "3", "--password", "x"):
            for host in ("h2", "h3"):
                lab("stop", host)
            block('iifname "h3" meta l4proto udp', 'oifname "h3" meta l4proto udp')
            start("h2", [1, 3], program=old)
            lab("start", "h3")
            if not released.has_command("secret"):  # a step of that rollback
                wait_for("h3 accepts that h2 has no key", 20,
                         lambda: weave("h3", "secret", "forget-keys", "h2").returncode == 0)
            wait_for("a released version reaches a host without UDP", 20,
                     lambda: talk("p2", "p3") and "tcp" in overlays("h3"))
            done = weave("h1", "ping", "-c", "1", "h2")
            if released.has_command("ping"):
                check("ping: the released version answers", done.returncode == 0, done.stdout)
            else:
                check("ping: says that the peer is too old",
                      done.returncode == 1 and "too old" in done.stdout, done.stdout)


harness.main(without_udp, udp_stops, with_a_relay, a_relay_appears, outage, congestion_control,
             old_version)
