#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The self-test makes a host with a broken bridge or firewall red, and disturbs nothing."""
import contextlib
import json
import os
import re
import signal
import socket
import time

from access_lab import FLAGS, apply
from diagnosis_lab import RED_SECONDS, alarm, chain, changed, mesh, rule, setting, trace_tables
from harness import check, lab, main, metric, netns, require, state, wait_for, weave
from route_lab import ns, restart, sh

TEST_MACS = ("02:77:65:66:74:02", "02:77:65:66:74:03")
ROUND_SECONDS = 10
ALL_PROTOCOLS = 3


def turn_red(*rows):
    """Each row has a host, the words of its condition, and the change that breaks it."""
    with contextlib.ExitStack() as stack:
        for _, _, change in rows:
            stack.enter_context(change)
        wait_for(f"the hosts report {[row[1] for row in rows]}", RED_SECONDS,
                 lambda: all(re.search(words, alarm(host)) for host, words, _ in rows),
                 lambda: [alarm(row[0]) for row in rows])
        for host in state().hosts():
            is_broken = host.name in [row[0] for row in rows]
            check(f"{host.name} stays ready, and its check {'fails' if is_broken else 'passes'}",
                  host.http("GET", "/readyz")[0] == 200
                  and weave(host.name, "status", "--check").returncode == 3 * is_broken)
    wait_for("the repair ends the condition", 5, lambda: not alarm("h1") + alarm("h2"))
    check("no table is left", not trace_tables("h1", "h2"))


def both_directions(overlay):
    turn_red(("h1", "to-mesh.*drops TCP in chain ip filter FORWARD.*self-test = false",
              rule("h1", "FORWARD -s 10.0.0.0/8 -j DROP")),
             ("h2", "from-mesh.*drops UDP.*site guard",
              chain("h2", "bridge", "forward", f"iifname {overlay} meta length > 1000 drop")))


def bridge():
    with mesh():
        sh("h1", "ip link del vethwe-test")
        sh("h2", "ip link set vethwe-test nomaster")
        both_directions("vethwe-tap")
        turn_red(("h1", "drops UDP", chain("h1", "ip", "forward", "ct state established drop")),
                 ("h2", "neighbor discovery.*ip6tables-legacy",
                  rule("h2", "FORWARD -p icmpv6 -j DROP", "ip6tables-legacy")))


def gateway_dns_and_routing():
    with mesh() as at:
        turn_red(("h1", "routing.*forwarding=1",
                  setting("h1", f"net.ipv4.conf.{at['uplink']}.forwarding", 0)),
                 ("h2", "dns.*INPUT", rule("h2", "INPUT -p udp --dport 53 -j DROP")))
        turn_red(("h1", "gateway.*arp site", chain("h1", "arp", "input", "iifname weave drop")),
                 ("h2", "gateway.*ip6 filter OUTPUT",
                  rule("h2", "OUTPUT -p icmpv6 -j DROP", "ip6tables-nft")))
        turn_red(("h2", "routing.*rejects replies", changed(
            "h2", f"ip rule add to {at['far']} blackhole", f"ip rule del to {at['far']}")))


@contextlib.contextmanager
def watching(*names):
    """Yields a set that afterward has the namespaces which saw a frame for a test address."""
    seen = set()
    sockets = {name: netns.inside(ns(name), lambda: socket.socket(
        socket.AF_PACKET, socket.SOCK_RAW, socket.htons(ALL_PROTOCOLS))) for name in names}
    for name, one in sockets.items():
        if name.startswith("h"):
            port = re.search("vethwe-(tap|bridge)", sh(name, "ip link"))[0]
            one.bind((port, ALL_PROTOCOLS))
    yield seen
    for name, one in sockets.items():
        with one, contextlib.suppress(BlockingIOError):
            for _ in range(10_000):
                if one.recv(14, socket.MSG_DONTWAIT)[:6].hex(":") in TEST_MACS:
                    seen.add(name)


def check_frames_stay():
    def bridge_of_h2():
        link = json.loads(sh("h2", "ip -j link show weave"))[0]
        return link["mtu"], link["address"]

    before = bridge_of_h2()
    restart("h2", *FLAGS, "--self-test=false")
    check("with self-test = false there is no port", "vethwe-test" not in sh("h2", "ip link"))
    check("the port does not change the bridge", bridge_of_h2() == before)
    with watching("h1", "h2", "p1", "p2") as seen:
        neighbors = sh("h1", f"timeout {ROUND_SECONDS + 2} ip monitor neigh || true")
    check("the kernel does not probe the port", f"{TEST_MACS[0]} PROBE" not in neighbors)
    check("the frames reach no container or other host", seen == {"h1"}, str(seen))
    check("weaver does not learn their addresses",
          TEST_MACS[0][:-2] not in lab("weave", "h1", "report"))


def kernel_path():
    with mesh("--no-password"):
        both_directions("vethwe-bridge")
        check_frames_stay()


def waiting_check(host, *words, command="status"):
    return weave(host, command, "--check", "--wait", *words)


def verdict_after_a_restart():
    with mesh():
        restart("h1", *FLAGS)
        check("a healthy host passes at once", waiting_check("h1", "5s").returncode == 0)
        wait_for("the other host has its report", 10,
                 lambda: "unknown" not in lab("weave", "h2", "hosts"))
        with chain("h1", "bridge", "forward", "ether type ip drop"):
            restart("h1", *FLAGS)
            check("an untested host is ready, and passes a check without --wait",
                  weave("h1", "status", "--check").returncode == 0)
            check("but is not called healthy", "Health:" not in lab("weave", "h1", "status"))
            check("--ignore path-broken does not wait for the self-test",
                  waiting_check("h1", "0", "--ignore", "path-broken").returncode == 0)
            done = waiting_check("h2", "5s", command="hosts")
            check("the other host's check waits for it", done.returncode == 3, done.stderr)
            done = waiting_check("h1", "15s")
            check("--wait ends with the verdict",
                  done.returncode == 3 and "site guard" in done.stderr, done.stderr)
            restart("h1", *FLAGS, "--self-test=false")
            done = waiting_check("h1", "5s")
            check("without the self-test, there is no wait and no advice",
                  done.returncode == 0 and "self-test" not in done.stdout, done.stdout)


def verdict_after_a_boot():
    """The container starts after weaver, as Docker's do."""
    with mesh():
        lab("pod", "del", "p2")
        with chain("h2", "bridge", "forward", "ether type ip drop"):
            restart("h2", *FLAGS)
            check("a host without containers passes", waiting_check("h2", "10s").returncode == 0)
            lab("pod", "add", "p2", "h2")
            time.sleep(1)
            done = waiting_check("h2", "15s")
            check("with its first container, --wait ends with the verdict",
                  done.returncode == 3 and "site guard" in done.stderr, done.stderr)


def cannot_run():
    with mesh():
        lab("pod", "del", "p2")
        for host in ("h1", "h2"):
            lab("stop", host)
            sh(host, "ip link add vethwe-test type bridge")
            lab("start", host, *FLAGS)
        check("a host without containers awaits no verdict",
              "self-test" not in lab("weave", "h2", "status"))
        done = waiting_check("h1", "20s")
        check("a self-test without its port gives advice", done.returncode == 0 and all(
            word in done.stdout for word in ("vethwe-test", "self-test-inconclusive")), done.stdout)
        sh("h1", "ip link del vethwe-test")
        wait_for("which ends when it runs again", ROUND_SECONDS + 5,
                 lambda: "self-test" not in lab("weave", "h1", "status"))
        check("a host without containers gives none",
              "self-test" not in lab("weave", "h2", "status"))


def tracked(host):
    return sh(host, "cat /proc/net/nf_conntrack")


def access_rules():
    with mesh() as at:
        apply("web -> db tcp/80\n")
        begin = time.monotonic()
        check_frames_stay()
        time.sleep(max(0, begin + RED_SECONDS - time.monotonic()))
        check("default deny raises no alarm", not alarm("h1"), alarm("h1"))
        check("nor a suggestion", "->" not in lab("weave", "h1", "policy", "suggest"))
        check("DNS counts nothing", metric("h1", r"weft_dns_\w+_total") == 0)
        wait_for("no connection stays tracked", 2,
                 lambda: not re.search(r"dst=10\.[34]\S+ sport=6[1-4]\d{3}", tracked("h1")))
        with watching("near", "p1", "h2") as seen:
            for source, target in (("p1", at["near"]), ("p2", at["own"])):
                for mac in TEST_MACS:
                    with changed(source, f"ip neigh replace {target} lladdr {mac} dev eth0",
                                 f"ip neigh del {target} dev eth0"):
                        sh(source, f"bash -c 'echo >/dev/udp/{target}/4444'")
        check("a container that uses the test addresses reaches nobody", seen == {"p1"}, str(seen))
        check("and opens no connection", "port=4444 " not in tracked("h1") + tracked("h2"))


def denials_follow_a_rotated_log():
    with mesh() as at:
        apply("web -> db tcp/80\n")
        host, log = state().host("h1"), f"{state().settings.folder}/h1/weaver.log"
        os.rename(log, f"{log}.1")
        os.kill(host.record["weaver"], signal.SIGHUP)
        time.sleep(2)
        require("weaver has a new log", os.path.exists(log))
        sh("p1", f"bash -c 'echo >/dev/udp/{at['near']}/4444'")
        wait_for("the denial is in it", 10, lambda: ":4444" in host.log_tail(20))


main(bridge, gateway_dns_and_routing, kernel_path, verdict_after_a_restart, verdict_after_a_boot,
     cannot_run, access_rules, denials_follow_a_rotated_log)
