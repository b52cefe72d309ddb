#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Real daemons on links that work, but poorly, and on networks with a near and a distant way."""
import socket
import time

import released
from harness import (FULL_SIZE, PREFIX, Transfer, check, lab, main, metric, netns, ping,
                     pod_address, require, running, state, status, wait_for, weave)
from sites import sites
from two_networks import (add_cable, advertised, connect_publicly, connection, drop_at_switch,
                          has_condition, pods_talk, report, restart_both, uses)

FULL_MTU = 1410


def await_swift():
    require("the link uses swift", wait_for(
        "swift comes up", 20, lambda: connection("h1", "h2").get("name") == "swift"))


def _overload(bottleneck):
    with running("--hosts", "2", "--password", "x"):
        await_swift()
        lab("link", "h1", "rate=1mbit", bottleneck, "delay=20ms", "only=up")
        closed = metric("h1", "weave_connection_terminations_total")
        target, pod = (pod_address("p2"), 9), state().pod("p1")["netns"]
        with netns.inside(pod, lambda: socket.socket(type=socket.SOCK_DGRAM)) as sender:
            start = time.monotonic()
            for number in range(280 * (120 if FULL_SIZE else 30)):  # 3 Mbit/s
                sender.sendto(bytes(1316), target)
                time.sleep(max(0.0, start + number / 280 - time.monotonic()))
        link = connection("h1", "h2")
        arrived = metric("h2", 'weft_datagrams_total.direction="received"')
        check("the uplink was overloaded", number / 5 < arrived < number * 3 / 4, arrived)
        check("the link has its MTU", link.get("mtu") == FULL_MTU, link)
        check("the pod was never told a lower one",
              "mtu" not in netns.sh("ip", "-n", pod, "route", "get", target[0]))
        check("neither end has left swift",
              not any(metric(host, "weft_swift_paths_lost_total") for host in ("h1", "h2")))
        check("the connection has lasted",
              metric("h1", "weave_connection_terminations_total") == closed)


def overloaded_policer():
    _overload("policer=8kb")


def overloaded_queue():
    _overload("queue=20p")


def loss_that_heartbeats_miss():
    """A full queue can drop most of TCP's packets, while swift's heartbeats find a free place."""
    with running("--hosts", "2", "--password", "x"):
        await_swift()
        time.sleep(3)  # for the gossip of the start
        closed = metric("h1", "weave_connection_terminations_total")
        from_h1 = 'oifname "h2" meta l4proto tcp'
        drop_at_switch(f"{from_h1} ip length > 100 numgen inc mod 1000 < 10")
        state().host("h1").http("PUT", f"/name/c/{pod_address('p1')}?fqdn=db.weave.local")
        wait_for("gossip arrives although ten segments in a row are lost", 18,
                 lambda: "db" in status("h2", "dns").split())
        time.sleep(1)  # for the last acknowledgments
        drop_at_switch(f"{from_h1} ip length < 100 numgen inc mod 5 < 4")
        time.sleep(25)
        check("the connection has lasted although four keepalives in five are lost",
              metric("h1", "weave_connection_terminations_total") == closed)


def heavy_loss():
    with running("--hosts", "2", "--password", "x"):
        await_swift()
        lab("link", "h1", "delay=15ms", "loss=35%")
        wait_for("the status reports the loss", 70, lambda: has_condition("h1", "link-lossy"))
        check("the health check fails", weave("h1", "status", "--check").returncode != 0)
        link = connection("h1", "h2")
        check("the report has the loss and the round trip",
              link.get("lostPercent", 0) >= 15 and link.get("roundTripMs", 0) >= 30, link)
        check("so do the metrics",
              0.15 <= metric("h1", 'weft_link_loss_ratio.*nickname="h2"') < 1
              and 0.03 <= metric("h1", "weft_link_round_trip_seconds") < 3)
        lab("heal")
        wait_for("the report ends after the repair", 35,
                 lambda: not has_condition("h1", "link-lossy"))


def lost_batches():
    with running("--hosts", "2", "--password", "x"):
        await_swift()
        drop_at_switch("udp length > 1500")  # a veth hands a batch to the switch in one piece
        ping("p1", pod_address("p2"))
        wait_for("the link stops sending batches", 15,
                 lambda: connection("h1", "h2").get("noBatches"))
        transfer = Transfer("p1", "p2", 20_000_000)
        check("a transfer is fast", transfer.finish(20), transfer.text)


def dead_flow():
    with running("--hosts", "2", "--nat", "drop"):
        await_swift()
        if released.DIRECTORY and not released.can_change_paths():
            print("SKIP: WEFT_RELEASED names no release that answers a second port")
        elif released.DIRECTORY:  # only the end that dials needs to know
            lab("stop", "h2")
            released.start("h2")
            await_swift()
        drop_at_switch("udp sport 6783 udp dport 6783")
        wait_for("the path fails", 10, lambda: metric("h1", "weft_swift_paths_lost_total"))
        await_swift()
        check("pods talk over another source port", pods_talk())


def mtu_of_the_route():
    with running("--hosts", "2", "--password", "x", "--", "--mtu=8910"):
        await_swift()
        check("a link that is narrower than the bridge gets advice",
              has_condition("h1", "links-narrower-than-bridge"))
        add_cable(9000)
        weave("h2", "connect", "--replace", "172.20.0.1")
        lab("cut", "h1", "h2")
        wait_for("jumbo frames pass over a second interface", 70,
                 lambda: connection("h1", "h2").get("mtu") == 8910 and pods_talk("-Mdo", "-s8000"))
        check("the advice is gone", not has_condition("h1", "links-narrower-than-bridge"))


def private_second_interface():
    with running("--hosts", "2", "--password", "x"):
        connect_publicly()
        lab("heal")
        for when in ("at first", "after a restart"):
            wait_for(f"{when}, the connection moves to the private network", 60,
                     lambda: uses("10.99.0.1"))
            wait_for("other hosts would still learn the public addresses", 10,
                     lambda: advertised() == {"192.0.2.1", "192.0.2.2"}, advertised)
            restart_both()


def _private_network_drops(match):
    with running("--hosts", "2", "--password", "x"):
        connect_publicly()
        drop_at_switch(match)
        lab("heal")
        wait_for("the private network is tried and given up", 60, lambda: (
            "Returning to the public address" in lab("log", "h1") + lab("log", "h2")))
        wait_for("the hosts are back on swift", 10, lambda: uses("192.0.2.1"))
        check("they stay there", ping("p1", pod_address("p2"), 75) == 100)


def private_network_without_udp():
    _private_network_drops("meta l4proto udp")


def private_network_with_one_way_udp():
    for host in ("h1", "h2"):
        _private_network_drops(f'oifname "{host}" meta l4proto udp')


def private_network_loses_udp():
    with running("--hosts", "2", "--password", "x"):
        connect_publicly()
        lab("heal")
        wait_for("the connection moves to the private network", 60, lambda: uses("10.99.0.1"))
        for host in state().hosts():
            netns.sh(*netns.command(host.ns, *"iptables -A INPUT -s 192.0.2.0/24 -j DROP".split()))
        drop_at_switch("meta l4proto udp")
        wait_for("without the public path, it uses the TCP fallback", 60,
                 lambda: connection("h2", "h1").get("name") == "tcp" and pods_talk())
        time.sleep(12)  # for the dials that are under way
        check("the status stays healthy", "Degraded" not in status("h1") + status("h2"))
        for host in state().hosts():
            netns.sh(*netns.command(host.ns, "iptables", "-F", "INPUT"))
        wait_for("it returns to swift on the public path", 60,
                 lambda: pods_talk() and uses("192.0.2.1"))


def rate_limited_port():
    """The hub has the rules of `ufw limit`, and cannot dial the host behind NAT."""
    with running("--hosts", "2", "--nat", "drop", "--password", "x"):
        new = "iptables -A INPUT -p tcp --dport 6783 -m conntrack --ctstate NEW -m recent"
        for rule in ("--set", "--update --seconds 30 --hitcount 6 -j REJECT"):
            netns.sh(*netns.command(state().host("h2").ns, *f"{new} {rule}".split()))
        lab("stop", "h2")
        for text in ("nothing listens", "refused by a firewall"):
            wait_for(f"the status says: {text}", 40, lambda said=text: said in status("h1"))
        lab("start", "h2")
        wait_for("traffic returns", 45, pods_talk)


def narrow_private_network():
    with running("--hosts", "3", "--password", "x"):
        add_cable(1450)
        weave("h2", "connect", "172.20.0.1")
        lab("cut", "h1", "h2")
        wait_for("one narrow private link gets advice, although another is wide", 70,
                 lambda: has_condition("h1", "links-narrower-than-bridge"))
        check("the other link has its MTU", connection("h1", "h3").get("mtu") == FULL_MTU)


def join_without_private_udp():
    with sites("site public h1 h2", init=None) as mesh:
        add_cable(1500, "192.0.2.1", "192.0.2.2")
        drop_at_switch("ip daddr 10.99.0.1 meta l4proto udp")
        mesh["h1"].sign("init")
        token = mesh.token("--address", "192.0.2.1")
        done = mesh["h2"].checked("weave", "join", token, accepted=(0, 1))
        check("join waits until the link is public again", done.returncode == 0, done.stderr)


def one_subnet_behind_two_nats():
    with running("--hosts", "3", "--nat", "drop,drop"):
        # h2 moves into h1's subnet, and keeps its own router and public address.
        first, second, host = f"{PREFIX}r1", f"{PREFIX}r2", state().host("h2").ns
        netns.ip(first, f"link add lan up master br0 type veth peer name lan netns {second}")
        netns.ip(second, "link set lan up master br0", "addr add 192.168.1.254/24 dev br0")
        netns.sh(*netns.command(second, "nft", "add rule ip nat post oifname out masquerade"))
        netns.ip(host, "addr flush dev eth0", "addr add 192.168.1.3/24 dev eth0",
                 "route add default via 192.168.1.254")
        wait_for("the neighbors connect over their private addresses", 60,
                 lambda: connection("h1", "h2").get("address") == "192.168.1.3")
        for step in (("stop", "h3"), ("stop", "h1"), ("start", "h1")):
            lab(*step)
        wait_for("they find each other again without the hub", 20, pods_talk)


def _nearest_relay(*security):
    def relay(host):
        routes = {route["Dest"]: route["Via"] for route in report(host)["Router"]["UnicastRoutes"]}
        return names.get(routes.get(peers["h2" if host == "h1" else "h1"]))

    with running("--hosts", "4", *security):
        peers = {host.name: report(host.name)["Router"]["Name"] for host in state().hosts()}
        names = {peer: name for name, peer in peers.items()}
        distant, near = sorted(("h3", "h4"), key=peers.get)
        lab("stop", distant)
        lab("link", distant, "delay=100ms")
        lab("cut", "h1", "h2")
        lab("start", distant)
        wait_for("both relays are connected, and the hosts are not", 40, lambda: all(
            connection(one, distant) and not connection(one, other)
            for one, other in (("h1", "h2"), ("h2", "h1"))))
        time.sleep(3)  # for the routes
        wait_for("both use the near relay, although its name is higher", 15,
                 lambda: relay("h1") == relay("h2") == near, lambda: status("h1", "paths"))
        for pod in ("p1", "p2"):
            netns.ip(state().pod(pod)["netns"], "neigh flush all")
        wait_for("ARP and traffic pass", 15, pods_talk)
        output = lab("exec", "p1", "ping", "-c10", "-i0.2", pod_address("p2"))
        fastest = float(output.rpartition("= ")[2].split("/")[0])
        check("neither direction takes the distant way", fastest < 200, f"{fastest} ms")


def nearest_relay():
    _nearest_relay("--password", "x")


def nearest_relay_in_the_kernel():
    _nearest_relay("--no-password")


if __name__ == "__main__":
    main(overloaded_policer, overloaded_queue, heavy_loss, lost_batches, dead_flow,
         mtu_of_the_route, private_second_interface, one_subnet_behind_two_nats, nearest_relay,
         nearest_relay_in_the_kernel, private_network_without_udp, private_network_with_one_way_udp,
         narrow_private_network, join_without_private_udp, rate_limited_port,
         private_network_loses_udp, loss_that_heartbeats_miss)
