# SPDX-License-Identifier: Apache-2.0
"""Checks of the map's page that need only a browser and sample data. map_test.py runs them."""
import contextlib
import threading

import map_sample
from harness import ROOT, check, wait_for
from map_sample import FORWARDING, NASTY, condition, degrade, sample

SHOTS = f"{ROOT}/build/logs"
STRING_LITERAL_MAX = 65535  # bytes that clang accepts with -Wpedantic
ESCAPE, DOWN = "\ue00c", "\ue015"


class Sample:
    """The page in a browser, on data that a check can replace."""

    def __init__(self, page):
        self.page, self.data = page, sample(3)
        self.server = map_sample.serve(lambda: self.data)
        threading.Thread(target=self.server.serve_forever, args=(0.05,), daemon=True).start()

    def open(self, data, width=1280, height=800, dark=False):
        self.data = data
        self.page.look(f"http://127.0.0.1:{self.server.server_port}/map", width, height, dark)
        wait_for(f"page: {len(data['hosts'])} hosts at {width}x{height}", 10,
                 lambda: len(texts(self.page, ".host")) == len(data["hosts"]))

    def show(self, data):
        """As a refresh does, without waiting for one."""
        self.data = data
        self.page.driver.execute_async_script(
            "fetch('map.json').then((answer) => answer.json())"
            ".then((data) => { mesh = readMesh(data); draw(); }).finally(arguments[0])")

    def close(self):
        self.server.shutdown()
        self.server.server_close()


def texts(page, selector):
    return page.driver.execute_script(
        "return [...document.querySelectorAll(arguments[0])].map((one) => one.textContent)",
        selector)


def headline(page):
    return texts(page, "#verdict")[0]


def named_by(page, code):
    """The hosts that the entry with this code names."""
    return texts(page, f"#problems [data-key$='{code}'] .chip")


def select(page, host):
    page.driver.find_element("css selector", f"[data-key='{host['name']}'] .host").click()


def found(page, words):
    page.run("document.activeElement.blur()")
    page.keys("/", words)
    names = texts(page, ".host:not(.dim) b")
    page.keys(ESCAPE)
    return names


def healthy():
    return sample(14, trouble=False, nasty=False)


def headlines(page, view):
    view.open(healthy())
    check("headline: a healthy mesh has no problems", headline(page) == "No problems")
    for health in ("degraded", "unreachable", "offline"):
        data = healthy()
        data["hosts"][4]["health"] = health
        view.show(data)
        check(f"headline: another host that is {health} counts, even without a condition",
              headline(page) == "1 of 14 hosts has problems"
              and f"1 {health}" in texts(page, "#counts b") and texts(page, "#problems .entry"))
    data = healthy()
    map_sample.forget_health(data["hosts"][4])
    view.show(data)
    check("headline: a host of unknown health is not healthy",
          headline(page) == "No known problems" and len(texts(page, ".host.ok")) == 13
          and texts(page, "#counts b") == ["1 unknown", "13 healthy"])
    data = healthy()
    data["conditions"].append(condition("starting", "waiting for peers", severity="advice"))
    view.show(data)
    check("headline: a host that has just started says so", headline(page) == "Starting")
    data["conditions"].append(condition("new-code", "about no known host", "192.0.2.1:6783"))
    view.show(data)
    check("headline: a problem that only the top-level list has is this host's",
          headline(page) == "1 of 14 hosts has problems"
          and named_by(page, "new-code") == ["attic"])


def problems(page, view):
    data = healthy()
    hosts = data["hosts"]
    for host in hosts[1:11]:
        degrade(host, FORWARDING)
    view.show(data)
    names = [host["nickname"] for host in hosts[1:11]]
    check("problems: ten hosts with one code are one entry that names them",
          len(texts(page, "#problems .entry")) == 1 and named_by(page, "ip-forward-off") == names)
    check("search: by code", found(page, "ip-forward") == names)
    check("search: by version", found(page, "0.1.0") == ["harbour", "warsaw"])
    hosts[2].update(reportAgeSeconds=400, conditionsOmitted=7)
    view.show(data)
    select(page, hosts[2])
    card = texts(page, "#card")[0]
    check("problems: an old report is stale, with its age",
          "cellar (stale, 6 min old)" in named_by(page, "ip-forward-off")
          and "0.2.0 (stale, 6 min old)" in card)
    check("problems: omitted conditions are counted", "7 more conditions" in card)
    page.keys(ESCAPE)


def commands(page, view):
    data = healthy()
    gone, recent, odd, liar = data["hosts"][3:7]
    odd["name"] += "; reboot"
    for host, seconds in ((gone, 900), (recent, 20), (odd, 900)):
        map_sample.take_offline(data, host, seconds)
    degrade(liar, condition(NASTY, f"{liar['name']} {NASTY} run: weave rmpeer {liar['name']}"))
    data["conditions"].append(condition("peer-unreachable", "and 2 more peers are unreachable"))
    liar.update(version=NASTY, roles=[NASTY])
    view.show(data)
    check("offline: one entry, which this host's conditions do not repeat",
          len(named_by(page, "offline")) == 3 and not named_by(page, "peer-unreachable"))
    select(page, liar)
    check("command: only for a removable host with a valid name, and never from a text",
          texts(page, "code") == [f"weave rmpeer {gone['name']}"], str(texts(page, "code")))
    check("hostile text: another host's condition stays text", page.run("document.images.length")
          == 0 and all(NASTY in text for text in texts(page, "#problems, #card, .degraded small")))
    page.keys(ESCAPE)


def topology(page, view):
    data = sample(14, nasty=False)
    hosts = data["hosts"]
    view.show(data)
    page.save(f"{SHOTS}/map-14.png")
    between = sum(at > 0 for host in hosts[1:] for at in host["neighbors"]) // 2
    check("links: those between other hosts are drawn", len(texts(page, "path.other")) == between)
    select(page, hosts[1])
    check("links: the selected host's stand out",
          len(texts(page, "path.picked")) == len(hosts[1]["neighbors"]) - 1)
    check("advice: it names the single point of failure, not the host that reports it",
          named_by(page, "single-point-of-failure") == [hosts[1]["nickname"]])
    page.keys(ESCAPE)
    check("routes: a network and an exit, with a line to each gateway",
          texts(page, ".network") == ["192.168.2.0/24via vienna, warsaw", "Internetexit via zurich"]
          and len(texts(page, "path.route")) == 3 and len(texts(page, "path.standby")) == 1)
    check("search: a network finds its gateways", found(page, "192.168.2.") == ["vienna", "warsaw"])


def many_hosts(page, view):
    grounds = set()
    for dark in (False, True):
        view.open(sample(300), dark=dark)
        took = page.run("(() => { const from = performance.now(); draw(); "
                        "return performance.now() - from; })()")
        check("page: 300 hosts are drawn in less than a second", took < 1000, f"{took:.0f} ms")
        grounds.add(page.run("getComputedStyle(document.body).backgroundColor"))
        page.save(f"{SHOTS}/map-300-{'dark' if dark else 'light'}.png")
    check("page: it follows the dark color scheme", len(grounds) == 2, str(grounds))
    troubled = sum(host["health"] not in ("ok", "unknown") for host in view.data["hosts"])
    check("page: hosts with problems are on top, without scrolling",
          len(texts(page, "#troubled .host")) == troubled and page.run(
              "[...document.querySelectorAll('#troubled .host, .problem')].every((one) => "
              "one.getBoundingClientRect().bottom < innerHeight)"))
    keyboard(page, view)
    for count in (14, 300):
        view.open(sample(count), width=390, height=844)
        check("phone: nothing is wider than the screen",
              page.run("document.documentElement.scrollWidth") <= 390)


def keyboard(page, view):
    focused = "document.activeElement.firstChild.textContent"
    check("keyboard: / begins a search, and others fade", len(found(page, "node77")) in range(1, 5))
    check("keyboard: Escape ends it", not texts(page, ".dim"))
    page.run("document.querySelector('#hub .host').focus()")
    page.keys(DOWN)
    first = page.run(focused)
    page.keys(DOWN)
    name = page.run(focused)
    check("keyboard: arrows go from host to host, and the card follows",
          name != first and texts(page, "#card h2") == [name])
    check("keyboard: Tab stops once among the hosts", len(texts(page, ".host[tabindex='0']")) == 1)
    view.show(sample(300, trouble=False))
    check("keyboard: the focus follows a host that recovers", page.run(focused) == name
          and page.run("document.activeElement.matches('#healthy .host')"))


def sample_hosts(page):
    size = len(map_sample.page_file(".js"))
    check("page: the script fits into a C++ string literal", size < STRING_LITERAL_MAX, f"{size}")
    with contextlib.closing(Sample(page)) as view:
        for part in (headlines, problems, commands, topology, many_hosts):
            part(page, view)
        page.driver.get("about:blank")  # or it would ask a server that is gone
