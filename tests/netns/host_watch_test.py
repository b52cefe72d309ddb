#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Whatever others take from a running host is back within ten seconds, for pods and for operators:
bridge, settings, ports, addresses, rules, and the device that the packet workers read."""
import json
import re
import subprocess
import tempfile
import time

from harness import (PREFIX, check, host_end, lab, main, netns, ping, pod_address, pods_talk,
                     running, state, wait_for, weave)

H1 = f"{PREFIX}h1"
WITHIN = 10


def ip(*words):
    return netns.sh("ip", "-n", H1, *words)


def nft(*words, check_code=True):
    return netns.sh(*netns.command(H1, "nft", *words), check=check_code)


def healthy():
    done = weave("h1", "status", "--check")
    return done.returncode == 0


def bridge():
    """Settings of the bridge, its addresses and its ports; None while there is no bridge."""
    try:
        link, = json.loads(ip("-j", "-d", "addr", "show", "weave"))
        ports = json.loads(ip("-j", "link", "show", "master", "weave"))
    except netns.LabError:
        return None
    return (link["address"], link["mtu"], "UP" in link["flags"], link.get("ifalias"),
            sorted(a["local"] for a in link["addr_info"] if a["family"] == "inet"),
            sorted((port["ifname"], "UP" in port["flags"]) for port in ports
                   if port["ifname"] != "vethwe-test"))


def taken(what, take):
    """Takes something away; bridge, pods' ways and status must be as before in time."""
    before = bridge()
    take()
    start = time.monotonic()

    def is_back():
        return bridge() == before and ping("p1", gateway(), 1) == 100

    wait_for(f"{what}: the bridge is as it was, and pods reach their gateway", WITHIN, is_back)
    left = WITHIN - (time.monotonic() - start)
    wait_for(f"{what}: pods reach those of other hosts", max(left, 1),
             lambda: pods_talk("p1", "p2"))
    wait_for(f"{what}: status finds nothing wrong any more", 5, healthy)


def gateway():
    return netns.sh("ip", "-n", state().pod("p1")["netns"], "route", "show", "default").split()[2]


def host_watch():
    with running("--hosts", "2"):
        taken("settings", lambda: ip("link", "set", "weave", "down", "mtu", "1300", "address",
                                     "02:00:00:00:00:99"))
        end = host_end("h1", "p1")
        taken("a pod's port", lambda: ip("link", "set", end, "nomaster"))
        taken("the overlay's port", lambda: ip("link", "set", "vethwe-tap", "nomaster", "down"))
        taken("the bridge", lambda: ip("link", "del", "weave"))
        taken("the TAP device", lambda: ip("link", "del", "vethwe-tap"))
        ip("link", "set", "vethwe-tap", "mtu", "1000")
        wait_for("the MTU of the overlay's port: large packets pass again", WITHIN,
                 lambda: ping("p1", pod_address("p2"), 1, options=("-s", "1300")) == 100)
        rules()
        saved_rules()


def diverted(what):
    """The status must say so, and its last words must be the command that ends it."""
    def problem():
        return weave("h1", "status", "--check").stderr

    check(f"{what}: the pod does not reach its gateway", ping("p1", gateway(), 1) == 0)
    wait_for(f"{what}: that is a problem", WITHIN + 2, lambda: "does not route" in problem())
    ip(*re.search(r"does not route.*: ip (.*)", problem())[1].split())
    check(f"{what}: the advice works", ping("p1", gateway(), 1) == 100)
    wait_for(f"{what}: then the host is healthy", WITHIN + 2, healthy)


def routes():
    with running("--hosts", "2"):
        ip("route", "add", "10.0.0.0/8", "dev", "eth0", "table", "52")
        ip("rule", "add", "priority", "5270", "lookup", "52")
        diverted("a VPN's route")


def bridge_routes():
    return sorted(line for family in ("-4", "-6")
                  for line in ip(family, "route", "show", "dev", "weave").splitlines())


def prefix_routes():
    with running("--hosts", "1", "--", "--ipalloc-range6=fd10:32::/64"):
        first = bridge_routes()
        weave("h1", "expose", "--no-forward", "10.77.0.1/24")
        before = bridge_routes()
        check("a second subnet has a route of each family", len(before) == len(first) + 2)
        for family in ("-4", "-6"):
            ip(family, "route", "flush", "dev", "weave")
        wait_for("deleted routes are back as the kernel made them", WITHIN + 2,
                 lambda: bridge_routes() == before)
        check("the pod reaches its gateway", ping("p1", gateway(), 1) == 100)
        wait_for("the host is healthy", WITHIN + 2, healthy)
        weave("h1", "hide", "10.77.0.1/24")
        check("a restored route goes with its address", bridge_routes() == first,
              str(bridge_routes()))
        ip("route", "replace", "unreachable", "10.32.0.0/12")
        wait_for("an operator's route in its place stays, and is a problem", WITHIN + 2,
                 lambda: "does not route" in weave("h1", "status", "--check").stderr)


def our_tables():
    """The lab has one of its own, which weaver does not put back."""
    return [table for table in nft("list", "tables").splitlines() if table.endswith(" weft")]


def rules():
    before = our_tables()
    guarded = nft("list", "set", "bridge", "weft", "guarded")
    nft("flush", "ruleset")
    wait_for("rules: our tables are back after a flush", WITHIN,
             lambda: sorted(our_tables()) == sorted(before) != [])
    wait_for("rules: those against spoofing still name the pods", WITHIN,
             lambda: nft("list", "set", "bridge", "weft", "guarded", check_code=False) == guarded)
    nft("flush", "table", "ip", "weft")
    wait_for("rules: an emptied table is filled again", WITHIN,
             lambda: "masquerade" in nft("list", "table", "ip", "weft"))
    check("rules: the log says what was put back",
          "another program changed the table ip weft" in lab("log", "h1"))


def guards():
    """What the rules against spoofing let through, or None while there are none."""
    listed = nft("-j", "list", "table", "bridge", "weft", check_code=False)
    sets = [entry["set"] for entry in json.loads(listed or '{"nftables": []}')["nftables"]
            if "set" in entry]
    return {each["name"]: sorted(map(str, each.get("elem", []))) for each in sets
            if each["name"] != "dropped"}


def saved_rules():
    """Somebody loads what was saved before one container was restarted and another one came."""
    lab("pod", "add", "p3", "h1")
    with tempfile.NamedTemporaryFile("w") as file:
        file.write("flush ruleset\n" + nft("list", "ruleset"))
        file.flush()
        old = guards()
        lab("pod", "del", "p3")
        lab("pod", "add", "p3", "h1")
        lab("pod", "add", "p4", "h1")
        right = guards()
        check("saved rules: those of then are wrong now", old != right, str(right))
        nft("-f", file.name)
    wait_for("saved rules: each container has its own against spoofing again", WITHIN,
             lambda: guards() == right)
    for name in ("p3", "p4"):
        wait_for(f"saved rules: {name} reaches other hosts", 5,
                 lambda: pods_talk(name, "p2"))


# A query of IGMP version 2, after which bridges pass multicast to members only.
QUERY = """
import socket, struct
s = socket.socket(socket.AF_INET, socket.SOCK_RAW, 2)
s.setsockopt(socket.IPPROTO_IP, socket.IP_MULTICAST_TTL, 1)
s.setsockopt(socket.IPPROTO_IP, socket.IP_OPTIONS, bytes([0x94, 4, 0, 0]))
s.sendto(struct.pack("!BBH4s", 0x11, 10, 0xffff - (0x11 << 8 | 10), bytes(4)), ("224.0.0.1", 0))
"""
SEND = """
import socket, time
s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
s.setsockopt(socket.IPPROTO_IP, socket.IP_MULTICAST_TTL, 4)
for _ in range(40):
    s.sendto(b"x", ("239.7.7.7", 5007)); time.sleep(0.05)
"""
LISTEN = """
import socket
s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM); s.bind(("239.7.7.7", 5007))
s.setsockopt(socket.IPPROTO_IP, socket.IP_ADD_MEMBERSHIP,
             socket.inet_aton("239.7.7.7") + bytes(4))
print("ready", flush=True)
while s.recv(9): print("got", flush=True)
"""


def multicast():
    """A restart of weaver takes the overlay's port down, with what the bridge knew behind it."""
    with running("--hosts", "2"):
        pods = {name: state().pod(name)["netns"] for name in ("p1", "p2")}
        listener = subprocess.Popen(netns.command(pods["p2"], "python3", "-c", LISTEN),
                                    stdout=subprocess.PIPE, text=True)
        try:
            listener.stdout.readline()
            netns.sh(*netns.command(pods["p1"], "python3", "-c", QUERY))
            time.sleep(1.5)  # the querier counts once its first answers may have come
            lab("stop", "h1")
            lab("start", "h1")
            wait_for("multicast: the hosts are connected again", 15,
                     lambda: pods_talk("p1", "p2"))
            netns.sh(*netns.command(pods["p1"], "python3", "-c", SEND))
        finally:
            listener.kill()
        got = listener.communicate()[0].count("got")
        check("multicast: a member on another host gets all after a restart", got >= 35, str(got))


main(host_watch, routes, prefix_routes, multicast)
