#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The map: what weaver tells whom, `weave map` beside a transfer of known speed, and the page in a
browser, with three real hosts and with three hundred made-up ones."""
import ctypes
import json
import os
import re
import select
import struct
import subprocess
import threading
import time

import map_sample
from browser import browser
from harness import (ROOT, check, cpu_seconds, in_pod, lab, main, netns, pod_address, resident_mb,
                     running, state, wait_for)

NASTY = map_sample.NASTY
MBITS = 80
QUIET_SECONDS = 10
# linux/fanotify.h: length, version, reserved, length of this, mask, file, process
FAN_EVENT = struct.Struct("=IBBHQii")
FAN_NONBLOCK, FAN_MARK_ADD, FAN_OPEN, AT_FDCWD = 0x2, 0x1, 0x20, -100
SHOTS = f"{ROOT}/build/logs"
ALL_THERE = "document.querySelectorAll('#left .host').length == 299"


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
    before = cpu_seconds("h1")
    time.sleep(QUIET_SECONDS)
    share, size = 100 * (cpu_seconds("h1") - before) / QUIET_SECONDS, resident_mb("h1")
    check("nobody looks: it enters none, though hosts were asked for", not openings.by(weaver))
    check("nobody looks: weaver takes less than 0.2 % of a core", share < 0.2, f"{share:.2f} %")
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
            "document.querySelector('.host.relay small').textContent.startsWith('through ')")
    check("page: the token has left the address bar", page.run("location.hash") == "")
    wait_in(page, "page: root is told who talks to whom", 10,
            "document.getElementById('more').textContent == 'No connections right now.'")
    page.save(f"{SHOTS}/map-3.png")
    page.driver.execute_script("sessionStorage.clear()")
    page.look(page_address("h1").split("#")[0])
    wait_in(page, "page: others are told where to get the token", 10,
            "document.getElementById('more').textContent.includes('weave map')")


def many_hosts(page):
    server = map_sample.serve(lambda: map_sample.sample(300))
    threading.Thread(target=server.serve_forever, daemon=True).start()
    url = f"http://127.0.0.1:{server.server_port}/map"
    grounds = set()
    for dark in (False, True):
        page.look(url, dark=dark)
        wait_in(page, "page: 300 hosts", 10, ALL_THERE)
        took = page.run("(() => { const from = performance.now(); draw(); "
                        "return performance.now() - from; })()")
        check("page: 300 hosts are drawn in less than a second", took < 1000, f"{took:.0f} ms")
        grounds.add(page.run("getComputedStyle(document.body).backgroundColor"))
        page.save(f"{SHOTS}/map-300-{'dark' if dark else 'light'}.png")
    check("page: it is dark for who wants that", len(grounds) == 2, str(grounds))
    check("page: what is wrong is on top, without scrolling", page.run(
        "[...document.querySelectorAll('#right .bad, .problem')].every((one) => "
        "one.getBoundingClientRect().bottom < innerHeight) && "
        "document.querySelectorAll('#right .bad').length == 1"))
    keyboard(page)
    page.look(url, width=390, height=844)
    wait_in(page, "phone: 300 hosts", 10, ALL_THERE)
    check("phone: nothing is wider than the screen",
          page.run("document.documentElement.scrollWidth <= innerWidth"))
    server.shutdown()


def keyboard(page):
    focused = "document.activeElement.firstChild.textContent"
    page.keys("/", "node77")
    check("keyboard: / begins a search, and others fade", page.run(
        "document.querySelectorAll('#left .host:not(.dim)').length") in range(1, 5))
    page.keys("\ue00c")  # Escape
    check("keyboard: Escape ends it", page.run("document.querySelectorAll('.dim').length") == 0)
    page.run("document.querySelector('#hub .host').focus()")
    page.keys("\ue015", "\ue015")  # two times down
    first = page.run(focused)
    page.keys("\ue015")
    check("keyboard: arrows go from host to host, and the card follows",
          page.run(focused) != first
          and page.run("document.querySelector('#card h2').textContent") == page.run(focused))
    check("keyboard: Tab stops once among the hosts",
          page.run("document.querySelectorAll('.host[tabindex=\"0\"]').length") in (1, 2))


def drawn():
    """In the network of h1, where nothing but the lab can be reached."""
    def work():
        with browser() as page:
            real_hosts(page)
            many_hosts(page)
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
        transfer()
        unseen()
        drawn()


main(whole)
