#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Names and IPv6 in one mesh with Weave, which is the host in the middle. Needs the real Weave's
weaver (2.8), which WEFT_REAL_WEAVE names."""
import ipaddress
import json
import re
import subprocess

import real_weave
from harness import (check, empty_lab, lab, main, netns, ping, pod_address, resident_mb, state,
                     status, wait_for)

RANGE6 = "--ipalloc-range6=fd10:32::/64"
PATIENCE = 40  # seconds; Weave gossips every 30


def spelt(number):
    return str(ipaddress.ip_address("fd10:32::") + int(ipaddress.ip_address(number)))


def living(host):
    """(name, address) of all that live."""
    text = subprocess.run(netns.command(state().host(host).ns, "curl", "-s", "-H",
                                        "Accept: application/json", "http://127.0.0.1:6784/name"),
                          capture_output=True, text=True, check=True).stdout
    return {(entry["Hostname"].lower(), entry["Addr"]) for entry in json.loads(text) or []
            if entry["Tombstone"] == 0}


def name(host, method, address, text):
    state().host(host).http(method, f"/name/c-{host}/{address}?fqdn={text}.weave.local")


def names_through_weave():
    if not real_weave.PROGRAM:
        print("SKIP: names beside Weave: WEFT_REAL_WEAVE names no weaver of Weave's")
        return
    with empty_lab():
        state().prepare(3, "x", "line", [RANGE6])
        real_weave.start("h2", [], names=True)
        for host in ("h1", "h3"):
            state().start_host(host)
        wait_for("Weave joins", PATIENCE,
                 lambda: len(re.findall("established", status("h2", "connections"))) == 2)
        pid, before = state().host("h2").record["weaver"], resident_mb("h2")
        for pod_name, host in (("p1", "h1"), ("p3", "h3")):
            lab("pod", "add", pod_name, host)
        wait_for("pods reach each other by IPv6 through it", PATIENCE,
                 lambda: ping("p1", spelt(pod_address("p3"))) == 100)

        name("h2", "PUT", "10.32.9.2", "Theirs")
        for address in ("10.32.9.1", spelt("10.32.9.1")):
            name("h1", "PUT", address, "Ours")
        name("h1", "PUT", "10.32.9.1", "ours")
        both = {("theirs.weave.local.", "10.32.9.2"), ("ours.weave.local.", "10.32.9.1")}
        wait_for("names travel both ways, and through it", PATIENCE,
                 lambda: living("h2") == living("h3") == both and both < living("h1"))
        for number in range(500):
            name("h1", "PUT", "10.32.9.3", f"many{number}")
        wait_for("many do, too", PATIENCE, lambda: len(living("h3")) == 502)
        state().host("h1").http("DELETE", "/name/c-h1")
        name("h2", "DELETE", "10.32.9.2", "Theirs")
        wait_for("and end everywhere", PATIENCE,
                 lambda: not any(living(host) for host in ("h1", "h2", "h3")))
        grown = resident_mb("h2") - before
        check("Weave runs on, and has not grown", netns.alive(pid) and grown < 20,
              f"{grown:.1f} MB")


if __name__ == "__main__":
    main(names_through_weave)
