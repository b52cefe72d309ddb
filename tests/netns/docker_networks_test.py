#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Docker containers with static addresses, default hostnames and second networks, and what the
status says when Docker drops routed packets."""
import contextlib
import json
import time

from docker_engine import IMAGE, SOCKET, Docker, require
from harness import check, lab, main, running, state, wait_for, weave
from route_lab import restart, sh

HOST, CLIENT = "10.99.0.1", "10.99.0.2"
CONFIG = "/etc/docker/daemon.json"


@contextlib.contextmanager
def docker_host(*options):
    """h1 has Docker. h2 is a member of the mesh, and a client on the LAN."""
    with running("--hosts", "2", "--no-pods"):
        host = Docker(state().host("h1"), state().settings.bin)
        host.write("/etc/resolv.conf", f"nameserver {CLIENT}\n")
        host.start("Docker starts")
        host.make_image()
        host.run("weave", "setup", "docker", *options)
        host.restart("Docker restarts")
        yield host


def version(host):
    return tuple(map(int, host.docker("version", "-f", "{{.Server.Version}}").split(".")[:2]))


def reported(host, code, field):
    conditions = json.loads(host.host.http("GET", "/report?format=/Conditions")[1])
    return [one[field] for one in conditions if one["Code"] == code]


def web_server(host, name, *options):
    host.docker("run", "-d", "--name", name, "--stop-signal", "KILL", *options, IMAGE,
                "httpd", "-f", "-v", "-h", "/bin")


def answers(port):
    return "404" in sh("h2", f"curl -s --noproxy '*' -m2 http://{HOST}:{port}/ || true")


def sees_client(host, name, port):
    return answers(port) and CLIENT in host.run("docker", "logs", "--tail=1", name)[2]


def static_addresses():
    with docker_host() as host:
        web_server(host, "proxy", "--network", "weave", "--ip", "10.32.7.7", "-p", "8080:80")
        wait_for("a container with --ip sees its client", 5,
                 lambda: sees_client(host, "proxy", 8080))
        host.docker("network", "create", "--internal", "back")
        host.docker("network", "connect", "back", "proxy")
        host.docker("network", "create", "front")
        web_server(host, "two", "--network", "front")
        host.docker("network", "connect", "--ip", "10.32.7.8", "weave", "two")
        sh("h1", "nft 'table ip site { chain c { type nat hook prerouting priority -110; "
                 "tcp dport 8081 dnat to 10.32.7.8:80; }; }'")
        host.run("sh", "-c", "nsenter -n -t $(docker inspect -f '{{.State.Pid}}' two) "
                             "sysctl -w net.ipv4.conf.all.rp_filter=1")
        web_server(host, "vpn", "--network", "weave", "--ip", "10.32.7.10", "-p", "8083:80",
                   "--cap-add", "NET_ADMIN")
        host.docker("exec", "vpn", "busybox", "ip", "route", "add", "blackhole", "0.0.0.0/1")
        time.sleep(1)
        check("a container that diverts its default route keeps its port", answers(8083))
        check("it sees its client with a second, internal network",
              sees_client(host, "proxy", 8080))
        check("a DNAT rule reaches a container whose default route is elsewhere", answers(8081))
        if version(host) >= (28, 0):
            web_server(host, "first", "--network", "front", "-p", "8082:80",
                       "--network", "name=weave,ip=10.32.7.9,gw-priority=1")
            wait_for("a container with gw-priority sees its client", 5,
                     lambda: sees_client(host, "first", 8082))
            route = host.docker("exec", "first", "busybox", "ip", "route", "get", "239.1.1.1")
            check("and its multicast enters the mesh", "src 10.32.7.9" in route, route)
        restart("h1", "--", "--docker-api=/run/absent.sock")
        check("a restarted weaver needs no answer from Docker", sees_client(host, "proxy", 8080))
        restart("h1", "--", f"--docker-api={SOCKET}")
        host.docker("rm", "-f", *host.docker("ps", "-q").split())
        wait_for("the exemptions end with their containers", 5,
                 lambda: "10.32.7." not in sh("h1", "nft list table ip weft"))


def replies_by_another_way():
    with docker_host() as host:
        web_server(host, "app", "--network", "weave", "--ip", "10.32.7.7", "-p", "8080:80")
        host.serve("vpn", "--network", "container:app", "--cap-add", "NET_ADMIN")
        host.docker("exec", "vpn", "busybox", "ip", "route", "add", "blackhole", "0.0.0.0/1")
        time.sleep(1)
        check("a container whose sidecar diverts its default route keeps its port", answers(8080))
        restart("h1", "--", "--docker-api=/run/absent.sock")
        check("it keeps its port when weaver restarts while Docker does not answer", answers(8080))
        restart("h1", "--", f"--docker-api={SOCKET}")
        wait_for("also after a restart", 10, lambda: answers(8080))
        host.docker("exec", "vpn", "busybox", "ip", "route", "del", "blackhole", "0.0.0.0/1")
        host.docker("rm", "-f", "vpn")
        wait_for("without the sidecar, it sees its client", 5,
                 lambda: sees_client(host, "app", 8080))
        host.docker("network", "create", "-d", "macvlan", "-o", "parent=eth0", "--internal",
                    "--subnet", "10.99.0.0/24", "--ip-range", "10.99.0.64/28", "z-lan")
        host.docker("network", "connect", "z-lan", "app")
        time.sleep(1)
        check("a container that is also on its client's LAN keeps its port", answers(8080))
        host.docker("rm", "-f", "app")


def default_hostname(host):
    hostname = host.docker("inspect", "-f", "{{.Config.Hostname}}", "app")
    wait_for("the default hostname resolves on the other host", 3,
             lambda: weave("h2", "dns-lookup", hostname).stdout.split() == [host.address("app")])
    listed = host.weave("ps", "--names")[1]
    check("weave ps does not repeat it", f"{hostname} app " in listed, listed)


def names():
    with docker_host() as host:
        def advised():
            return reported(host, "dns-private-name", "Subject")

        lab("weave", "h2", "dns-add", "10.32.9.9", "-h", "db")
        host.docker("network", "create", "staging")
        host.serve("staging-db-1", "--network", "staging", "--network-alias", "db")
        host.serve("app", "--network", "weave")
        default_hostname(host)
        check("a network without a container of the mesh needs no advice", not advised())
        host.docker("network", "connect", "staging", "app")
        wait_for("a private name that the mesh also has gets advice", 5,
                 lambda: advised() == ["db"])
        host.docker("stop", "staging-db-1")
        restart("h1")
        wait_for("also for a stopped container, after a restart", 10, lambda: advised() == ["db"])
        check("which fails no check", host.weave("status", "--check", "--wait", "20s")[0] == 0)
        host.docker("rm", "staging-db-1")
        wait_for("it ends with that container", 5, lambda: not advised())
        host.docker("rm", "-f", "app")


def routed_replies():
    with docker_host("--default") as host:
        def expect(what, works):
            status = host.run("docker", "exec", "app", "ping", "-c2", "-W2", CLIENT, check=False)[0]
            check(f"{what}: replies {'arrive' if works else 'are dropped'}", (status == 0) == works)
            wait_for(f"{what}: the status agrees", 15, lambda: works == (
                "problem" not in reported(host, "docker-drops-routed", "Severity")))

        host.serve("app")
        expect("masqueraded", True)
        sh("h2", f"ip route add 10.32.0.0/12 via {HOST}")
        restart("h1", "--", f"--no-masquerade={CLIENT}/32")
        drops = version(host) >= (28, 2)
        expect("no-masquerade", not drops)
        if drops:
            settings = json.loads(host.read(CONFIG))
            host.write(CONFIG, json.dumps({**settings, "allow-direct-routing": True}))
            host.restart("Docker restarts")
            host.docker("start", "app")
            expect("allow-direct-routing", True)
        host.docker("rm", "-f", "app")


require("docker_networks")
main(static_addresses, replies_by_another_way, names, routed_replies)
