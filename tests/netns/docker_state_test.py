#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""weaver keeps in step with what Docker has: it claims what it can, reports the rest, and no
address is given out twice. Also the names of Docker's containers, and their IPv6."""
import glob
import ipaddress
import json
import os

import dns
from docker_engine import IMAGE, Docker, require
from harness import PREFIX, check, lab, main, netns, ping, pod_address, running, state, wait_for

FLAGS = ("--dns", "--ipalloc-range6=fd10:32::/64")
H2 = f"{PREFIX}h2"
SITE = "10.99.0.53"


def found(name, kind="A"):
    """By a container of the other host."""
    server = state().host("h2").http("GET", "/dns-address")[1]
    answer = dns.ask(f"{PREFIX}p2", server, name, kind)
    return sorted(answer.values()) if answer else None


def problems(host):
    return host.weave("status", "--check")[2]


def service(host, project, name):
    host.serve(f"{project}-{name}-1", "--network", "weave", "--network-alias", name,
               "--label", f"com.docker.compose.project={project}",
               "--label", f"com.docker.compose.service={name}")
    return host.address(f"{project}-{name}-1")


def names(host):
    host.serve("zoo", "--network", "weave", "--network-alias", "a", "--network-alias",
               "db.internal",
               "--hostname", "one", "--domainname", "app.weave.local")
    address = host.address("zoo")
    for name in ("db.internal", "zoo.weave", "one.app.weave.local"):
        wait_for(f"{name} is found from the other host", 3,
                 lambda one=name: found(one) == [address])
    check("a reverse lookup gives the container's own name",
          found(dns.reverse(address), "PTR") == ["zoo.weave.local."])
    check("so does ps --names", " zoo,a," in host.weave("ps", "--names")[1],
          host.weave("ps", "--names")[1])
    six = found("zoo", "AAAA")
    check("IPv6: the container has an address of the mesh, and the other host reaches it",
          len(six) == 1 and six[0].startswith("fd10:32::") and ping("p2", six[0]) == 100, str(six))
    check("IPv6: ipam check is content", host.weave("ipam", "check")[0] == 0)
    data = service(host, "data", "db")
    check("Compose: one project needs no advice", "Compose" not in host.weave("status")[1])
    blog = service(host, "blog", "db")
    wait_for("Compose: each project's service has a name of its own", 3,
             lambda: (found("data-db"), found("blog-db")) == ([data], [blog]))
    check("Compose: the other host's status advises them",
          "blog-db or data-db instead of db" in lab("weave", "h2", "status"))
    host.docker("rm", "-f", "zoo", "data-db-1", "blog-db-1")


def published_port(host):
    host.docker("run", "-d", "--name", "port", "--network", "weave", "-p", "8080:80", IMAGE,
                "httpd",
                "-f", "-v", "-h", "/bin")
    wait_for("a published port shows the client's address", 5, lambda: netns.sh(*netns.command(
        H2, "curl", "-s", "--noproxy", "*", "-m2", "http://10.99.0.1:8080/"), check=False)
        and "10.99.0.2" in host.run("docker", "logs", "port")[2])
    host.docker("rm", "-f", "port")


def fixed_addresses(host):
    free = str(ipaddress.ip_address(pod_address("p2")) + 5)
    host.serve("fixed", "--network", "weave", "--ip", free)
    wait_for("--ip in another host's share is claimed", 10,
             lambda: free in host.host.http("GET", "/ip")[1] and not problems(host))
    host.docker("stop", "fixed")
    given = [state().host("h2").http("POST", f"/ip/c{n}")[1] for n in range(10)]
    check("and is not given out, also while its container is stopped",
          f"{free}/12" not in given and host.weave("ipam", "check")[0] == 0, str(given))
    host.docker("rm", "fixed")
    wait_for("it is released with its container", 3,
             lambda: free not in host.host.http("GET", "/ip")[1])
    taken = given[0].split("/")[0]
    host.serve("twin", "--network", "weave", "--ip", taken)
    wait_for("--ip of another host's container is reported", 5,
             lambda: f"twin ({taken})" in problems(host))
    host.docker("rm", "-f", "twin")
    wait_for("until that container is removed", 5, lambda: "twin" not in problems(host))


def damaged_bridge(host):
    host.serve("other")
    host.serve("web", "--network", "weave")
    wait_for("weaver knows the container", 5, lambda: found("web") == [host.address("web")])

    def ports(bridge):
        links = json.loads(host.run("ip", "-j", "link", "show", "master", bridge)[1])
        return [one["ifname"] for one in links if not one["ifname"].startswith("vethwe")]

    (port,), (foreign,) = ports("weave"), ports("docker0")
    host.run("ip", "link", "set", foreign, "nomaster")
    for damage in (f"set {port} nomaster", "del weave"):
        host.run("ip", "link", *damage.split())
        wait_for(f"ip link {damage}: the container is reachable again", 12,
                 lambda: ping("p2", host.address("web")) == 100)
    check("that of another network is left alone", ports("weave") == [port])
    host.run("ip", "link", "set", port, "mtu", "1500")
    wait_for("an MTU above the bridge's is reported", 12, lambda: "MTU is above" in problems(host))
    host.docker("rm", "-f", "web", "other")


def overwritten_settings(host):
    config = "/etc/docker/daemon.json"
    before = host.read(config)
    host.write(config, json.dumps({**json.loads(before), "dns": [SITE]}))
    wait_for("a lost DNS setting is reported", 15, lambda: "no longer lists" in problems(host))
    host.write(config, before)


def prune(host):
    host.docker("system", "prune", "-f")
    wait_for("prune: the status names the command", 5,
             lambda: "run: weave setup docker" in problems(host))
    host.weave("setup", "docker")
    wait_for("prune: which fixes it", 15, lambda: not problems(host))


def docker_stops(host):
    for number in range(3):
        host.serve(f"web{number}", "--network", "weave", "--network-alias", "web")
    wait_for("three containers have one name", 3, lambda: len(found("web")) == 3)
    host.stop()
    wait_for("Docker stops: their names end", 10, lambda: found("web") == [])
    calls = host.run("python3", "-c", "import socket, os; s = socket.socket(socket.AF_UNIX); "
                     "s.bind('/run/docker.sock'); s.listen(); s.settimeout(3)\n"
                     "try: s.accept(); print('called')\nexcept TimeoutError: pass\n"
                     "os.remove('/run/docker.sock')")[1]
    check("and nobody calls its socket, which would start it again", calls == "", calls)
    config = "/etc/docker/daemon.json"
    host.write(config, json.dumps({**json.loads(host.read(config)), "live-restore": True}))
    host.start("Docker starts with live-restore")
    host.docker("start", "web0")
    wait_for("a container has its name again", 5, lambda: found("web") == [host.address("web0")])


def lost_state(host):
    block = json.loads(host.host.http("GET", "/docker")[1])["block"]
    old = host.weave("report", "-f", "/Router/Name")[1].strip()
    lab("stop", "h1")
    for path in glob.glob(f"{host.host.folder}/weft.db*"):
        os.remove(path)
    lab("start", "h1", "--", FLAGS[1])
    wait_for("lost state: the status says that the block is not reserved", 15,
             lambda: f"{block}, but 256" in problems(host))
    check("lost state: and setup does not succeed", host.host.http("PUT", "/docker", 20)[0] >= 400)
    wait_for("lost state: the other host takes the old peer's addresses", 30,
             lambda: state().host("h2").http("DELETE", f"/peer/{old}")[0] == 200)
    wait_for("lost state: the block is reserved again, and all is well", 40,
             lambda: not problems(host))
    wait_for("lost state: the container has its name", 12,
             lambda: found("web") == [host.address("web0")])
    check("lost state: Docker's containers find names", host.run(
        "docker", "run", "--rm", "--network", "weave", IMAGE, "ping", "-c1", "-W2", "far",
        check=False)[0] == 0)
    address = host.address("web0")
    host.stop()
    lab("stop", "h1")
    lab("start", "h1", "--", FLAGS[1])
    wait_for("live-restore: the name stays while Docker is stopped", 10,
             lambda: found("web") == [address])
    host.start("Docker starts")
    host.docker("rm", "-f", "web0")


def reconciled():
    with running("--hosts", "2", "--", *FLAGS):
        netns.ip(f"{PREFIX}sw", f"addr add {SITE}/24 dev br0")
        lab("pod", "del", "p1")
        hosts = [Docker(state().host(name), state().settings.bin) for name in ("h1", "h2")]
        for host in hosts:
            host.write("/etc/resolv.conf", f"nameserver {SITE}\n")
        host = hosts[0]
        host.start("Docker starts")
        host.make_image()
        lab("weave", "h2", "dns-add", pod_address("p2"), "-h", "far")
        with dns.site(f"{PREFIX}sw", SITE, {}):
            code, out, said = host.weave("setup", "docker")
            check("setup succeeds", code == 0, out + said)
            host.restart("Docker restarts")
            for step in (names, published_port, fixed_addresses, damaged_bridge,
                         overwritten_settings, prune, docker_stops, lost_state):
                step(host)


require("docker_state")
main(reconciled)
