#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs the commands of docs/tutorial.md on two hosts with Docker, and checks the output it shows.

The lab has no registry, apt or systemd, so there are stand-ins for these:
- The images `redis:7` and `python:3-slim` are made here from Debian's Redis and Python.
- `apt install` and `apt purge` add and remove the built programs and weaver.conf.
- `systemctl restart docker` restarts the lab's Docker. `weave` itself starts weaver."""
import glob
import json
import os
import random
import re
import shutil
import subprocess

from docker_engine import Docker, require
from harness import ROOT, check, empty_lab, main, state, wait_for

import roots  # harness sets the path

PAGE = f"{ROOT}/docs/tutorial.md"
APT = """#!/bin/sh -e
case "$*" in
  "install ./weft_*.deb")
    ln -s "$BUILT/weave" "$BUILT/weaver" /run/bin/
    install -D -m 644 "$DEFAULT_CONFIG" /etc/weave/weaver.conf ;;
  "purge weft") rm /run/bin/weave /run/bin/weaver /etc/weave/weaver.conf ;;
  *) exit 100 ;;
esac
"""
SYSTEMCTL = """#!/bin/sh -e
[ "$*" = "restart docker" ]
pid=$(cat /run/docker.pid)
kill "$pid"
while kill -0 "$pid" 2>/dev/null; do sleep 0.05; done
setsid dockerd -H "$DOCKER_HOST" --storage-driver vfs </dev/null >>"$DOCKER_LOG" 2>&1 &
until docker version >/dev/null 2>&1; do sleep 0.05; done
"""
# Words with a digit are addresses, IDs and counts. The rest depends on the processor and kernel.
VARIABLE = re.compile(r"(?<=Capture:).*|(?<=BigTCP:).*|\S*\d\S*")
printed_lines = []


def code_blocks(language):
    with open(PAGE, encoding="utf-8") as page:
        return re.findall(rf"^```{language}\n(.*?)^```", page.read(), re.MULTILINE | re.DOTALL)


def blocks():
    """The page's commands: (numbers of the hosts that a block's first line names, commands)."""
    hosts = {"host1": [1], "host2": [2], "both": [1, 2]}
    found = (block.split("\n", 1) for block in code_blocks("sh"))
    return [(hosts[re.match(r"# On (\w+)", where)[1]], commands) for where, commands in found]


def wording(line):
    return tuple(VARIABLE.sub("#", line).split())


def check_shown_output():
    printed = set(map(wording, printed_lines))
    shown = "".join(code_blocks("text")).splitlines()
    missing = [line for line in shown if wording(line) not in printed]
    check("the commands print what the page shows", bool(shown) and not missing, missing)


def import_image(host, tag, programs, command, trees=(), library_path=""):
    """An image with the programs (name: path), the libraries that they load, and whole trees."""
    image = f"{host.host.folder}/image"
    os.makedirs(f"{image}/usr/bin")
    for name, path in programs.items():
        shutil.copy(path, f"{image}/usr/bin/{name}")
        loaded = subprocess.check_output(["ldd", path], text=True,
                                         env=dict(os.environ, LD_LIBRARY_PATH=library_path))
        for library in re.findall(r"(/\S+) \(", loaded):
            # The loader must keep its path. It finds the libraries in /lib.
            target = f"{image}{library}" if "/ld-" in library else f"{image}/lib/"
            os.makedirs(os.path.dirname(target), exist_ok=True)
            shutil.copy(library, target)
    for tree in trees:
        shutil.copytree(tree, f"{image}{tree}", symlinks=True,
                        ignore=shutil.ignore_patterns("config-*", "test"))
    host.run("sh", "-c", f"tar -C {image} -c . | docker import -c 'CMD {command}' - {tag}")


def import_images(one, two):
    redis = roots.unpacked("redis-server", "redis-tools", "libatomic1", "libjemalloc2", "liblzf1")
    # The official image, too, has protected mode off.
    import_image(one, "redis:7",
                 {name: f"{redis}/usr/bin/{name}" for name in ("redis-server", "redis-cli")},
                 '["redis-server", "--protected-mode", "no"]',
                 library_path=glob.glob(f"{redis}/usr/lib/*-linux-gnu")[0])
    python = os.path.realpath("/usr/bin/python3")
    import_image(two, "python:3-slim", {"python": python}, '["python"]',
                 trees=[f"/usr/lib/{os.path.basename(python)}"])


def new_host(name):
    """A host with Docker running, on which Weft is not installed yet."""
    host = Docker(state().host(name), "/run/bin")
    del host.environment["WEFT_CONFIG"]
    host.environment.update(BUILT=state().settings.bin, DOCKER_LOG=host.log, WEFT_LOG_DIR="/run",
                            DEFAULT_CONFIG=f"{ROOT}/scripts/deploy/systemd/weaver.conf")
    host.write("/etc/resolv.conf", "nameserver 10.99.0.1\n")
    host.write("/run/bin/apt", APT)
    host.write("/run/bin/systemctl", SYSTEMCTL)
    host.run("sh", "-ec", "chmod +x /run/bin/*; mkdir /run/home; rm -rf /etc/weave")
    host.launch()
    return host


def shell(commands):
    return "sh", "-ec", f"cd /run/home\n{commands}"


def succeed(host, commands):
    """Returns the output. The rest of the tutorial makes no sense after a failure, so it raises."""
    code, out, err = host.run(*shell(commands), check=False)
    statement = f"{host.host.name}: {commands.splitlines()[0]}"
    if not check(statement, code == 0, f"status {code}: {out}{err}" if code else ""):
        raise AssertionError("a command of the tutorial failed")
    printed_lines.extend(out.splitlines())
    return out


def invite_and_join(one, inviting, two, joining):
    """The first block waits until the second has run, with the command that the first printed."""
    invitation = subprocess.Popen(one.host.command(*shell(inviting)), env=one.environment,
                                  stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                  stderr=subprocess.STDOUT, text=True)
    for line in invitation.stdout:
        printed_lines.append(line)
        if printed := re.match(r"weave join (weft1-\S+)", line):
            break
    else:
        raise AssertionError(f"no invitation was printed: {printed_lines}")
    succeed(two, re.sub(r"weft1-…\S+", printed[1], joining))
    invitation.wait(30)
    printed_lines.extend(invitation.stdout)
    check("the inviting block succeeds", invitation.returncode == 0)


def await_docker(host):
    """weaver looks for a restarted Docker every 2 s, and names no container until then."""
    wait_for("weaver follows Docker again", 5,
             lambda: "Docker: follows" in host.run("weave", "status")[1])


def await_reports(host):
    """Another host's report of its new container takes a few seconds, as a reader does."""
    wait_for("both hosts report their container", 10, lambda: [
        one["Containers"] for one in json.loads(host.run("weave", "hosts", "-o", "json")[1])
    ] == [1, 1])


def visit(web, commands, database):
    """The web server needs a moment to start, which a reader takes anyway."""
    wait_for("the web server listens", 15, lambda: web.run(
        "sh", "-c", "grep -q ':0050 0*:0000 0A' /proc/$(docker inspect -f '{{.State.Pid}}' web)"
                    "/net/tcp", check=False)[0] == 0)
    out = succeed(web, commands)
    check("the first visit is counted", out == "Visits: 1\n", out.strip())
    count = random.randrange(10**6, 10**9)
    database.docker("exec", "db", "redis-cli", "set", "visits", str(count))
    out = succeed(web, commands)
    check("the web server reads a value that was stored on the other host",
          out == f"Visits: {count + 1}\n", out.strip())
    return count + 1


def tutorial():
    with empty_lab():
        state().prepare(2, None, "full", [])
        hosts = {number: new_host(f"h{number}") for number in (1, 2)}
        wait_for("Docker starts", 30, lambda: all(host.answers() for host in hosts.values()))
        import_images(*hosts.values())
        visits = stored = None
        statuses = []
        steps = iter(blocks())
        for numbers, commands in steps:
            if "weave invite" in commands:
                (other,), joining = next(steps)
                invite_and_join(hosts[numbers[0]], commands, hosts[other], joining)
            elif commands.startswith("curl"):
                visits = visit(hosts[numbers[0]], commands, hosts[3 - numbers[0]])
            else:
                for number in numbers:
                    if commands == "weave hosts\n":
                        await_reports(hosts[number])
                    out = succeed(hosts[number], commands)
                    if commands.startswith("weave setup docker\n"):
                        await_docker(hosts[number])
                    if "redis-cli" in commands:
                        stored = out.strip()
                    if "weave status" in commands:
                        statuses.append(out)
        check("the database has the count that the web server showed",
              visits is not None and stored == str(visits), f"{stored}, {visits}")
        check("both hosts show an encrypted connection and both names", len(statuses) == 2 and all(
            re.search(pattern, out, re.MULTILINE) for out in statuses
            for pattern in (r"direct, swift, encrypted", r"^db +10\.", r"^web +10\.")), statuses)
        check_shown_output()
        for host in hosts.values():
            left = host.run("sh", "-c", "docker ps -aq; docker network ls -q -f name=weave; "
                            "ip -o link show weave; ls -d /etc/weave /run/home/*; pgrep -x weaver",
                            check=False)[1]
            check(f"{host.host.name}: cleaning up leaves nothing", left == "", left)


require("tutorial")
main(tutorial)
