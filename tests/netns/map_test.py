#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The map: what weaver tells whom, `weave map` beside a transfer of known speed, and the page in a
browser, with three real hosts and with sample data (map_page.py)."""
import ctypes
import json
import os
import re
import select
import struct
import subprocess
import time

import map_sample
import released
from browser import browser
from harness import (alone, check, cpu_seconds, in_pod, lab, main, netns, pod_address, resident_mb,
                     running, state, wait_for)
from map_page import SHOTS, headline, named_by, sample_hosts, texts

NASTY = map_sample.NASTY
MBITS = 80
QUIET_SECONDS = 10
# linux/fanotify.h: length, version, reserved, length of this, mask, file, process
FAN_EVENT = struct.Struct("=IBBHQii")
FAN_NONBLOCK, FAN_MARK_ADD, FAN_OPEN, AT_FDCWD = 0x2, 0x1, 0x20, -100


def ask(host, path="/map.json", port=6784, **headers):
    """(status, headers, body) of an answer, as curl shows them."""
    lines = [word for name, value in headers.items() for word in ("-H", f"{name}: {value}")]
    done = subprocess.run(netns.command(state().host(host).ns, "curl", "-si", "-m", "20", *lines,
                                        f"http://127.0.0.1:{port}{path}"),
                          capture_output=True, text=True)
    head, _, body = done.stdout.partition("\n\n")  # text mode: curl prints CRLF
    return int(head.split()[1]) if head else 0, head, body


def page_address(host):
    return re.search(r"http://\S+", lab("weave", host, "map"))[0]


def told():
    """Who is told what, on which address."""
    status, _, body = ask("h1")
    seen = json.loads(body)
    check("data: the map is there for all", status == 200)
    made = map_sample.sample(12)
    check("data: it has the fields of the made-up one", set(seen) == set(made)
          and set(seen["hosts"][0]) == set(made["hosts"][0]), str(sorted(seen)))
    address = lab("weave", "h1", "expose", "--no-forward").split()
    wait_for("The map's data has a host's mesh address.", 10, lambda: address in [
        host["meshAddresses"] for host in json.loads(ask("h1")[2])["hosts"]])
    link = next(link for link in seen["links"] if link["state"] == "established")
    check("data: links, too", set(link) == set(made["links"][0]), str(sorted(link)))
    check("data: but not who talks to whom", seen["flows"] is None)
    relay = seen["relayed"][0]
    check("data: h3 is reached through h2, with the reason", relay["by"] == link["to"]
          and not relay["readable"] and relay["why"], str(relay))
    for path in ("/map.json", "/status", "/report?format=json"):
        check(f"host: {path} is not for a page with another name",
              ask("h1", path, Host="evil.example")[0] == 403)
        check(f"host: {path} is for one without, and on the status address for all",
              ask("h1", path, Host="")[0] == 200
              and ask("h1", path, 6790, Host="evil.example")[0] == 200)
    check("metrics address: no map", ask("h1", port=6791)[0] == 404)
    head = ask("h1", "/map")[1]
    check("page: nothing from elsewhere may run in it", "default-src 'none'" in head)


def transfer():
    """Who talks to whom, while 80 Mbit/s flow from p1 to p2."""
    lab("weave", "h1", "dns-add", pod_address("p1"), "-h", "web")
    lab("weave", "h2", "dns-add", pod_address("p2"), "-h", "db")
    server = subprocess.Popen(in_pod("p2", "iperf3", "-s", "-1"), stdout=subprocess.DEVNULL)
    time.sleep(0.5)
    client = subprocess.Popen(in_pod("p1", "iperf3", "-c", pod_address("p2"), "-t", "8", "-b",
                                     f"{MBITS}M"), stdout=subprocess.DEVNULL)
    time.sleep(2)
    text = lab("weave", "h1", "map")
    seen = json.loads(lab("weave", "h1", "-o", "json", "map"))
    print(text)
    check("terminal: both pods have names", re.search(
        r"web 10\.\S+ -> db 10\.\S+:5201 on ", text) is not None)
    flows = [flow for flow in seen["flows"] if flow["port"] == 5201]
    fast = max((flow["bitsPerSecond"] for flow in flows), default=0) / 1e6
    check("flows: the speed is within 10 % of iperf3's", abs(fast - MBITS) < MBITS / 10,
          f"{fast:.1f} Mbit/s")
    link = next(link for link in seen["links"] if link["to"] == flows[0]["toHost"])
    check("links: the link has that speed, and its round trip",
          link["bitsPerSecond"] >= flows[0]["bitsPerSecond"] and link["roundTripMs"] > 0, str(link))
    client.wait(20)
    server.wait(20)


class Openings:
    """Watches by fanotify who opens a file, as who enters a network namespace has to."""

    def __init__(self, path):
        libc = ctypes.CDLL(None)
        self.fd = libc.fanotify_init(FAN_NONBLOCK, os.O_RDONLY)
        done = libc.fanotify_mark(self.fd, FAN_MARK_ADD, ctypes.c_uint64(FAN_OPEN), AT_FDCWD,
                                  path.encode())
        check("namespace: it is watched", self.fd >= 0 and done == 0)

    def by(self, process):
        """Whether the process has opened it since the last question."""
        seen = set()
        while select.select([self.fd], [], [], 0)[0]:
            for *_, file, pid in FAN_EVENT.iter_unpack(os.read(self.fd, 100 * FAN_EVENT.size)):
                os.close(file)
                seen.add(pid)
        return process in seen


def unseen():
    """Containers are looked at while somebody asks, and only then."""
    weaver = state().host("h1").record["weaver"]
    openings = Openings(netns.path(state().pod("p1")["netns"]))
    lab("weave", "h1", "map")
    check("looking: weaver enters the containers' namespaces", openings.by(weaver))
    time.sleep(1)
    openings.by(weaver)
    ask("h1")
    time.sleep(QUIET_SECONDS)
    size = resident_mb("h1")
    check("nobody looks: it enters none, though hosts were asked for", not openings.by(weaver))
    check("nobody looks: and less than 20 MB", size < 20, f"{size:.1f} MB")
    os.close(openings.fd)


def wait_in(page, statement, seconds, script):
    return wait_for(statement, seconds, lambda: page.run(script))


def real_hosts(page):
    """The page of h1, which has a neighbour with a nasty name."""
    page.look(page_address("h1"))
    wait_in(page, "page: three hosts", 10, "document.querySelectorAll('.host').length == 3")
    check("page: a name that is HTML is text", NASTY in page.run("document.body.innerText")
          and page.run("document.images.length") == 0)
    wait_in(page, "page: a relay is shown as one", 10,
            "document.querySelector('.host.relay small').textContent.includes('through ')")
    check("page: the token has left the address bar", page.run("location.hash") == "")
    wait_in(page, "page: root is told who talks to whom", 10,
            "document.getElementById('more').textContent == 'No connections right now.'")
    page.save(f"{SHOTS}/map-3.png")
    page.driver.execute_script("sessionStorage.clear()")
    page.look(page_address("h1").split("#")[0])
    wait_in(page, "page: others are told where to get the token", 10,
            "document.getElementById('more').textContent.includes('weave map')")


def remote_problem(page):
    """A problem on h3, which h1 reaches only through h2, and its repair."""
    ns = state().host("h3").ns
    netns.sysctl(ns, net__ipv4__ip_forward=1)
    lab("weave", "h3", "expose")
    wait_for("health: all three hosts report that they are healthy", 10,
             lambda: texts(page, "#counts b") == ["3 healthy"])
    check("links: the one between h2 and h3 is drawn", len(texts(page, "path.other")) == 1)
    netns.sysctl(ns, net__ipv4__ip_forward=0)
    wait_for("health: a problem on h3 appears on the page of h1", 10,
             lambda: len(named_by(page, "ip-forward-off")) == 1
             and named_by(page, "ip-forward-off") == texts(page, ".host.relay.degraded b"))
    check("health: and in its headline", headline(page) == "1 of 3 hosts has problems",
          headline(page))
    netns.sysctl(ns, net__ipv4__ip_forward=1)
    wait_for("health: it disappears after the repair", 10, lambda: headline(page) == "No problems")


def drawn():
    """In the network of h1, where nothing but the lab can be reached."""
    def work():
        with browser() as page:
            real_hosts(page)
            remote_problem(page)
            sample_hosts(page)
            check("browser: its console is empty", not (said := page.console()), str(said))
            asked = page.asked()
            other = [url for url in asked if not url.startswith("http://127.0.0.1:")]
            check("browser: no request went to another host", asked and not other, str(other))
    netns.inside(state().host("h1").ns, work)


def whole():
    os.makedirs(SHOTS, exist_ok=True)
    with running("--hosts", "3", "--topology", "line", "--password", "x", "--",
                 "--status-addr=127.0.0.1:6790", "--metrics-addr=127.0.0.1:6791"):
        lab("stop", "h2")
        lab("start", "h2", "--", f"--nickname={NASTY}")
        wait_for("up: h1 reaches h3 through h2", 30,
                 lambda: (body := ask("h1")[2]) and json.loads(body)["relayed"])
        told()
        # The ends of the line are each other's targets, and would report that as a problem.
        lab("weave", "h1", "forget", "10.99.0.3")
        lab("weave", "h3", "forget", "10.99.0.1")
        transfer()
        unseen()
        drawn()


@alone
def idle_cost():
    """CPU time depends on the machine, so the other end of the line runs the last release."""
    if not released.DIRECTORY:
        return print("SKIP: the idle cost is compared with that of WEFT_RELEASED")
    with running("--hosts", "3", "--topology", "line", "--password", "x"):
        for host, start in (("h1", lambda host: lab("start", host)), ("h3", released.start)):
            lab("stop", host)
            start(host)
        wait_for("h1 reaches h3 through h2", 30,
                 lambda: (body := ask("h1")[2]) and json.loads(body)["relayed"])
        lab("weave", "h1", "forget", "10.99.0.3")
        lab("weave", "h3", "forget", "10.99.0.1")
        lab("weave", "h1", "map")
        time.sleep(2 * QUIET_SECONDS)
        before = {host: cpu_seconds(host) for host in ("h1", "h3")}
        time.sleep(3 * QUIET_SECONDS)
        own, earlier = ((cpu_seconds(host) - was) / (3 * QUIET_SECONDS)
                        for host, was in before.items())
        check("after a map, an idle weaver takes at most a quarter more CPU time than the release",
              own <= 1.25 * earlier, f"{own:.3%} and {earlier:.3%} of a core")


main(whole, idle_cost)
