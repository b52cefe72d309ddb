#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Routes and access rules together: rules only filter, and can name what routes lead to."""
import contextlib
import os
import socket
import threading
import time

import released
from access_lab import FLAGS, Ends, apply, carries, healthy, policy, rules_file, udp_address
from access_lab import udp_listener
from harness import check, lab, main, netns, require, running, wait_for, weave
from faultlab import dns, model  # found by the path that harness has set
from probes import suppress_blocked
from route_lab import EXIT, LAN, MACHINE, SERVER, add, make_lan, ns, reaches, reports, restart
from route_lab import seen_as, sh, use_exit_host
from stream import Stream


def is_denied(source, server, address, port=0):
    with suppress_blocked(ns(source), address):
        return not seen_as(ns(source), server, address, port)
    return True


def standby_gateway():
    with running("--hosts", "3", "--no-pods", *FLAGS):
        ends, office = Ends(), make_lan(2, 2, 3)
        netns.ip(office, "addr add fd00:2::50/64 dev br0 nodad",
                 "route add 10.32.0.0/12 via 192.168.2.3", "route add fd10:32::/64 via fd00:2::3")
        ends.add("lan", office, [MACHINE, "fd00:2::50"])
        for host in ("h1", "h2", "h3"):
            sh(host, "sysctl -qw net.ipv4.conf.all.rp_filter=1 net.ipv6.conf.all.forwarding=1")
            ends.add_host(host)
        for number in (2, 3):
            sh(f"h{number}", f"ip addr add fd00:2::{number}/64 dev lan2 nodad")
        ends.add_pod("far", "h1")
        ends.add_pod("near", "h2")
        for prefix in (LAN, "fd00:2::/64"):
            add(prefix, "via", "h2,h3")
        sh("h2", "nft 'add table inet lan; add chain inet lan out { type filter hook postrouting "
                 "priority 0; }; add rule inet lan out oifname lan2 tcp sport 80 drop'")
        apply("* -> *")
        ends.expect("replies return through the standby gateway",
                    *((True, "lan", target, 80) for target in ("far", "near", "h1", "h2")))
        reaches("new connections use the first gateway", "far", office, seen="192.168.2.2")
        with Stream(*reversed(ends.open_pair("lan", "far"))) as stream:
            for host in ("h1", "h3"):
                restart(host)
                check(f"a connection outlives a restart of {host}",
                      stream.passes_after(time.monotonic()))
        sh("h1", "(echo flush ruleset; nft list table ip weft_routes) | nft -c -f /dev/stdin")
        policy("remove")
        wait_for("without rules, the routing rules and the sysctl are as before", 10, lambda: (
            "fwmark" not in sh("h2", "ip rule; ip -6 rule")
            and int(sh("h2", "sysctl -n net.ipv4.conf.weave.rp_filter")) <= 2))


def older_connections():
    """Conntrack first sees them from the server's side."""
    had_module = os.path.exists("/proc/sys/net/bridge")
    with running("--hosts", "2", "--no-pods", *FLAGS):
        ends = Ends()
        for host in ("h1", "h2") * had_module:
            sh(host, "sysctl -qw net.bridge.bridge-nf-call-iptables=0")
        for name, host in (("web", "h1"), ("guest", "h1"), ("db", "h2")):
            ends.add_pod(name, host, name)
        web, guest = (ends.open_pair(name, "db")[::-1] for name in ("web", "guest"))
        apply("web -> db tcp/80\ndb -> guest")
        check("an allowed one goes on", carries(*web, seconds=10) and carries(*web[::-1]))
        check("a forbidden one does not", not carries(*guest, seconds=3))
        ends.expect("the server gains no right", (False, "db", "web", 80))
        if not had_module:
            check("the host that has loaded br_netfilter does not filter its other bridges", any(
                int(sh(host, "sysctl -n net.bridge.bridge-nf-call-iptables")) == 0
                for host in ("h1", "h2")))


def older_datagrams():
    with running("--hosts", "2", "--no-pods", *FLAGS):
        ends = Ends()
        for name, host in (("web", "h1"), ("db", "h2")):
            ends.add_pod(name, host, name)
        client, server = udp_listener(ends, "web", 50_000), udp_listener(ends, "db")
        client.connect((udp_address(ends, "db", 0), 80))
        server.connect((udp_address(ends, "web", 0), 50_000))
        apply("* -> *")
        require("conntrack sees the server first", carries(server, client, seconds=5))
        with Stream(client, server) as stream:
            apply("web -> db udp/80")
            check("an allowed UDP flow goes on", stream.passes_after(time.monotonic() + 5))


def suggestions():
    with running("--hosts", "2", "--no-pods", *FLAGS):
        ends, office = Ends(), make_lan(2, 1)
        netns.ip(office, "route add 10.32.0.0/12 via 192.168.2.1")
        ends.ns["lan"] = office
        for name, host in (("web", "h1"), ("db", "h2")):
            ends.add_pod(name, host, name)
        add(LAN, "via", "h1")
        with Stream(*ends.open_pair("web", "db")):
            apply("", "--audit")
            require("the LAN connects", ends.reaches("lan", "db", seconds=5))
            wait_for("audit mode suggests open connections, and a LAN's own address", 15, lambda: (
                policy("suggest").stdout.splitlines()[1:]
                == [f"{MACHINE} -> db tcp/80", "web -> db tcp/80"]))


def without_a_route():
    """Addresses that neither the range nor a subnet route has."""
    with running("--hosts", "2", "--no-pods", *FLAGS, f"--forward-from={LAN}"):
        ends, office = Ends(), make_lan(2, 1)
        netns.ip(office, "route add 10.32.0.0/12 via 192.168.2.1")
        ends.add_host("h1")
        for name, host in (("near", "h1"), ("far", "h2")):
            ends.add_pod(name, host, name)
            netns.add(ns(f"p{host[1]}"))
            lab("weave", host, "attach", netns.path(ns(f"p{host[1]}")), f"10.2.1.{host[1]}/24")
        apply("* -> *")
        reaches("attached containers keep their static addresses", "p1", ns("p2"), "10.2.1.2")
        far = (office, ends.ns["far"], ends.at["far"][0])
        reaches("a LAN reaches other hosts' containers as its host", *far, ends.at["h1"][0])
        reaches("and its host's as itself", office, ends.ns["near"], ends.at["near"][0], MACHINE)
        apply("@h1 -> *")
        check("it does not get its host's rights", is_denied(*far))


def attached_without_a_route():
    with running("--hosts", "2", "--no-pods"):
        office = make_lan(2, 2)
        netns.ip(office, "route add 10.32.0.0/12 via 192.168.2.2")
        add(LAN, "via", "h2")
        apply(f"{LAN} -> * tcp/80")
        for number in (1, 2):
            pod, host = ns(f"p{number}"), f"h{number}"
            netns.add(pod)
            address = lab("weave", host, "attach", netns.path(pod)).split()[0].split("/")[0]
            bridge = lab("weave", host, "expose", "--no-forward").split()[0]
            wait_for(f"a container on {host} answers a LAN through its host", 15,
                     lambda: seen_as(office, pod, address, 80) == bridge)
            check("only on allowed ports", is_denied(office, pod, address, 81))
            netns.ip(pod, f"route add {LAN} via {bridge}")
            wait_for("with a route, it sees the LAN's address", 15,
                     lambda: seen_as(office, pod, address, 80) == MACHINE)
        netns.ip(ns("p1"), "link add own up type veth peer name other", "link set other up",
                 "addr add 172.17.0.2/16 dev own", "route add default via 172.17.0.1")
        sh("h2", "ip route replace default via 10.99.0.254")
        add("default", "via", "h2", "--for", "h1")
        reports("the status names one that bypasses the exit host", "h1", "bypasses the exit host")


def names_and_internet():
    with running("--hosts", "2", "--", "--dns"):
        internet, office = use_exit_host(), make_lan(2, 2)
        add(LAN, "via", "h2")
        lab("weave", "h1", "dns-add", MACHINE, "-h", "printer")
        done = apply("*@h1 -> net:internet tcp/80\n*@h1 -> printer.weave.local tcp/631")
        check("apply prints the binding", done.stderr == f"printer is bound to {MACHINE}.\n",
              done.stderr)
        lab("weave", "h1", "dns-remove", MACHINE, "-h", "printer")
        wait_for("the internet is allowed", 10, lambda: seen_as(ns("p1"), internet, SERVER, 80))
        wait_for("and the printer", 10, lambda: seen_as(ns("p1"), office, MACHINE, 631))
        check("but no routed network", is_denied("p1", office, MACHINE, 80))
        check("nor the exit host's own", is_denied("p1", make_lan(3, 2), "192.168.3.50", 80))
        add(f"{SERVER}/32", "via", "h2")
        wait_for("nor one that is routed later", 10, lambda: is_denied("p1", internet, SERVER, 80))


def resolves(source, server):
    with netns.inside(source, lambda: socket.socket(type=socket.SOCK_DGRAM)) as client, \
            suppress_blocked(source, server):
        client.settimeout(2)
        client.sendto(dns.query(model.OUTSIDE_NAME), (server, 53))
        reply = client.recv(512)
        with contextlib.suppress(OSError):  # The server may answer with an error code.
            return dns.addresses(reply) == {SERVER}
    return False


def serve_dns(server, clients):
    while True:
        query, client = server.recvfrom(512)
        clients.add(client[0])
        server.sendto(dns.reply(query, SERVER), client)


def outside_names():
    with running("--hosts", "2"):
        internet, laptop, clients = use_exit_host(), make_lan(5, 1), set()
        netns.ip(laptop, "route add 10.32.0.0/12 via 192.168.5.1")
        upstream = netns.inside(internet, lambda: socket.socket(type=socket.SOCK_DGRAM))
        upstream.bind(("192.168.7.50", 53))
        threading.Thread(target=serve_dns, args=(upstream, clients), daemon=True).start()
        flags = ("--", "--dns", "--resolv-conf=" + rules_file("nameserver 192.168.7.50\n"))
        restart("h1", *flags, "--dns-via-exit")
        server = lab("weave", "h1", "expose").split()[0]
        wait_for("the status reports an exit host without DNS", 30, lambda: not resolves(
            ns("p1"), server) and "dns = true" in weave("h1", "status", "--check").stderr)
        restart("h2", *flags)
        wait_for("containers resolve outside names", 20, lambda: resolves(ns("p1"), server))
        check("a fallback to the host's server is rejected", not resolves(ns("p1"), "192.168.7.50"))
        check("only through the exit host", clients == {EXIT}, str(clients))
        healthy("the report ends")
        check("a stranger does not", not resolves(laptop, server))
        add("192.168.5.0/24", "via", "h1", "--no-masquerade")
        wait_for("a client on a routed network does", 10, lambda: resolves(laptop, server))


def lost_change():
    with running("--hosts", "2", "--no-pods"):
        apply("a -> b")
        lab("stop", "h1")
        policy("apply", rules_file("lost -> b"), host="h2")
        lab("stop", "h2")
        lab("start", "h1")
        for text in ("c -> d", "e -> f"):
            apply(text)
        lab("start", "h2")
        reports("the host whose change has lost says so", "h2", "was lost", seconds=30)
        restart("h2")
        reports("also after a restart", "h2", "was lost")
        apply("e -> f")
        healthy("until the next change")


def run_release(host):
    lab("stop", host)
    released.start(host)


def _check_internet_keyword(all_read_it):
    done = policy("apply", rules_file("*@h1 -> 0.0.0.0/0 tcp/80\na -> net:internet"))
    check("net:internet is accepted exactly if all hosts can read it",
          done.returncode == 0 if all_read_it else "cannot read" in done.stderr, done.stderr)


def rollback_and_upgrade():
    if not released.DIRECTORY or not released.has_command("policy", "apply"):
        print("SKIP: a rollback needs WEFT_RELEASED, with routes and access rules")
        return
    with running("--hosts", "3"):
        internet, office = use_exit_host(), make_lan(2, 2, 3)
        add(LAN, "via", "h2,h3")
        apply("*@h1 -> 0.0.0.0/0 tcp/80")
        for what, change in (("rollback", run_release), ("upgrade", restart)):
            for host in ("h2", "h3", "h1"):
                change(host)
                healthy(f"{what} of {host}: all hosts are healthy", 40)
                wait_for("the route and the exit host work", 15, lambda: (
                    seen_as(ns("p1"), office, MACHINE, 80)
                    and seen_as(ns("p1"), internet, SERVER, 80) == EXIT))
                check("the rules deny the rest", is_denied("p1", office, MACHINE, 81))
                apply(f"*@h1 -> 0.0.0.0/0 tcp/80  # after the {what} of {host}")
                _check_internet_keyword(released.has_rule_keyword("net:internet")
                                        or (what, host) == ("upgrade", "h1"))
        rules = sh("h1", "ip rule")
        check("the older version's routing rules are gone", rules.count("iif weave") == 2, rules)


main(older_connections, older_datagrams, standby_gateway, without_a_route, names_and_internet,
     suggestions, outside_names, lost_change, attached_without_a_route, rollback_and_upgrade)
