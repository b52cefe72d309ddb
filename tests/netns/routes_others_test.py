#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Subnet routes beside other software: older versions, Weave, Docker, ufw, firewalld, WireGuard."""
import contextlib
import socket
import subprocess

import firewalls
import real_weave
import released
from access_lab import apply
from docker_engine import IMAGE, Docker
from firewalld import H1
from harness import check, lab, main, netns, pod_address, running, slow, state, status, wait_for
from route_lab import LAN, MACHINE, add, listed, make_lan, ns, reaches, route, seen_as, sh
import roots  # found by the path that harness has set


def across(what, start, has_routes=False):
    with running("--hosts", "3", "--topology", "line"):
        office = make_lan(2, 3)
        sh("h1", "ip route add default dev eth0")
        add("192.168.9.1/32", "via", "h1")
        lab("stop", "h2")
        start("h2")
        # A peer is listed without its nickname until its own record arrives.
        wait_for(f"{what}: the mesh is whole", 40,
                 lambda: "(h3)" in status("h1", "peers") and "(h1)" in status("h3", "peers"))
        wait_for(f"{what}: it is connected", 30, lambda: all(
            " established " in status(host, "connections") for host in ("h1", "h3")))
        done = route("add", LAN, "via", "h3")
        check(f"{what}: the command names it only if it has no routes",
              ("older Weft: h2" in done.stderr) != has_routes, done.stderr)
        reaches(f"{what}: the route crosses it", "p1", office, seconds=45)
        if has_routes:
            reaches(f"{what}: its own container uses the route", "p2", office)
        else:
            check(f"{what}: it is refused as a gateway",
                  route("add", LAN, "via", "h2").returncode == 1 and len(listed("h3")) == 2)


def released_weft():
    if not released.DIRECTORY:
        return print("SKIP: routes across a released version need WEFT_RELEASED")
    return across("a released Weft, on a state file with routes", released.start,
                  released.has_command("route"))


def weave_net():
    if not real_weave.PROGRAM:
        return print("SKIP: routes across Weave need WEFT_REAL_WEAVE")
    return across("Weave", real_weave.start)


@slow
def beside_firewalls():
    firewalls.repeat("routes")


@slow
def docker():
    with running("--hosts", "2"):
        host = Docker(state().host("h1"), state().settings.bin)
        host.write("/etc/resolv.conf", "nameserver 192.0.2.53\n")
        host.start("Docker starts")
        host.make_image()
        code, out, said = host.weave("setup", "docker")
        check("weave setup docker", code == 0, out + said)
        make_lan(2, 2)
        add(LAN, "via", "h2")
        host.restart("Docker restarts")
        done = host.run("docker", "run", "--rm", "--network", "weave", IMAGE, "ping", "-c1", "-W5",
                        MACHINE, check=False)
        check("Docker's container reaches the LAN", done[0] == 0, str(done[1:]))


@slow
def wireguard():
    """The steps of docs/wireguard.md, with wireguard-go at both ends."""
    program = f"{roots.debian('trixie', ('nebula', 'wireguard-go'))}/usr/bin/wireguard-go"
    with running("--hosts", "2", "--", "--dns"):
        laptop, directory = make_lan(5, 1), state().settings.folder
        server = lab("weave", "h1", "expose").split("/")[0].strip()
        keys = [netns.sh("wg", "genkey") for _ in range(2)]
        public = [netns.sh("wg", "pubkey", stdin=key).strip() for key in keys]
        ends = ((H1, "10.200.0.1/24", f"listen-port 51820 peer {public[1]} allowed-ips 10.200.0.2"),
                (laptop, "10.200.0.2/32", f"peer {public[0]} endpoint 192.168.5.1:51820 "
                                          "allowed-ips 10.32.0.0/12,10.200.0.0/24"))
        for (where, address, peer), key in zip(ends, keys):
            subprocess.run(netns.command(where, "unshare", "-m", "sh", "-ec", f"""
                mount -t tmpfs tmpfs /run; {program} wg0 >>{directory}/wg.log 2>&1 </dev/null
                wg set wg0 private-key /dev/stdin {peer}
                ip addr add {address} dev wg0; ip link set wg0 up"""),
                           input=key, text=True, check=True)
        netns.ip(laptop, "route add 10.32.0.0/12 dev wg0", "route add 10.200.0.0/24 dev wg0")
        add("10.200.0.0/24", "via", "h1", "--no-masquerade")
        reaches("the laptop reaches a container, under its own address", laptop,
                ns("p2"), pod_address("p2"), "10.200.0.2")
        reaches("a container reaches the laptop", "p2", laptop, "10.200.0.2")
        state().host("h2").http("PUT", f"/name/web/{pod_address('p2')}?fqdn=web.weave.local")
        apply("10.200.0.0/24 -> web tcp/80")
        wait_for("access rules admit it to one port", 15,
                 lambda: seen_as(laptop, ns("p2"), pod_address("p2"), 80))
        for target, port in (("p2", 81), ("p1", 80)):
            seen = None
            with contextlib.suppress(TimeoutError):
                seen = seen_as(laptop, ns(target), pod_address(target), port)
            check(f"and not to port {port} of {target}", seen is None)
        answer = netns.inside(laptop, lambda: ask_dns(server))
        check("it resolves the container's name", answer.endswith(
            bytes(map(int, pod_address("p2").split(".")))), answer.hex())


def ask_dns(server):
    with socket.socket(type=socket.SOCK_DGRAM) as client:
        client.settimeout(5)
        client.sendto(b"\0\1\1\0\0\1\0\0\0\0\0\0\3web\5weave\5local\0\0\1\0\1", (server, 53))
        return client.recv(512)


main(released_weft, weave_net, beside_firewalls, docker, wireguard)
