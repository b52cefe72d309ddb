#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The host as a router: who may enter the mesh from its LAN, and what may leave it."""
import contextlib
import glob
import os
import re
import select
import socket
import struct
import subprocess
import time

from harness import (check, lab, main, netns, pod_address, require, running, state, status,
                     wait_for, weave)
from probes import is_blocked
import released
from route_lab import LAN, MACHINE, add, make_lan, ns, reaches, restart, route, seen_as, sh

IPV6 = "--ipalloc-range6=fd10:32::/64"
MACHINE6 = "fd00:2::50"
ADVICE = "forward-from"


def office_of_h1():
    """A machine on h1's LAN that routes everything through h1."""
    office = make_lan(2, 1)
    sh("h1", "ip addr add fd00:2::1/64 dev lan2 nodad; sysctl -qw net.ipv4.conf.all.rp_filter=0"
             " net.ipv4.conf.lan2.rp_filter=0 net.ipv6.conf.all.forwarding=1")
    netns.ip(office, f"addr add {MACHINE6}/64 dev br0 nodad", "route add default via 192.168.2.1",
             "route add default via fd00:2::1")
    return office


def addresses(name):
    device = "weave" if name.startswith("h") else "eth0"
    found = re.findall(r"inet6? ([^/]+)/", sh(name, f"ip addr show {device} scope global"))
    require(f"{name} has an address", found)
    return found


def arrives(source, target, address, sender="", port=9000):
    """Whether datagrams arrive, so that a missing way back cannot pass for a filter."""
    def udp():
        return socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET,
                             socket.SOCK_DGRAM)

    with netns.inside(ns(target), udp) as server, netns.inside(ns(source), udp) as client:
        server.bind(("", port))
        server.settimeout(0.2)
        client.setsockopt(socket.SOL_IP, socket.IP_TRANSPARENT, 1)
        client.bind((sender, 0))
        for _ in range(3):
            client.sendto(b"x", (address, port))
            with contextlib.suppress(TimeoutError):
                return bool(server.recv(1))
    return False


def is_open(what, source, *targets):
    wait_for(what, 20, lambda: all(arrives(source, target, address)
                                   for target in targets for address in addresses(target)))


def is_closed(what, source, *targets):
    reached = [address for target in targets for address in addresses(target)
               if arrives(source, target, address)]
    check(what, not reached, " ".join(reached))


def publish_port():
    sh("h1", "nft 'add table ip pub; add chain ip pub p { type nat hook prerouting priority -100; }"
             f"; add rule ip pub p iifname lan2 th dport 8080 dnat to {pod_address('p1')}'")


def closed_by_default():
    with running("--hosts", "2", "--", IPV6):
        office = office_of_h1()
        publish_port()
        for on in (0, 1) if os.path.exists("/proc/sys/net/bridge") else (0,):
            sh("h1", f"sysctl -qew net.bridge.bridge-nf-call-iptables={on}"
                     f" net.bridge.bridge-nf-call-ip6tables={on}")
            how = f"br_netfilter={on}"
            for source in ("p2", "h1"):
                is_open(f"{how}: {source} reaches a container and its host", source, "p1", "h1")
            for address in (MACHINE, MACHINE6):
                reaches(f"{how}: {address} can reply", "p1", office, address)
            check(f"{how}: a published port works", seen_as(office, ns("p1"), "192.168.2.1", 8080))
            is_closed(f"{how}: the LAN reaches nothing else", office, "p1", "p2", "h1")
        forged = (office, "p1", "192.168.2.1", pod_address("p2"), 8080)
        check("a container's address is not accepted from the LAN", not arrives(*forged))
        check("the status has no advice", ADVICE not in status("h1"))
        sh("h1", "nft flush table ip weft; nft delete table ip6 weft")
        wait_for("flushed tables return", 15, lambda: all(
            "masquerade" in sh("h1", f"nft list ruleset {ip}") for ip in ("ip", "ip6")))
        is_closed("with the filter", office, "p1")
        lab("kill", "h1")
        is_closed("which outlives weaver", office, "p1")
        lab("start", "h1")
        said = weave("h1", "expose").stderr
        check("a plain expose says what it opens", "--no-forward" in said, said.strip())
        is_open("and then the same probes arrive", office, "p1", "p2", "h1")
        check("also the one with a container's address", arrives(*forged))


def option_and_flag():
    with running("--hosts", "1", "--", IPV6):
        office = office_of_h1()
        for flag in ("--forward-from=any", f"--forward-from={LAN},{MACHINE}/32,fd00:2::/64",
                     f"--no-masquerade={LAN},fd00:2::/64", "--no-masquerade=0.0.0.0/0,::/0",
                     "--route-table=132"):
            restart("h1", "--", IPV6, flag)
            is_open(f"{flag} admits the LAN", office, "p1", "h1")
            check("without advice", ADVICE not in status("h1"))
        restart("h1", "--", IPV6)
        lab("weave", "h1", "expose", "--no-forward", "--without-masquerade")
        is_closed("--no-forward opens nothing, also without NAT", office, "p1")
        reaches("and replies pass", "p1", office, seen=pod_address("p1"))
        lab("weave", "h1", "expose")
        lab("weave", "h1", "expose", "--no-forward")
        restart("h1")
        is_open("a gateway stays one", office, "p1")
        check("with advice, which is no problem", ADVICE in status("h1")
              and weave("h1", "status", "--check", "--wait", "20s").returncode == 0)
        for value in ("none", "192.168.3.0/24,192.168.4.0/24"):
            restart("h1", "--", IPV6, f"--forward-from={value}")
            is_closed(f"forward-from={value} overrides that", office, "p1")
            check("and ends the advice", ADVICE not in status("h1"))


def closing_ends_connections():
    with running("--hosts", "1", "--", f"--forward-from={LAN}"):
        office, target = office_of_h1(), (pod_address("p1"), 9000)
        with netns.inside(ns("p1"), lambda: socket.create_server(target)) as server, \
                netns.inside(office, lambda: socket.create_connection(target, 10)) as client, \
                server.accept()[0] as accepted:
            client.send(b"1")
            check("an admitted network's data arrives", accepted.recv(1) == b"1")
            restart("h1", "--", "--forward-from=none")
            client.send(b"2")
            check("it stops when the host is closed", not select.select([accepted], [], [], 2)[0])


def bridges_and_routes():
    with running("--hosts", "2"):
        office, other = office_of_h1(), make_lan(3, 1)
        netns.ip(other, "route add default via 192.168.3.1")
        sh("h1", "ip route add default via 192.168.2.50; sysctl -qw net.ipv4.conf.lan3.rp_filter=0")
        add("default", "via", "h1", "--for", "h2")
        reaches("an exit host works", "p2", office)
        is_closed("but opens nothing", office, "p1")
        add(LAN, "via", "h1")
        is_open("a subnet route admits its network", office, "p1", "p2")
        forged = (other, "p1", pod_address("p1"), MACHINE)
        check("only by the interface that leads there", not arrives(*forged))
        route("remove", LAN)
        is_closed("and only while it exists", office, "p1")
        netns.ip(ns("h1"), "link add docker0 up type bridge", "addr flush dev lan3",
                 "link set lan3 down", "link set lan3 name veth3 master docker0 up",
                 "addr add 192.168.3.1/24 dev docker0")
        sh("h1", "sysctl -qw net.ipv4.conf.docker0.rp_filter=0")
        is_open("containers of another bridge pass", other, "p1", "h1")
        check("with any address", arrives(*forged))
        netns.ip(ns("h1"), "link set lan2 master docker0")
        wait_for("until that bridge gets an uplink", 5,
                 lambda: is_blocked(other, pod_address("p1")))


def late_fin(office, address):
    """The sources with which a FIN of an untracked connection arrives from p1."""
    family = socket.AF_INET6 if ":" in address else socket.AF_INET

    def raw():
        return socket.socket(family, socket.SOCK_RAW, socket.IPPROTO_TCP)

    with netns.inside(office, raw) as server, netns.inside(ns("p1"), raw) as client:
        client.sendto(struct.pack("!HHIIBBHI", 4000, 80, 1, 1, 0x50, 0x11, 512, 0), (address, 0))
        server.settimeout(1)
        with contextlib.suppress(TimeoutError):
            return [server.recvfrom(100)[1][0]]
    return []


def late_packets():
    def sources():
        for address in (MACHINE, MACHINE6):
            reaches(f"p1 connects to {address}", "p1", office, address)
        time.sleep(0.5)  # until those connections have closed
        return late_fin(office, MACHINE) + late_fin(office, MACHINE6)

    with running("--hosts", "1", "--", IPV6):
        office = office_of_h1()
        sh("h1", "sysctl -qw net.netfilter.nf_conntrack_checksum=0")  # the probe has none
        check("no packet leaves with a container's address", not sources())
        for prefix in (LAN, "fd00:2::/64"):
            add(prefix, "via", "h1", "--no-masquerade")
        check("except by a route without masquerading", sources() == addresses("p1"))


def before_weaver_starts():
    """Docker starts its containers at boot even if weaver fails."""
    with running("--hosts", "1"):
        office, host = office_of_h1(), state().host("h1")
        code, text = host.http("PUT", "/docker", 30)
        require(f"the host is set up for Docker: {text}", code == 200)
        wait_for("a guard is stored", 10, lambda: glob.glob(f"{host.folder}/*weft.guard"))
        prefix = glob.glob(f"{host.folder}/*weft.guard")[0].removesuffix("weft.guard")
        with open(f"{host.folder}/boot.conf", "w", encoding="utf-8") as config:
            config.write(f'db-prefix = "{prefix}"\n')
        load = f"WEFT_CONFIG={config.name} {state().settings.bin}/weave route guard"
        lab("stop", "h1")
        before = sh("h1", "nft list table ip weft")
        check("at a restart it changes nothing",
              sh("h1", f"{load} && nft list table ip weft") == before)
        sh("h1", "nft flush ruleset")
        is_open("without rules the probe arrives", office, "p1")
        sh("h1", load)
        is_closed("at boot it keeps the LAN out", office, "p1")


def while_the_bridge_gets_its_address():
    def reboot():
        lab("stop", "h1")
        sh("h1", "ip link del weave; nft flush ruleset")
        lab("start", "h1")

    with running("--hosts", "2", "--no-pods"):
        lab("pod", "add", "p2", "h2")
        office, target = office_of_h1(), pod_address("p2")
        sh("p2", "nft 'table ip t { chain c { type filter hook input priority 0; "
                 "icmp type echo-request counter; }; }'")
        with subprocess.Popen(netns.command(office, "ping", "-qfi0.002", "-c30000", target),
                              stdout=subprocess.DEVNULL) as stranger:
            for what, step in (("weave expose", lambda: weave("h1", "expose", "--no-forward")),
                               ("a reboot", reboot)):
                step()
                reaches(f"after {what}, the host reaches the mesh", "h1", ns("p2"), target)
                check("and nothing has slipped in", "packets 0 " in sh("p2", "nft list ruleset"))
            lab("weave", "h1", "expose")
            wait_for("on a gateway, the same pings arrive", 5,
                     lambda: "packets 0 " not in sh("p2", "nft list ruleset"))
            stranger.kill()


def upgrade_and_rollback():
    if not released.has("weaver"):
        print("SKIP: WEFT_RELEASED names no release")
        return
    has_filter = released.has_option("--forward-from")
    with running("--hosts", "1"):
        office = office_of_h1()
        is_closed("a new host is closed", office, "p1")
        lab("stop", "h1")
        released.start("h1")
        if has_filter:
            is_closed("so it is after a rollback", office, "p1")
        else:
            is_open("a rollback leaves no filter behind", office, "p1")
        restart("h1")
        is_closed("the next upgrade closes it again", office, "p1")
        lab("stop", "h1")
        for path in glob.glob(f"{state().host('h1').folder}/*weft.db*"):
            os.remove(path)
        released.start("h1")
        if has_filter:
            restart("h1")
            is_closed("a host that the release has set up stays closed", office, "p1")
            lab("stop", "h1")
            released.start("h1")
            lab("weave", "h1", "expose")
        restart("h1")
        is_open("a gateway that the release has set up stays one", office, "p1")
        if not has_filter:
            check("and gets advice", ADVICE in status("h1"))


main(closed_by_default, option_and_flag, bridges_and_routes, late_packets, before_weaver_starts,
     while_the_bridge_gets_its_address, upgrade_and_rollback, closing_ends_connections)
