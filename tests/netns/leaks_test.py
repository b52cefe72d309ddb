#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A container's unicast traffic does not appear on a third host."""
import contextlib
import os
import socket
import time
from unittest import mock

from access_lab import apply, both
from harness import check, lab, main, netns, pod_address, running, state, wait_for
from route_lab import SERVER, ns, seen_as, sh, use_exit_host

ETH_P_ALL, EXPERIMENTAL = 3, b"\x88\xb5"
MARK = b"weft-private:"


@contextlib.contextmanager
def packet_socket(where, device):
    with netns.inside(ns(where), lambda: socket.socket(socket.AF_PACKET, socket.SOCK_RAW)) as made:
        made.bind((device, ETH_P_ALL))
        made.setblocking(False)
        yield made


def labels_at(capture):
    """What follows MARK in the frames since the last call."""
    labels = set()
    with contextlib.suppress(BlockingIOError):
        while True:
            labels.add(capture.recv(2048).partition(MARK)[2].decode())
    return labels - {""}


def send_udp(address, label):
    family = socket.AF_INET6 if ":" in address else socket.AF_INET
    with netns.inside(ns("p1"), lambda: socket.socket(family, socket.SOCK_DGRAM)) as sender:
        sender.sendto(MARK + label.encode(), (address, 9))


def add_silent_interface(number, address):
    """It is inside p3, so h3's weaver does not know it, and only the container can answer."""
    mac, device = f"02:00:00:00:77:{number:02}", f"inner{number}"
    sh("p3", f"ip link add {device} link eth0 address {mac} type macvlan"
             f" && ip link set {device} addrgenmode none up"
             f" && ip addr add {address} dev {device} {'nodad' * (':' in address)}")
    sh("p1", f"ip route add {address} dev eth0 && ip neigh add {address} lladdr {mac} dev eth0")


@mock.patch.dict(os.environ, WEFT_LAB_CNI='{"antiSpoofing": false}')
def unknown_mac():
    with running("--hosts", "3", "--topology", "line", "--password", "x",
                 "--", "--ipalloc-range6=fd10:32::/64"):
        of_relay = state().host("h2").http("POST", "/ip/unused")[1].split("/")[0]
        addresses = {"in the relay's share": of_relay, "IPv6": both(of_relay)[1],
                     "outside IPAM": "192.168.77.3"}
        sh("p3", "sysctl -qw net.ipv6.conf.eth0.disable_ipv6=1 && nft 'add table inet quiet;"
                 " add chain inet quiet in { type filter hook input priority 0; };"
                 " add rule inet quiet in udp dport 9 drop'")
        for number, address in enumerate(addresses.values()):
            add_silent_interface(number, address)
        with packet_socket("p1", "eth0") as sender, packet_socket("p3", "eth0") as receiver, \
                packet_socket("h2", "vethwe-tap") as relay:
            tail = sender.getsockname()[4] + EXPERIMENTAL + MARK
            arrived, leaked = set(), set()

            def all_arrive():
                for label, address in addresses.items():
                    send_udp(address, label)
                sender.send(receiver.getsockname()[4] + tail + b"not IP")
                sender.send(bytes.fromhex("0200000077ff") + tail + b"absent")
                sender.send(b"\xff" * 6 + tail + b"broadcast")
                time.sleep(0.1)
                arrived.update(labels_at(receiver))
                leaked.update(labels_at(relay))
                return arrived >= {*addresses, "not IP"}

            for host in ("h3", "h1"):
                lab("stop", host)
                lab("start", host)
            wait_for("after restarts, frames reach a silent container", 20, all_arrive,
                     lambda: str(arrived))
            check("the relay reads only broadcasts", leaked == {"broadcast"}, str(leaked))


def reported_address():
    private = "172.20.0.9"
    with running("--hosts", "3", "--", "--dns"):
        internet = use_exit_host()
        for address in (SERVER, private):
            lab("weave", "h3", "expose", f"{address}/30")
        apply("*@h1 -> 0.0.0.0/0\n*@h1 -> *@h3")
        wait_for("h1 has the report of h3", 15,
                 lambda: seen_as(ns("p1"), ns("p3"), pod_address("p3")))
        with packet_socket("h3", "vethwe-tap") as third, packet_socket(internet, "br0") as outside:
            for address in (private, SERVER):
                send_udp(address, address)
            wait_for("a packet for the internet still leaves by the exit host", 5,
                     lambda: SERVER in labels_at(outside))
            diverted = labels_at(third)
            check("h3 gets no packet for addresses that it reports", not diverted, str(diverted))
        wait_for("the internet's replies arrive", 5, lambda: seen_as(ns("p1"), internet, SERVER))


main(unknown_mac, reported_address)
