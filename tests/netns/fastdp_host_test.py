#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The kernel path on a host that others change: what they take from it is back within a second, and
filters on the bridge see all that passes."""
import re
import time

from fastdp_lab import PLAIN, Stream, all_by, devices, has_program, in_host, program
from harness import check, lab, main, ping, pod_address, running, wait_for

PORT = "vethwe-bridge"


def ports():
    return re.findall(r"^\d+: ([^:@]+)", in_host("h1", "ip", "-o", "link", "show", "master",
                                                 "weave"), re.MULTILINE)


def taken(what, says, *argv):
    """Another program takes something from h1 while datagrams pass in both directions."""
    before = lab("log", "h1").count(says)
    streams = Stream("p1", "p2", 9301), Stream("p2", "p1", 9302)
    time.sleep(0.3)
    in_host("h1", *argv)
    time.sleep(3)
    for stream in streams:
        stream.finish()
        check(f"{what}: pods are apart for less than a second",
              0 < stream.silence < 1 and not stream.twice, stream.text)
    check(f"{what}: the log says what was put back", lab("log", "h1").count(says) > before)
    check(f"{what}: the port is in the bridge", PORT in ports(), " ".join(ports()))
    check(f"{what}: the kernel still carries the link", all_by("fastdp"))
    answered = ping("p1", pod_address("p2"), 5, 0.05)
    check(f"{what}: pods talk", answered == 100, f"{answered} %")


def restored():
    with running("--hosts", "2", *PLAIN):
        wait_for("the link is the kernel's", 10, lambda: all_by("fastdp"))
        ping("p1", pod_address("p2"))
        taken("clsact", "restored: the program from_mesh, the program to_mesh",
              "tc", "qdisc", "del", "dev", PORT, "clsact")
        taken("one filter", "restored: the program to_mesh\"",
              "tc", "filter", "del", "dev", PORT, "egress")
        taken("a queue", f"restored: {PORT} without the qdisc pfifo",
              "tc", "qdisc", "add", "dev", PORT, "root", "pfifo")
        taken("the port's place", f"restored: {PORT} as a port",
              "ip", "link", "set", PORT, "nomaster")
        for device in ("vethwe-user", "vethwe-relay"):
            in_host("h1", "ip", "link", "set", device, "down")
            wait_for(f"{device}: is up again", 3, lambda name=device: name in in_host(
                "h1", "ip", "-o", "link", "show", "up"))
        taken("the device", f"restored: {PORT}", "ip", "link", "del", PORT)
        user_space()


def user_space():
    """Only a new weaver opens these devices again; meanwhile the kernel goes on."""
    for device in ("vethwe-relay", "vethwe-user"):
        stream = Stream("p1", "p2")
        time.sleep(0.3)
        in_host("h1", "ip", "link", "del", device)
        wait_for(f"{device}: is back", 10, lambda name=device: name in devices("h1"))
        wait_for(f"{device}: the kernel still carries the link", 10, lambda: all_by("fastdp"))
        good = stream.finish()
        check(f"{device}: nothing was lost", good, stream.text)


def filters():
    """NetworkPolicy's rules see bridged packets by br_netfilter."""
    with running("--hosts", "2", *PLAIN):
        wait_for("filters: the link is the kernel's", 10, lambda: all_by("fastdp"))
        ping("p1", pod_address("p2"))
        for host in ("h1", "h2"):
            in_host(host, "ip", "link", "set", "weave", "type", "bridge", "nf_call_iptables", "1")
            in_host(host, "nft", "-f", "-", stdin="""
                table inet probe {
                  chain c {
                    type filter hook postrouting priority 90
                    icmp type echo-request counter
                  }
                }
                table bridge probe {
                  chain c {
                    type filter hook prerouting priority -300
                    ip protocol icmp counter
                  }
                }""")
        ping("p1", pod_address("p2"), 10, 0.05)
        for host in ("h1", "h2"):
            for family, expected in (("inet", 10), ("bridge", 20)):
                rules = in_host(host, "nft", "list", "table", family, "probe")
                counted = int(re.search(r"packets (\d+)", rules)[1])
                check(f"filters: {family} on {host} sees {expected} packets of 10 pings",
                      counted == expected, f"{counted}")


def falls_back(what, seconds=3):
    wait_for(f"{what}: swift takes the link", 8, lambda: all_by("swift"))
    wait_for(f"{what}: pods talk", seconds, lambda: ping("p1", pod_address("p2"), 3, 0.05) == 100)


def returns(what):
    wait_for(f"{what}: the kernel has the link", 10, lambda: all_by("fastdp"))
    check(f"{what}: pods talk by the kernel", ping("p1", pod_address("p2"), 3, 0.05) == 100)


def sources():
    """Heartbeats must not pass where frames do not, which have the route's source address and
    other source ports than the mesh."""
    with running("--hosts", "2", *PLAIN):
        returns("sources")
        in_host("h1", "ip", "addr", "add", "10.99.0.11/24", "dev", "eth0")
        route = ("ip", "route", "replace", "10.99.0.0/24", "dev", "eth0", "src")
        in_host("h1", *route, "10.99.0.11")
        falls_back("another source address")
        in_host("h1", *route, "10.99.0.1")
        returns("the link's source address")
        in_host("h1", "nft", "add table inet f; add chain inet f c { type filter hook input "
                "priority 0; }; add rule inet f c udp dport 6784 udp sport != 6783 drop")
        falls_back("a filter on source ports")
        in_host("h1", "nft", "delete table inet f")
        returns("without that filter")
        lab("stop", "h1")
        lab("start", "h1", "--", "--host", "10.99.0.11")
        # The kernel keeps its links for 8 s after a restart (Maps::kReturnMax).
        falls_back("--host with a secondary address", 12)


def reset():
    with running("--hosts", "2", *PLAIN):
        wait_for("reset: the link is the kernel's", 10, lambda: all_by("fastdp"))
        programs = [program("h1", way) for way in ("ingress", "egress")]
        check("reset: before it, the kernel has the programs", all(map(has_program, programs)))
        lab("weave", "h1", "reset", fails=True)
        wait_for("reset: the kernel has them no more", 5,
                 lambda: not any(map(has_program, programs)))
        left = [name for name in devices("h1") if name.startswith("vethwe-")]
        check("reset: leaves no device", not left, " ".join(left))


main(restored, filters, sources, reset)
