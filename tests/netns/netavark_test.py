#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""podman 5 on two hosts: `weave setup podman`, containers that find and reach each other without an
option, published ports, what happens without weaver, and the way back."""
import subprocess
import time

from docker_engine import Docker
from harness import active, check, main, running, state, status, wait_for
from podman_engine import Podman
from runtimes import IMAGE

CONFIG = "/etc/containers/containers.conf.d/50-weave.conf"


def set_up(one, two):
    drivers = one.podman("info", "-f", "{{.Plugins.Network}}")
    check("podman knows the driver", "weave" in drivers, drivers)
    code, out, said = one.weave("setup", "podman", "--print")
    check("--print says what would be done, and does nothing", code == 0 and one.read(CONFIG) == ""
          and "would create podman's network weave" in out and f"would write {CONFIG}" in out,
          out + said)
    for host in (one, two):
        start = time.monotonic()
        code, out, said = host.weave("setup", "podman")
        check(f"{host.host.name}: setup makes the network, and names the file that it writes",
              code == 0 and f"wrote {CONFIG}" in out,
              f"{time.monotonic() - start:.1f} s: {out}{said}")
    code, out, said = one.weave("setup", "podman")
    check("a second time nothing is changed", code == 0 and "wrote" not in out
          and "created" not in out, out + said)
    one.run("rm", "/etc/containers/networks/weave.json")
    code, out, said = one.weave("setup", "podman")
    check("a network that somebody has removed comes back", code == 0 and one.podman(
        "network", "inspect", "-f", "{{.Driver}}", "weave") == "weave", out + said)


def options(one):
    code, _, said = one.run("podman", "network", "create", "-d", "weave", "-o", "vlan=7", "other",
                            check=False)
    check("an option that the driver does not know is refused, with those that it does",
          code != 0 and "antiSpoofing" in said, said)
    for option, good in (("vlan=7", False), ("antiSpoofing=false", True)):
        code, _, said = one.run("podman", "run", "--rm", "--network", f"weave:{option}", IMAGE,
                                "/bin/busybox", "true", check=False)
        check(f"a container's option {option}: {'taken' if good else 'refused'}",
              (code == 0) == good, said)


def pings(host, name, other):
    """Podman's containers may send no raw packets unless they are allowed to."""
    return "1 packets received" in host.podman("exec", "--privileged", name, "/bin/ping", "-c1",
                                               "-W3", other, check=False)


def containers(one, two):
    addresses = [one.serve("a"), two.serve("b", "--network-alias", "www")]
    check("two containers have addresses of their own", len(set(addresses)) == 2
          and all(address.startswith("10.") for address in addresses), str(addresses))
    for host, name, other in ((one, "a", "b"), (two, "b", "a"), (one, "a", "www")):
        check(f"{name} reaches {other} by its name", pings(host, name, other))
    code, out, said = one.weave("ping", "--from", "a", "www")
    check("weave ping --from takes Podman's names", code == 0, out + said)
    resolv = one.podman("exec", "a", "/bin/busybox", "cat", "/etc/resolv.conf")
    server = one.host.http("GET", "/dns-address")[1]
    check("resolv.conf has our domain, and our server alone", "search weave.local\n" in resolv
          and resolv.count("nameserver") == 1 and server in resolv.split(), resolv)
    asked = two.serve("asked", "--ip", "10.32.77.7", "--mac-address", "0e:11:22:33:44:55")
    check("an address that is asked for is given", asked == "10.32.77.7", asked)
    two.podman("rm", "-f", "-t0", "asked")
    one.podman("restart", "-t0", "a")
    wait_for("after a restart a container is found again", 3, lambda: pings(two, "b", "a"))


def internal(two):
    two.podman("network", "create", "-d", "weave", "--internal", "inner")
    routes = two.podman("run", "--rm", "--network", "inner", IMAGE, "/bin/ip", "route")
    check("an internal network has no way out", "10.32.0.0/12" in routes
          and "default" not in routes, routes)


def fetch(host, address):
    argv = host.host.command("curl", "-s", "--max-time", "3", f"http://{address}:8080/")
    return subprocess.run(argv, capture_output=True, text=True, check=False, timeout=10).stdout


def ports(one, two):
    one.serve("port", "-p", "8080:80")
    for host, address in ((one, "127.0.0.1"), (two, "10.99.0.1")):
        wait_for(f"a published port answers at {address}", 3,
                 lambda h=host, a=address: fetch(h, a) == "here\n")
    one.podman("rm", "-f", "-t0", "port")
    check("and no more when the container is gone", fetch(two, "10.99.0.1") == "")


def beside_docker(one, two):
    """Docker closes the host's forwarding, and has a network on the same bridge."""
    docker = Docker(one.host, state().settings.bin)
    docker.write("/etc/resolv.conf", "nameserver 10.99.0.1\n")
    docker.start("Docker starts beside podman")
    code, out, said = docker.weave("setup", "docker")
    check("Docker gets its network, too", code == 0, out + said)
    ports(one, two)
    docker.weave("setup", "docker", "--remove")
    docker.stop()


def weaver_away(one):
    state().host("h1").stop()
    code, _, said = one.run("podman", "run", "--rm", IMAGE, "/bin/busybox", "true",
                            check=False)
    check("without weaver run says what to do", code != 0 and "weave launch" in said, said)
    check("and rm succeeds", one.run("podman", "rm", "-f", "-t0", "a", check=False)[0] == 0)
    state().start_host("h1")
    wait_for("the address is released when weaver is back", 15,
             lambda: active(status("h1", "ipam")) == 1)


def way_back(one, two):
    code, _, said = two.weave("setup", "podman", "--remove")
    check("--remove names the containers that are in its way", code == 1
          and "network weave: b;" in said and two.read(CONFIG) != "", said)
    two.podman("rm", "-f", "-t0", "b")
    for host in (one, two):
        code, out, said = host.weave("setup", "podman", "--remove")
        left = host.podman("network", "ls", "-q", "--filter", "name=^weave$")
        check(f"{host.host.name}: --remove leaves neither network nor file", code == 0
              and host.read(CONFIG) == left == "", out + said + left)


def podman():
    start = time.monotonic()
    with running("--hosts", "2", "--password", "x", "--no-pods"):
        one, two = (Podman(state().host(name), state().settings.bin) for name in ("h1", "h2"))
        try:
            set_up(one, two)
            options(one)
            containers(one, two)
            internal(two)
            ports(one, two)
            beside_docker(one, two)
            weaver_away(one)
            way_back(one, two)
        finally:
            one.close()
            two.close()
    print(f"{time.monotonic() - start:.0f} s")


main(podman)
