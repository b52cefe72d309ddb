#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A mesh gets IPv6 host by host, and gives it up again, while IPv4 goes on. The third host never
learns of it: it runs a released weaver (WEFT_RELEASED), or Weave's (WEFT_REAL_WEAVE)."""
import concurrent.futures
import itertools
import os
import tempfile

import real_weave
import released
from harness import (check, empty_lab, in_pod, lab, main, netns, ping, pod_address, send_datagrams,
                     state, status, wait_for)

RANGE6 = "--ipalloc-range6=fd10:32::/64"
HOSTS = ("h1", "h2", "h3")
PATIENCE = 40  # seconds; Weave gossips every 30
DATAGRAMS = 50


def pod_of(host):
    return f"p{host[1:]}"


def settled():
    return (all(status(host, "connections").count("established") == 2 for host in HOSTS)
            and all(ping(pod_of(one), pod_address(pod_of(other)), 1) == 100
                    for one, other in itertools.permutations(HOSTS, 2)))


def change(host, *flags):
    """The pods of `host` pause while its weaver restarts, as they do at any restart."""
    step = f"{host} {'gets' if flags else 'gives up'} IPv6"
    one, other = (pod_of(name) for name in HOSTS if name != host)
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        meanwhile = pool.submit(ping, one, pod_address(other), 300, 0.01)
        lab("stop", host)
        lab("start", host, "--", *flags)
        check(f"{step}: the others lose nothing meanwhile", meanwhile.result() == 100)
    wait_for(f"{step}: all three know each other", PATIENCE, settled)
    arrived = [send_datagrams(pod_of(source), pod_of(target), b"four", DATAGRAMS)
               for source, target in itertools.permutations(HOSTS, 2)]
    check(f"{step}: no datagram of IPv4 is lost", set(arrived) == {DATAGRAMS}, str(arrived))


def address6(pod):
    return netns.sh(*in_pod(pod, "ip", "-6", "-br", "addr", "show", "eth0", "scope", "global")
                    ).split()[2].split("/")[0]


def there_and_back(start_third, offload="on"):
    with empty_lab():
        state().prepare(3, "x", "full", [])
        start_third()
        for host in HOSTS[:2]:
            state().start_host(host)
        for host in HOSTS:
            lab("pod", "add", pod_of(host), host)
        netns.sh(*in_pod("p3", "ethtool", "-K", "eth0", "tx", offload))
        wait_for("a mesh with IPv4", PATIENCE, settled)
        for host in HOSTS[:2]:
            change(host, RANGE6)
            lab("pod", "add", f"new-{host}", host)
        wait_for("new pods have IPv6", PATIENCE, lambda: ping("new-h1", address6("new-h2")) == 100)
        wait_for("and reach the third host's by IPv4", PATIENCE,
                 lambda: ping("new-h1", pod_address("p3")) == 100)
        for host in HOSTS[:2]:
            change(host)


def beside_a_release():
    if not released.has("weaver"):
        print("SKIP: to IPv6 and back beside a release: WEFT_RELEASED names none")
        return
    with tempfile.TemporaryDirectory() as directory:
        os.environ["WEFT_LAB_WEAVER_h3"] = released.program("weaver", directory)
        try:
            there_and_back(lambda: state().start_host("h3"))
        finally:
            del os.environ["WEFT_LAB_WEAVER_h3"]


def beside_weave():
    if not real_weave.PROGRAM:
        print("SKIP: to IPv6 and back beside Weave: WEFT_REAL_WEAVE names no weaver of Weave's")
        return
    # Its capture takes frames as they are, so its own plugin has pods compute their checksums.
    there_and_back(lambda: real_weave.start("h3", []), offload="off")


if __name__ == "__main__":
    main(beside_a_release, beside_weave)
