#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Docker's other networks stay out of the mesh, also without the isolation that Docker 29 lacks."""
from docker_engine import IMAGE, Docker, require
from harness import check, lab, main, pod_address, running, state, status, wait_for
from route_lab import restart

FRONT = "172.30.1.0/24"
NETWORKS = ("bridge", "front", "named")  # each has a container, which is named in-NETWORK


def start_docker():
    host = Docker(state().host("h1"), state().settings.bin)
    host.write("/etc/resolv.conf", "nameserver 192.0.2.53\n")
    host.write("/etc/docker/daemon.json", '{"live-restore": true}')
    host.start("Docker starts")
    host.make_image()
    host.run("weave", "setup", "docker")
    host.restart("Docker restarts")
    host.docker("network", "create", "--subnet", FRONT, "front")
    host.docker("network", "create", "-o", "com.docker.network.bridge.name=shop0", "named")
    for network in NETWORKS:
        host.serve(f"in-{network}", "--network", network)
    host.docker("run", "-d", "--network", "weave", "-p", "8080:80", IMAGE, "httpd", "-f", "-h", "/")
    host.drop_isolation()
    return host


def other_networks():
    def succeeds(network, *command):
        return host.run("nsenter", "-n", "-t", pids[network], *command, check=False)[0] == 0

    def reaches(network, address):
        return succeeds(network, "ping", "-c1", "-W1", address)

    def only(what, *admitted):
        wait_for(f"{what}: the host reaches the mesh", 20, lambda: 0 == host.run(
            "ping", "-c1", "-W1", remote, check=False)[0])
        got = tuple(network for network in NETWORKS if reaches(network, remote))
        check(f"{what}: of Docker's networks, {admitted or 'none'} can", got == admitted, got)

    with running("--hosts", "2"):
        host, remote = start_docker(), pod_address("p2")
        pids = {network: host.docker("inspect", "-f", "{{.State.Pid}}", f"in-{network}")
                for network in NETWORKS}
        host.run("weave", "dns-add", remote, "-h", "db")
        only("by default")
        check("advice names the subnet", FRONT in status("h1"), status("h1"))
        for network in NETWORKS:
            check(f"{network} resolves names", remote in host.docker(
                "exec", f"in-{network}", "nslookup", "-type=a", "db.weave.local.", check=False))
            check(f"{network} reaches an outside server", reaches(network, "10.99.0.2"))
            check(f"{network} reaches a published port", succeeds(
                network, "curl", "-m5", "--noproxy", "*", "http://10.99.0.1:8080/"))
        host.docker("network", "connect", "weave", "in-named")
        only("with one container also on weave", "named")
        host.docker("network", "disconnect", "weave", "in-named")
        restart("h1", "--", f"--forward-from=any,{FRONT}")
        only("with a subnet beside any", "front")
        host.stop()
        restart("h1")
        only("after a start without Docker", "front")
        lab("stop", "h1")
        got = [network for network in NETWORKS if reaches(network, pod_address("p1"))]
        check("the same holds with weaver stopped", got == ["front"], got)


require("docker_boundary")
main(other_networks)
