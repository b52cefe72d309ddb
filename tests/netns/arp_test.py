#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""ARP requests and neighbor solicitations go only to the host that owns their target, and an
address that is in use elsewhere is still found quickly. The hosts form a line, so that h3 is behind
a relay, and a flood would reach h2 and h4."""
import contextlib
import ipaddress
import socket
import time

from harness import check, lab, main, metric, netns, pod_address, require, running, state

from benchmark.scale.phases import REPEAT_SECONDS
from benchmark.scale.probes import packet_socket, ping_ms

ALL_ETHERTYPES = 3
HOSTS = range(1, 5)
# Linux would repeat its request after a second.
FOUND_WITHIN_MS = 700


def namespace(number):
    return state().pod(f"p{number}")["netns"]


def in_ipv6(address):
    return str(ipaddress.ip_address("fd10:32::") + int(ipaddress.ip_address(address)))


def asks_for(frame, target):
    if len(target) == 4:
        return frame[12:14] == b"\x08\x06" and frame[21] == 1 and frame[38:42] == target
    return frame[12:14] == b"\x86\xdd" and frame[54:55] == b"\x87" and frame[62:78] == target


@contextlib.contextmanager
def hosts_asked_for(address):
    """After the block, the set holds the other hosts whose bridges got a request for it."""
    asked = set()
    target = ipaddress.ip_address(address).packed
    taps = {number: packet_socket(state().host(f"h{number}").ns, ALL_ETHERTYPES, "vethwe-tap")
            for number in HOSTS[1:]}
    yield asked
    time.sleep(0.3)
    for number, tap in taps.items():
        with tap, contextlib.suppress(BlockingIOError):
            while True:
                if asks_for(tap.recv(200, socket.MSG_DONTWAIT), target):
                    asked.add(number)


def reaches(address):
    return "1 received" in lab("exec", "p1", "ping", "-c", "1", "-W", "2", address, fails=True)


def counted(delivery):
    return metric("h1", f'weft_address_requests_total{{delivery="{delivery}"}}')


def resolve(address):
    """Returns the hosts that got the request. On a loaded machine a reply can take long enough to
    cause a flood, so such an attempt is made again."""
    for _ in range(4):
        netns.ip(namespace(1), "neigh flush all")
        before = counted("fallback")
        with hosts_asked_for(address) as asked:
            require(f"{address} is reached", reaches(address))
        if counted("fallback") == before:
            break
        time.sleep(REPEAT_SECONDS)
    return asked


def owner_alone():
    for address, hosts in ((pod_address("p2"), {2}), (pod_address("p3"), {3}),
                           (in_ipv6(pod_address("p3")), {3}), (pod_address("local"), set())):
        asked = resolve(address)
        check(f"the request for {address} reaches only the hosts {sorted(hosts)}", asked == hosts,
              f"{sorted(asked)}")
    check("the requests are counted", counted("owner") >= 4)


def outside_its_share():
    for owner in (1, 2):
        address = str(ipaddress.ip_address(pod_address(f"p{owner}")) + 100)
        netns.ip(state().host("h4").ns, f"addr add {address}/12 dev weave")
        with hosts_asked_for(address) as asked:
            ms = ping_ms(namespace(1), address)
        require("a flood reaches every host", asked == set(HOSTS[1:]))
        check(f"an address of h{owner}'s share on h4 is found before the request is repeated",
              ms is not None and ms < FOUND_WITHIN_MS, f"{ms} ms")
    check("the floods are counted", counted("fallback") >= 2)


def requests():
    with running("--hosts", str(len(HOSTS)), "--password", "x", "--topology", "line",
                 "--", "--ipalloc-range6=fd10:32::/64"):
        lab("pod", "add", "local", "h1")
        owner_alone()
        outside_its_share()


main(requests)
