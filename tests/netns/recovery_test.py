#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The documented procedures for lost keys, hosts and leases, with a host that is late or gone."""
import concurrent.futures
import pathlib

from harness import check, main, require, wait_for
from faultlab.machine import ADMIN_KEY  # by the path that harness has set
from shares_test import SHORT_LEASE, launch_with_token, owners, peer_name, restart
from sites import pings, sites


def refuses(statement, machine, reason, *words):
    done = machine.run("weave", *words, ADMIN_KEY)
    check(statement, done.returncode == 1 and reason in done.stderr, done.stderr)


def set_password(machine, password, name="password"):
    path = pathlib.Path(machine.disk, name)
    if not path.exists():
        machine.configure(f'password-file = "/var/lib/{name}"')
    path.touch(0o600)
    path.write_text(password, encoding="utf-8")
    restart(machine)


def new_admin_key():
    with sites("site public h1 h2 h3") as lab:
        lost, admin, late = (lab[f"h{number}"] for number in (1, 2, 3))
        for machine in (admin, late):
            machine.weave("join", lab.token("--tag", "web"))
        lost.sign("tag", "add", "h1", "hub")
        for machine in (lost, late):
            machine.weave("stop")
        wait_for("the admin's host is removed", 15,
                 lambda: not admin.run("weave", "rmpeer", "h1").returncode)
        password = admin.sign("secret", "new")
        set_password(admin, password)
        refuses("a late host does not lose its tag", admin, "their tags: h3 (",
                "invite", "--reusable")
        refuses("nor its membership", admin, "disconnect h3 (", "secret", "join-policy", "invited")
        set_password(late, password)
        wait_for("it connects", 30, lambda: "held by 2 of 2" in admin.weave("secret"))
        admin.sign("secret", "join-policy", "invited")
        said = admin.run("weave", "invite", "--reusable", ADMIN_KEY).stderr
        check("the previous key's tags are shown", said.count("the tags web") == 2, said)
        check("and kept", late.weave("tag").count("web") == 2, late.weave("tag"))
        for machine in (admin, late):
            machine.weave("forget", "10.99.0.1")
        lab.all_healthy("all is well", "h2", "h3")


def password_files():
    with sites("site public h1 h2 h3", init=()) as lab:
        admin, token = lab["h1"], lab.token()
        for name in ("h2", "h3"):
            lab[name].weave("join", token)
        password = admin.sign("revoke", "h3")
        check("revoking an unlisted host undoes nothing",
              "are undone" not in lab["h2"].host.log_tail(200))
        check("a password file that the revoked host knows is reported",
              "password-file-outdated" in admin.condition_codes())
        set_password(admin, password)
        check("until it is updated", "password-file-outdated" not in admin.condition_codes())
        set_password(admin, "a password that the admin key has not signed", "password.new")
        wait_for("a rotation by files that has no effect is reported", 20,
                 lambda: "password-file is ignored" in admin.problems())


def successor():
    with sites("site public h1 h2 h3") as lab:
        admin, old, new = (lab[f"h{number}"] for number in (1, 2, 3))
        address, token = admin.weave("expose"), lab.token()
        old.weave("join", token)
        admin.sign("policy", "apply", "-", stdin="@h2 -> @h1\n")
        old_name = peer_name(old)
        old.weave("stop")
        wait_for("the lost host is removed", 15,
                 lambda: not admin.run("weave", "rmpeer", "h2").returncode)
        new.configure('nickname = "h2"')
        new.weave("join", token)
        new.weave("expose")
        wait_for("its successor reports that the rules do not match it", 10,
                 lambda: "an earlier host called h2" in new.problems())
        admin.sign("policy", "apply", "-", stdin="@h2 -> @h1\n")
        wait_for("until they are applied again", 20,
                 lambda: pings(new, address) and not new.problems())
        said = admin.run("weave", "revoke", "h2", ADMIN_KEY).stderr
        check("revoke says that the lost host stays a member", f"name: {old_name}" in said, said)


def replaced_host_returns():
    with sites("site public h1 h2 h3") as lab:
        admin, old = lab["h1"], lab["h2"]
        old.weave("join", lab.token())
        admin.sign("tag", "add", "h2", "web")
        old.weave("stop")
        wait_for("the old host is offline", 10, lambda: "offline" in admin.weave("hosts"))
        lab["h3"].weave("join", admin.sign("invite", "--replace", "h2", "--address", "10.99.0.1"))
        old.weave("launch")
        wait_for("it learns that it is out", 20, lambda: "host-revoked" in old.condition_codes())
        check("and does not advise revoking its name", "weave revoke" not in old.problems(),
              old.problems())


def exit_route_after_expiry():
    with sites("site public h1 h2 h3") as lab:
        hub, returning, stranded = (lab[f"h{number}"] for number in (1, 2, 3))
        launch_with_token(returning, lab.token(*SHORT_LEASE))
        stranded.weave("join", lab.token(*SHORT_LEASE, "--tag", "vpn"))
        said = hub.run("weave", "tag", "add", "h2", "vpn", ADMIN_KEY).stderr
        check("tagging an ephemeral host warns", "h2 is ephemeral" in said, said)
        hub.sign("route", "add", "default", "via", "h1", "--for", "tag:vpn")

        def exit_route(machine):
            return machine.run("ip", "route", "show", "default", "table", "6783").stdout

        require("both use the exit host", wait_for("they have the route", 20, lambda: all(
            "via" in exit_route(one) for one in (returning, stranded))))
        for machine in (returning, stranded):
            machine.weave("stop")
        wait_for("they expire", 45, lambda: len(owners(hub)) == 1)
        for machine in (returning, stranded):
            machine.weave("launch")
        wait_for("one returns", 30, lambda: len(owners(hub)) == 2 and not returning.problems())
        wait_for("the other cannot", 20, lambda: "host-revoked" in stranded.condition_codes())
        for machine in (returning, stranded):
            restart(machine)
        wait_for("the first uses the exit host", 20, lambda: "via" in exit_route(returning))
        check("the second has no way past it", bool(exit_route(stranded)), stranded.weave("route"))


def changes_meet():
    with sites("site public h1 h2 h3", init=()) as lab:
        admin = lab["h1"]
        lab["h2"].weave("join", lab.token())
        with lab["h2"].start("weave", "invite", "--for", "40s") as invite:
            line = invite.stdout.readline().split()[-1]
            admin.sign("secret", "join-policy", "invited")
            done = lab["h3"].run("weave", "join", line)
            check("a member's invitation ends when the mesh becomes invite-only",
                  "no secret in common" in done.stderr, done.stdout + done.stderr)
            lab["h2"].weave("stop")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            tokens = {*pool.map(lambda _: lab.token(), range(5))}
        check("tokens can be made in parallel",
              len(tokens) == 5 and admin.weave("invite", "--list").count("open") == 6)


def names_stay_private():
    with sites("site public h1 h2", init=None) as lab:
        lab["h1"].configure('http-addr = "0.0.0.0:6784"', "dns = true")
        lab["h1"].sign("init")
        lab["h1"].weave("dns-add", lab["h1"].weave("expose"), "-h", "payroll")
        for path in ("name", "status/dns", "report"):
            seen = ["payroll" in lab[name].must(
                "curl", "-s", "--noproxy", "*", "-HAccept: application/json", f"{at}:6784/{path}")
                for name, at in (("h1", "127.0.0.1"), ("h2", "10.99.0.1"))]
            check(f"/{path} shows names only to its own host", seen == [True, False], str(seen))


main(new_admin_key, password_files, successor, replaced_host_returns, exit_route_after_expiry,
     changes_meet, names_stay_private)
