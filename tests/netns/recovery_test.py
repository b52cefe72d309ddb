#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The documented procedures for lost keys, hosts and leases, with a host that is late or gone."""
import concurrent.futures
import json
import pathlib
import time

from harness import check, main, require, wait_for
from faultlab.machine import ADMIN_KEY  # by the path that harness has set
from probes import is_clean
from sites import SHORT_LEASE, launch_with_token, owners, peer_name, restart, sites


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
                 lambda: is_clean(new.ns, address) and not new.problems())
        said = admin.run("weave", "revoke", "h2", ADMIN_KEY).stderr
        check("revoke says that the lost host stays a member", f"name: {old_name}" in said, said)


def replaced_host_returns():
    with sites("site public h1 h2 h3") as lab:
        admin, old = lab["h1"], lab["h2"]
        old.weave("join", lab.token())
        admin.sign("tag", "add", "h2", "web")
        old.weave("stop")
        wait_for("the old host is offline", 10, lambda: "offline" in admin.weave("hosts"))
        lab["h3"].weave("join", admin.sign("invite", "--replace", "h2", "--address", "10.99.0.1",
                                           "--tag", "ssd"))
        check("--tag adds to the inherited tags", "ssd,web" in admin.weave("tag").replace(" ", ""))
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


def separate(lab, one, other):
    for here, there in ((one, other), (other, one)):
        lab[here].must("ip", "route", "add", "blackhole", f"10.99.0.{there[1:]}")


def lose(lab, name):
    """Leaves an empty machine at the host's address."""
    lab[name].weave("stop")
    lab[name].weave("reset", "--force")
    wait_for(f"{name} is offline", 15, lambda: "offline" in lab["h1"].weave("hosts"))


def revoked_hub():
    with sites("site public h1 h2 h3") as lab:
        admin, hub, branch = (lab[f"h{number}"] for number in (1, 2, 3))
        separate(lab, "h1", "h3")
        hub.weave("join", lab.token("--tag", "relay"))
        branch.weave("join", lab.token("--address", "10.99.0.2"))
        address = branch.weave("expose")
        admin.weave("expose")
        admin.sign("route", "add", "default", "via", "h1", "--for", "h2")
        admin.sign("policy", "apply", "-", stdin="* -> *\n@h2 -> @h1\n")
        lose(lab, "h2")
        said = admin.run("weave", "revoke", "h2", ADMIN_KEY).stderr
        check("revoke lists the tokens that stay open", "tokens stay open" in said, said)
        done = admin.run("weave", "route", "remove", "default", "--for", "h2", ADMIN_KEY)
        check("its nickname takes it out of a route", done.returncode != 1, done.stderr)
        advised = said.split("or run: weave ")[1].splitlines()[0].split()
        hub.weave("join", admin.sign(*advised, "--address", "10.99.0.1"))
        check("the advised replacement has the tags", "relay" in hub.weave("tag"))
        wait_for("the site behind it gets the new password", 45,
                 lambda: is_clean(admin.ns, address))


def new_hub_without_tokens():
    with sites("site public h1 h2 h3", init=()) as lab:
        def invite(member, guest):
            with lab[member].start("weave", "invite", "--for", "40s", ADMIN_KEY) as waiting:
                lab[guest].weave("join", waiting.stdout.readline().split()[-1])
                waiting.communicate()

        invite("h1", "h2")
        invite("h1", "h3")
        lab["h3"].weave("connect", "10.99.0.2")
        for _ in range(2):  # three passwords fill a handshake
            lab["h1"].sign("secret", "change")
        address = lab["h3"].weave("expose")
        lab["h1"].weave("expose")
        lab["h3"].weave("stop")
        separate(lab, "h1", "h3")
        lose(lab, "h2")
        lab["h1"].sign("revoke", "h2")
        invite("h1", "h2")
        lab["h3"].weave("launch")
        wait_for("a host gets the new password from a member that it does not know", 45,
                 lambda: is_clean(lab["h1"].ns, address))


def expiry_behind_new_hub(policy):
    with sites("site public h1 h2 h3", init=("--join-policy", policy)) as lab:
        admin, hub, worker = (lab[f"h{number}"] for number in (1, 2, 3))
        separate(lab, "h1", "h3")
        hub.weave("join", lab.token())
        launch_with_token(worker, lab.token(*SHORT_LEASE, "--address", "10.99.0.2"))
        admin.sign("tag", "add", "h1", "office")
        old_name = peer_name(worker)
        worker.weave("stop")
        wait_for("the worker expires", 45, lambda: "host expired" in admin.host.log_tail(50))
        lose(lab, "h2")
        hub.weave("join", admin.sign("invite", "--replace", "h2", "--address", "10.99.0.1"))
        worker.weave("launch")
        wait_for("it returns through a hub that has no record of that", 45,
                 lambda: peer_name(worker) not in ("", old_name) and not worker.problems())


def new_hub_invite_only():
    expiry_behind_new_hub("invited")


def new_hub_with_password():
    expiry_behind_new_hub("secret")


def removed_keeper():
    with sites("site public h1 h2 h3 h4") as lab:
        admin, worker = lab["h1"], lab["h3"]
        for name in ("h2", "h4"):
            lab[name].weave("join", lab.token())
        wait_for("the keeper knows both witnesses", 20,
                 lambda: lab["h2"].weave("status", "connections").count("established") == 2)
        worker.weave("join", lab.token("--ephemeral", "--lease", "30s", "--address", "10.99.0.2"))
        lab["h4"].weave("stop")
        lose(lab, "h2")
        said = admin.run("weave", "rmpeer", "--force", "h2").stderr
        require("rmpeer names the leases that need the host", "their leases: h3" in said)
        wait_for("the worker, whose lease is late, has the same advice", 30,
                 lambda: " ".join(said.split()[-3:]) in worker.problems())
        admin.sign(*said.split()[-2:])
        wait_for("the advice helps", 20, lambda: "lease-lapsed" not in worker.condition_codes())


def renewed_token():
    with sites("site public h1 h2") as lab:
        admin, worker = lab["h1"], lab["h2"]
        first = json.loads(lab.token("-o", "json"))
        admin.sign("invite", "--cancel", first["ID"])
        path = pathlib.Path(worker.disk, "token")
        path.write_text(first["Token"], encoding="utf-8")
        worker.configure('join-file = "/var/lib/token"')
        worker.weave("launch")
        require("a cancelled token is refused", "join-pending" in worker.condition_codes())
        token = lab.token()
        path.write_text(token + "9", encoding="utf-8")
        wait_for("a new one needs no restart", 30,
                 lambda: "10.99.0.19" in worker.run("weave", "status", "targets").stdout)
        path.write_text(token, encoding="utf-8")
        wait_for("nor does a corrected address", 30, lambda: "h2" in admin.weave("hosts"))


def revoke_cancels_tokens():
    with sites("site public h1 h2 h3 h4") as lab:
        admin, other = lab["h1"], lab.token("--tag", "web")
        lab["h2"].weave("join", lab.token())
        lab["h3"].weave("join", other)
        said = admin.checked("weave", "revoke", ADMIN_KEY, "h2", "--tokens", "cancel").stderr
        check("no token stays open", "stay open" not in said, said)
        said = lab["h4"].run("weave", "join", other).stderr
        check("another token is refused", "was cancelled" in said, said)
        check("its host stays", "web" in admin.weave("tag"))
        lab.all_healthy("and is healthy", "h1", "h3")


def late_revocation():
    with sites("site public h1 h2 h3") as lab:
        admin, hub, worker = (lab[f"h{number}"] for number in (1, 2, 3))
        separate(lab, "h1", "h3")
        hub.weave("join", lab.token())
        options = ("--ephemeral", "--address", "10.99.0.2")
        launch_with_token(worker, lab.token(*options))
        name = peer_name(worker)
        pathlib.Path(worker.disk, "token").write_text(lab.token(*options), encoding="utf-8")
        restart(worker)
        worker.weave("status", "--check", "--wait", "30s")
        admin.weave("stop")
        lab.uplink("h1", "down")
        admin.weave("launch")
        admin.sign("revoke", name)
        lab.uplink("h1", "up")
        restart(admin)
        wait_for("the worker is out", 30, lambda: "host-revoked" in worker.condition_codes())
        time.sleep(20)  # an expired host would have returned by now
        check("and does not use its renewed token", peer_name(worker) == name)
        check("its neighbor is healthy", not hub.problems(), hub.problems())


def second_admin():
    with sites("site public h1 h2 h3", init=()) as lab:
        first, second = lab["h1"], lab["h2"]
        second.weave("join", lab.token())
        token = json.loads(lab.token("-o", "json"))
        lab["h3"].weave("join", token["Token"])
        first.sign("tag", "add", "h1", "office")
        key = ADMIN_KEY.split("=")[1]
        second.must("sh", "-c", f"umask 077; cat >{key}", stdin=first.must("cat", key))
        for name in ("h2", "h3"):
            lab[name].weave("stop")
        first.sign("revoke", "h3")
        first.weave("stop")
        second.weave("launch")
        for tag in "abc":
            second.sign("tag", "add", "h2", tag)
        for step in ("change", "finish"):
            second.sign("secret", step)
        first.weave("launch")
        wait_for("an undone change is reported after a restart", 30,
                 lambda: {"change-undone", "invitations-change-lost"} <= {*first.condition_codes()})
        first.sign("revoke", "h3")
        check("repeating revoke cancels the token again", [token["ID"], "cancelled"] in (
            line.split()[:2] for line in first.weave("invite", "--list").splitlines()))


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
     changes_meet, revoked_hub, new_hub_invite_only, new_hub_with_password, removed_keeper,
     new_hub_without_tokens, renewed_token, late_revocation, second_admin, names_stay_private,
     revoke_cancels_tokens)
