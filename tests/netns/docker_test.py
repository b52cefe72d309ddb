#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Docker on two hosts: `weave setup docker`, containers that find each other by name wherever they
run, every order of starts, all containers on the network, and the way back."""
import ipaddress
import json
import os
import re
import subprocess
import time

import dns
from docker_engine import IMAGE, Docker, require
from harness import PREFIX, ROOT, check, lab, main, running, state, wait_for
from netlab import privileges  # by the path that harness has set

CONFIG = "/etc/docker/daemon.json"
UNIT = "/etc/systemd/system/docker.service.d/50-weave.conf"
SPEC = "/etc/docker/plugins/weavemesh.spec"
BEFORE = '{\r\n\t"log-level": "warn"\r\n}\r\n'
# The host's own name server, which containers ask if weaver is away.
OTHER = "10.99.0.1"
MANY = 20 if "WEFT_DOCKER" in os.environ else 5  # containers of a host


def found(host, name):
    """Addresses that a host's weaver knows for a name."""
    return sorted(host.weave("dns-lookup", name)[1].split())


def block(host):
    report = json.loads(host.weave("-o", "json", "report")[1])
    return ipaddress.ip_network(report["Docker"]["Block"])


def refused(one):
    """Nothing is changed by what cannot be done."""
    one.write(CONFIG, '{\n  "debug": true,\n}\n')
    code, out, said = one.weave("setup", "docker")
    check("a broken daemon.json is refused with its line, and left as it is",
          code == 1 and f"{CONFIG}, line 3: " in said and out == ""
          and one.read(CONFIG) == '{\n  "debug": true,\n}\n', said.strip())
    one.write(CONFIG, BEFORE)
    code, _, said = one.run("docker", "network", "ls", check=False)
    check("before setup weaver has reserved nothing for Docker", "Docker" not in json.loads(
        one.weave("-o", "json", "report")[1]) and "given out" not in one.weave("status", "ipam")[1],
          said)


def set_up(one, two):
    refused(one)
    planned = one.weave("setup", "docker", "--print")
    check("--print says what would be done, and does nothing", planned[0] == 0
          and "would create Docker's network weave" in planned[1] and one.read(CONFIG) == BEFORE,
          planned[1] + planned[2])
    start = time.monotonic()
    code, out, said = one.weave("setup", "docker")
    check("setup names each file and the command that makes it count",
          code == 0 and f"wrote {CONFIG}" in out and "systemctl restart docker" in out,
          f"{time.monotonic() - start:.1f} s: {out}{said}")
    config = one.read(CONFIG)
    check("daemon.json keeps its form, and has our name server before the host's",
          config.startswith(f'{BEFORE[:-5]},\r\n\t"dns": ["10.')
          and config.endswith(f'", "{OTHER}"],\r\n\t"dns-opts": ["attempts:2"]{BEFORE[-5:]}'),
          repr(config))
    code, out, said = one.weave("setup", "docker")
    check("a second time nothing is written",
          code == 0 and "wrote" not in out and "created" not in out and one.read(CONFIG) == config,
          out + said)
    check("the other host, too", two.weave("setup", "docker")[0] == 0)
    wait_for("until Docker restarts, that is a problem", 15,
             lambda: "has not been restarted" in one.weave("status", "--check")[2])
    lab("stop", "h1")
    lab("start", "h1")
    wait_for("also after weaver has restarted", 15,
             lambda: "has not been restarted" in one.weave("status", "--check")[2])
    for host in (one, two):
        host.restart("Docker restarts")
    check("the restart ends that at once", "restarted" not in one.weave("status", "--check")[2])
    known = one.docker("network", "ls", "--filter", "name=weave", "--format", "{{.Driver}}")
    check("Docker has the network", known == "bridge", known)


def names(one, two):
    two.docker("run", "-d", "--network", "weave", "--name", "web", "--network-alias", "www", IMAGE,
               "httpd", "-f", "-h", "/bin")
    web = two.address("web")
    wait_for("a container is found by its name, and by its alias, from the other host", 2,
             lambda: found(one, "web") == found(one, "www") == [web])
    code, out, said = one.run("docker", "run", "--rm", "--network", "weave", IMAGE, "ping", "-c1",
                              "-W2", "web", check=False)
    check("ping web: from a container of the other host", code == 0 and web in out, out + said)
    check("ps has the container by its id, and Docker's addresses as a range",
          two.docker("ps", "-q") in two.weave("ps")[1]
          and f"weave:docker - {block(two)}\n" in two.weave("ps")[1], two.weave("ps")[1])
    check("status ipam has the range, too",
          f"given out by Docker: {block(two)}\n" in two.weave("status", "ipam")[1])
    check("and ipam check is content", two.weave("ipam", "check")[0] == 0,
          two.weave("ipam", "check")[1])
    two.docker("rename", "web", "web2")
    wait_for("rename: the new name is found, and the old one is not", 1,
             lambda: found(one, "web2") == [web] and found(one, "web") == [])
    two.docker("rm", "-f", "web2")
    wait_for("rm: no name is left", 1, lambda: found(one, "web2") == found(one, "www") == [])


def many(one, two):
    """Started at once, on both hosts."""
    numbers = range(1, MANY + 1)
    for host in (one, two):
        host.run("sh", "-c", f"for i in $(seq {MANY}); do docker run -d --network weave "
                             f"--name many$i {IMAGE} sleep 1000 & done; wait")
    each = [{host.address(f"many{n}") for n in numbers} for host in (one, two)]
    check(f"{2 * MANY} containers have as many addresses, each of its host's block",
          len(each[0] | each[1]) == 2 * MANY and all(
              ipaddress.ip_address(address) in block(host)
              for host, addresses in zip((one, two), each) for address in addresses), str(each))
    for host in (one, two):
        host.docker("rm", "-f", *(f"many{n}" for n in numbers))


def ports(one, two):
    one.docker("run", "-d", "--network", "weave", "--name", "port", "-p", "8080:80", IMAGE, "httpd",
               "-f", "-h", "/bin")
    for host, at in ((one, "127.0.0.1"), (two, "10.99.0.1")):
        code = host.run("curl", "-s", "--max-time", "5", "-o", "/dev/null", "-w", "%{http_code}",
                        f"http://{at}:8080/", check=False)[1]
        check(f"a published port answers {host.host.name}", code == "404", code)
    one.docker("rm", "-f", "port")


def compose(one, two):
    """The very file of docs/docker.md."""
    if one.run("docker-compose", "version", check=False)[0] != 0:
        print("SKIP: docker: docker-compose: WEFT_DOCKER=trixie has it")
        return
    with open(f"{ROOT}/docs/docker.md", encoding="utf-8") as page:
        text = re.search(r"^```yaml\n(.*?)^```", page.read(), re.MULTILINE | re.DOTALL)[1]
    one.write("/run/demo/compose.yaml", text.replace(
        "image: IMAGE", f"image: {IMAGE}\n    command: httpd -f -h /bin").replace(
        "[weave]", "{weave: {aliases: [www]}}"))
    up = one.run("docker-compose", "-f", "/run/demo/compose.yaml", "up", "-d", check=False)
    wait_for("compose: a service is found by its name and alias on the other host", 2,
             lambda: found(two, "web") == found(two, "www") == [one.address("demo-web-1")])
    check("compose: and by a name with its project", found(two, "demo-web") == found(two, "web"))
    down = one.run("docker-compose", "-f", "/run/demo/compose.yaml", "down", "-t0", check=False)
    check("compose: up and down", up[0] == down[0] == 0, up[2] + down[2])


def listed_containers(host):
    hosts = json.loads(state().host(host).http("GET", "/hosts")[1])
    return next(one["Containers"] for one in hosts if one["NickName"] == host)


def restarts(one, two):
    one.serve("kept", "--network", "weave", "--restart", "always")
    address = one.address("kept")
    for signal in ("TERM", "KILL"):
        one.restart(f"Docker is back after a {signal}", signal)
        one.wait_up(f"{signal}: its container, too", "kept", 5)
        wait_for(f"{signal}: with address and name", 5, lambda: one.address("kept") == address
                 and found(two, "kept") == [address])
    running_before = listed_containers("h1")
    one.stop()
    wait_for("without Docker, weave hosts does not count its containers", 10,
             lambda: running_before and not listed_containers("h1"))
    one.start("Docker starts again")
    one.wait_up("its container, too", "kept", 20)
    wait_for("weave hosts counts it again", 10, lambda: listed_containers("h1"))


def weaver_away(one):
    state().host("h1").stop()
    with dns.serving(f"{PREFIX}h1", OTHER, "192.0.2.80"):
        out = one.run("docker", "run", "--rm", "--network", "weave", IMAGE, "nslookup",
                      "example.test", check=False)[1]
    check("without weaver a container starts, and finds other names", "192.0.2.80" in out, out)
    check("and another ends", one.run("docker", "rm", "-f", "kept", check=False)[0] == 0)
    state().start_host("h1")


def worst_boot(one, two):
    """No bridge, and Docker first; with WEFT_DOCKER many containers, and the other order, too."""
    every = "WEFT_DOCKER" in os.environ
    addresses = {}
    for name in (f"boot{n}" for n in range(MANY if every else 1)):
        one.serve(name, "--network", "weave", "--restart", "always")
    for weaver_first in (False, True) if every else (False,):
        state().host("h1").kill()
        one.stop()
        one.run("ip", "link", "del", "weave")
        if weaver_first:
            state().start_host("h1")
        one.start(f"Docker starts {'after' if weaver_first else 'without'} weaver")
        for name in one.docker("ps", "-a", "--format", "{{.Names}}", "-f", "name=boot").split():
            one.wait_up(f"boot: {name}, too", name, 20)
            addresses[name] = one.address(name)
        if not weaver_first:
            state().start_host("h1")
        wait_for("boot: the other host reaches all soon after weaver is there", 15, lambda: all(
            two.run("ping", "-c1", "-W1", to, check=False)[0] == 0 for to in addresses.values()))
        wait_for("boot: by their names", 5, lambda: addresses and all(
            found(two, name) == [to] for name, to in addresses.items()))
    one.docker("rm", "-f", *addresses)


def scripts_of_weave(one):
    start = time.monotonic()
    code, _, said = one.run("docker", "network", "create", "--driver=weavemesh", "x", check=False)
    check("--driver=weavemesh: refused at once, with what to do", code != 0
          and time.monotonic() - start < 1 and "weave setup docker" in said, said.strip())
    code, out, said = one.run("sh", "-c", 'eval $(weave env); docker ps', check=False,
                              DOCKER_HOST="unix:///var/run/weave/weave.sock")
    check("eval $(weave env): the client talks to Docker", code == 0 and "CONTAINER" in out
          and said.count("\n") == 1, out + said)
    code, _, said = one.weave("hide")
    check("hide is refused while the address is Docker's gateway",
          code == 1 and "weave setup docker --remove" in said, said)
    code, _, said = one.weave("reset")
    check("reset is refused while Docker gives out addresses", code == 1
          and "weave setup docker --remove" in said and "weave" in one.run("ip", "link")[1], said)


def way_back(one):
    one.serve("late", "--network", "weave")
    code, _, said = one.weave("setup", "docker", "--remove")
    check("--remove names the containers that are in its way", code == 1 and "late" in said, said)
    one.docker("stop", "-t0", "late")
    code, out, said = one.weave("setup", "docker", "--remove")
    check("it warns of stopped ones, which cannot start again", "late" in said, said)
    one.docker("rm", "-f", "late")
    check("--remove: daemon.json is as it was, and nothing else is left", code == 0
          and one.read(CONFIG) == BEFORE and one.read(SPEC) == ""
          and one.docker("network", "ls", "-q", "--filter", "name=weave") == ""
          and "weave:docker" not in one.weave("ps")[1]
          and "reserved" not in one.weave("status", "ipam")[1], out + said)


def by_default(one, two):
    code, out, said = one.weave("setup", "docker", "--default", "--size", "26")
    check("--default: set up", code == 0 and "systemctl daemon-reload" in out, out + said)
    one.restart("Docker starts on the bridge")
    one.serve("all")
    address = one.address("all", "bridge")
    wait_for("--default: a container without any option is found by its name", 2,
             lambda: found(two, "all") == [address])
    check("--default: in its host's block, and reached",
          ipaddress.ip_address(address) in block(one)
          and two.run("ping", "-c1", "-W2", address, check=False)[0] == 0, address)
    unit = re.search(r"^ExecStartPre=-/bin/sh -c '(.*)'$", one.read(UNIT), re.MULTILINE)[1]
    state().host("h1").kill()
    one.stop()
    one.run("ip", "link", "del", "weave")
    one.run("sh", "-c", unit)
    one.start("Docker starts before weaver, for its unit makes the bridge")
    state().start_host("h1")
    one.docker("start", "all")
    wait_for("--default: its container is reached as before", 15, lambda: two.run(
        "ping", "-c1", "-W1", one.address("all", "bridge"), check=False)[0] == 0)
    code, _, said = one.weave("setup", "docker", "--remove")
    check("--remove: the addresses are Docker's until it restarts",
          code == 1 and "systemctl restart docker" in said and one.read(CONFIG) == BEFORE, said)
    one.restart("Docker starts without the bridge again")
    check("--remove: then all is gone", one.weave("setup", "docker", "--remove")[0] == 0
          and "weave:docker" not in one.weave("ps")[1])


def without_root():
    host = state().host("h1")
    weaver = f"/proc/{host.record['weaver']}"
    check("weaver follows Docker without root", not privileges.excess(weaver))
    statuses = [subprocess.call(host.command(*user, "test", "-w", "/run/docker.sock"))
                for user in ([], privileges.as_user_of(weaver))]
    check("root can open Docker's socket, and weaver's user cannot", statuses == [0, 1], statuses)


def containers():
    if "WEFT_DOCKER" not in os.environ:
        print("SKIP: docker: a newer one than this Debian's: WEFT_DOCKER=trixie")
    with running("--hosts", "2", "--password", "x", "--no-pods"):
        one, two = (Docker(state().host(name), state().settings.bin) for name in ("h1", "h2"))
        for host in (one, two):
            host.write(CONFIG, BEFORE)
            host.write("/etc/resolv.conf", f"nameserver {OTHER}\n")
            host.start("Docker starts")
            host.make_image()
        for step in (set_up, names, many, ports, compose, restarts):
            step(one, two)
        without_root()
        weaver_away(one)
        worst_boot(one, two)
        scripts_of_weave(one)
        way_back(one)
        by_default(one, two)


require("docker")
main(containers)
