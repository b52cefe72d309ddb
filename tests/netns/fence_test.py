#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A host returns after its addresses were reused: only those are disconnected, on every path."""
import ipaddress
import json
import os
import time

import docker_engine
import real_weave
import released
from harness import (check, empty_lab, lab as run_lab, main, netns, pod_address, require, state,
                     status, wait_for, weave)
from faultlab import shim  # by the path that harness has set
from netlab import lan
from netlab.dockerd import Dockerd
from probes import is_blocked, is_clean
from sites import (launch_with_token, namespace, peer_name, remove_container,
                   restart, sites, start_container)

RANGE6 = ipaddress.ip_network("fd10:32::/64")


def fenced(machine):
    listed = machine.run("nft", "-j", "list", "set", "bridge", "weft_fence", "denied").stdout
    return {*json.loads(listed)["nftables"][1]["set"]["elem"]} if listed else set()


def as_ipv6(address):
    return str(RANGE6[int(ipaddress.ip_address(address))])


def remove(lab, name):
    """Stops its daemon, and gives its addresses to h1."""
    peer = peer_name(lab[name])
    lab[name].weave("stop")
    require("the host is removed", wait_for(
        "rmpeer succeeds", 30, lambda: not lab["h1"].run("weave", "rmpeer", peer).returncode))


def check_only_owner_answers(what, address, client):
    for name in ("old", "client"):
        netns.ip(namespace(name), "neigh flush all")
    check(f"{what}: the old container is cut off", is_blocked(namespace("old"), client))
    check(f"{what}: others have not heard of it",
          "lladdr" not in netns.sh("ip", "-n", namespace("client"), "neigh", "show", address))
    check(f"{what}: they reach the new one", is_clean(namespace("client"), address, tries=5))
    check(f"{what}: its neighbor works", is_clean(namespace("other"), client, tries=5))


def reuse_address(lab, *settings):
    """h2 returns with two containers, of which `old` has the address of `new` on h1."""
    for name in ("h1", "h2", "h3"):
        lab[name].configure(f'ipalloc-range6 = "{RANGE6}"', "route-table = 132", *settings)
    lab["h1"].sign("init")
    for name in ("h2", "h3"):
        lab[name].weave("join", lab.token())
    client = start_container(lab["h3"], "client")
    address, other = (start_container(lab["h2"], name) for name in ("old", "other"))
    remove(lab, "h2")
    start_container(lab["h1"], "new", f"{address}/16")
    lab["h2"].weave("launch")
    wait_for("only the reused address is fenced", 30, lambda: fenced(lab["h2"]) == {address})
    wait_for("the other container is connected", 30, lambda: is_clean(namespace("client"), other))
    return address, client


def check_both_families(address, client):
    check_only_owner_answers("IPv4", address, client)
    check_only_owner_answers("IPv6", as_ipv6(address), as_ipv6(client))


def swift():
    with sites("site public h1 h2 h3", init=None) as lab:
        address, client = reuse_address(lab)
        loser = lab["h2"]
        check_both_families(address, client)
        check("the status names the container", "recreate old " in loser.problems(),
              loser.problems())
        check("only its DNS name is gone", not lab["h3"].weave("dns-lookup", "old")
              and lab["h3"].weave("dns-lookup", "other"))
        check("only the owner has the address in its table for BGP", [
            bool(lab[name].must("ip", "route", "show", "table", "132", "match", address))
            for name in ("h1", "h2")] == [True, False])
        restart(loser)
        wait_for("after a restart, it asks the owner at once", 3,
                 lambda: "recreate old " in loser.problems())
        loser.must("nft", "flush ruleset")
        wait_for("a flushed fence is restored", 5, lambda: fenced(loser) == {address})
        lab["h1"].signal_weaver("STOP")
        restart(loser)
        check("it stays during a restart, before the owner answers", fenced(loser) == {address})
        lab["h1"].signal_weaver("CONT")
        remove_container(lab["h1"], "new")
        wait_for("once the address is free, the container and its name are back", 30, lambda: (
            not fenced(loser) and is_clean(namespace("old"), client)
            and address in lab["h3"].weave("dns-lookup", "old")))
        lab.all_healthy("all are healthy", "h1", "h2", "h3")


def kernel_path():
    with sites("site public h1 h2 h3", init=None) as lab:
        ends = reuse_address(lab, 'trusted-subnets = "10.99.0.0/24"')
        wait_for("the links use the kernel path", 30,
                 lambda: lab["h2"].weave("status", "connections").count(" fastdp ") == 2)
        check_both_families(*ends)


def direct_path():
    with sites("site public h1", "site nat h2", "site nat h3", init=None) as lab:
        address, client = reuse_address(lab)
        wait_for("the hosts have a direct path", 60, lambda: is_clean(namespace("other"), client)
                 and "direct" in lab["h2"].weave("status", "paths").split())
        check_both_families(address, client)


def older_version():
    if not released.DIRECTORY or released.is_before(0, 3, 0):
        print("SKIP: the fence beside an older version needs WEFT_RELEASED, of at least 0.3.0")
        return
    with sites("site public h1 h2 h3", init=None) as lab:
        for program in ("weave", "weaver", "weave-npc"):
            old_bin = os.path.dirname(released.program(program, lab.mesh.directory))
        for name in ("h1", "h3"):
            lab[name].install(old_bin)
        address, client = reuse_address(lab)
        check_both_families(address, client)
        check("older hosts drop the name", not lab["h3"].weave("dns-lookup", "old"))
        restart(lab["h2"], old_bin)
        wait_for("after a rollback, the host works, and reports the address", 20, lambda: (
            is_clean(namespace("other"), client) and address in lab["h2"].problems()))
        restart(lab["h2"])
        wait_for("an upgrade fences it again", 20, lambda: fenced(lab["h2"]) == {address})
        restart(lab["h2"], old_bin)
        remove_container(lab["h1"], "new")
        netns.ip(namespace("client"), "neigh flush all")
        wait_for("the older version leaves no fence behind, and has the name", 30, lambda: (
            is_clean(namespace("old"), client) and address in lab["h3"].weave("dns-lookup", "old")))
        lab.all_healthy("all are healthy", "h1", "h2", "h3")


def weave_as_owner():
    if not real_weave.PROGRAM:
        print("SKIP: Weave as the owner needs WEFT_REAL_WEAVE")
        return
    with empty_lab():
        state().prepare(3, "secret", "line", [])
        real_weave.start("h1")
        for host in ("h2", "h3"):
            run_lab("start", host)
        for pod, host in (("p1", "h2"), ("p2", "h2"), ("p3", "h3")):
            run_lab("pod", "add", pod, host)
        old, other = (state().pod(name)["netns"] for name in ("p1", "p2"))
        owner, client = state().host("h1"), pod_address("p3")
        run_lab("stop", "h2")
        require("Weave takes the addresses over, and reuses one", all(
            owner.http(*request, 20)[0] < 300 for request in (
                ("DELETE", "/peer/h2"), ("PUT", f"/ip/new/{pod_address('p1')}/12"))))
        run_lab("start", "h2")
        wait_for("its denial fences only that address", 30, lambda: (
            is_clean(other, client) and is_blocked(old, client)
            and "does not hand over" in status("h2")))
        owner.http("DELETE", "/ip/new")
        wait_for("its grant ends the fence", 30, lambda: (
            is_clean(old, client) and not weave("h2", "status", "--check").returncode))


def gateway():
    with sites("site public h1 h2 h3", "lan 1 h2 h3") as lab:
        for name in ("h2", "h3"):
            lab[name].weave("join", lab.token())
        address = lab["h2"].expose()
        lab["h1"].sign("route", "add", "192.168.1.0/24", "via", "h2,h3")
        wait_for("the route works", 20, lambda: is_clean(lab["h1"].ns, lan.machine(1)))
        remove(lab, "h2")
        start_container(lab["h1"], "new", f"{address}/16")
        lab["h2"].weave("launch")
        wait_for("the gateway's address is fenced", 20, lambda: fenced(lab["h2"]) == {address})
        time.sleep(10)  # in which the hosts would return to the first gateway
        check("the standby serves the route", is_clean(lab["h1"].ns, lan.machine(1)),
              lab["h1"].weave("route"))


def floating_address():
    with sites("site public h1 h2") as lab:
        lab["h2"].weave("join", lab.token())
        lab["h1"].expose()
        lab["h1"].weave("ipam", "reserve", "172.30.7.7")
        start_container(lab["h2"], "balancer")
        netns.ip(namespace("balancer"), "addr add 172.30.7.7/16 dev ethwe")
        restart(lab["h2"])
        wait_for("the claim is denied", 20, lambda: "172.30.7.7" in lab["h2"].problems())
        check("the address works", not fenced(lab["h2"])
              and is_clean(lab["h1"].ns, "172.30.7.7", tries=10))


def evicted_host():
    with sites("site public h1 h2 h3", init=()) as lab:
        admin, hub, guest = lab["h1"], lab["h2"], lab["h3"]
        hub.weave("join", lab.token())
        token, client = lab.token("--ephemeral", "--address", "10.99.0.2"), hub.expose()
        invitations = json.loads(admin.weave("invite", "--list", "-o", "json"))
        lab.uplink("h1", "nomaster")
        restart(admin)
        guest.weave("join", token)
        address = start_container(guest, "old")
        for one in invitations:
            admin.sign("invite", "--cancel", one["ID"])
        lab.uplink("h1", "master br0")
        restart(admin)
        wait_for("the evicted host is disconnected", 30,
                 lambda: "weft_fence" in guest.must("nft", "list", "tables"))
        remove(lab, "h3")
        start_container(admin, "new", f"{address}/16")
        guest.weave("launch")
        wait_for("the password lets it connect", 30, lambda: "not hand over" in guest.problems())
        admin.sign("secret", "change")  # whose member list makes it permanent
        restart(guest)
        check("its reused address stays disconnected after a restart",
              all(is_blocked(namespace("old"), client) for _ in range(12)))


def crash_while_the_bridge_moves():
    """The new address is late, because the only host with free ones has a full disk."""
    with sites("site public h1 h2 h3") as lab:
        donor, guest, winner = lab["h1"], lab["h2"], lab["h3"]
        for machine in (guest, winner):
            launch_with_token(machine, lab.token("--ephemeral"))
        address = guest.expose("-h", "idle.weave.local")
        remove(lab, "h2")
        start_container(winner, "new", f"{address}/16")
        shim.switch(donor.host, "full-disk", True)
        donor.host.http("POST", "/ip/unstored")
        guest.weave("launch")
        wait_for("the bridge's address is denied", 30, lambda: fenced(guest) == {address})
        time.sleep(11)  # the daemon's upkeep has asked for another by then
        guest.kill_weaver()
        shim.switch(donor.host, "full-disk", False)
        guest.weave("launch")
        wait_for("the name follows to a new address", 60,
                 lambda: donor.weave("dns-lookup", "idle") not in ("", address))
        check("which works", is_clean(namespace("new"), donor.weave("dns-lookup", "idle"), tries=9))
        lab.all_healthy("the host is healthy", "h2")


def start_docker(docker):
    docker.launch()
    require("Docker runs", wait_for("Docker starts", 60, docker.answers))


def set_up_docker(lab):
    docker_engine.require("fence")
    lab["h2"].weave("join", lab.token())
    docker = Dockerd(lab["h2"].host, lab["h2"].bin)
    docker.write("/etc/resolv.conf", "nameserver 192.0.2.53\n")
    start_docker(docker)
    docker.make_image()
    docker.run("weave", "setup", "docker")
    for name in ("old", "other"):
        docker.serve(name, "--network", "weave")
    return docker


def docker_block():
    with sites("site public h1 h2") as lab:
        docker, host, client = set_up_docker(lab), lab["h2"], lab["h1"].expose()
        address = docker.address("old")

        def is_connected(name):
            return not docker.run("docker", "exec", name, "ping", "-c1", "-W1", client,
                                  check=False)[0]

        remove(lab, "h2")
        start_container(lab["h1"], "new", f"{address}/16")
        host.weave("launch")
        wait_for("one address of Docker's block is fenced", 30, lambda: (
            fenced(host) == {address} and is_connected("other") and not is_connected("old")))
        wait_for("the status names its container", 10, lambda: "for old " in host.problems())
        check("its name is gone", not lab["h1"].weave("dns-lookup", "old"))
        docker.stop()
        said = host.checked("weave", "reset", "--force", PATH=docker.environment["PATH"]).stderr
        check("without Docker, a forced reset warns", "docker network rm weave" in said, said)
        start_docker(docker)
        host.run("weave", "join", lab.token())
        wait_for("the block that it left is fenced likewise", 60, lambda: fenced(host) == {address})


def forced_reset():
    with sites("site public h1 h2") as lab:
        docker, host = set_up_docker(lab), lab["h2"]
        lab["h1"].weave("stop")
        wait_for("a plain reset names all its reasons", 15, lambda: all(
            text in host.checked("weave", "reset", accepted=(1,)).stderr
            for text in ("weave setup docker --remove", "weave rmpeer")))
        lab["h1"].weave("launch")
        for daemon in ("runs", "is stopped"):
            if daemon == "is stopped":
                host.configure('nickname = "again"')
                host.weave("join", lab.token())
                docker.run("weave", "setup", "docker")
                host.weave("stop")
            said = host.checked("weave", "reset", "--force").stderr
            if daemon == "runs":
                check("--force names the containers", " old " in said and "/proc/" not in said,
                      said)
            check(f"weaver {daemon}: --force removes Docker's network and DNS settings",
                  "weave" not in docker.docker("network", "ls")
                  and "dns" not in docker.read("/etc/docker/daemon.json"), said)
        check("the containers still run", len(docker.docker("ps", "-q").split()) == 2)


if __name__ == "__main__":
    main(swift, kernel_path, direct_path, older_version, weave_as_owner, gateway, floating_address,
         evicted_host, crash_while_the_bridge_moves, docker_block, forced_reset)
