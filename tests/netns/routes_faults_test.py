#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Routes and exit hosts fail closed, and the status names what is in their way."""
import errno
import os
import shutil
import socket
import time
from concurrent.futures import ThreadPoolExecutor

from access_lab import apply
from harness import check, lab, main, netns, pod_address, require, running, state, status
from harness import wait_for, weave
from route_lab import LAN, MACHINE, add, installed, listed, make_lan, ns, reaches, route, seen_as
from route_lab import EXIT, SERVER, reports, restart, sh, use_exit_host
from stream import Stream


def no_leaks():
    setting = "sysctl -n net.ipv4.conf.lan7.src_valid_mark"
    with running("--hosts", "2"):
        internet = use_exit_host()
        check("weave route names its users", "; for h1" in status("h2", "routes"))
        with Stream.udp(ns("p1"), internet, SERVER, 9000) as stream:
            sh("h1", "ip route add default via 192.168.7.50 table 52;"
                     "ip rule add pref 5270 table 52")
            reports("the status names another VPN's rule", "h1", "routing rule 5270")
            sh("h1", "ip rule del pref 5270; ip route add 192.0.0.0/2 via 192.168.7.50")
            reports("and a part of a default route", "h1", "192.0.0.0/2")
            sh("h1", "ip route del 192.0.0.0/2; ip rule add not fwmark 52 table 52;"
                     "ip rule add table main suppress_prefixlength 0")
            check("wg-quick's rule is overridden", stream.passes_after(time.monotonic() + 0.1))
            lab("kill", "h1")
            spared = [row for row in sh("h1", "ip -d rule; ip route show table 6783").splitlines()
                      if "iif weave" in row or row.startswith("throw")]
            check("rules and throw routes have the protocol that systemd-networkd spares",
                  len(spared) > 2 and all("proto kernel" in row for row in spared), str(spared))
            sh("h1", "ip rule del iif weave; ip rule del iif weave; ip route flush table 6783")
            reaches("without weaver, the host's own traffic passes", "h1", internet, SERVER)
            time.sleep(0.5)
            lab("start", "h1")
            check("the stream resumes", stream.passes_after(time.monotonic()))
        sources = set(stream.arrived.values())
        check("nothing has left by another host", sources == {EXIT}, str(sources))
        sh("h1", "ip rule del table 52; sysctl -qw net.ipv4.conf.all.rp_filter=1"
                 " net.ipv4.conf.lan7.rp_filter=1")
        reaches("a new network of the host stays direct", "p1", make_lan(3, 1), "192.168.3.50")
        wait_for("a strict rp_filter gets the mark", 10, lambda: int(sh("h1", setting)))
        lab("kill", "h1")
        weave("h1", "reset", "--force")
        check("weave reset removes all of it", int(sh("h1", setting)) == 0
              and "weave" not in sh("h1", "ip rule; nft list ruleset") and not installed("h1"))


def many_kernel_routes():
    def add_routes(numbers):
        netns.ip(ns("h1"), *(f"route add 20.{n >> 7}.{n % 128 * 2}.0/24 via 192.168.7.50"
                             for n in numbers))
    with running("--hosts", "2"):
        internet = use_exit_host()
        netns.ip(internet, "addr add 20.31.0.1/32 dev lo", "addr add 20.39.0.1/32 dev lo")
        add_routes(range(4080))
        reaches("4,080 routes stay direct", "p1", internet, "20.31.0.1", "192.168.7.1")
        check("under the guard", "reject" in sh("h1", "nft list table ip weft_routes"))
        add_routes(range(4080, 5000))
        reaches("so do 5,000", "p1", internet, "20.39.0.1", "192.168.7.1")
        wait_for("with advice", 10, lambda: "too many kernel routes" in status("h1"))
        reaches("the exit host is still used", "p1", internet, SERVER, EXIT)


def gateways():
    with running("--hosts", "3"):
        office = make_lan(2, 2, 3)
        sh("h2", "ip route add default via 10.99.0.254")
        add(LAN, "via", "h2,h3")
        sh("h2", "sysctl -qw net.ipv4.conf.lan2.forwarding=0")
        reports("a gateway names an interface that does not forward", "h2", "lan2/forwarding=1")
        reaches("and is left", "p1", office, seen="192.168.2.3")
        sh("h2", "sysctl -qw net.ipv4.conf.lan2.forwarding=1")
        netns.ip(office, "link set h2 down")
        reaches("without carrier, it uses its partner", "p2", office, seen="192.168.2.3")
        sh("h2", "ip link set lan2 down")
        restart("h2")
        reports("a restart does not make it serve", "h2", "its route to that network is gone")
        sh("h2", "ip link set lan2 up")
        netns.ip(office, "link set h2 up")
        reaches("repaired, it serves again", "p2", office, seen="192.168.2.2")
        check("and has no route through the mesh", not installed("h2"), installed("h2"))
        apply("* -> *")
        alone = shutil.copy(f"{state().settings.bin}/weaver", state().settings.folder)
        os.environ["WEFT_LAB_WEAVER_h3"] = alone
        restart("h3")
        del os.environ["WEFT_LAB_WEAVER_h3"]
        wait_for("a gateway that cannot load the rules says so", 20,
                 lambda: "h3 does not forward" in status("h1", "routes"))
        reaches("and is left", "p1", office, seen="192.168.2.2")


def changes():
    with running("--hosts", "2"):
        office = make_lan(2, 2)
        netns.ip(office, "route add 10.32.0.0/12 via 192.168.2.2")
        add(LAN, "via", "h2")
        with Stream.udp(ns("p1"), office, MACHINE, 9000) as stream:
            require("the stream arrives", stream.passes_after(time.monotonic()))
            for flags, source in ((["--no-masquerade"], pod_address("p1")), ([], "192.168.2.2")):
                add(LAN, "via", "h2", *flags)
                wait_for(f"a running UDP flow gets the source {source}", 10,
                         lambda: stream.arrived[stream.last_arrived()] == source)
        # h2 cannot serve this prefix, so the command waits.
        with ThreadPoolExecutor() as pool:
            slow = pool.submit(route, "add", "172.20.0.0/24", "via", "h2")
            wait_for("a route is signed", 10, lambda: len(listed("h1")) == 2)
            add("192.168.2.50/32", "via", "h2")
        check("a later change does not count as its loss", slow.result().returncode == 3,
              slow.result().stderr)
        check("the nested route works", seen_as(ns("p1"), office, MACHINE, seconds=5))


def client_without_carrier():
    with running("--hosts", "2"):
        office = make_lan(2, 1, 2)
        add(LAN, "via", "h2")
        for state_of_port, seen in (("down", "192.168.2.2"), ("up", "192.168.2.1")):
            netns.ip(office, f"link set h1 {state_of_port}")
            reaches(f"with the client's port {state_of_port}, the LAN sees {seen}", "p1", office,
                    seen=seen)
            wait_for("and the client is healthy", 10,
                     lambda: weave("h1", "status", "--check").returncode == 0)
        netns.ip(office, "link set h1 down")
        reaches("the host itself uses the mesh too", "h1", office, seen="192.168.2.2")
        lab("stop", "h1")
        netns.ip(office, "link set h1 up")
        reaches("and its own cable if that returns without weaver", "h1", office)


def peer_on_a_lost_lan():
    """The default route leads to a stranger with the address that the peer has on the LAN."""
    peer = "192.168.2.2"

    def is_rejected():
        try:
            seen_as(ns("p1"), stranger, peer)
        except OSError as error:
            return error.errno == errno.EHOSTUNREACH
        return False

    with running("--hosts", "3"):
        make_lan(2, 1, 2, 3)
        stranger = make_lan(7, 1)
        netns.ip(stranger, f"addr add {peer}/32 dev lo")
        sh("h1", "ip route add default via 192.168.7.50")
        restart("h1", "--", peer)
        add(LAN, "via", "h3")
        reaches("a container reaches the peer over the LAN", "p1", ns("h2"), peer)
        sh("h1", "ip link set lan2 down")
        wait_for("without the LAN, the route excludes the peer", 15,
                 lambda: f"except {peer} (peer on a lost" in weave("h1", "route").stdout)
        wait_for("the container's packets for it are rejected", 3, is_rejected)
        reaches("the host's own still take the default route", "h1", stranger, peer)
        restart("h1", "--", peer)
        reaches("after a restart, the gateway is used", "p1", ns("h3"), "192.168.2.3")
        wait_for("and the packets are still rejected", 3, is_rejected)
        sh("h1", "ip link set lan2 up")
        reaches("with the LAN, the container reaches the peer again", "p1", ns("h2"), peer)


def stream_to_another_subnet():
    """Only the LAN sends, and no gateway has an address in the container's subnet."""
    def open_socket(where):
        made = netns.inside(where, lambda: socket.socket(type=socket.SOCK_DGRAM))
        made.settimeout(0.3)
        made.bind(("", 9000))
        return made

    with running("--hosts", "3", "--", "--ipalloc-default-subnet=10.32.0.0/16"):
        office, tenant, subnet = make_lan(2, 2, 3), ns("p9"), "net:10.33.1.0/24"
        netns.add(tenant)
        address = lab("weave", "h1", "attach", tenant, subnet).strip().partition("/")[0]
        netns.ip(tenant, "route add default via "
                 + lab("weave", "h1", "expose", "--no-forward", subnet).strip())
        add(LAN, "via", "h2,h3", "--no-masquerade")
        netns.ip(office, "route replace 10.32.0.0/12 via 192.168.2.2")
        with open_socket(tenant) as client, open_socket(office) as server:
            def arrives():
                return server.sendto(b"frame", (address, 9000)) and client.recv(9)

            wait_for("the container subscribes", 15,
                     lambda: client.sendto(b"play", (MACHINE, 9000)) and server.recv(9))
            wait_for("the stream arrives", 5, arrives)
            lab("stop", "h2")
            netns.ip(office, "route replace 10.32.0.0/12 via 192.168.2.3")
            wait_for("and goes on through the other gateway", 15,
                     lambda: all(arrives() for _ in range(20)))


main(no_leaks, many_kernel_routes, gateways, changes, client_without_carrier,
     peer_on_a_lost_lan, stream_to_another_subnet)
