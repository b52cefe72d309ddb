#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Commands that are interrupted, or that a script runs on a terminal."""
import contextlib
import json
import pty
import subprocess
import time

from harness import check, main, require, wait_for
from faultlab.machine import ADMIN_KEY  # by the path that harness has set
from sites import owners, peer_name, sites


def revoke():
    """A paused member makes the command wait after each roster."""
    with sites("site public h1 h2 h3") as lab:
        admin = lab["h1"]
        lab["h3"].weave("join", lab.token())
        lab["h2"].weave("join", lab.token("--ephemeral"))
        lab["h2"].expose()
        name, password = peer_name(lab["h2"]), admin.weave("secret", "show")
        lab["h3"].signal_weaver("STOP")
        with admin.start("sh", "-c", f"echo $$; exec weave revoke {ADMIN_KEY} h2") as command:
            pid = command.stdout.readline().strip()
            wait_for("the host is revoked", 40, lambda: "revoked" in lab["h2"].problems())
            time.sleep(0.3)
            admin.must("kill", "-KILL", pid)
        lab["h3"].signal_weaver("CONT")
        admin.sign("tag", "add", "h1", "another-change")
        done = admin.run("weave", "revoke", ADMIN_KEY, "h2")
        check("a second run prints a new password", not done.returncode
              and done.stdout.strip() == admin.weave("secret", "show") != password, done.stderr)
        check("and reclaims the addresses", name not in owners(admin))
        check("a third finds nothing to do",
              admin.run("weave", "revoke", ADMIN_KEY, "h2").returncode == 1)


def revoke_with_newcomer():
    with sites("site public h1 h2 h3 h4") as lab:
        admin, token = lab["h1"], lab.token()
        for name in ("h2", "h3"):
            lab[name].weave("join", token)
        lab["h4"].weave("join", lab.token("--ephemeral"))
        words = f"revoke {ADMIN_KEY} h2 --newcomers revoke --tokens cancel"
        lab["h3"].signal_weaver("STOP")
        with admin.start("sh", "-c", f"echo $$; exec weave {words}") as command:
            pid = command.stdout.readline().strip()
            wait_for("the first roster is signed", 20,
                     lambda: "cancelled" in admin.weave("invite", "--list"))
            admin.must("kill", "-KILL", pid)
        lab["h3"].signal_weaver("CONT")
        admin.weave(*words.split())
        wait_for("a second run revokes the newcomer", 10, lambda: "revoked" in lab["h4"].problems())


def docker_setup():
    with sites("site public h1 h2") as lab:
        host = lab["h2"]
        host.weave("join", lab.token("--ephemeral"))
        require("the host has no addresses yet", peer_name(host) not in owners(host))
        lab["h1"].signal_weaver("STOP")
        with contextlib.suppress(TimeoutError):
            host.host.http("PUT", "/docker", 1)
        time.sleep(0.5)
        lab["h1"].signal_weaver("CONT")
        wait_for("the addresses arrive", 20, lambda: peer_name(host) in owners(host))
        time.sleep(1)
        check("an abandoned request reserves no block",
              not json.loads(host.host.http("GET", "/docker")[1])["block"])
        check("it can be repeated", host.host.http("PUT", "/docker", 20)[0] == 200)


def succeeds_on_terminal(machine, *words):
    """Any question is answered with no."""
    keyboard, terminal = pty.openpty()
    with open(keyboard, "wb", buffering=0) as keys, open(terminal, "rb") as screen:
        keys.write(b"n\n")
        return subprocess.run(machine.host.command("weave", *words, ADMIN_KEY), stdin=screen,
                              stderr=screen, env=machine.environment, timeout=40,
                              check=False).returncode in (0, 3)


def prompts():
    with sites("site public h1 h2 h3") as lab:
        admin, apply = lab["h1"], ("policy", "apply", "--audit", "/var/lib/rules")
        lab["h2"].weave("join", lab.token("--ephemeral"))
        lab["h3"].weave("join", lab.token())
        admin.must("tee", "/var/lib/rules", stdin="@h2,@h3 -> @h1\n")
        for words in (apply, ("tag", "add", "h2", "web"),
                      ("route", "add", "default", "via", "h1", "--for", "h2")):
            check(f"{words[0]} asks nothing about an ephemeral host",
                  succeeds_on_terminal(admin, *words))
        lab["h3"].weave("reset")
        wait_for("a host leaves", 20, lambda: "h3" not in admin.weave("hosts"))
        lab["h3"].weave("join", lab.token())
        for words in (apply, ("revoke", "h3", "--newcomers", "keep")):
            check(f"{words[0]} asks about a nickname that has moved",
                  not succeeds_on_terminal(admin, *words))
            check("unless it has --force", succeeds_on_terminal(admin, *words, "--force"))


if __name__ == "__main__":
    main(revoke, revoke_with_newcomer, docker_setup, prompts)
