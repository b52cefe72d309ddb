# SPDX-License-Identifier: Apache-2.0
"""Deliberate breakages of the product, each of which the judge must catch. They are shell wrappers
around the programs, so they need no build."""
import dataclasses
import os
import shlex

from . import deployment
from .deployment import Line
from .findings import Violation
from .network import PRIVATE_DEVICE, PRIVATE_NETWORK, PUBLIC_NETWORK, SERVER
from .prober import FIRST_FIXED_PORT
from .selection import BROADCAST_PORT, BURST_PORT, OTHER_PORT
from .steady_sender import DISCARD_PORT

_MESH = """site public h1 h2
lan 1 h1
init h1
join h2 h1
"""
_CONTAINERS = """container c1 web h1 cni
container c2 db h2 cni
container c3 cache h2 cni
"""
# Each passes with the real programs.
DEPLOYMENTS = {
    "plain": f"{_MESH}{_CONTAINERS}wait 3\nremove c3\nwait 10",
    "rules": f"{_MESH}rules enforce * -> *\n{_CONTAINERS}wait 11\nrules enforce web -> db\nwait 8",
    "names": f"{_MESH}{_CONTAINERS}container c4 db h1 cni\n"
             "rules enforce web -> db ; name db @h2\nwait 12",
    "routes": f"{_MESH}{_CONTAINERS}route 192.168.1.0/24 h1\nexit h1 for h2\nwait 12",
    "fault": f"{_MESH}{_CONTAINERS}wait 1\nkill h2\nwait 16",
    "dead-route": f"{_MESH}route 192.168.1.0/24 h1\nunplug h1 1\nwait 24",
    "bystander": f"site public h3\n{_MESH}join h3 h1\n{_CONTAINERS}",
    "isolation": f"{_MESH}{_CONTAINERS}dead-uplink h2\nrestart h2",
    "lease": f"{_MESH}visitor h1 partitioned",
    "cancel": f"{_MESH}cancel h1",
    "stranger": f"site public h3\nstranger h3\n{_MESH}join h3 h1\n{_CONTAINERS}wait 6",
    "private": "site public h1 h2\npublic-addresses\nprivate h1 h2\ninit h1\njoin h2 h1\n"
               "dead-private h2\nwait 8",
    "overload": f"site public h3\nlink h3 rate=10mbit\n{_MESH}join h3 h1\n"
                "overload h3 h1 rate=2mbit",
}


@dataclasses.dataclass(frozen=True)
class Breakage:
    name: str
    invariant: str  # that must fail
    deployment: str
    program: str
    script: str  # runs before the program, which is $real

    def lines(self) -> list[Line]:
        return deployment.parse(DEPLOYMENTS[self.deployment])

    def is_caught_by(self, violation: Violation) -> bool:
        return violation.invariant == self.invariant

    def install(self, programs: str, directory: str) -> str:
        """Returns a directory of programs, of which one is broken."""
        broken = f"{directory}/{self.name}"
        os.makedirs(broken)
        for name in {*os.listdir(programs)} - {self.program}:
            os.symlink(f"{programs}/{name}", f"{broken}/{name}")
        with open(f"{broken}/{self.program}", "w", encoding="utf-8") as file:
            file.write(f"#!/bin/sh\nreal={shlex.quote(f'{programs}/{self.program}')}\n"
                       f'{self.script}\nexec "$real" "$@"\n')
        os.chmod(file.name, 0o755)
        return broken


def _drop(match: str) -> str:
    return ("nft 'table bridge broken { chain c { type filter hook prerouting priority -400; "
            f"{match} drop; }}; }}'")


def _on(command: str, script: str) -> str:
    return f'case "$*" in "{command}"*) {script};; esac'


def _after(command: str, script: str) -> str:
    return _on(command, f'"$real" "$@"; status=$?; {script}; exit $status')


BREAKAGES = (
    Breakage("no-tcp", "reach", "plain", "weaver", _drop("meta l4proto tcp")),
    Breakage("no-large-frames", "reach", "plain", "weaver", _drop("meta length > 200")),
    Breakage("no-dns", "dns", "plain", "weaver", _drop("udp dport 53")),
    Breakage("dead-name-stays", "dns", "plain", "weave-net",
             '[ "$CNI_COMMAND" != DEL ] || weave dns-add 192.0.2.200 -h cache >&2'),
    Breakage("no-encryption", "plaintext", "plain", "weaver",
             'set -- "$@" --trusted-subnets=10.99.0.0/24'),
    Breakage("no-anti-spoofing", "deny", "plain", "weave-net",
             """sed 's/^{/{"antiSpoofing": false, /' | "$real"; exit"""),
    Breakage("one-address-twice", "addresses", "plain", "weave-net",
             '"$real" && nsenter --net="$CNI_NETNS" ip addr add 10.32.9.9/16 dev eth0; exit'),
    Breakage("broadcasts-multiply", "storm", "plain", "weave-net",
             '"$real" && nsenter --net="$CNI_NETNS" nft "table ip broken { chain c { type filter '
             f'hook output priority 0; udp dport {BROADCAST_PORT} '
             + "dup to 255.255.255.255 device eth0 " * 2 + '; }; }"; exit'),
    # Not every kernel has netem, so this gives one datagram the number of a later one.
    Breakage("bursts-are-reordered", "order", "plain", "weaver",
             "nft 'table bridge broken { chain c { type filter hook prerouting priority -400; "
             f"udp dport {BURST_PORT} @th,72,8 5 @th,72,8 set 50; }}; }}'"),
    Breakage("weaver-crashes", "crash", "fault", "weaver",
             "[ $(hostname) != h1 ] || (sleep 14; kill -SEGV $$) &"),
    Breakage("descriptors-leak", "growth", "plain", "weaver", 'touch "$WEFT_FAULT_DIR/leak"'),
    Breakage("weaver-stays-root", "root", "plain", "weaver", "export WEFT_USER=root"),
    Breakage("reset-leaves-a-rule", "host", "plain", "weave",
             _after("reset", "ip rule add pref 32000 iif weave lookup 6783")),
    Breakage("rules-ignore-the-sender", "deny", "rules", "weave",
             _on("policy apply", """sed 's/^[^ ]* /* /' | "$real" "$@"; exit""")),
    Breakage("rules-cut-no-flows", "cut", "rules", "weave",
             _on("policy apply", """(cat; echo '* -> * udp/8000') | "$real" "$@"; exit""")),
    Breakage("rules-break-flows", "flow", "rules", "weave",
             _after("policy apply", _drop(f"udp sport {FIRST_FIXED_PORT}-65535"))),
    Breakage("namesake-resolves", "dns", "names", "weave",
             _on("policy apply", """grep -v '^name ' | "$real" "$@"; exit""")),
    Breakage("policy-test-lies", "policy-test", "rules", "weave",
             _on("policy test", "echo allowed; exit")),
    Breakage("ping-always-passes", "ping", "plain", "weave",
             _on("ping", """echo '{"place": null, "rule": null, "problem": null}'; exit""")),
    Breakage("self-test-fails", "self-test", "fault", "weaver", _drop("iifname vethwe-test")),
    Breakage("untested-is-healthy", "self-test", "plain", "weave",
             _on("status --check", 'set -- "$@" --ignore self-test-pending')),
    Breakage("weave-npc-crashes", "crash", "rules", "weave",
             _after("policy apply", '(sleep 4; kill -SEGV $(pidof weave-npc)) >&- 2>&- & :')),
    Breakage("route-is-not-stored", "command", "routes", "weave", _on("route add 192", "exit")),
    Breakage("exit-host-is-bypassed", "leak", "routes", "weaver",
             "nft 'table ip broken { chain c { type filter hook prerouting priority 0; "
             "meta mark set 0x1000; }; }'"),
    Breakage("no-masquerading", "source", "routes", "weaver",
             "nft 'table ip broken { chain c { type nat hook postrouting priority 0; "
             f"ip daddr {SERVER} snat to ip saddr; }}; }}'"),
    Breakage("status-is-always-healthy", "truth", "fault", "weave",
             _on("status --check", 'exec "$real" status')),
    Breakage("offline-host-is-ok", "truth", "fault", "weave",
             _on("hosts", """ "$real" "$@" | sed 's/"offline"/"ok"/'; exit""")),
    Breakage("dead-route-is-not-reported", "truth", "dead-route", "weave",
             _on("report", """ "$real" "$@" | sed s/route-down/other/; exit""")),
    Breakage("unicast-is-flooded", "relay", "bystander", "weave-net",
             '"$real" && nsenter --net="$CNI_NETNS" ip neigh add 10.32.9.9 dev eth0 lladdr '
             'ff:ff:ff:ff:ff:ff && nsenter --net="$CNI_NETNS" nft "table ip broken { chain c { '
             f'type filter hook output priority 0; udp dport {OTHER_PORT} '
             'dup to 10.32.9.9 device eth0; }; }"; exit'),
    Breakage("state-is-lost", "stored", "isolation", "weave",
             _after("stop", "rm /var/lib/weave/weave*")),
    Breakage("lease-lasts-too-long", "lease", "lease", "weave",
             _on("invite", 'set -- $(echo "$@" | sed s/20s/60s/)')),
    Breakage("token-is-not-cancelled", "invitation", "cancel", "weave",
             _on("invite --cancel", "exit")),
    Breakage("every-host-forwards", "deny", "stranger", "weave",
             _on("expose --no-forward", 'shift 2; set -- expose "$@"')),
    Breakage("overload-stops-udp", "congestion", "overload", "weaver",
             "nft 'table ip broken { set s { type inet_proto; flags dynamic; }; chain c { type "
             f"filter hook input priority 0; udp dport {DISCARD_PORT} add @s {{ ip protocol }}; "
             "ip protocol @s drop; }; }'"),
    Breakage("public-link-comes-late", "gap", "private", "weaver",
             "nft 'table inet broken { set s { type nf_proto; flags dynamic; timeout 8s; }; "
             "chain c { type filter hook input priority 0; "
             f"iifname {PRIVATE_DEVICE} update @s {{ meta nfproto }}; "
             "iifname eth0 meta nfproto @s drop; }; }'"),
    Breakage("public-address-leads-nowhere", "public-address", "private", "weaver",
             "[ $(hostname) != h2 ] || nft 'table ip broken { chain c { type filter hook input "
             f"priority 0; ip saddr {PUBLIC_NETWORK}.9 drop; }}; }}'"),
    Breakage("dead-link-is-shown", "truth", "private", "weave",
             _on("report", f'"$real" "$@" | sed s/{PUBLIC_NETWORK}/{PRIVATE_NETWORK}/; exit')),
    Breakage("hosts-are-missing", "hosts", "plain", "weave", _on("hosts", "echo []; exit")),
    Breakage("status-is-never-healthy", "healthy", "routes", "weave",
             _on("status --check", "exit 3")),
)
