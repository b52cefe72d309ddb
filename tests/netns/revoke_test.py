#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Revocation at its edges: a host name in Latin-1, a full disk, and the revoked host's side."""
import tempfile

from harness import check, lab, main, netns, running, state, status, wait_for, weave


def routes(host):
    return netns.sh("ip", "-n", state().host(host).ns, "route", "show", "table", "132", check=False)


def latin_1():
    with running("--hosts", "2", "--", "--route-table=132"), tempfile.TemporaryDirectory() as keys:
        key = f"--admin-key={keys}/admin.key"
        lab("weave", "h1", "secret", "change", key)
        name = lab("weave", "h2", "report", "-f", "/Router/Name").strip()
        lab("stop", "h2")
        made = state()
        made.host("h2").start(made.settings.weaver_of("h2"),
                              [b"--nickname=b\xfcro".decode(errors="surrogateescape"),
                               "--route-table=132"], [1], made.state["password_file"])
        made.save()
        wait_for("Latin-1: the host connects", 10,
                 lambda: " established " in status("h1", "connections") and routes("h2"))
        state().host("h1").http("POST", "/ip/b%FCro%1B%0Aforged")
        check("Latin-1: a container's ID does not end weaver",
              state().host("h1").http("GET", "/ipam/check")[0] == 200)
        check("weave ps prints no control characters of an ID",
              "ro??forg" in weave("h1", "ps").stdout)
        for words in (["secret"], ["secret", "-o", "json"], ["revoke", key, name]):
            done = weave("h1", *words)
            check(f"Latin-1: weave {words[0]} works", done.returncode == 0, done.stderr[:200])
        wait_for("the revoked host withdraws its routes", 15, lambda: not routes("h2"))
        code, text = state().host("h2").http("POST", "/ip/late")
        check("and allocates no address", code >= 400 and "revoked" in text, f"{code} {text}")
        lab("stop", "h1")
        lab("stop", "h2")
        lab("start", "h2", "--", "--route-table=132")
        code, text = state().host("h2").http("POST", "/ip/later")
        check("nor after a restart with no peer to remind it",
              code >= 400 and "revoked" in text and not routes("h2"), f"{code} {text}")


def full_disk():
    with running("--hosts", "2", "--no-pods"), tempfile.TemporaryDirectory() as keys:
        key = f"--admin-key={keys}/admin.key"
        lab("stop", "h1")
        lab("exec", "h1", "mount", "-t", "tmpfs", "-o", "size=2m", "tmpfs", "/mnt")
        lab("exec", "h1", "cp", f"{state().host('h1').folder}/weft.db", "/mnt")
        lab("start", "h1", "--", "--db-prefix=/mnt/")
        wait_for("full disk: the hosts are connected", 10,
                 lambda: " established " in status("h1", "connections"))
        lab("weave", "h1", "secret", "change", key)
        lab("exec", "h1", "sh", "-c", "cat /dev/zero >/mnt/filler 2>/dev/null || true")
        done = weave("h1", "revoke", key, "h2")
        check("full disk: revoke fails, and says that a restart would undo it",
              done.returncode == 1 and "No space left" in done.stderr and "undo" in done.stderr,
              done.stderr)
        lab("exec", "h1", "rm", "/mnt/filler")
        wait_for("full disk: it has room again", 40, lambda: "No space left" not in status("h1"))
        check("full disk: the status says to repeat it", "key: weave revoke" in status("h1"))
        done = weave("h1", "revoke", key, "h2")
        check("full disk: that changes the password", done.stdout.startswith("weft1-")
              and "weave revoke" not in status("h1"), done.stderr)


main(latin_1, full_disk)
