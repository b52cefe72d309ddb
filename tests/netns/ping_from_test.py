#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""`weave ping --from` names the place where a container's packets are lost."""
import contextlib
import json
import os
import pathlib
import signal
import socket
import struct
import subprocess
import tempfile
import time

import dns
from access_lab import apply
from diagnosis_lab import (PORT, chain, changed, listen, locates, mesh, rule, setting, trace_tables,
                           works)
from harness import (check, lab, main, netns, pod_address, pods_talk, require, running, state,
                     wait_for, weave)
from netlab import privileges
from route_lab import LAN, MACHINE, add, make_lan, ns, reaches, sh

SERVICE = "10.96.0.10"
WRONG_MAC = "02:00:00:00:00:99"


def service(backend, match=""):
    return rule("h1", f"PREROUTING -t nat -d {SERVICE} -p tcp {match} -j DNAT --to {backend}")


def wrong_neighbor(where, address, device="eth0"):
    return changed(where, f"ip neigh replace {address} lladdr {WRONG_MAC} dev {device}",
                   f"ip neigh del {address} dev {device}")


def firewalls():
    with mesh() as at:
        far = f"{at['far']}:{PORT}"
        steps = [one["step"] for one in works("by name", f"db:{PORT}")["steps"]]
        check("it takes all steps", steps == ["name", "route", "neighbor", "reach", "size"])
        found = locates("a far rule", far, "host@h2", "ip filter FORWARD, rule 2.*no db",
                        rule("h2", "FORWARD -p tcp -m comment --comment 'no db' -j DROP"),
                        rule("h2", "FORWARD -p sctp -j DROP"))["rule"]
        check("the JSON has that rule", (found["chain"], found["number"]) == ("FORWARD", 2))
        locates("a rule against replies", far, "host@h1", "drops the reply.*--sport 8000",
                rule("h1", f"FORWARD -p tcp --sport {PORT} -j DROP"))
        locates("a firewall's reset", far, "host@h2", "site guard",
                chain("h2", "inet", "forward", f"tcp dport {PORT} reject with tcp reset"))
        locates("iptables-legacy", far, "host@h2", "legacy",
                rule("h2", "FORWARD -p tcp -j DROP", "iptables-legacy"))
        locates("a filter of ARP", far, "host@h2", "ARP request.*bridge site guard",
                chain("h2", "bridge", "forward", "ether type arp drop"))
        locates("an ingress filter", far, "host@h1", "netdev site guard",
                chain("h1", "netdev", f"ingress device {at['own_port']}", "meta l4proto tcp drop"))
        locates("a closed DNS port", "db", "host@h1", ":53.*INPUT",
                rule("h1", "INPUT -p udp --dport 53 -j DROP"))
        with chain("h2", "ip", "forward", "tcp flags == syn limit rate over 1/hour burst 5 packets "
                                          "drop"):
            works("a rate limit that the ping itself reaches", far)
        wait_for("no table is left", 3, lambda: not trace_tables("h1", "h2", "p1"))


def containers():
    with mesh() as at:
        far = f"{at['far']}:{PORT}"
        works("from an address", at["near"], at["own"])
        works("from the host", far, ns("h1"))
        for direction in ("OUTPUT", "INPUT"):
            locates(f"the source's {direction} chain", far, "source@h1", direction,
                    rule("p1", f"{direction} -p tcp -j DROP"))
        locates("the target's firewall", far, "target@h2", "does not answer",
                rule("p2", "INPUT -p tcp -j DROP"))
        locates("a closed port", f"{at['far']}:1", "target@h2", "refused")
        locates("an unused address", at["gone"], "target@h2", "no container")
        locates("an unknown name", "typo.weave.local.", "target@h1", "no address")
        locates("the source's neighbor entry", far, "source@h1", WRONG_MAC,
                wrong_neighbor("p1", at["far"]))
        locates("the target's neighbor entry", far, "target@h2", WRONG_MAC,
                wrong_neighbor("p2", at["own"]))
        locates("a small MTU", far, "host@h2", "MTU of .* is 1300", changed(
            "h2", f"ip link set {at['far_port']} mtu 1300", "true"))
        netns.add(ns("p9"))
        locates("a container without the network", "db", "source@h1", "not on Weft's network",
                source=ns("p9"))
        locates("an outside name from there", "typo.example", "source@h1", "^the container has no",
                source=ns("p9"))
        for words, status in ((("nobody", "db"), 1), ((at["far"], "db"), 1), ((ns("p1"),), 2),
                              ((ns("p1"), "db:0"), 2), ((ns("p1"), "db", "-c", "101"), 2)):
            check(f"--from {' '.join(words)} exits with {status}",
                  weave("h1", "ping", "--from", *words).returncode == status)
        lab("stop", "h2")
        locates("a stopped far daemon", far, "overlay@h2", "weaver runs")
        lab("stop", "h1")
        check("a stopped local daemon is named",
              "check that weaver runs" in weave("h1", "ping", "--from", ns("p1"), far).stdout)


@contextlib.contextmanager
def process_with_own_etc():
    """Yields the ID of a process in p1, and the directory that it sees as /etc."""
    with tempfile.TemporaryDirectory() as etc, subprocess.Popen(state().host("h1").command(
            *netns.command(ns("p1"), "unshare", "-m", "sh", "-c"),
            f"mount --bind {etc} /etc && echo $$ && cat"),
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        yield process.stdout.readline().strip(), pathlib.Path(etc)


def resolver_files():
    with mesh() as at, process_with_own_etc() as (pid, etc), \
            dns.site(ns("near"), at["near"], {"db.test": at["far"]}), \
            dns.site(ns("p2"), at["far"], {}, rcode=5), dns.site(at["outside"], at["out"], {}):
        def servers(*addresses, end="\n"):
            (etc / "resolv.conf").write_text("".join(f"nameserver {a}{end}" for a in addresses))

        servers()
        locates("a file without servers", "db", "source@h1", "names no server", source=pid)
        servers(at["far"], at["near"])
        works("a first server that refuses", "db.test", pid)
        servers(at["gone"], at["own"], at["near"])
        works("the third server", "db.test", pid)
        servers(at["out"], at["near"])
        locates("a first server's NXDOMAIN", "db.test", "target@h1", "no address", source=pid)
        servers(at["near"], end="\r\n")
        check("carriage returns are mentioned",
              "carriage" in works("CR LF", "db.test", pid)["steps"][0]["text"])
        (etc / "hosts").write_text("127.0.0.1 localhost\n::1 localhost\n")
        with setting("p1", "net.ipv6.conf.lo.disable_ipv6", 1):
            works("localhost without IPv6", "localhost", pid)
        lab("stop", "h1")
        locates("a name without the daemon", "db", "host@h1", "^weaver does not", source=pid)


def services_and_outside():
    with mesh() as at:
        front, out = f"{SERVICE}:{PORT}", f"{at['out']}:{PORT}"
        with service(at["far"]):
            works("a Service", front)
            locates("one bad backend", front, "target@h1", f"{at['near']}:1 .*refused",
                    service(f"{at['near']}:1", "-m statistic --mode nth --every 2 --packet 0"))
        locates("a dead backend", front, "target@h2", at["gone"], service(at["gone"]))
        locates("an untranslated reply", front, "host@h1", "bridge-nf-call", service(at["near"]),
                setting("h1", "net.bridge.bridge-nf-call-iptables", 0))
        locates("a hijacked port", f"{at['far']}:{PORT}", "host@h2", "NAT rule on h2",
                rule("h2", f"PREROUTING -t nat -p tcp --dport {PORT} -j DNAT --to {at['far']}:1"))
        for target, protocol in ((f"{at['far']}:{PORT}", "tcp"), (at["far"], "icmp")):
            locates(f"a masqueraded source of {protocol}", target, "host@h2",
                    "NAT rule on h1 has changed its source .* in chain ip nat POSTROUTING, rule 1",
                    rule("h1", f"POSTROUTING -t nat -d {at['far']} -j MASQUERADE"),
                    rule("h2", f"FORWARD ! -s {at['own']} -d {at['far']} -j DROP"))
        works("the outside", out)
        with chain(at["outside"], "ip", "input", "ip protocol icmp meta length gt 1000 drop"):
            works("a server that ignores large pings", out)
        locates("an MTU fault outside", out, "outside@h1", "small packets pass",
                chain(at["outside"], "ip", "input", "meta length gt 1000 drop"))
        locates("a silent server", "203.0.113.10", "outside@h1", at["uplink"])
        locates("an uplink that does not forward", out, "host@h1", "forwarding=1",
                setting("h1", f"net.ipv4.conf.{at['uplink']}.forwarding", 0))
        locates("a rejecting route", out, "host@h1", "blackhole", changed(
            "h1", f"ip route add blackhole {at['out']}", f"ip route del {at['out']}"))
        locates("the host's neighbor entry", out, "host@h1", WRONG_MAC,
                wrong_neighbor("h1", at["own"], "weave"))


def ipv6_and_access_rules():
    with mesh() as at:
        far = f"[{at['far6']}]:{PORT}"
        works("TCP over IPv6", far)
        works("ICMPv6", at["far6"])
        locates("an IPv6 rule", far, "host@h2", "ip6 filter FORWARD",
                rule("h2", "FORWARD -p tcp -j DROP", "ip6tables-nft"))
        locates("a filter of ICMPv6", far, "host@h2", "neighbor request",
                rule("h2", "FORWARD -p icmpv6 -j DROP", "ip6tables-nft"))
        locates("an unused IPv6 address", at["far6"][:-1] + "f", "target@h2", "no container")
        said = weave("h1", "policy", "test", "--check", "web", "db", "tcp/80")
        check("without rules, policy test allows", said.returncode == 0, said.stdout + said.stderr)
        apply(f"* -> * tcp/{PORT}\n")
        works("an allowed port", far)
        locates("a denied port", f"{at['far']}:1", "host@h1", "denied: no rule allows it")
        check("policy test does not take a host for a container",
              "write @h2" in weave("h1", "policy", "test", at["own"], "h2", "tcp/22").stderr)
        check("the traces have caused no repair", not any(
            word in host.log_tail(200) for host in state().hosts()
            for word in ("another program", "deleted or changed")))


@contextlib.contextmanager
def across_a_relay(*arguments):
    with running("--hosts", "3", "--topology", "line", *arguments), listen("p3"):
        require("the pods talk", pods_talk("p1", "p3", tries=10))
        far = f"{pod_address('p3')}:{PORT}"
        works("through a relay", far)
        found = locates("a rule behind the relay", far, "host@h3", "site guard",
                        chain("h3", "bridge", "forward", 'meta l4proto tcp drop comment "a\033b"'))
        yield found["rule"]["comment"]


def relay_and_gateway():
    with across_a_relay() as comment:
        check("a far comment cannot steer the terminal", comment == "a?b", repr(comment))
        machine = make_lan(2, 3)
        add(LAN, "via", "h3")
        reaches("the route works", "p1", machine)
        works("through a gateway", MACHINE)
        locates("a rule on the gateway", MACHINE, "host@h3", "reply.*site guard",
                chain("h3", "ip", "forward", f"ip saddr {MACHINE} drop"))
        locates("a silent machine", MACHINE, "outside@h3", "no reply",
                chain(machine, "ip", "input", "drop"))


def kernel_path():
    with across_a_relay("--no-password") as comment:
        check("the links use fastdp", "fastdp" in lab("weave", "h1", "status", "connections"))
        check("no comment is sent unencrypted", comment is None)
        check("the status advises a password", "no-password" in lab("weave", "h1", "status"))


def sleeve():
    with across_a_relay("--", "--capture=pcap") as comment:
        check("no comment is sent that a relay could read", comment is None)


def ask_h2(asker, cookie, target):
    """Asks for a trace of ARP, as any member can. Returns its state and the request's fate."""
    message = (os.urandom(8) + struct.pack("!BBI", 0, 0, cookie)
               + socket.inet_pton(socket.AF_INET6, f"::ffff:{target}"))
    name = json.loads(lab("weave", "h2", "report"))["Router"]["Name"]
    return tuple(bytes.fromhex(netns.sh(
        "curl", "-sm9", "--unix-socket", f"{state().settings.folder}/{asker}/weaver.sock",
        "-d", f"host={name}&message={message.hex()}", "http://localhost/trace"))[8:10])


def safety():
    unseen, delivered, busy = (1, 0), (1, 3), (2, 0)
    started = (0, 0), unseen  # weaver may have repeated the request
    with running("--hosts", "3"):
        far = pod_address("p2")
        for asker in ("h1", "h3"):
            require("a trace starts", ask_h2(asker, 1, far) in started)
            time.sleep(1)
        check("a third trace is refused", ask_h2("h1", 2, far) == busy)
        sh("p3", f"ip neigh flush all; ping -c1 -W3 {far}")
        check("a host learns about its own packet", ask_h2("h3", 1, far) == delivered)
        check("another host with the same cookie learns nothing", ask_h2("h1", 1, far) == unseen)
        wait_for("abandoned traces end", 11, lambda: not trace_tables("h2"))
        with rule("p2", "INPUT -j DROP"), subprocess.Popen(state().weave_command(
                "h1", ["ping", "--from", ns("p1"), far]), stdout=subprocess.DEVNULL) as ping:
            wait_for("a ping traces", 15, lambda: trace_tables("p1"))
            os.kill(privileges.children(ping.pid, "weave")[0], signal.SIGTERM)
        check("an interrupted ping leaves no table", not trace_tables("h1", "p1"))
        wait_for("a trace starts again", 5, lambda: ask_h2("h1", 3, far) in started)
        lab("kill", "h2")
        lab("start", "h2")
        check("nor does a daemon that was killed", not trace_tables("h2"))


def names_of_hosts():
    with mesh() as at:
        address = lab("weave", "h2", "expose", "--no-forward", "-h", "box").split()[0]
        for name in (address, "box", "BOX.weave.local.", "db", at["far6"]):
            wait_for(f"weave ping {name} reaches h2", 10, lambda name=name: weave(
                "h1", "ping", "-c1", name).stdout.startswith("h2  direct"))
        wait_for("weave hosts shows the mesh address", 30,
                 lambda: address in lab("weave", "h1", "hosts").splitlines()[2].split()[-1])
        check("and finds the host by it", "(h2)" in lab("weave", "h1", "hosts", address))


main(firewalls, containers, services_and_outside, ipv6_and_access_rules, relay_and_gateway,
     kernel_path, sleeve, safety, names_of_hosts, resolver_files)
