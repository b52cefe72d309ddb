#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The map's page with made-up data, to look at and to test: map_sample.py HOSTS [PORT]"""
import http.server
import json
import os
import pathlib
import random
import re
import sys

DAEMON = pathlib.Path(__file__).resolve().parents[2] / "router/daemon"
PLACES = ("attic", "berlin", "cellar", "depot", "frankfurt", "harbour", "lyon", "nas", "office",
          "osaka", "quebec", "vienna", "warsaw", "zurich")
PORTS = {"web": 443, "api": 8080, "db": 5432, "cache": 6379, "queue": 5672, "auth": 9000,
         "search": 9200, "mail": 25}
NASTY = "<img src=x onerror=alert(1)>"
FULL_MESH_MAX = 50
FORWARDING = {"code": "ip-forward-off", "severity": "problem", "subject": "",
              "text": "net.ipv4.ip_forward is 0, so pods cannot reach anything outside the mesh; "
              "run: sysctl -w net.ipv4.ip_forward=1, and make it permanent in /etc/sysctl.d"}
TYPES = {"": "text/html; charset=utf-8", ".css": "text/css; charset=utf-8",
         ".js": "text/javascript; charset=utf-8"}
HEADERS = {"Content-Security-Policy": "default-src 'none'; script-src 'self'; style-src 'self'; "
           "connect-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; "
           "frame-ancestors 'none'", "X-Content-Type-Options": "nosniff",
           "Cache-Control": "no-store"}


def sample(count, trouble=True, nasty=True, seed=7):
    """What weaver could say of a mesh of so many hosts; one may have a name that is HTML."""
    chance = random.Random(seed)
    hosts = [_host(number, count, chance) for number in range(count)]
    if nasty and count > 2:
        hosts[1]["nickname"] = NASTY
    wrong = chance.sample(range(2, count - 3), 3) if trouble and count > 9 else []
    away, behind, slow = (hosts[at] for at in wrong) if wrong else ({}, {}, {})
    links = [_link(hosts[0], host, number, chance) for number, host in enumerate(hosts[1:])
             if host not in (away, behind)]
    data = {"version": 1, "self": hosts[0]["name"], "hosts": hosts, "links": links,
            "routes": _routes(hosts) if count > 9 else [], "relayed": [],
            "flows": _flows(hosts, away, trouble, chance), "degraded": [], "conditions": []}
    _connect(hosts, away, behind)
    if wrong:
        next(link for link in links if link["to"] == slow["name"]).update(
            overlay="sleeve", lostPercent=6,
            why="not by swift: no answer over UDP: is UDP 6783 open both ways?")
        _relay(data, behind, hosts[1])
        take_offline(data, away, 7500)
    if trouble:
        _spoil([host for host in hosts[1:] if host not in (away, behind, slow)], chance)
    return data


def condition(code, text, subject="", severity="problem"):
    return {"code": code, "severity": severity, "subject": subject, "text": text}


def degrade(host, *conditions):
    host.update(health="degraded", conditions=host["conditions"] + list(conditions))


def forget_health(host):
    """As a host that runs Weave."""
    host.update(health="unknown", version="", containerCount=None, conditions=[])


def take_offline(data, host, seconds):
    index = data["hosts"].index(host)
    for other in data["hosts"]:
        other["neighbors"] = [at for at in other["neighbors"] if at != index]
    host.update(reachable=False, connections=0, containers=[], health="offline", neighbors=[],
                lastSeenSeconds=seconds, reportAgeSeconds=seconds, removable=seconds > 300)
    text = (f"{host['name']}({host['nickname']}) is unreachable and owns 65536 addresses "
            "(06.2% of the range)")
    data["conditions"].append(condition("peer-unreachable", text, host["name"]))
    data["degraded"].append(text)


def _relay(data, host, relay):
    data["relayed"].append({
        "to": host["name"], "by": relay["name"], "readable": False, "direct": None,
        "why": "connection timed out (no answer: is the host up, and does its firewall admit "
        "TCP 6783 from here?)"})
    data["conditions"].append(condition(
        "single-point-of-failure", f"if {relay['name']}({relay['nickname']}) fails, "
        f"{host['nickname']} is cut off from the mesh", relay["name"], "advice"))


def _spoil(hosts, chance):
    """Several hosts get the same problem, and a few have no report."""
    if len(hosts) < 6:
        for host in hosts[-1:]:
            degrade(host, FORWARDING)
        return
    some = chance.sample(hosts[1:-3], min(len(hosts) - 4, max(4, len(hosts) // 14)))
    unknown = max(1, len(some) // 4)
    for host in some[:unknown]:
        forget_health(host)
    for host in some[unknown:]:
        degrade(host, FORWARDING)
    if len(hosts) > 20:
        degrade(some[-1], condition("state-not-stored", "no new address is allocated, because it "
                                    "could not be stored: No space left on device"))
        some[-2].update(health="unreachable", conditions=[])


def _connect(hosts, away, behind):
    """All to all, or in a large mesh to a few and to the first. `behind` has only the second."""
    count = len(hosts)
    for one, host in enumerate(hosts):
        for two, other in enumerate(hosts[:one]):
            near = count <= FULL_MESH_MAX or two == 0 or (one - two) in (1, 2, 5, 17, 41)
            if host is behind or other is behind:
                near = two == 1
            if near and host is not away and other is not away:
                host["neighbors"].append(two)
                other["neighbors"].append(one)
    for host in hosts:
        host["connections"] = len(host["neighbors"])


def _routes(hosts):
    """The last three hosts are two gateways of a LAN, and an exit host."""
    first, second, way_out = hosts[-3:]
    first["roles"], second["roles"], way_out["roles"] = ["gateway"], ["gateway"], ["exit"]
    return [{"to": "192.168.2.0/24", "state": "active", "exit": False, "by": first["name"],
             "gateways": [first["name"], second["name"]],
             "why": f"via {first['nickname']}; {second['nickname']} stands by"},
            {"to": "default", "state": "active", "exit": True, "by": way_out["name"],
             "gateways": [way_out["name"]], "why": f"via {way_out['nickname']}"}]


def _host(number, count, chance):
    name = PLACES[number] if count <= len(PLACES) else f"node{number + 1}"
    containers = [{"id": f"{number:04x}{k:08x}",
                   "names": [f"{chance.choice(list(PORTS))}-{number + 1}"],
                   "addresses": [f"10.{32 + number // 256}.{number % 256}.{k + 1}"]}
                  for k in range(chance.randint(1, 5))]
    return {"name": f"7a:00:00:00:{number // 256:02x}:{number % 256:02x}", "nickname": name,
            "address": f"10.99.{number // 256}.{number % 256 + 1}", "reachable": True,
            "share": round(100 / count, 1), "connections": 0, "containers": containers,
            "health": "ok", "conditions": [], "conditionsOmitted": 0, "reportAgeSeconds": None,
            "version": "0.1.0" if number % 7 == 5 else "0.2.0", "lastSeenSeconds": 0,
            "containerCount": len(containers), "roles": [] if number else ["admin"],
            "meshAddresses": [f"10.{32 + number // 256}.{number % 256}.0"],
            "replaceable": False, "removable": False, "neighbors": []}


def _link(us, them, number, chance):
    plain = number % 5 == 3
    return {"from": us["name"], "to": them["name"], "state": "established",
            "overlay": "fastdp" if plain else "swift", "encrypted": not plain, "mtu": 1410,
            "roundTripMs": round(chance.uniform(.1, 30), 1), "lostPercent": 0,
            "bitsPerSecond": round(10 ** chance.uniform(4, 9)) if number % 3 == 0 else 0,
            "why": ""}


def _flows(hosts, away, trouble, chance):
    out = []
    for number in range(min(60, 4 * len(hosts))):
        ends = [hosts[0], chance.choice([host for host in hosts if host is not away])]
        chance.shuffle(ends)
        one, two = (chance.choice(host["containers"]) for host in ends)
        lost = trouble and number == 3
        out.append({"from": one["names"][0], "fromAddress": one["addresses"][0],
                    "fromHost": ends[0]["name"], "to": two["names"][0],
                    "toAddress": two["addresses"][0], "toHost": ends[1]["name"],
                    "port": PORTS[two["names"][0].split("-")[0]], "protocol": "tcp",
                    "state": "refused" if lost else "open",
                    "bitsPerSecond": 0 if lost else round(10 ** chance.uniform(3, 8.4)),
                    "resentPercent": 0, "roundTripMs": None,
                    "why": "isolated by shop/db-only-api, and none allows it" if lost else ""})
    return out


def page_file(extension):
    """The page's files with this extension, joined in the order in which meson embeds them."""
    build = (DAEMON / "meson.build").read_text()
    names = re.findall(rf"fs\.read\('(map/\w+\{extension})'\)", build)
    return b"".join((DAEMON / name).read_bytes() for name in names)


def serve(data, port=0):
    """A server of the page on loopback, which asks data() at each look."""
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            path = self.path.split("?")[0]
            name, kind = os.path.splitext(path)
            if path == "/map.json":
                return self.answer("application/json", json.dumps(data()).encode())
            if name != "/map" or kind not in TYPES:
                return self.send_error(404)
            return self.answer(TYPES[kind], page_file(kind or ".html"))

        def answer(self, kind, body):
            self.send_response(200)
            for header, value in {**HEADERS, "Content-Type": kind}.items():
                self.send_header(header, value)
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, *_):
            pass

    return http.server.ThreadingHTTPServer(("127.0.0.1", port), Handler)


if __name__ == "__main__":
    made = sample(int(sys.argv[1]))
    server = serve(lambda: made, int(sys.argv[2]) if len(sys.argv) > 2 else 8765)
    print(f"http://127.0.0.1:{server.server_port}/map", flush=True)
    server.serve_forever()
