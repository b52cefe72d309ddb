# SPDX-License-Identifier: Apache-2.0
"""Finds what containers leave behind on a host: links, addresses, rules, files, descriptors."""
import json
import os
import time

from harness import active, check, netns, status


def descriptors(pid):
    """How many stay open: the lowest of several counts, since the daemon's periodic checks and
    the connection of a request that has just ended hold some for a moment."""
    counts = []
    for _ in range(10):
        counts.append(len(os.listdir(f"/proc/{pid}/fd")))
        time.sleep(0.02)
    return min(counts)


class Traces:
    """All that a container may leave on a host."""

    def __init__(self, host):
        self.links = sorted(link["ifname"] for link in json.loads(
            netns.sh("ip", "-n", host.ns, "-j", "link", "show")))
        self.held = active(status(host.name, "ipam"))
        rules = netns.sh(*netns.command(host.ns, "nft", "-j", "list", "table", "bridge", "weft"),
                         check=False)
        sets = [e["set"] for e in json.loads(rules or '{"nftables": []}')["nftables"] if "set" in e]
        self.elements = sum(len(s.get("elem", [])) for s in sets)
        self.rules = rules.count('"rule"')
        self.files = sorted(os.path.join(directory, name) for directory, _, names in
                            os.walk(f"{host.folder}/cni") for name in names
                            if name != "pending.lock")  # which stays
        self.descriptors = descriptors(host.record["weaver"])

    def differences(self, later):
        found = {name: (value, getattr(later, name)) for name, value in vars(self).items()
                 if value != getattr(later, name)}
        if later.descriptors < self.descriptors:
            del found["descriptors"]  # one that the daemon needed only while starting
        return found


def settle(host, before, statement):
    """Idle connections to the daemon close within seconds."""
    end = time.monotonic() + 10
    left = before.differences(Traces(host))
    while left and time.monotonic() < end:
        time.sleep(0.2)
        left = before.differences(Traces(host))
    check(statement, not left, str(left or ""))
