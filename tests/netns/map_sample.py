#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The map's page with made-up data, to look at and to test: map_sample.py HOSTS [PORT]"""
import http.server
import json
import os
import random
import sys

PAGE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../router/daemon/map")
PLACES = ("attic", "berlin", "cellar", "depot", "frankfurt", "harbour", "lyon", "nas", "office",
          "osaka", "quebec", "vienna")
PORTS = {"web": 443, "api": 8080, "db": 5432, "cache": 6379, "queue": 5672, "auth": 9000,
         "search": 9200, "mail": 25}
NASTY = "<img src=x onerror=alert(1)>"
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
    wrong = chance.sample(range(2, count), 3 if count > 9 else 2) if trouble and count > 4 else []
    away, behind = (hosts[at] for at in wrong[:2]) if wrong else ({}, {})
    if away:
        away.update(reachable=False, connections=0, containers=[])
    links = [_link(hosts[0], host, number, chance) for number, host in enumerate(hosts[1:])
             if host not in (away, behind)]
    if len(wrong) > 2:
        slow = next(link for link in links if link["to"] == hosts[wrong[2]]["name"])
        slow.update(overlay="sleeve", lostPercent=6,
                    why="not by swift: no answer over UDP: is UDP 6783 open both ways?")
    relayed = [{"to": behind["name"], "by": links[0]["to"], "readable": False,
                "why": "connection timed out (no answer: is the host up, and does its firewall "
                "admit TCP 6783 from here?)"}] if behind else []
    return {"version": 1, "self": hosts[0]["name"], "hosts": hosts, "links": links,
            "routes": [],
            "relayed": relayed, "flows": _flows(hosts, away, trouble, chance),
            "degraded": [f"{away['name']}({away['nickname']}) is unreachable and owns 65536 "
                         "addresses (06.2% of the range); if it is gone for good, run: "
                         f"weave rmpeer {away['name']}"] if away else []}


def _host(number, count, chance):
    name = PLACES[number] if count <= len(PLACES) else f"node{number + 1}"
    containers = [{"id": f"{number:04x}{k:08x}",
                   "names": [f"{chance.choice(list(PORTS))}-{number + 1}"],
                   "addresses": [f"10.{32 + number // 256}.{number % 256}.{k + 1}"]}
                  for k in range(chance.randint(1, 5))]
    return {"name": f"7a:00:00:00:{number // 256:02x}:{number % 256:02x}", "nickname": name,
            "address": f"10.99.{number // 256}.{number % 256 + 1}", "reachable": True,
            "share": round(100 / count, 1), "connections": count - 1, "containers": containers}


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
            with open(f"{PAGE}/map{kind or '.html'}", "rb") as file:
                return self.answer(TYPES[kind], file.read())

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
