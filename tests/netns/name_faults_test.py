#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What commands and the DNS server say when a name's host, or an upstream server, has failed."""
import contextlib
import pathlib
import re
import socket
import struct
import tempfile
import time

import dns
from diagnosis_lab import PORT, chain, listen, locates, works
from harness import (check, lab, main, netns, pod_address, require, running, state, status,
                     wait_for, weave)
from route_lab import SERVER, make_lan, ns, sh

LISTEN_ADDRESS = "127.0.0.2"


@contextlib.contextmanager
def named_pods():
    """p1 is web on h1, and p2 is db on h2. Yields h1's DNS server, and the namespace of its
    upstream server."""
    with tempfile.TemporaryDirectory() as directory:
        pathlib.Path(directory).chmod(0o755)
        resolv_conf = pathlib.Path(directory, "resolv.conf")
        resolv_conf.write_text(f"nameserver {SERVER}\n")
        with running("--hosts", "2", "--password", "x", "--", f"--resolv-conf={resolv_conf}",
                     f"--dns-listen-address={LISTEN_ADDRESS}"):
            outside = make_lan(7, 1)
            netns.ip(outside, f"addr add {SERVER}/32 dev lo")
            sh("h1", "ip route add default via 192.168.7.50")
            lab("weave", "h1", "setup")
            for host, name in (("1", "web"), ("2", "db")):
                lab("weave", f"h{host}", "dns-add", ns(f"p{host}"), "-h", name)
            server = lab("weave", "h1", "expose", "--no-forward").split()[0]
            wait_for("db resolves.", 10, lambda: lab("weave", "h1", "dns-lookup", "db"))
            yield server, outside


def timed_query(server, name):
    begin = time.monotonic()
    answer = dns.ask(ns("p1"), server, name, seconds=8)
    return answer and answer.rcode, time.monotonic() - begin


def sources():
    with named_pods(), listen("p2"):
        works("A name in the mesh is a source", f"db:{PORT}", source="web")
        works("So is this host", f"{pod_address('p2')}:{PORT}", source="h1")
        for source, words in (("db", "db is on h2; run this command there"),
                              ("h2", "h2 is a host.*run this command there"),
                              (pod_address("p2"), "is an address of h2")):
            done = weave("h1", "ping", "--from", source, "web")
            check(f"For the source {source}, the command names its host.",
                  done.returncode == 1 and re.search(words, done.stderr), done.stderr)
        for words in (("detach", "web"), ("attach", "web"), ("dns-remove", "web")):
            done = weave("h1", *words)
            check(f"weave {words[0]} changes nothing through an alias, but names its container.",
                  done.returncode == 1 and ns("p1") in done.stderr, done.stderr)
        check("weave hosts says where a container is.",
              "db is on h2" in weave("h1", "hosts", "db").stderr)
        locates("A host's bare name in a container", "h2:22", "source@h1",
                "h2 is a host .its DNS name is h2.hosts.weave.local", source="web")
        lab("weave", "h2", "dns-remove", ns("p2"))
        wait_for("A name ends.", 5, lambda: not lab("weave", "h1", "dns-lookup", "db"))
        locates("A name that has ended", f"db:{PORT}", "target@h2", r"db was on h2 until \d+ s ago",
                source="web")
        check("dns-add warns of a wildcard.", "no wildcards" in weave(
            "h1", "dns-add", ns("p1"), "-h", "*.apps.weave.local").stderr)


def wrong_names():
    with named_pods() as (_, outside), listen("p2"), dns.site(
            outside, SERVER, {"ads.example": "0.0.0.0", "erp.example": "10.40.7.7"}):
        locates("A blocked name", "ads.example:80", "outside@h1", "blocklist", source="web")
        said = weave("h1", "ping", "--from", "web", "erp.example:80").stdout
        check("An outside name within the range is explained.", "range overlaps" in said, said)
        for name, words in (("cache", "no container on Weft's network has that name"),
                            ("files.lan", "its record in your DNS"),
                            ("host.docker.internal", "--add-host")):
            locates(f"The unknown name {name}", f"{name}:{PORT}", "target@h1", words, source="web")

        def warnings():
            return works("A name", f"db:{PORT}", source="web")["steps"][0]["text"]
        check("An ordinary name gets no warning.", "warning" not in warnings())
        lab("weave", "h1", "dns-add", "10.47.0.9", "-h", "db")
        lab("weave", "h1", "dns-remove", "10.47.0.9", "-h", "db")
        check("A name that has lost an address gets one.",
              "warning: db had the address 10.47.0.9 until" in warnings())
        said = weave("h1", "ping", "--from", "web", f"db:{PORT}").stdout
        check("It is the last line.", said.splitlines()[-1].startswith("warning "), said)
        sh("p1", "ip link add eth1 up type veth peer name far; ip link set far up;"
                 f"ip route add {pod_address('p2')} dev eth1")
        locates("A route by another network", f"db:{PORT}", "source@h1", "routes .* by eth1",
                source="web")
        sh("p1", "ip link del eth1")
        sh("p1", "sysctl -qw net.ipv4.ip_local_reserved_ports=1024-65535")
        locates("A source without free ports", f"{pod_address('p2')}:{PORT}", "source@h1",
                "no free local port", source="web")


def offline_host():
    with named_pods() as (server, outside):
        with dns.site(outside, SERVER, {}):
            lab("stop", "h2")
            wait_for("The name of an offline host's container ends.", 40,
                     lambda: not dns.ask(ns("p1"), server, "db.weave.local").values())
            locates("The offline host", f"db:{PORT}", "overlay@h2",
                    "db was on h2, which has been offline for", source="web")
            locates("An unknown name", f"other:{PORT}", "target@h1", "h2 is offline", source="web")
            for words in (("ping", "-c1", "db"), ("dns-lookup", "db"), ("detach", "db")):
                check(f"weave {words[0]} says so too.",
                      "db was on h2" in weave("h1", *words).stderr)
        with dns.site(outside, SERVER, {"db": "192.0.2.9"}):
            check("The name is still asked upstream.",
                  dns.ask(ns("p1"), server, "db").values() == ["192.0.2.9"])
        with dns.site(outside, SERVER, {"nas": "192.0.2.9"}, delay=1):
            check("Other names may take longer there.", timed_query(server, "nas")[0] == "NOERROR")
        with dns.serving(outside, SERVER, None) as asked:
            code, seconds = timed_query(server, "db")
            check("While upstream is silent, a former name gets its negative answer quickly.",
                  code == "NXDOMAIN" and 0.3 <= seconds < 2, f"{code} after {seconds:.2f} s")
            seconds = sum(timed_query(server, "db")[1] for _ in range(10))
            check("Further queries for it do not wait.", seconds < 2, f"{seconds:.2f} s for ten")
            wait_for("They are still forwarded.", 5, lambda: len(asked) == 11)
        with dns.site(outside, SERVER, {"db": "192.0.2.9"}):
            wait_for("So the server's return is noticed.", 1.5,
                     lambda: dns.ask(ns("p1"), server, "db").values() == ["192.0.2.9"])
        with dns.site(outside, SERVER, {"db": "192.0.2.9"}, delay=0.6):
            wait_for("A slow server that knows the name gets its time.", 5,
                     lambda: dns.ask(ns("p1"), server, "db").values() == ["192.0.2.9"])


def silent_upstream():
    with named_pods() as (server, outside), listen(outside):
        with dns.serving(outside, SERVER, None):
            locates("A silent upstream server", f"www.example:{PORT}", "outside@h1",
                    rf"its upstream server \({SERVER}\) does not answer", source="web")
            wait_for("The status names it.", 10,
                     lambda: re.search(rf"Advice:.*upstream.*{SERVER}", status("h1")))
            check("That is no problem of the mesh.", "Degraded" not in status("h1"))
            lab("weave", "h2", "dns-remove", ns("p2"))
            wait_for("A name ends.", 5, lambda: not lab("weave", "h1", "dns-lookup", "db"))
            seconds = timed_query(server, "db.lan")[1]
            check("With a search domain, it fails quickly too.", seconds < 2, f"{seconds:.2f} s")
        with dns.site(outside, SERVER, {"web.example": SERVER}, delay=0.6):
            check("An outside name that starts like a running container's is not hurried.",
                  timed_query(server, "web.example")[0] == "NOERROR")
        with dns.site(outside, SERVER, {}, rcode=2):
            locates("A failing one", f"www.example:{PORT}", "outside@h1", SERVER, source="web")
        with dns.site(outside, SERVER, {"www.example": SERVER}):
            works("After its repair", f"www.example:{PORT}", source="web")
            check("The advice has ended.", "upstream DNS server" not in status("h1"))


def large_answers():
    def count(client, at, size):
        query = bytearray(dns.question("pool.weave.local"))
        query[11] = 1
        with netns.inside(client, lambda: socket.socket(type=socket.SOCK_DGRAM)) as asking:
            asking.settimeout(3)
            asking.sendto(query + struct.pack(">BHHIH", 0, 41, size, 0, 0), (at, 53))
            return len(dns.Answer(asking.recv(65536)).values())

    with named_pods() as (server, _):
        for number in range(200):
            state().host("h1").http("PUT", f"/name/weave:extern/192.0.2.{number + 1}?fqdn=pool")
        check("A container gets the answer size that it asks for.",
              count(ns("p1"), server, 8192) == 200)
        check("It gets no more than that.", count(ns("p1"), server, 1232) == 74)
        check("An address that other machines can ask gives no large answers.",
              count(ns("h1"), LISTEN_ADDRESS, 8192) == 74)


def nftables_remedy():
    with named_pods() as (server, _), chain("h1", "inet", "input", "iifname weave drop"):
        command = re.search("nft insert .*", weave("h1", "setup").stderr)
        require("weave setup prints a command for nftables.", command)
        sh("h1", command[0])
        check("After it, names resolve.", dns.ask(ns("p1"), server, "db.weave.local").values())


main(sources, wrong_names, offline_host, silent_upstream, large_answers, nftables_remedy)
