#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Who reaches what through a host. docs/security.md has the short form of these tables."""
import glob
import re
import socket

from harness import check, lab, main, netns, require, state, status, wait_for, weave
from boundary_lab import (CLOSED, CLUSTER_IP, FLAGS, ONE_WAY, OPEN, PORT, PUBLISHED_PORT, addresses,
                          all_neighbors, connect, differences, machine, on_network, set_up_docker,
                          subnets, two_hosts)
from probes import ping_from
import released
from route_lab import add, ns, restart, route, sh

# On a host with `weave setup docker` and forward-from = none. "in": it arrives, but gets no reply.
HEADER, *ROWS = map(str.split, """\
               local  remote  published  host  dns      cluster-ip  node-port  outside
neighbor       -      -       open       -     refused  -           open       open
forged         -      -       -          -     -        -           -          in
forged-tenant  -      -       -          -     -        -           -          in
routed         open   open    open       open  open     open        open       open
docker0        -      -       open       open  open     -           open       open
compose        -      -       open       open  open     -           open       open
podman         open   open    open       open  open     open        open       open
container      open   open    open       open  open     open        open       open""".splitlines())
NONE = {(source, target): cell for source, *cells in ROWS for target, cell in zip(HEADER, cells)}


def changed(table, cell, sources=(), targets=()):
    return {(source, target): cell if source in sources or target in targets else old
            for (source, target), old in table.items()}


# With any, ClusterIPs are not told apart from published ports.
ANY = {**changed(changed(NONE, OPEN, ["neighbor"]), ONE_WAY, ["forged", "forged-tenant"]),
       ("docker0", "cluster-ip"): OPEN, ("compose", "cluster-ip"): OPEN}


def holds(what, table):
    wrong = differences(table)
    check(what, not wrong, wrong)


def forward_from(value, *flags):
    restart("h1", "--", *FLAGS, f"--forward-from={value}", *flags)


def iptables(*commands):
    return sh("h1", " && ".join(f"{program} {command}" for program in ("iptables", "ip6tables")
                                for command in commands))


def add_allow_list():
    """It admits only the routed network."""
    iptables("-N DOCKER-USER", "-I FORWARD -j DOCKER-USER",
             "-A DOCKER-USER -m conntrack --ctstate RELATED,ESTABLISHED -j RETURN",
             "-A DOCKER-USER -i lan3 -j RETURN", "-A DOCKER-USER -j DROP")


def beside_allow_list(table):
    return {(source, target): cell if source == "routed" or target in ("host", "dns")
            or (source == "container" and target != "outside") else CLOSED
            for (source, target), cell in table.items()}


def without_weaver(table):
    return changed(table, CLOSED, targets=["remote", "node-port"])


def whole_table(value, table):
    with all_neighbors():
        forward_from(value)
        holds("without Docker's setup", changed(table, OPEN, ["docker0", "compose"]))
        set_up_docker()
        holds("with it", table)
        add_allow_list()
        holds("beside an allow list in DOCKER-USER", beside_allow_list(table))
        lab("stop", "h1")
        holds("beside that list, with weaver stopped", without_weaver(beside_allow_list(table)))
        iptables("-F DOCKER-USER")
        holds("with weaver stopped", without_weaver(table))


def from_none():
    whole_table("none", NONE)


def from_subnets():
    whole_table(f"{subnets('neighbor')},{subnets('compose')}",
                changed(NONE, OPEN, ["neighbor", "compose"]))


def from_any():
    whole_table("any", ANY)


def from_any_and_a_subnet():
    whole_table(f"any,{subnets('compose')}", changed(ANY, OPEN, ["compose"]))


def network_created_without_weaver():
    with two_hosts():
        connect("neighbor")
        set_up_docker()
        forward_from("any")
        lab("stop", "h1")
        connect("compose")
        holds("it stays out of an open host's containers",
              {("compose", "local"): CLOSED, ("compose", "published"): OPEN})
        lab("start", "h1")
        netns.ip(ns("h1"), "link add eth9 master br-0123456789ab type veth peer name eth8")
        holds("with an uplink, it counts as a LAN", {("compose", "local"): OPEN})


def drops():
    return {reason: int(count) for reason, count in re.findall(
        r'weft_forward_dropped_total{reason="(\w+)"} (\d+)',
        state().host("h1").http("GET", "/metrics")[1])}


def counters_and_advice():
    with all_neighbors():
        set_up_docker()
        check("without drops, there is no advice", "forward-from" not in status("h1"))
        for reason, cell in (("not_admitted", ("neighbor", "local")),
                             ("forged_source", ("forged-tenant", "published")),
                             ("cluster_ip", ("neighbor", "cluster-ip")),
                             ("docker_network", ("compose", "remote"))):
            before = drops()
            holds(f"{cell} is closed", {cell: CLOSED})
            check(f"its six packets count as {reason}", drops() == {**before, reason: 6}, drops())
        said, before = status("h1"), drops()
        check("advice names the subnets of that network alone", "192.168.4.0" not in said
              and all(subnet in said for subnet in subnets("compose").split(",")), said)
        check("it is no problem", weave("h1", "status", "--check", "--wait", "30s").returncode == 0)
        add("192.168.2.0/24", "via", "h1")
        check("the counts outlast a new table", drops() == before)
        check("counting is not taken for damage", "its rules" not in lab("log", "h1"))
        state().host("h1").http("DELETE", "/docker", 30)
        check("the advice ends with Docker's setup", "192.168.5.0" not in status("h1"))
        forward_from("", "--route-table=132")
        check("an empty value that means any gets advice", "an empty forward-from" in status("h1"))
        forward_from("")
        check("one that means none does not", "forward-from" not in status("h1"))


def explicit_drops_in_docker_user():
    with two_hosts():
        iptables("-P FORWARD DROP")
        add_allow_list()
        holds("the mesh escapes the final drop", {("container", "remote"): OPEN})
        iptables("-D DOCKER-USER -j DROP")
        for program, address in zip(("iptables", "ip6tables"), addresses("p1")):
            sh("h1", f"{program} -A DOCKER-USER -d {address} -j DROP")
        iptables("-A DOCKER-USER -j DROP")
        wait_for("the exemption moves behind a new rule", 15, lambda: 2 == iptables(
            "-S DOCKER-USER").count('weave" -j RETURN\n-A DOCKER-USER -j DROP'))
        holds("which has its effect",
              {("container", "local"): CLOSED, ("container", "remote"): OPEN})
        lab("stop", "h1")
        lab("weave", "h1", "reset", "--force")
        check("a reset removes it", "weft" not in iptables("-S"))


def allow_list_for_the_mesh():
    with two_hosts():
        add_allow_list()
        holds("the mesh escapes the final drop", {("container", "remote"): OPEN})
        restart("h1", "--", *FLAGS, "--self-test=false")
        holds("without the self-test, the list applies to it", {("container", "remote"): CLOSED})
        check("and has no rule of weaver's", "weft" not in iptables("-S DOCKER-USER"))


def gateway_behind_an_allow_list():
    def check_status():
        return weave("h1", "status", "--check").returncode

    def remedies():
        return re.findall(r"DOCKER-USER drops.*run: (.*)", status("h1"))

    with two_hosts():
        connect("outside")
        add_allow_list()
        wait_for("each family gets advice", 15, lambda: len(remedies()) == 2)
        check("which is no problem", check_status() == 0)
        add("192.168.7.0/24", "via", "h1")
        holds("containers cannot leave", {("container", "outside"): CLOSED})
        check("on a gateway, that is a problem", check_status() == 3)
        sh("h1", " && ".join(remedies()))
        holds("the printed commands repair it", {("container", "outside"): OPEN})
        wait_for("and end the condition", 15, lambda: not remedies() and check_status() == 0)


def client_seen_at_published_port(address):
    family = socket.AF_INET6 if ":" in address else socket.AF_INET
    with netns.inside(ns("p1"), lambda: socket.create_server(("", PORT), family=family)) as server:
        server.settimeout(1)
        with netns.inside(ns("p2"), lambda: socket.create_connection((address, PUBLISHED_PORT), 1)):
            return server.accept()[1][0]


def unmasqueraded_network():
    def connects(what):
        for address, host in zip(on_network("routed", 1), addresses("h1")):
            wait_for(f"{what}, a container uses the port at {address}, masqueraded", 15,
                     lambda: client_seen_at_published_port(address) == host)

    with two_hosts():
        connect("neighbor")
        connect("routed", 2)
        forward_from("none", "--no-masq-local")
        for prefix in subnets("routed").split(","):
            add(prefix, "via", "h2", "--no-masquerade")
        connects("by a route")
        holds("other networks cannot use a container's address", {("forged", "published"): CLOSED})
        for prefix in subnets("routed").split(","):
            route("remove", prefix)
        option = f"--no-masquerade={subnets('routed')},{subnets('neighbor')}"
        for host in ("h1", "h2"):
            restart(host, "--", *FLAGS, option)
        connects("by the option")
        holds("a forged address reaches only published ports", {
            ("forged", "published"): ONE_WAY,
            **{("forged", target): CLOSED for target in ("local", "host", "cluster-ip")}})


def cluster_ips_of_the_host_itself():
    """IPVS gives the node every ClusterIP, and the API server's leads to no pod."""
    def answers(address):
        return ping_from(machine("neighbor"), address, "-c2", "-i0.2", "-W1") > 0

    with two_hosts():
        connect("neighbor")
        sh("h1", f"nft delete table ip ports; ip route add local {CLUSTER_IP[0]} dev lo")
        check("such a ClusterIP is closed", not answers(CLUSTER_IP[0]))
        restart("h1", "--", *FLAGS[:2], "--service-range=192.168.0.0/16")
        check("outside the range, the same address answers", answers(CLUSTER_IP[0]))
        check("a range that covers the host's network does not close it", answers("192.168.2.1"))


def saved_rules_and_rollback():
    if not released.has("weave") or not released.has_option("--forward-from"):
        print("SKIP: WEFT_RELEASED names no release with the filter")
        return
    with all_neighbors():
        set_up_docker()
        forward_from("none", f"--no-masquerade={subnets('outside')}")
        holds("the table holds", NONE)
        lab("stop", "h1")
        saved = sh("h1", "nft list table ip weft; nft list table ip6 weft")
        delete = "for ip in ip ip6; do nft delete table $ip weft; done"
        sh("h1", f"{delete}; nft -f -", stdin=saved)
        holds("also from a saved ruleset", without_weaver(NONE))
        directory = state().host("h1").folder
        guards = glob.glob(f"{directory}/*weft.guard")
        require("a guard is stored", guards)
        with open(f"{directory}/boot.conf", "w", encoding="utf-8") as config:
            config.write(f'db-prefix = "{guards[0].removesuffix("weft.guard")}"\n')
        sh("h1", f"nft flush ruleset; WEFT_CONFIG={config.name} "
                 f"{released.program('weave', directory)} route guard")
        holds("the release loads the guard for the boot", {
            ("docker0", "local"): CLOSED, ("neighbor", "local"): CLOSED, ("podman", "local"): OPEN})
        lab("start", "h1", "--", *FLAGS[:2])
        lab("stop", "h1")
        released.start("h1")
        holds("and runs", {("neighbor", "local"): CLOSED, ("container", "remote"): OPEN})
        restart("h1")
        holds("so does the next upgrade",
              {("docker0", "local"): CLOSED, ("container", "remote"): OPEN})


main(from_none, from_subnets, from_any, from_any_and_a_subnet, network_created_without_weaver,
     counters_and_advice, explicit_drops_in_docker_user, allow_list_for_the_mesh,
     gateway_behind_an_allow_list, unmasqueraded_network, cluster_ips_of_the_host_itself,
     saved_rules_and_rollback)
