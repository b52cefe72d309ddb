#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Pods that other networks reach by BGP, as docs/bgp.md tells: BIRD on two hosts, FRR on a third, a
router and a client behind it. The client is seen as what it is, also by network policies, and it
finds the pods whatever happens to the hosts."""
import json
import socket
import subprocess
import time
import types

from bgp_speakers import CLIENT, OTHER_CLIENT, Outside, serve, start_bird, start_frr
from harness import (PREFIX, check, host_end, lab, main, netns, pod_address, running, state, status,
                     wait_for)
from kube_api import ApiServer
from policy_lab import API, Npc, Rights

HOSTS, PODS = ("h1", "h2", "h3"), ("p1", "p2", "p3")
OPTIONS = ("--no-masq-local", "--route-table=132")
ALL = [CLIENT] * len(PODS)
# As kube-proxy has one: answers must leave by the host that the question came in by.
INVALID = ("add table inet t; add chain inet t f { type filter hook forward priority 5; }; "
           "add rule inet t f ct state invalid drop")


def kept(host, table="all"):
    """Destinations of our routes on a host; all must lead to the bridge."""
    told = netns.sh("ip", "-n", f"{PREFIX}{host}", "-j", "route", "show", "table", str(table),
                    "proto", "132", check=False)
    routes = json.loads(told or "[]")
    assert all((route["dev"], route["scope"]) == ("weave", "link") for route in routes), told
    return sorted(route["dst"] for route in routes)


def announced():
    """The router's table as it has to be."""
    return {prefix: f"10.99.0.{host[1]}" for host in HOSTS for prefix in kept(host, 132)}


def reported(host):
    body = state().host(host).http("GET", "/report?format=/IPAM/RouteTable/Prefixes")[1]
    return sorted(prefix.removesuffix("/32") for prefix in json.loads(body))


def degraded(host):
    return [line for line in status(host).splitlines() if "Degraded: routes" in line]


def the_routes():
    for host in HOSTS:
        line = next(line for line in status(host).splitlines() if "RouteTable" in line)
        check(f"{host}: what leads there is in the table, in the report and in status",
              kept(host) and kept(host, 132) == kept(host) == reported(host)
              and sorted(line.split(": 132: ")[1].split()) == kept(host), line.strip())


def claimed(outside):
    """A fixed address in the middle of another host's share."""
    address = pod_address("p2").rsplit(".", 2)[0] + ".7.7"
    before = kept("h1"), kept("h2")
    code, body = state().host("h1").http("PUT", f"/ip/fixed/{address}/12")
    check("an address of another host's share is claimed", code == 204, f"{code} {body}")
    wait_for("it is one prefix more there, and none more at its former owner", 5,
             lambda: (kept("h1"), kept("h2")) == (sorted([*before[0], address]), before[1]))
    wait_for("the router learns it", 5, lambda: outside.routes().get(address) == "10.99.0.1")


def policy(outside):
    """What weave-npc on the pod's own host lets in, by the client's address."""
    api = ApiServer()
    api.rights = Rights()
    api.listen(netns.inside(outside.router, lambda: socket.create_server(API, backlog=16)))
    npc = Npc(types.SimpleNamespace(directory=state().settings.folder), "h1")
    pod = {"metadata": {"name": "p1", "namespace": "x", "labels": {}},
           "spec": {"nodeName": "h1", "containers": [{"name": "c"}]},
           "status": {"phase": "Running", "podIP": pod_address("p1")}}
    block = {"from": [{"ipBlock": {"cidr": f"{CLIENT}/32"}}]}
    rule = {"metadata": {"name": "clients", "namespace": "x"},
            "spec": {"podSelector": {}, "policyTypes": ["Ingress"], "ingress": [block]}}
    try:
        api.add_node("h1", "10.99.0.1")
        for kind, thing in (("namespaces", {"metadata": {"name": "x", "labels": {}}}),
                            ("pods", pod), ("networkpolicies", rule)):
            api.store.put(kind, thing)
        npc.start()
        wait_for("weave-npc has the pod's policy in force", 10, lambda: npc.ask(
            "POST", f"/pod?namespace=x&name=p1&address={pod_address('p1')}"
                    f"&link={host_end('h1', 'p1')}")[0] == 200)
        check("a policy that names the client's address lets it in",
              outside.seen("p1") == [CLIENT])
        check("and no other client of that network",
              outside.seen("p1", "p2", client=OTHER_CLIENT) == ["", OTHER_CLIENT])
        npc.ask("DELETE", "/tables")
    finally:
        npc.stop()
        api.stop()


def failures_of_hosts(outside):
    host = state().host("h1")
    netns.sh(*host.command("sh", "-c", f"kill -9 $(cat {host.folder}/bird.pid)"))
    time.sleep(0.5)  # for what the router would withdraw
    check("without its BGP daemon, too, a host's pods are reached", outside.seen(*PODS) == ALL)
    start_bird(host.command, host.folder)
    lab("kill", "h2")
    check("and without its weaver", outside.seen(*PODS) == ALL)
    lab("start", "h2", "--", *OPTIONS)
    check("and after the next start",
          outside.seen(*PODS) == ALL and announced() == outside.routes())
    netns.ip(f"{PREFIX}sw", "link set h2 down")
    wait_for("the router gives up a host whose wire is out", 12,
             lambda: "10.99.0.2" not in outside.routes().values())
    check("the others' pods are reached meanwhile", outside.seen(*PODS) == [CLIENT, "", CLIENT])
    netns.ip(f"{PREFIX}sw", "link set h2 up")
    wait_for("it is back soon after its wire", 15, lambda: outside.routes() == announced())
    check("and so are its pods", outside.seen(*PODS) == ALL)


def left(outside):
    address = pod_address("p3")
    lab("weave", "h3", "reset")
    check("weave reset leaves no route", kept("h3") == [])
    wait_for("and its addresses lead to another host", 5,
             lambda: outside.next_hop(address) in ("10.99.0.1", "10.99.0.2"))


def kept_up():
    before = kept("h1")
    netns.ip(f"{PREFIX}h1", "link set weave down")
    check("a bridge that is down has no routes", kept("h1") == [])
    wait_for("they are put back with it", 5, lambda: kept("h1") == before)
    wait_for("the log says so", 1, lambda: any(
        "changed the routes in table 132; restored" in line and before[0] in line
        for line in state().host("h1").log_tail(20).splitlines()))


def other_options():
    """On a host whose routes are kept elsewhere, or nowhere."""
    before = kept("h1")
    netns.ip(f"{PREFIX}h1", f"route add {before[-1]} dev lo table 133")
    lab("stop", "h1")
    check("the routes outlive weaver", kept("h1", 132) == before)
    lab("start", "h1", "--", "--route-table=133")
    wait_for("another table: the routes move there", 5,
             lambda: (kept("h1", 132), kept("h1", 133)) == ([], before[:-1]))
    wait_for("a route that the kernel refuses is told", 5,
             lambda: any(before[-1] in line for line in degraded("h1")))
    netns.ip(f"{PREFIX}h1", f"route del {before[-1]} dev lo table 133")
    wait_for("and made when it can be", 5,
             lambda: kept("h1", 133) == before and not degraded("h1"))
    lab("stop", "h1")
    lab("start", "h1", "--", "--no-masq-local")
    check("without the option there are no routes, and status is silent",
          kept("h1") == [] and "RouteTable" not in status("h1"))
    done = subprocess.run([f"{state().settings.bin}/weaver", "--route-table=300"],
                          capture_output=True, text=True, timeout=5)
    check("a table that there cannot be is refused", done.returncode == 2 and
          "--route-table must be a number between 1 and 254, not '300'" in done.stderr,
          done.stderr.strip())


def reached():
    with running("--hosts", "3", "--password", "x", "--", *OPTIONS), Outside() as outside:
        for pod in PODS:
            serve(pod)
        for name in ("h1", "h2"):
            host = state().host(name)
            start_bird(host.command, host.folder)
        start_frr(state().host("h3"))
        the_routes()
        kept_up()
        wait_for("the router has each host's prefix by that host, from BIRD and FRR", 20,
                 lambda: outside.routes() == announced())
        check("a client outside reaches all pods, and each sees its address",
              outside.seen(*PODS) == ALL)
        for host in HOSTS:
            netns.sh(*netns.command(f"{PREFIX}{host}", "nft", INVALID))
        check("also past filters that drop what conntrack knows no beginning of",
              outside.seen(*PODS) == ALL)
        claimed(outside)
        policy(outside)
        failures_of_hosts(outside)
        left(outside)
        other_options()


main(reached)
