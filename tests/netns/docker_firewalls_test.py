#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""`weave setup docker` beside Debian 13's firewalld and ufw: Docker starts, containers get out, and
the host's ports stay as open and as closed as they were."""
import contextlib
import re
import time

from diagnosis_lab import RED_SECONDS, alarm
from docker_engine import IMAGE, Docker, require
from firewalld import H1, PACKAGES, Firewalld, host_answers
from harness import ROOT, check, lab, main, netns, pod_address, running, state, wait_for
import roots  # found by the path that harness has set

OPEN, CLOSED = 8000, 8001


@contextlib.contextmanager
def docker_beside_firewalld():
    root = roots.debian("trixie", (*PACKAGES, "iptables"))  # Docker has firewalld run it
    with roots.layer(root) as top, running("--hosts", "2"):
        firewall = Firewalld(H1, top)
        try:
            firewall.run("firewall-cmd --permanent --add-port=6783/tcp --add-port=6783/udp "
                         f"--add-port={OPEN}/tcp && firewall-cmd --reload")
            host = Docker(state().host("h1"), state().settings.bin)
            host.environment["DBUS_SYSTEM_BUS_ADDRESS"] = (
                f"unix:path={top}/run/dbus/system_bus_socket")
            host.write("/etc/resolv.conf", "nameserver 192.0.2.53\n")
            host.start("Docker starts")
            host.make_image()
            yield firewall, host
        finally:
            firewall.stop()


def answers(port):
    return host_answers(lab("weave", "h1", "expose").split("/")[0].strip(), port, "p2")


def diagnoses(what, host):
    for name, network in (("web", "weave"), ("lonely", "bridge")):
        host.run("docker", "run", "-d", "--name", name, "--network", network, IMAGE, "sleep", "99")
    quiet_until = time.monotonic() + RED_SECONDS
    host.weave("dns-add", pod_address("p2"), "-h", "db")
    code, out, said = host.weave("ping", "--from", "web", "db")
    check(f"{what}: weave ping passes, through Docker's resolver",
          code == 0 and "127.0.0.11" in out, out + said)
    out = host.weave("ping", "--from", "lonely", pod_address("p2"))[1]
    check(f"{what}: it notices a missing --network", "not on Weft's network" in out, out)
    out = host.weave("ping", "--from", "web", f"10.99.0.1:{CLOSED}")[1]
    check(f"{what}: it names the firewall's chain", re.search("h1 drops .*INPUT", out), out)
    time.sleep(max(0, quiet_until - time.monotonic()))
    check(f"{what}: the self-test raises no alarm", not alarm("h1"), alarm("h1"))
    host.run("docker", "rm", "-f", "web", "lonely")


def works(what, host, reload_firewall):
    reload_firewall()
    host.restart(f"{what}: Docker restarts")
    for address in (pod_address("p2"), "10.99.0.2"):
        check(f"{what}: a container reaches {address}", host.run(
            "docker", "run", "--rm", "--network", "weave", IMAGE, "ping", "-c1", "-W5", address,
            check=False)[0] == 0)
    check(f"{what}: the host stays closed", not answers(CLOSED))
    wait_for(f"{what}: the status is healthy", 15, lambda: host.weave("status", "--check")[0] == 0)
    diagnoses(what, host)
    code, out, said = host.weave("setup", "docker")
    check(f"{what}: a second setup leaves the firewall alone",
          code == 0 and "firewalld" not in out + said, out + said)


def no_zone():
    with docker_beside_firewalld() as (firewall, host):
        out = host.weave("setup", "docker", "--print")[1]
        check("--print names the zone, and does not create it", "would create the firewalld" in out
              and firewall.run("firewall-cmd --permanent --info-zone=weave") != 0, out)
        code, out, said = host.weave("setup", "docker")
        check("setup creates a zone", code == 0 and "created the firewalld" in out, out + said)
        works("no zone", host, lambda: firewall.run("firewall-cmd --reload"))
        check("a port of the default zone stays open", answers(OPEN))
        firewall.run("firewall-cmd --zone=weave --remove-source=10.32.0.0/12")
        check("without that zone the host is open", answers(CLOSED))
        check("which setup warns of", "opens all ports" in host.weave("setup", "docker")[2])
        said = host.run("weave", "setup", "docker", check=False,
                        DBUS_SYSTEM_BUS_ADDRESS="unix:path=/nonexistent")[2]
        check("also if it cannot reach firewalld", "cannot be reached" in said, said)


def zone_of_the_manual():
    with docker_beside_firewalld() as (firewall, host):
        with open(f"{ROOT}/docs/firewalls.md", encoding="utf-8") as page:
            commands = " && ".join(re.findall(r"^firewall-cmd .*$", page.read(), re.MULTILINE))
        check("the manual's commands succeed", commands and firewall.run(commands) == 0)
        code, out, said = host.weave("setup", "docker")
        check("setup adapts that zone", code == 0 and "changed the firewalld" in out, out + said)
        works("the manual's zone", host, lambda: firewall.run("firewall-cmd --reload"))


def interrupted():
    with docker_beside_firewalld() as (firewall, host):
        firewall.run("firewall-cmd --permanent --zone=work --add-interface=weave "
                     "&& firewall-cmd --permanent --zone=work --add-service=dns "
                     "&& firewall-cmd --reload")
        host.write("/run/failing/busctl", '#!/bin/sh\ncase "$*" in *"addSource ss"*) exit 1; esac\n'
                                          'exec /usr/bin/busctl "$@"\n')
        code, _, said = host.run("sh", "-c", "chmod +x /run/failing/busctl; "
                                 "PATH=/run/failing:$PATH weave setup docker", check=False)
        check("setup fails after the bridge has left its zone", code == 1, said)
        code, out, said = host.weave("setup", "docker")
        check("a second run gives the containers that zone", code == 0 and firewall.run(
            "firewall-cmd --zone=work --query-source=10.32.0.0/12") == 0, out + said)


def ufw():
    with roots.layer(roots.debian("trixie", ("ufw",))) as top, running("--hosts", "2"):
        def run(command):
            netns.sh(*netns.command(H1, "chroot", top, "sh", "-c", command))

        run("ufw allow 6783 && ufw --force enable")
        host = Docker(state().host("h1"), state().settings.bin)
        with open(f"{top}/etc/ufw/ufw.conf", encoding="utf-8") as file:
            host.write("/etc/ufw/ufw.conf", file.read())
        host.write("/etc/resolv.conf", "nameserver 192.0.2.53\n")
        host.start("Docker starts")
        host.make_image()
        code, _, said = host.weave("setup", "docker")
        rule = re.search(r"ufw allow .*", said)
        check("ufw: setup refuses, and prints a rule", code == 1 and rule, said)
        run(rule[0])
        code, out, said = host.weave("setup", "docker")
        check("ufw: with that rule a lookup works", code == 0 and " works." in out, out + said)
        check("ufw: setup names the mesh's port if it finds no rule", "ufw allow 6783" in said)
        with open(f"{top}/etc/ufw/user.rules", encoding="utf-8") as file:
            host.write("/etc/ufw/user.rules", file.read())
        check("ufw: and only then", "ufw" not in host.weave("setup", "docker")[2])
        works("ufw", host, lambda: run("ufw reload"))


require("docker_firewalls", "busctl")
main(no_zone, zone_of_the_manual, interrupted, ufw)
