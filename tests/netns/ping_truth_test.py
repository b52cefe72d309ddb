#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Faults that `weave ping --from` could easily take for a working path, or for another fault."""
from diagnosis_lab import PORT, chain, changed, locates, mesh, rule, works
from harness import check, main, weave
from route_lab import ns, sh

SERVICE = "10.96.0.7"


def outside_mtu():
    with mesh() as at:
        out, server = f"{at['out']}:{PORT}", at["outside"]
        with chain(server, "ip", "prerouting", "meta l4proto icmp drop"):
            check("A server that answers no ping is tested with a padded SYN.",
                  "bytes" in works("no ping", out)["steps"][-1]["text"])
            hole = "INPUT -m length --length 1300:9000 -j DROP"
            locates("An MTU black hole", out, "outside@h1", "small packets pass",
                    rule(server, hole))
            with rule(server, hole), rule(server, "OUTPUT -t mangle -p tcp --tcp-flags SYN SYN "
                                                  "-j TCPMSS --set-mss 1200"):
                works("a small MTU with a clamped MSS", out)
            with rule(server, "INPUT -m length --length 100:9000 -j DROP"):
                done = weave("h1", "ping", "--from", ns("p1"), out)
                check("If it drops padded SYNs too, the step is skipped with a warning.",
                      done.returncode == 0 and "size      skipped" in done.stdout
                      and "warning" in done.stdout, done.stdout)


def dropped_backend():
    with mesh() as at:
        # The first request of a connection goes to either backend, and so does each repetition.
        balance = (f"dnat to numgen inc mod 3 map {{ 0 : {at['near']}, 1 : {at['far']}, "
                   f"2 : {at['far']} }}")
        with changed("h1", "nft 'table ip balance { chain in { type nat hook prerouting priority "
                     f"-100; ip daddr {SERVICE} {balance}; }}; }}'", "nft delete table ip balance"):
            works("two backends", f"{SERVICE}:{PORT}")
            locates("A backend whose requests this host drops", f"{SERVICE}:{PORT}", "host@h1",
                    f"another backend.* drops the request to {at['near']}",
                    chain("h1", "ip", "forward", f"ip daddr {at['near']} drop"))


def causes():
    with mesh() as at:
        locates("A rule on a wrong route", f"{at['out']}:{PORT}", "host@h1", "routed to other0",
                changed("h1", f"ip link add other0 up type bridge; ip route add {at['out']} dev "
                        "other0", "ip link del other0"),
                rule("h1", "FORWARD -o other0 -j DROP"))
        mac = sh("p1", "ip -br link show eth0").split()[2]
        sh("h1", f"ip link add twin up master weave type veth peer name eth1 address {mac} netns "
                 f"{ns('near')}; bridge fdb replace {mac} dev twin master static sticky")
        sh("near", "ip link set eth1 up")
        done = weave("h2", "ping", "--from", ns("p2"), at["own"])
        check("A duplicate MAC address is named.",
              f"both have the MAC address {mac}" in done.stdout,
              done.stdout)


main(outside_mtu, dropped_backend, causes)
