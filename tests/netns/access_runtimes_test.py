#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Access rules for the containers of Docker, podman and `weave attach`, in both families."""
import json

import firewalls
from access_lab import FLAGS, Ends, apply, both, carries, healthy, policy
from docker_engine import Docker
from harness import PREFIX, check, lab, main, netns, running, state, status, wait_for
from podman_engine import Podman
from route_lab import LAN, make_lan, route, sh

RULES = """\
web,job -> db       tcp/80
db      -> web,job  tcp/81
*       -> new      tcp/80
"""


def start_docker(name):
    host = Docker(state().host(name), state().settings.bin)
    host.write("/etc/resolv.conf", "nameserver 192.0.2.53\n")
    host.start("Docker starts")
    host.make_image()
    host.run("weave", "setup", "docker")
    host.restart("Docker restarts")
    return host


def root_of(pid):
    return f"/proc/{pid}/root"


def add_docker(ends, host, name, *options, network="weave"):
    host.serve(name, "--network", network, *options)
    key = host.docker("inspect", "-f", "{{.NetworkSettings.SandboxKey}}", name)
    ends.add(name, root_of(host.host.record["holder"]) + key.removeprefix("/var"),
             both(host.address(name, network)))


def add_podman(ends, host, name):
    host.podman("run", "-d", "--name", name, "docker.io/library/weft-test", "/bin/tail", "-f",
                "/dev/null")
    key = host.podman("inspect", "-f", "{{.NetworkSettings.SandboxKey}}", name)
    with open(f"/proc/{host.holder.pid}/task/{host.holder.pid}/children", encoding="ascii") as file:
        ends.add(name, root_of(file.read().split()[0]) + key, both(host.address(name)))


def new_containers(ends, docker, podman):
    for what, add, host in (("Docker", add_docker, docker), ("podman", add_podman, podman)):
        add(ends, host, "new")
        for family in (0, 1):
            wait_for(f"{what}: a new container is reached", 10, lambda family=family:
                     ends.reaches("other", "new", family=family, seconds=0.05))
        host.run(what.lower(), "kill", "new")
        host.run(what.lower(), "rm", "-f", "new")


def spoofing(ends):
    """`near` runs beside db, with CAP_NET_ADMIN."""
    pair = ends.open_pair("web", "db")
    for address, db in zip(ends.at["web"], ends.at["db"]):
        netns.sh(*netns.command(ends.ns["near"], "sh", "-ec", f"""
            ip addr add {address} dev eth0 {"nodad" * (":" in address)}; sleep 0.1
            ip route add {db} dev eth0 src {address}"""))
    ends.expect("a container with web's addresses does not reach db", (False, "near", "db", 80))
    check("nor does it disturb web", carries(*pair, seconds=5))


def other_networks(ends, docker):
    for name in ("first", "second"):
        add_docker(ends, docker, name, network="bridge")
    check("Docker's own bridge is unaffected", ends.reaches("first", "second", seconds=5))
    ends.ns["lan"], ends.at["published"] = make_lan(2, 2), ["192.168.2.2"]
    check("a published port answers", ends.reaches("lan", "published", 8080, seconds=5))
    ends.add("lan", ends.ns["lan"], ["192.168.2.50"])
    check("a container leaves by its own host", ends.reaches("db", "lan", seconds=5))


def without_weaver(ends, docker):
    lab("stop", "h2")
    add_docker(ends, docker, "new")
    ends.expect("a container that starts while weaver is stopped is unreachable",
                (False, "near", "new", 80), (False, "other", "new", 80))
    lab("start", "h2")
    wait_for("until weaver is back", 20, lambda: ends.reaches("other", "new", seconds=0.2))


def count_on_h1():
    hosts = json.loads(lab("weave", "h1", "hosts", "-o", "json"))
    return next(host["Containers"] for host in hosts if host["NickName"] == "h1")


def real_causes():
    with running("--hosts", "2", "--no-pods"):
        docker = start_docker("h1")
        make_lan(2, 2)
        route("add", LAN, "via", "h2")
        docker.docker("network", "create", "other")
        docker.serve("web", "--network", "other", "--stop-timeout", "0")
        docker.docker("network", "connect", "weave", "web")
        wait_for("the status names a container whose other network hides a route", 15,
                 lambda: "web bypasses the subnet routes" in status("h1"))
        apply(RULES)
        healthy("which is only advice")
        pid = docker.docker("inspect", "-f", "{{.State.Pid}}", "web")
        docker.stop("KILL")
        wait_for("without Docker, the count is unknown", 20, lambda: count_on_h1() is None)
        docker.run("sh", "-c", f"kill -KILL {pid}; umount /run/docker/netns/*")
        wait_for("until the container has ended", 20, lambda: count_on_h1() == 0)
        check("and is not said to be cut off", "cut off" not in status("h1"))


def runtimes():
    with running("--hosts", "3", "--no-pods", *FLAGS):
        ends, one, two = Ends(), start_docker("h1"), start_docker("h2")
        three = Podman(state().host("h3"), state().settings.bin)
        try:
            three.run("weave", "setup", "podman")
            add_docker(ends, two, "db", "-p", "8080:80")  # before there are rules
            apply(RULES)
            add_docker(ends, one, "web")
            add_docker(ends, two, "near", "--cap-add", "NET_ADMIN")
            add_podman(ends, three, "other")
            netns.add(f"{PREFIX}p9")
            address = lab("weave", "h3", "attach", netns.path(f"{PREFIX}p9")).split()[0]
            lab("weave", "h3", "dns-add", netns.path(f"{PREFIX}p9"), "-h", "job.weave.local")
            ends.add("job", f"{PREFIX}p9", both(address))
            ends.add_host("h1")
            ends.add_host("h2")
            ends.expect("containers match by name", *(
                (True, *case) for case in (("web", "db", 80), ("job", "db", 80), ("db", "web", 81),
                                           ("db", "job", 81), ("h2", "db", 81), ("db", "h2", 80))))
            ends.expect("everything else is denied", *(
                (False, *case) for case in (("web", "db", 81), ("near", "db", 80), ("h1", "db", 80),
                                            ("other", "db", 80), ("other", "job", 81),
                                            ("db", "other", 80), ("web", "h2", 80))))
            new_containers(ends, two, three)
            other_networks(ends, two)
            without_weaver(ends, two)
            spoofing(ends)
            two.docker("rm", "-f", "near")
            healthy("every host is healthy")
            policy("remove")
            ends.expect("without rules all of them talk", (True, "other", "db", 81))
            check("and Docker's anti-spoofing rules are gone",
                  ends.at["db"][0] not in sh("h2", "nft list ruleset bridge"))
        finally:
            three.close()


def beside_firewalls():
    firewalls.repeat("access_faults", "failures")


main(runtimes, real_causes, beside_firewalls)
