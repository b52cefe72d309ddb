#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Stored invitations, tags, ephemeral hosts and replacements, with the commands of
docs/invitations.md on standalone hosts."""
import concurrent.futures
import glob
import ipaddress
import json
import os
import pathlib
import socket
import tarfile
import time

import released
from harness import FULL_SIZE, check, main, netns, require, wait_for
from faultlab import dns, network  # by the path that harness has set
from faultlab.machine import ADMIN_KEY
from probes import is_blocked, is_clean
from sites import BIN, peer_name, restart, sites

CROWD = 20


def resolve(machine, name):
    with netns.inside(machine.ns, lambda: socket.socket(type=socket.SOCK_DGRAM)) as client:
        client.settimeout(2)
        client.sendto(dns.query(f"{name}.weave.local"), (machine.weave("expose"), 53))
        return dns.addresses(client.recv(512))


def roles(machine):
    return {host["NickName"]: host["Roles"]
            for host in json.loads(machine.weave("hosts", "-o", "json"))}


def check_refused(statement, machine, token, reason):
    done = machine.run("weave", "join", "-", stdin=token)
    check(statement, done.returncode != 0 and reason in done.stderr
          and token[60:100] not in done.stderr, done.stderr.strip())


def invitations(machine):
    return json.loads(machine.weave("invite", "--list", "-o", "json"))


def many_at_once():
    with sites("site public h1 h2") as lab:
        token = lab.token("--tag", "web")
        lab["h2"].weave("join", token)
        for step in ("change", "finish"):
            lab["h1"].sign("secret", step)
        lab["h1"].weave("stop")
        guests = [lab.add(f"h{11 + index}") for index in range(CROWD)]

        def join(guest):
            pathlib.Path(guest.disk, "token").write_text(f"{token[:-1]}2\r\n", encoding="utf-16")
            return guest.run("weave", "join", "--file", "/var/lib/token", seconds=120)

        start = time.monotonic()
        with concurrent.futures.ThreadPoolExecutor(CROWD) as pool:
            failed = [done.stderr for done in pool.map(join, guests) if done.returncode]
        check(f"{CROWD} hosts join after a password change, with the admin's host off", not failed,
              f"{time.monotonic() - start:.1f} s {failed}")
        addresses = [guest.weave("expose") for guest in guests[:2]]
        check("they have the mesh's range", addresses[0].startswith("172.30."), addresses[0])
        wait_for("and reach each other", 20, lambda: is_clean(guests[0].ns, addresses[1]))
        before = guests[0].processes()["weaver"].pid
        check("joining again changes nothing", "already" in join(guests[0]).stdout
              and guests[0].processes()["weaver"].pid == before)
        _cancel_with_a_guest_offline(lab, guests[0], addresses[1])
        _check_token_is_private(lab, token, guests[1])


def _cancel_with_a_guest_offline(lab, guest, address):
    guest.weave("stop")
    lab["h1"].weave("launch")
    wait_for("the admin's host learns of all, also of one that is offline", 30,
             lambda: len(invitations(lab["h1"])[0]["Hosts"]) == CROWD + 1)
    done = lab["h1"].run("weave", "invite", "--cancel", invitations(lab["h1"])[0]["ID"], ADMIN_KEY)
    check("cancelling lists them", done.returncode == 0 and "h30" in done.stderr, done.stderr[-80:])
    guest.weave("launch")
    wait_for("and they stay, with their tag", 30, lambda: is_clean(guest.ns, address)
             and roles(lab["h1"]).get(guest.name) == ["tag:web"])


def _check_token_is_private(lab, token, guest):
    logs = glob.glob(f"{lab.mesh.directory}/h*/weaver.log")
    require("there are logs", len(logs) > CROWD)
    texts = [pathlib.Path(path).read_bytes() for path in logs]
    for machine in (lab["h1"], guest):
        machine.weave("support-bundle", "/var/lib/bundle.tar")
        with tarfile.open(f"{machine.disk}/bundle.tar") as bundle:
            texts += [bundle.extractfile(one).read() for one in bundle if one.isfile()]
        texts.append(machine.weave("report").encode())
    check("no log, report or bundle has the token", token[60:100].encode() not in b"".join(texts))


def refusals():
    with sites("site public h1 h2 h3 h4") as lab:
        token, expired = lab.token(), lab.token("--for", "1s")
        lab["h2"].weave("join", token)
        time.sleep(1)
        check_refused("an expired token", lab["h3"], expired, "has expired")
        check_refused("a damaged token", lab["h3"], token[:120] + token[121:], "damaged")
        check_refused("a token with this host's address", lab["h3"], token[:-1] + "3", "host's own")
        done = lab["h1"].run("weave", "policy", "apply", "-", ADMIN_KEY, stdin="@tag:Web -> *")
        check("a tag with a capital letter", "lowercase" in done.stderr, done.stderr)
        lab["h4"].configure('nickname = "h2"')
        check_refused("a nickname in use", lab["h4"], token, "nickname")
        wait_for("h1 lists h2", 10, lambda: "h2" in roles(lab["h1"]))
        lab["h2"].weave("stop")
        check_refused("also by a host that is offline", lab["h4"], token, "nickname")
        lab["h1"].sign("revoke", "h2")
        check_refused("the token of a revoked host", lab["h3"], token, "was cancelled")
        lab.all_healthy("refusals are no problem of the member", "h1")
        done = lab["h2"].run("weave", "join", lab.token())
        check("a host that was revoked while off is not told that it is a member",
              done.returncode == 1 and "join again" in done.stderr, done.stdout + done.stderr)


def first_boot():
    with sites("site public h1 h2") as lab:
        guest, file = lab["h2"], pathlib.Path(lab["h2"].disk, "token")
        guest.configure('join-file = "/var/lib/token"')
        done = guest.run("weave", "launch")
        check("weaver does not start without the file", done.returncode == 1
              and "/var/lib/token" in done.stderr, done.stderr)
        file.write_text(lab.token(), encoding="utf-8")
        lab["h1"].weave("stop")
        guest.weave("launch")
        check("the status says that it has not joined", "has admitted" in guest.problems())
        lab["h1"].weave("launch")
        lab.all_healthy("it joins once it can", "h1", "h2")
        file.unlink()
        for command in ("stop", "launch"):
            guest.weave(command)
        check("it keeps the mesh's options without the file",
              guest.weave("expose").startswith("172.30."))


def tags():
    with sites("site public h1 h2 h3") as lab:
        first, address = lab["h1"], lab["h1"].weave("expose")
        first.sign("tag", "add", "h1", "db")
        first.sign("policy", "apply", "-", stdin="@tag:web -> @tag:db\n")
        first.sign("route", "add", "default", "via", "tag:db", "--for", "tag:web")
        for name, options in (("h2", ["--tag", "web"]), ("h3", [])):
            lab[name].weave("join", lab.token(*options))
            lab[name].weave("expose")

        def has_rights(name):
            return is_clean(lab[name].ns, address) and "via h1" in lab[name].weave("route")

        def has_no_rights(name):
            return is_blocked(lab[name].ns, address) and "via h1" not in lab[name].weave("route")

        wait_for("a new host has its tag's rules and routes", 20, lambda: has_rights("h2"))
        check("another has not", has_no_rights("h3"))
        check("policy test agrees", [
            first.weave("policy", "test", source, "@h1", "tcp/80").split(":")[0]
            for source in ("@h2", "@tag:web", "@h3")] == ["allowed", "allowed", "denied"])
        first.sign("tag", "remove", "h2", "web")
        first.sign("tag", "add", "h3", "web")
        wait_for("they move with the tag", 20,
                 lambda: has_rights("h3") and has_no_rights("h2"))
        done = first.run("weave", "route", "add", "default", "via", "h3", "--for", "h2", ADMIN_KEY)
        check("a tagged client cannot become an exit host", "could loop" in done.stderr)
        first.sign("route", "add", "192.168.2.0/24", "via", "tag:web")
        wait_for("a tagged gateway that is not on the network says so", 20,
                 lambda: "by tag" in lab["h3"].problems())


def ephemeral():
    with sites("site public h1 h2") as lab:
        first, guest, token = lab["h1"], lab["h2"], lab.token("--ephemeral", "--lease", "30s")
        guest.weave("join", token)
        address, _ = first.weave("expose"), guest.weave("expose")
        for command in ("stop", "launch"):
            guest.weave(command)
        wait_for("it renews its lease after a restart", 15, lambda: is_clean(guest.ns, address))
        lab.uplink("h2", "nomaster")
        wait_for("without renewal, it warns", 25, lambda: "may expire" in guest.problems())
        check("but stops nothing", "weft_fence" not in guest.must("nft", "list", "tables")
              and guest.host.http("POST", "/ip/late", 30)[0] == 200)
        wait_for("its keeper removes it, and has all addresses", 40, lambda: (
            "h2" not in roles(first) and "(h2)" not in first.weave("status", "ipam")))
        lab.uplink("h2", "master br0")
        wait_for("it learns that it has expired", 60, lambda: "has expired" in guest.problems())
        wait_for("and disconnects its containers", 3,
                 lambda: "weft_fence" in guest.must("nft", "list", "tables"))
        guest.must("nft", "flush table bridge weft_fence")
        wait_for("and restores flushed rules", 3,
                 lambda: "drop" in guest.must("nft", "list table bridge weft_fence"))
        check("and allocates nothing", guest.host.http("POST", "/ip/later", 30)[0] != 200)
        check("and gets no advice for other cases", "member list" not in guest.problems())
        check("its own network works",
              is_clean(guest.ns, network.SERVER) and is_blocked(guest.ns, address))
        lab.all_healthy("the mesh is healthy", "h1")
        guest.weave("reset", "--force")
        check("reset removes the fence", "weft" not in guest.must("nft", "list", "tables"))
        guest.weave("join", token)
        first.sign("revoke", "h2")
        wait_for("an ephemeral host can be revoked", 20, lambda: "h2" not in roles(first))
        check_refused("it knows that", guest, token, "was revoked")
        lab.all_healthy("and the mesh stays healthy", "h1")


def departures():
    with sites("site public h1 h2 h3 h4") as lab:
        first, old, token, other = lab["h1"], lab["h2"], lab.token("--tag", "web"), lab.token()
        old.weave("join", token)
        first.sign("policy", "apply", "-", stdin="@h2 -> @h1\n")
        name = json.loads(first.weave("tag", "-o", "json"))[0]["Name"]
        old.weave("reset")
        wait_for("a host that was reset is hidden", 20, lambda: "h2" not in roles(first))
        check("it keeps its tag", "web" in first.sign("tag", "add", "h1", "db"))
        first.sign("revoke", "h2")
        check_refused("revoking it cancels its token", lab["h3"], token, "was cancelled")
        lab["h3"].configure(f'name = "{name}"')
        check_refused("its name is reserved", lab["h3"], other, "belongs to another host")
        old.weave("join", other)
        done = first.run("weave", "policy", "apply", "-", ADMIN_KEY, stdin="@h2 -> @h1\n")
        check("a nickname is not rebound silently", f"was the host {name}" in done.stderr,
              done.stderr)
        first.sign("revoke", name)
        check("once no rule has the name, revoke frees it",
              "joined" in lab["h3"].weave("join", other))
        lab["h4"].weave("join", lab.token("--ephemeral"))
        lab["h4"].weave("expose")
        require("an ephemeral host has a share", "(h4)" in first.weave("status", "ipam"))
        lab["h4"].weave("reset")
        wait_for("it returns seconds after a reset", 20,
                 lambda: "(h4)" not in first.weave("status", "ipam"))


def _office_and_branch(lab):
    token = lab.token()
    for name in ("h2", "h3"):
        lab[name].weave("join", token)
    lab["h4"].weave("join", "--http-proxy", "http://172.20.3.1:3128", f"{token}:443")
    lab["h1"].sign("tag", "add", "h1", "hub")
    lab["h1"].sign("route", "add", "default", "via", "h1", "--for", "h4")
    lab["h1"].sign("policy", "apply", "-", stdin="@h2,@h4 -> @h1,@h3\n")
    addresses = {name: lab[name].weave("expose") for name in lab.world.hosts}
    wait_for("the office's hosts connect by themselves", 30,
             lambda: "(h3)" in lab["h2"].weave("status", "connections"))
    return addresses


def _join_after_the_branch_has_refused(lab, token, expired):
    """The branch was cut off with the hub, so it has not heard of the invitation. It uses port 443,
    and the office port 6783."""
    hub, log = lab["h1"], pathlib.Path(f"{lab.mesh.directory}/h1/weaver.log")
    hub.must("nft", "table inet office { chain in { type filter hook input priority 0; "
                    "tcp dport 6783 drop; }; }")
    check_refused("an expired token does not wait for another member", hub, expired, "has expired")
    refusals = log.read_text().count("the token was refused")
    with hub.start("weave", "join", token) as joining:
        try:
            wait_for("the branch dials first, and refuses the token", 90,
                     lambda: log.read_text().count("the token was refused") > refusals)
            time.sleep(2)
            hub.must("nft", "delete table inet office")
            _, errors = joining.communicate(timeout=120)
        finally:
            joining.kill()
    require(f"weave join waits for the office: {errors}", joining.returncode == 0)
    check("it reports the branch's refusal once", errors.count("has not reached") == 1, errors)


def replaced_hub():
    with sites("site public h1", "site nat h2 h3", "site proxy h4") as lab:
        addresses, hub, office = _office_and_branch(lab), lab["h1"], lab["h2"]
        os.rename(f"{hub.disk}/admin.key", f"{office.disk}/admin.key")
        done = office.run("weave", "invite", "--replace", "h1", ADMIN_KEY)
        check("a running host is not replaced", "still reachable" in done.stderr, done.stderr)
        lab.mesh.power_off(lab.world, lab.world.hosts["h1"])
        wait_for("the hub is gone", 90, lambda: "(h1)" not in office.weave("status", "peers"))
        lab["h3"].weave("dns-add", "192.0.2.1", "-h", "printer")
        wait_for("the office has traffic and new names", 15,
                 lambda: is_clean(office.ns, addresses["h3"])
                 and "192.0.2.1" in office.run("weave", "dns-lookup", "printer").stdout)
        hub.wipe()
        lab.install("h1")
        hub.configure('nickname = "fresh"')
        lab.mesh.power_on(lab.world, lab.world.hosts["h1"])
        expired = office.sign("invite", "--replace", "h1", "--for", "1s")
        token = office.sign("invite", "--replace", "h1")
        _join_after_the_branch_has_refused(lab, token, expired)
        check("its file has the old nickname", '"h1"' in hub.must("cat", "/var/lib/weaver.conf"))
        address = hub.weave("expose")
        wait_for("the branch reaches the office and the new hub", 90,
                 lambda: is_clean(lab["h4"].ns, addresses["h3"])
                 and is_clean(lab["h4"].ns, address))
        check("the rules deny the rest", is_blocked(lab["h3"].ns, address))
        wait_for("it has the nickname, the route and the tag", 30,
                 lambda: roles(lab["h4"]).get("h1") == ["exit", "tag:hub"])
        lab.all_healthy("all are healthy", *addresses)
        done = office.run("weave", "invite", "--reusable", "--address", "10.99.0.1", ADMIN_KEY)
        check("the next change explains the new key", "that you invited for h1" in done.stderr
              and "do not recognize" not in done.stderr, done.stderr)
        lab.add("h9").weave("join", done.stdout.strip())
        check_refused("the token works once", lab.add("h8"), f"{token}@10.99.0.9", "replaced")


def replaced_after_removal():
    with sites("site public h1 h2") as lab:
        admin, lost = lab["h1"], lab["h2"]
        lost.weave("join", lab.token())
        lost.weave("expose")
        name = peer_name(lost)
        lab.all_healthy("both are healthy", "h1", "h2")
        lost.weave("stop")
        wait_for("the host is gone", 30, lambda: "(h2)" not in admin.weave("status", "peers"))
        admin.weave("rmpeer", name)
        restart(admin)
        lost.wipe()
        lab.install("h2")
        lost.weave("join", admin.sign("invite", "--replace", name))
        check("a member has dialed the replacement of a removed host", peer_name(lost) == name)


def direct_path_without_relay():
    with sites("site public h1", "site nat h2", "site nat h3") as lab:
        token = lab.token()
        for name in ("h2", "h3"):
            lab[name].configure("rekey-interval = 10", "dns = true")
            lab[name].weave("join", token)
            address = lab[name].weave("expose")
        lab["h1"].sign("policy", "apply", "-", stdin="@h2 -> @h3\n")
        lab["h3"].weave("dns-add", "192.0.2.1", "-h", "printer")
        wait_for("two sites have a direct path", 40, lambda: is_clean(lab["h2"].ns, address)
                 and all("rtt=" in lab[end].weave("status", "paths") for end in ("h2", "h3")))
        lab["h1"].weave("stop")
        # Keys are renewed and names expire after 10 s, and a report's grace time is 60 s.
        lab["h2"].run("ping", "-c", "75" if FULL_SIZE else "25", address, seconds=100)
        lab["h2"].must("ip", "neigh", "flush", "dev", "weave")
        wait_for("without the relay, keys, ARP, rules and names work", 5, lambda: (
            is_clean(lab["h2"].ns, address) and resolve(lab["h2"], "printer") == {"192.0.2.1"}))
        _changes_without_relay(lab, address)


def _changes_without_relay(lab, address):
    near, far = lab["h2"], lab["h3"]
    far.weave("dns-remove", "192.0.2.1", "-h", "printer")
    far.weave("dns-add", "192.0.2.2", "-h", "printer")
    wait_for("a changed name crosses the path", 10,
             lambda: resolve(near, "printer") == {"192.0.2.2"})
    check("dns-lookup and status dns agree", near.weave("dns-lookup", "printer") == "192.0.2.2"
          and "192.0.2.2" in near.weave("status", "dns"))
    listed = next(host["State"] for host in json.loads(near.weave("hosts", "-o", "json"))
                  if host["NickName"] == "h3")
    check("weave hosts shows its present state", listed in ("ok", "degraded"), listed)
    check("the status names the cause", "by a direct path" in near.problems(), near.problems())
    second = str(ipaddress.ip_address(near.weave("expose")) + 1)
    near.weave("expose", f"{second}/16")
    wait_for("so does a new address, which the rules allow", 15,
             lambda: is_clean(near.ns, address, "-I", second))
    key = ADMIN_KEY.partition("=")[2]
    near.must("install", "-m600", "/dev/stdin", key, stdin=lab["h1"].must("cat", key) + "\n")
    done = near.run("weave", "policy", "apply", "-", ADMIN_KEY, stdin="* -> * tcp/80\n")
    check("apply counts both hosts", "2 of 3" in done.stdout + done.stderr, done.stderr)
    wait_for("new rules cross the path", 15, lambda: "tcp/80" in far.weave("policy", "show")
             and is_blocked(near.ns, address))
    lab["h1"].weave("launch")
    lab.all_healthy("the relay returns", "h1", "h2", "h3")
    wait_for("every host has the name once", 15, lambda: all(
        machine.weave("status", "dns").count("printer") == 1 for machine in (near, far)))


def _join_beside_release_without_tokens(lab):
    first = lab["h1"]
    time.sleep(65)  # until the report of its previous run has expired
    done = first.run("weave", "invite", "--reusable", ADMIN_KEY)
    check("invite names it", "Upgrade these hosts" in done.stderr, done.stderr)
    check_refused("it admits no token", lab["h3"], done.stdout.strip()[:-1] + "2", "older Weft")
    lab["h3"].weave("join", done.stdout.strip())
    done = first.run("weave", "policy", "apply", "-", ADMIN_KEY, stdin="@tag:web -> *")
    check("tags in rules are refused", done.returncode == 1 and "h2" in done.stderr)


def _check_upgrade_warning(lab):
    """The warning depends only on the version, so a newer release can pose as an old one."""
    def warnings():
        return lab["h1"].checked("weave", "invite", "--reusable", ADMIN_KEY).stderr

    version = released.version()
    if not released.is_before(0, 3, 0):
        check("invite does not warn about it", "upgrade h2" not in warnings())
        version = "0.2.".ljust(len(version), "0")
        programs = os.path.dirname(released.program("weave", lab.mesh.directory))
        lab["h2"].weave("stop")
        lab["h2"].install(programs, released.weaver_with_version(version, lab.mesh.directory))
        lab["h2"].weave("launch")
        lab.all_healthy(f"it is back as version {version}", "h1", "h2")
    wait_for("invite names it by its version", 15, lambda: f"upgrade h2 ({version}" in warnings())


def _join_through_release(lab, cancelled):
    """A token ends with the address to dial, whose last digit is the host's number."""
    check_refused("it refuses a cancelled token", lab["h3"], cancelled[:-1] + "2", "cancelled")
    _check_upgrade_warning(lab)
    done = lab["h3"].run("weave", "join", lab.token()[:-1] + "2")
    check("it admits a host with a new token", done.returncode == 0, done.stderr)
    done = lab["h1"].run("weave", "policy", "apply", "-", ADMIN_KEY, stdin="@tag:db -> @tag:web")
    check("it applies rules with tags", done.returncode == 0, done.stderr)
    lab["h3"].weave("expose")
    check("they deny a host without the tag", is_blocked(lab["h3"].ns, lab["h2"].weave("expose")))


def older_members():
    if not released.DIRECTORY or not released.has_command("route"):
        print("SKIP: older members need WEFT_RELEASED, with routes")
        return
    with sites("site public h1 h2 h3") as lab:
        first, older = lab["h1"], lab["h2"]
        for name in ("weave", "weaver", "weave-npc"):
            old_bin = os.path.dirname(released.program(name, lab.mesh.directory))

        def run_version(programs):
            older.weave("stop")
            older.install(programs)
            older.weave("launch")

        token = lab.token("--tag", "web")
        older.weave("join", token)
        address = older.weave("expose")
        first.sign("invite", "--cancel", invitations(first)[0]["ID"])
        run_version(old_bin)
        lab.all_healthy("a host that joined with a token can be rolled back", "h1", "h2")
        if released.has_option("--join-file"):
            _join_through_release(lab, token)
        else:
            _join_beside_release_without_tokens(lab)
        lab["h3"].weave("expose")
        first.sign("tag", "add", "h3", "db")
        wait_for("it accepts a guest that is listed", 60, lambda: is_clean(lab["h3"].ns, address))
        run_version(BIN)
        wait_for("after the upgrade, it knows all tags", 30, lambda: (
            [roles(older).get(name) for name in ("h2", "h3")] == [["tag:web"], ["tag:db"]]))


if __name__ == "__main__":
    main(refusals, first_boot, tags, ephemeral, replaced_hub, direct_path_without_relay,
         replaced_after_removal, departures, older_members, many_at_once)
