#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Address shares of standalone hosts that join, are removed, expire or lose their state."""
import json
import os
import pathlib
import time

import released
from harness import check, main, netns, require, slow, wait_for
from faultlab.machine import ADMIN_KEY  # by the path that harness has set
from probes import is_clean
from sites import (BIN, SHORT_LEASE, launch_with_token, namespace, owners, peer_name,
                   remove_container, restart, ring, sites, start_container)

RUNNERS = 300


def is_fenced(machine):
    return "weft_fence" in machine.must("nft", "list", "tables")


def first_host_off():
    with sites("site public h1 h2 h3", init=()) as lab:
        first = lab["h1"]
        with first.start("weave", "invite", ADMIN_KEY) as invite:
            lab["h2"].weave("join", invite.stdout.readline().split()[-1])
        check("a one-time invitation brings a share", peer_name(lab["h2"]) in owners(first))
        token = lab.token("--address", "10.99.0.2")
        first.weave("stop")
        lab["h3"].weave("join", token)
        lab["h2"].weave("stop")
        done = lab["h3"].run("weave", "expose")
        check("so does a token while the first host is off", not done.returncode, done.stderr)


def docker_outgrows_share():
    """From the ninth host on, a share has at most 256 addresses, and the bridge takes one."""
    names = [f"h{number}" for number in range(1, 11)]
    with sites("site public h1", init=None) as lab:
        lab["h1"].configure('ipalloc-range = "172.30.0.0/19"')
        lab["h1"].sign("init")
        token, blocks = lab.token(), set()
        for name in names[1:]:
            lab.add(name).weave("join", token)
        for name in names[-4:]:
            status, text = lab[name].host.http("PUT", "/docker", 30)
            if check(f"{name} gets a block for Docker", status == 200, text * (status != 200)):
                blocks.add(json.loads(text)["block"])
        check("all blocks differ", len(blocks) == 4)
        last = lab[names[-1]]
        last.host.http("DELETE", "/docker", 10)
        lab.all_healthy("the mesh is healthy", names[-1])
        for name in names[:-1]:
            lab[name].weave("stop")
        status, text = last.host.http("PUT", "/docker?size=22", 30)
        check("alone, it is refused a larger one", status == 409 and "--size" in text, text)


def first_host_loses_state():
    with sites("site public h1 h2", init=()) as lab:
        first, other = lab["h1"], lab["h2"]
        other.weave("join", lab.token())
        other.weave("expose")
        address, old_name = start_container(first, "web"), peer_name(first)
        for machine in (other, first):
            machine.weave("stop")
        first.must("rm", "-r", "/var/lib/weave")
        first.weave("launch")
        restart(first)
        check("it creates no second ring, and is Degraded", not ring(first) and first.problems())
        other.weave("launch")
        wait_for("it learns the mesh's ring", 20, lambda: old_name in owners(first))
        first.weave("rmpeer", old_name)
        lab.all_healthy("after rmpeer, all is well", "h1", "h2")
        check("its container is reachable", is_clean(other.ns, address, seconds=3))


def replacement_gets_current_tags():
    with sites("site public h1 h2 h3") as lab:
        first = lab["h1"]
        lab["h2"].weave("join", lab.token("--tag", "old"))
        lab["h2"].weave("stop")
        wait_for("the old host is offline", 10, lambda: "offline" in first.weave("hosts"))
        token = first.sign("invite", "--replace", "h2", "--address", "10.99.0.1")
        first.sign("tag", "add", "h2", "new")
        first.sign("tag", "remove", "h2", "old")
        lab["h3"].weave("join", token)
        tags = first.weave("tag")
        check("tags changed after the invitation count", "new" in tags and "old" not in tags, tags)


def removed_while_running():
    with sites("site public h1 h2") as lab:
        first, removed = lab["h1"], lab["h2"]
        removed.weave("join", lab.token())
        first.weave("expose")
        address = start_container(removed, "web")
        lab.uplink("h2", "nomaster")
        restart(first)  # which is faster than the connection's timeout
        first.weave("rmpeer", peer_name(removed))
        require("its share is gone", len(owners(first)) == 1)
        lab.uplink("h2", "master br0")
        wait_for("it claims its address back", 40, lambda: len(owners(first)) == 2)
        lab.all_healthy("without a restart", "h1", "h2")
        check("its container is reachable", is_clean(first.ns, address, seconds=3))
        for one in (address, start_container(removed, "next")):
            check("the other host cannot have the same address",
                  first.host.http("PUT", f"/ip/twin/{one}/16", 10)[0] == 400, one)


@slow
def removed_hosts_are_not_dialed():
    removals = {"expiry": None, "rmpeer": ("rmpeer", "h2"), "forget": ("forget", "10.99.0.2"),
                "revoke": ("revoke", ADMIN_KEY, "h2")}
    for how, command in removals.items():
        with sites("site public h1 h2") as lab:
            hub, guest = lab["h1"], lab["h2"]
            launch_with_token(guest, lab.token(*(() if command else SHORT_LEASE)))
            guest.weave("stop")

            def dials(hub=hub):
                return "-> 10.99.0.2" in hub.weave("status", "connections")

            wait_for("the hub dials the lost host", 10, dials)
            if command:
                wait_for(f"{how} succeeds", 10,
                         lambda hub=hub, command=command: not hub.run("weave", *command).returncode)
            wait_for(f"it stops after {how}", 60, lambda dials=dials: not dials())


def expired_hosts_return():
    with sites("site public h1 h2 h3 h4") as lab:
        hub, lucky, late, idle = (lab[f"h{number}"] for number in range(1, 5))
        guests, token = (lucky, late, idle), lab.token(*SHORT_LEASE, "--tag", "ci")
        gateway = hub.weave("expose")
        hub.sign("policy", "apply", "-", stdin="@h1 -> web,kept\n@tag:ci -> @h1\n")
        for guest in guests:
            launch_with_token(guest, token)
        web, kept = start_container(lucky, "web"), start_container(late, "kept")
        require("it has a block for Docker", lucky.host.http("PUT", "/docker", 10)[0] < 300)
        taken = [start_container(late, "lost"), idle.weave("expose", "-h", "idle.weave.local")]
        wait_for("the hub reaches the containers", 15,
                 lambda: is_clean(hub.ns, web) and is_clean(hub.ns, kept))
        old_names = {*map(peer_name, guests)}
        idle.weave("stop")
        lab.uplink("h1", "nomaster")
        wait_for("the hub expires all guests", 45, lambda: len(owners(hub)) == 1)
        for index, address in enumerate(taken):
            start_container(hub, f"new{index}", f"{address}/16")
        for host, advice in (("h4", "weave invite --cancel"), ("h1", "cannot revoke itself")):
            done = hub.run("weave", "revoke", ADMIN_KEY, host)
            check(f"revoke {host} fails, and says what to do",
                  done.returncode == 1 and advice in done.stderr, done.stderr)
        hub.sign("secret", "change")
        hub.sign("secret", "finish")
        lab.uplink("h1", "master br0")
        idle.weave("launch")
        wait_for("a container returns with its address and its DNS name", 60, lambda: is_clean(
            hub.ns, web) and hub.run("weave", "dns-lookup", "web").stdout.strip() == web)
        check("Docker's block takes few ring entries", len(ring(hub)) < 40, str(len(ring(hub))))
        wait_for("a host without containers replaces a lost address", 30,
                 lambda: is_clean(idle.ns, gateway) and idle.weave("expose") not in taken)
        wait_for("its DNS name follows", 10, lambda: hub.run(
            "weave", "dns-lookup", "idle").stdout.strip() == idle.weave("expose"))
        _check_fence_holds(lab, late, kept)
        lab.all_healthy("all are healthy", "h1", "h2", "h3", "h4")
        check("under new names", not old_names & {*map(peer_name, guests)})
        _check_revoked_stays_out(lab, lucky)


def _check_fence_holds(lab, guest, kept):
    wait_for("a host with a lost address is admitted", 60,
             lambda: peer_name(guest) in owners(lab["h1"]))
    restart(guest)
    wait_for("after a restart, it has a lease, and names the address", 20, lambda: (
        "recreate lost" in guest.problems() and "lease-lapsed" not in guest.condition_codes()))
    wait_for("only that container is disconnected", 15, lambda: is_fenced(guest) and (
        is_clean(lab["h1"].ns, kept) and lab["h1"].weave("dns-lookup", "kept") == kept))
    check("its name for the lost address is withheld", not lab["h1"].weave("dns-lookup", "lost"))
    lab.all_healthy("it does not contest that address", "h1")
    remove_container(guest, "lost")
    wait_for("the fence goes with that container", 15, lambda: not is_fenced(guest))


def _check_revoked_stays_out(lab, guest):
    name = peer_name(guest)
    pathlib.Path(guest.disk, "token").write_text(lab.token(*SHORT_LEASE), encoding="utf-8")
    lab["h1"].sign("revoke", guest.name)
    wait_for("a revoked host is disconnected", 15, lambda: is_fenced(guest))
    time.sleep(3)
    check("and stays out, although it has a valid token", peer_name(guest) == name)


@slow
def many_runners():
    with sites("site public h1 h2 h3") as lab:
        hub, runner, token = lab["h1"], lab["h3"], lab.token("--ephemeral")
        lab["h2"].weave("join", lab.token())
        hub.weave("expose")
        start = time.monotonic()
        for number in range(RUNNERS):
            runner.configure(f'nickname = "runner{number}"')
            runner.weave("join", token)
            address = start_container(runner, "job")
            hub.must("ping", "-c1", "-i0.2", "-w10", address)
            netns.delete(namespace("job"))
            runner.weave("reset")
        check(f"after {RUNNERS} runners with a container each, the ring is small",
              len(ring(hub)) < 100, f"{len(ring(hub))} entries, {time.monotonic() - start:.0f} s")
        wait_for("all shares have returned", 20, lambda: len(owners(hub)) == 2)
        lab.all_healthy("the mesh is healthy", "h1", "h2")


def _roles_across_versions(*older):
    """h1 is the admin's host and a witness, h2 the sponsor and keeper, h3 a permanent guest and a
    witness, and h4 an ephemeral guest. Every host changes its version twice."""
    if not released.DIRECTORY or not released.has_option("--join-file"):
        print("SKIP: roles across versions need WEFT_RELEASED, with tokens")
        return
    with sites("site public h1 h2 h3 h4", init=None) as lab:
        for program in ("weave", "weaver", "weave-npc"):
            old_bin = os.path.dirname(released.program(program, lab.mesh.directory))
        names = [*lab.world.hosts]
        for name in older:
            lab[name].install(old_bin)
        lab["h1"].sign("init", "--join-policy", "invited")
        lab["h2"].weave("join", lab.token())
        lab["h3"].weave("join", lab.token("--address", "10.99.0.2", "--tag", "web"))
        token = lab.token("--address", "10.99.0.2", *SHORT_LEASE)
        launch_with_token(lab["h4"], token)
        addresses = [lab[name].weave("expose") for name in names]
        for turn in range(3):
            for name in names if turn else ():
                restart(lab[name], old_bin if name in older else BIN)
            print(f"the release runs on {' '.join(older)}")
            visitor = lab.add(f"h{5 + turn}")
            visitor.install(BIN if "h4" in older else old_bin)
            _check_roles(lab, visitor, token, addresses,
                         guest_returns="h4" not in older or not released.is_before(0, 3, 0))
            older = [name for name in names if name not in older]


def _check_roles(lab, visitor, token, addresses, guest_returns):
    admin, guest = lab["h1"], lab["h4"]
    lab.all_healthy("all are healthy", *lab.world.hosts)
    admin.sign("tag", "add", "h3", visitor.name)
    visitor.weave("join", token)
    visitor.weave("expose")
    wait_for("the first token admits a host, which reaches all", 20,
             lambda: all(is_clean(visitor.ns, address) for address in addresses))
    check("and sees old and new tags",
          all(f"tag:{tag}" in visitor.weave("hosts") for tag in ("web", visitor.name)))
    stopped = {peer_name(machine): machine for machine in (visitor, *[guest] * guest_returns)}
    for machine in stopped.values():
        machine.weave("stop")
    wait_for("stopped guests expire", 45, lambda: not owners(admin) & {*stopped})
    if guest_returns:
        guest.weave("launch")
    wait_for(f"h4 has {'joined again' if guest_returns else 'kept its lease'}", 40,
             lambda: is_clean(admin.ns, addresses[-1]) and not guest.problems())


@slow
def older_keeper():
    _roles_across_versions("h2")


@slow
def older_admin():
    _roles_across_versions("h1", "h3")


@slow
def older_mesh():
    _roles_across_versions("h1", "h2", "h3", "h4")


if __name__ == "__main__":
    main(first_host_off, first_host_loses_state, removed_while_running, expired_hosts_return,
         many_runners, older_keeper, older_admin, older_mesh, removed_hosts_are_not_dialed,
         replacement_gets_current_tags, docker_outgrows_share)
