#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A container that moves to another host with its MAC address, and sends nothing, as Docker's do.
Every pod has talked to it, so all hosts and their bridges have learned the old place. Also a
virtual router's MAC address, which moves between containers that stay."""
import json
import re
import select
import socket
import time

from harness import (PREFIX, check, main, netns, ping, pod_address, running, state, status,
                     wait_for, weave)
from mac_lab import ADDRESS, MAC, VIRTUAL_ADDRESS, silent_container, virtual_router
from netlab import duplicate
from netlab import pod as cni
from netlab.lab import Settings

PODS = ("p1", "p2", "p3")
NESTED_MAC = "02:00:00:00:00:96"


def reached(pod, address=ADDRESS):
    return ping(pod, address, 1, options=("-W", "0.3")) == 100


def reached_by_all():
    return all(reached(pod) for pod in PODS)


def is_healthy(host):
    return weave(host, "status", "--check").returncode == 0


def moves(overlay, *options):
    with running("--hosts", "3", *options):
        wait_for(f"all links use {overlay}", 20, lambda: all(
            status(host, "connections").count(f" {overlay} ") == 2 for host in ("h1", "h2", "h3")))
        for host in ("h1", "h2", "h1"):
            with silent_container(host):
                wait_for(f"{overlay}: all pods reach the container on {host}", 5, reached_by_all)
                check(f"{overlay}: a move is no problem", is_healthy(host))
        with silent_container("h1"):
            wait_for(f"{overlay}: all pods reach it after a restart there", 5, reached_by_all)
            with silent_container("h2"):
                wait_for(f"{overlay}: a duplicate on another host is a problem", 25,
                         lambda: re.search(rf"{MAC} is also in use on another host, \S+\(h1\)",
                                           weave("h2", "status", "--check").stderr))
            wait_for(f"{overlay}: all pods reach the original after that has gone", 15,
                     reached_by_all)
            wait_for(f"{overlay}: all hosts are healthy again", 30,
                     lambda: is_healthy("h1") and is_healthy("h2"))
        fail_over(overlay)
        move_nested(overlay)


def fail_over(overlay):
    with virtual_router("h1") as first, virtual_router("h2") as second:
        for host, set_active in (("h1", first), ("h2", second), ("h1", first)):
            set_active(True)
            wait_for(f"{overlay}: all pods reach the virtual router on {host}", 3,
                     lambda: all(reached(pod, VIRTUAL_ADDRESS) for pod in PODS))
            set_active(False)


def move_nested(overlay):
    """Unlike a VRRP address, this one looks like a loop on the new host."""
    with virtual_router("h1", NESTED_MAC) as first, virtual_router("h2", NESTED_MAC) as second:
        for host, set_active in (("h1", first), ("h2", second), ("h1", first)):
            set_active(True)
            wait_for(f"{overlay}: all pods reach a nested container on {host}", 5,
                     lambda: all(reached(pod, VIRTUAL_ADDRESS) for pod in PODS))
            check(f"{overlay}: that move is no problem", is_healthy(host))
            set_active(False)


def swift():
    moves("swift", "--password", "x")


def sleeve():
    moves("sleeve", "--password", "x", "--", "--overlays=sleeve")


def fastdp():
    moves("fastdp", "--no-password")


def anti_spoofing():
    with running("--hosts", "3", "--password", "x"):
        wait_for("pods talk", 10, lambda: reached("p3", pod_address("p1")))
        victim = duplicate.mac_in(state().pod("p1")["netns"])
        netns.ip(state().pod("p2")["netns"], "link set eth0 down",
                 f"link set eth0 address {victim}")
        time.sleep(1)
        netns.ip(state().pod("p2")["netns"], "link set eth0 up")
        check("a pod that takes another's MAC address does not get its traffic",
              ping("p3", pod_address("p1"), 20) == 100)


def mac_set_after_attach():
    """The CNI plugin `tuning` sets it like this. Without IPv6, the container then sends nothing."""
    config = json.dumps({**json.loads(cni.CONFIG), "antiSpoofing": False})
    with running("--hosts", "3", "--password", "x"):
        wait_for("pods talk", 10, lambda: reached("p3", pod_address("p1")))
        for number, host in enumerate(("h1", "h2", "h1", "h2")):
            ns, container = f"{PREFIX}tuned{number}", cni.container_id("tuned")
            netns.add(ns)
            try:
                netns.sysctl(ns, net__ipv6__conf__default__disable_ipv6=1)
                cni.call(state().host(host), Settings().bin, "ADD", container, ns, config=config)
                netns.ip(ns, f"link set eth0 address {MAC}", f"addr add {ADDRESS}/12 dev eth0")
                wait_for(f"A pod reaches the container on {host}.", 3, lambda: reached("p3"))
                time.sleep(1)
                cni.call(state().host(host), Settings().bin, "DEL", container, ns, config=config)
            finally:
                netns.delete(ns)


def is_announced_after_leaving(lifetime):
    def listen():
        return socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(3))  # ETH_P_ALL

    with silent_container("h1"):
        time.sleep(lifetime)
    with netns.inside(state().host("h1").ns, listen) as capture:
        time.sleep(1)
        while select.select([capture], [], [], 0)[0]:
            if capture.recv(14)[6:12].hex(":") == MAC:
                return True
    return False


def short_lived():
    with running("--hosts", "2", "--password", "x"):
        late = sum(map(is_announced_after_leaving, (0.1, 0.35) * 4))
        # An announcement can coincide with the removal.
        check("a container that has left is not announced", late <= 1, f"{late} of 8 were")


main(swift, sleeve, fastdp, anti_spoofing, mac_set_after_attach, short_lived)
