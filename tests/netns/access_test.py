#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Access rules as an operator uses them: audit, suggest, apply, change and remove."""
import json
import re
import socket
import struct
import time

from access_lab import FAMILIES, FLAGS, Ends, agent_pid, apply, check_cut, has_tables, healthy
from access_lab import policy, received, rules_file, udp_address, udp_listener
from harness import PREFIX, check, main, metric, netns, running, state, status, wait_for, weave
from route_lab import make_lan, route, sh
from stream import Stream

HOSTS = ("h1", "h2", "h3")
RULES = """\
web -> db  tcp/80  # the shop
@h3 -> web tcp/80
"""
CASES = ((True, "web", "db", 80), (False, "web", "db", 81), (False, "other", "db", 80),
         (False, "h1", "db", 80), (True, "h3", "web", 80), (False, "other", "web", 80),
         (True, "h2", "db", 80), (False, "other", "unknown2", 80), (False, "other", "h2", 80),
         (False, "h1", "lan2", 80), (False, "lan3", "web", 80))
# `weave policy test` cannot know the way that these take.
KERNEL_CASES = ((True, "db", "lan2", 80), (True, "lan2", "published", 8080),
                (False, "unknown3", "link-local", 80))


def add_unknown(ends, number):
    """A port of the bridge that weaver has not been told of."""
    name, ns = f"unknown{number}", f"{PREFIX}g{110 + number}"
    addresses = [f"10.47.0.{number}", f"fd10:32::a2f:{number}"]
    netns.add(ns)
    sh(f"h{number}", f"ip link add veth{number} mtu 1280 type veth peer name eth0 mtu 1280 "
                     f"netns {ns}; ip link set veth{number} master weave up")
    netns.ip(ns, f"addr add {addresses[0]}/12 dev eth0", "link set eth0 up",
             f"addr add {addresses[1]}/64 dev eth0 nodad",
             f"addr add fe80::d{number}/64 dev eth0 nodad")
    ends.add(name, ns, addresses)


def add_lan(ends, number):
    ns = make_lan(number, number)
    weave(f"h{number}", "expose")  # so that only the rules keep this LAN out
    sh(f"h{number}", f"ip addr add fd00:{number}::1/64 dev lan{number} nodad")
    netns.ip(ns, f"addr add fd00:{number}::50/64 dev br0 nodad",
             f"route add default via 192.168.{number}.{number}",
             f"route add default via fd00:{number}::1")
    ends.add(f"lan{number}", ns, [f"192.168.{number}.50", f"fd00:{number}::50"])


def build():
    ends = Ends()
    for name, host in (("web", "h1"), ("db", "h2"), ("other", "h3")):
        ends.add_pod(name, host, name)
    for host in HOSTS:
        ends.add_host(host)
        sh(host, "sysctl -qw net.ipv6.conf.all.forwarding=1")
    for number in (2, 3):
        add_unknown(ends, number)
        add_lan(ends, number)
    for family, lan, flag in zip(FAMILIES, ("192.168.2.0/24", "fd00:2::/64"), ("ip", "ip6")):
        sh("h1", f"ip route add {lan} via {ends.at['h2'][family]} metric 9999")
        db = f"[{ends.at['db'][1]}]" if family else ends.at["db"][0]
        sh("h2", f"nft 'add table {flag} pub; add chain {flag} pub p {{ type nat hook prerouting "
                 f"priority -100; }}; add rule {flag} pub p iifname lan2 tcp dport 8080 "
                 f"dnat to {db}:80'")
    ends.at["published"] = ["192.168.2.2", "fd00:2::1"]
    ends.at["link-local"] = ["fe80::d2%eth0"] * 2
    return ends


def all_open(ends, statement):
    ends.expect(statement, *((True, *case[1:]) for case in CASES + KERNEL_CASES))


def audit(ends):
    apply(RULES, "--audit")
    all_open(ends, "audit mode denies nothing")
    host = state().host("h2")
    wait_for("it logs what it would deny, with both names", 10, lambda:
             "would be denied by access rules. from=other@h3 to=db@h2" in host.log_tail(200))
    check("the metrics name both ends", 'weavenpc_denied_total{from="other",to="db",protocol='
          '"tcp",dport="80"}' in sh("h2", "curl -s http://127.0.0.1:6781/metrics"))
    wanted = {"web -> db tcp/81", "other -> db tcp/80", "@h1 -> db tcp/80", "other -> web tcp/80",
              "other -> @h2 tcp/80",
              "@h1 -> fd00:2::50 tcp/80  # also needs a subnet route to fd00:2::50"}

    def suggested():
        return "".join(weave(name, "policy", "suggest").stdout for name in HOSTS)
    wait_for("suggest has a line for each", 10, lambda: wanted <= set(suggested().splitlines()))
    text = suggested()
    print(text)
    check("and none for what the rules allow", not any(
        line.startswith(("@h3 -> web", "@h2 ", "db ", "web -> db tcp/80"))
        for line in text.splitlines()))
    apply(RULES + text)
    ends.expect("the hosts' suggestions, joined, allow what was seen and no more",
                (True, "other", "db", 80), (True, "other", "h2", 80), (False, "other", "db", 81))


def enforce(ends):
    said = apply(RULES).stdout
    check("apply counts rules and hosts", "2 rules enforced on 3 of 3 hosts" in said, said)
    ends.expect("14 cases in both families", *CASES, *KERNEL_CASES)
    wrong = [(*case, family) for case in CASES for family in FAMILIES
             if ends.command_allows(*case[1:], family) != case[0]]
    check("weave policy test agrees", not wrong, str(wrong))
    said = weave("h2", "policy", "test", "other", "db", "tcp/80").stdout
    check("and says what the target accepts", "db accepts: web tcp/80 (line 1)" in said, said)
    healthy("every host is healthy")
    check("status, report and metrics have the rules",
          "AccessRules: 2 (enforced on 3 of 3 hosts)" in status("h2")
          and json.loads(weave("h2", "-o", "json", "report").stdout)["AccessRules"]["Rules"] == 2
          and metric("h2", 'weft_access_rules{mode="enforce"}') == 2)
    check("the support bundle has their text", RULES in weave("h2", "support-bundle", "-").stdout)
    wait_for("the map shows a denied connection by name", 10, lambda: re.search(
        r"other \S+ -> db \S+ on h2 +refused", weave("h3", "map").stdout))
    done = weave("h2", "map")
    check("also where a container has a connection to the LAN",
          done.returncode == 0 and "refused" in done.stdout, done.stdout + done.stderr)
    check("show prints the file, on any host", weave("h3", "policy", "show").stdout == RULES)


def files():
    for what, content in (("CRLF and a byte-order mark",
                           RULES.replace("\n", "\r\n").encode("utf-8-sig")),
                          ("UTF-16", RULES.encode("utf-16"))):
        apply(content)
        check(f"{what}: the same rules", policy("show").stdout == RULES)
    for text, says in (("web -> db\nweb => db\n", "line 2: "), ("web -> db 80\n", "tcp/80"),
                       ("@h9 -> db\n", "line 1: no host h9"), ("# none\n", "--force")):
        done = policy("apply", rules_file(text))
        check(f"{text!r} is refused", done.returncode == 1 and says in done.stderr,
              done.stderr.strip())
    done = weave("h2", "policy", "apply", rules_file("* -> *"), "--admin-key=/nonexistent")
    check("so is a missing admin key", done.returncode == 1 and "admin key" in done.stderr)
    check("and nothing was signed", policy("show").stdout == RULES)
    check("a name that no container has is reported", "wbe" in apply("wbe -> db").stderr)


def changes(ends):
    ends.rename("other", "web", "other")
    apply("web@h1,other -> db tcp/80\nweb@h1 -> db tcp/81")
    ends.expect("a web on h3 has no rights of web@h1", (True, "web", "db", 81),
                (False, "other", "db", 81))
    with (Stream(*ends.open_pair("web", "db")) as kept,
          Stream(*ends.open_pair("other", "db")) as cut):
        check_cut("when its source is removed", "web@h1 -> db tcp/80", cut, kept)


def hole_punching(ends):
    """To conntrack, a packet between the ports of one that has left is a reply."""
    def exchange():
        for family in FAMILIES * 2:
            for sender, target in ((one, "db"), (two, "other")):
                sender.sendto(f"{target} {family}".encode(),
                              (udp_address(ends, target, family), 80))
                time.sleep(0.05)
        return received(one) | received(two)

    apply("web@h1 -> db udp/80")
    with udp_listener(ends, "other") as one, udp_listener(ends, "db") as two:
        found = exchange()
        check("two containers that send to each other get nothing through", not found,
              str(found or ""))
        apply("other -> db udp/80")
        wait_for("with a rule, the same packets arrive both ways, in both families", 10,
                 lambda: len(exchange()) == 4)


def routed(ends):
    for prefix in ("192.168.3.0/24", "fd00:3::/64"):
        route("add", prefix, "via", "h3")
    apply("192.168.3.0/24,fd00:3::/64 -> db tcp/80\nweb@h1 -> 192.168.3.50,fd00:3::50 tcp/81")
    ends.expect("a routed LAN is a source and a target", (True, "lan3", "db", 80),
                (False, "h3", "db", 80), (False, "lan3", "db", 81), (True, "web", "lan3", 81),
                (False, "web", "lan3", 80), (False, "db", "lan3", 81))


def exit_host(ends):
    """h3's LAN stands for the internet."""
    server = ["203.0.113.9", "2001:db8::9"]
    for family, prefix in zip(FAMILIES, ("192.168.3.0/24", "fd00:3::/64")):
        route("remove", prefix)
        netns.ip(ends.ns["lan3"], f"addr add {server[family]} dev lo")
        sh("h3", f"ip route add default via {ends.at['lan3'][family]}")
    ends.at["internet"] = server
    route("add", "default", "via", "h3", "--for", "h1,h2")
    apply("web -> 0.0.0.0/0,::/0 tcp/80")
    ends.expect("a container uses its exit host as far as the rules allow",
                (True, "web", "internet", 80), (False, "web", "internet", 81),
                (False, "db", "internet", 80), (False, "web", "db", 80), (False, "web", "h3", 80))
    route("remove", "default")


def multicast(ends):
    """Returns the groups in which db hears `other`."""
    groups = ("239.1.2.3", "ff05::123")
    with udp_listener(ends, "db") as listener, udp_listener(ends, "other") as sender:
        index = netns.inside(ends.ns["db"], lambda: socket.if_nametoindex("eth0"))
        listener.setsockopt(socket.IPPROTO_IP, socket.IP_ADD_MEMBERSHIP,
                            socket.inet_aton(groups[0]) + socket.inet_aton(ends.at["db"][0]))
        listener.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_JOIN_GROUP,
                            socket.inet_pton(socket.AF_INET6, groups[1]) + struct.pack("I", index))
        for address in (f"::ffff:{groups[0]}", groups[1]) * 10:
            sender.sendto(address.encode(), (address, 80))
            time.sleep(0.05)
        return received(listener)


def multicast_line(ends):
    apply("* -> * udp")
    check("no other line allows multicast", not multicast(ends))
    apply("multicast")
    check("the line multicast does, in both families", len(multicast(ends)) == 2)
    ends.expect("and allows nothing else", (False, "other", "db", 80))


def life_cycle():
    with running("--hosts", "3", "--no-pods", *FLAGS):
        ends = build()
        all_open(ends, "without rules everything passes")
        check("and neither tables nor weave-npc exist", not (has_tables("h2") or agent_pid("h2")))
        audit(ends)
        enforce(ends)
        files()
        changes(ends)
        hole_punching(ends)
        routed(ends)
        exit_host(ends)
        multicast_line(ends)
        done = policy("remove")
        check("remove ends weave-npc and removes the tables", done.returncode == 0 and not any(
            has_tables(host) or agent_pid(host) for host in HOSTS), done.stdout + done.stderr)
        all_open(ends, "everything passes again")
        healthy("and every host is healthy")


main(life_cycle)
