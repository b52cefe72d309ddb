#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Who belongs to an encrypted mesh changes while it runs: a host joins by an invitation, which
serves once; another is revoked, and neither its key nor any password that it had lets it in."""
import contextlib
import os
import subprocess
import tempfile
import time

from harness import (ROOT, Transfer, check, empty_lab, lab, main, netns, ping, pod_address, state,
                     status, wait_for, weave)

OLD = "the password of before"


@contextlib.contextmanager
def mesh():
    """h1 to h3 have a password; h4 and h5 have none, and no peers."""
    with empty_lab():
        made = state()
        made.prepare(5, OLD, "full", [])
        for name in ("h1", "h2", "h3"):
            state().start_host(name)
        for name in ("h4", "h5"):
            start_alone(name)
        for name in ("h1", "h2", "h3"):
            wait_for(f"{name} knows that all have the password", 10,
                     lambda n=name: "held by 3 of 3 hosts" in weave(n, "secret").stdout)
        for number in (1, 2, 3):
            lab("pod", "add", f"p{number}", f"h{number}")
        yield


def start_alone(name):
    made = state()
    host = made.host(name)
    host.start(made.settings.weaver_of(name), ["--resume"], [], None)
    made._update(lambda saved: saved["hosts"][name].update(host.record))
    host.wait_http("/readyz", {200}, time.monotonic() + 20)


def command(host, *words):
    return [f"{ROOT}/scripts/lab", "weave", host, *words]


class Invitation:
    """`weave invite` on h1, while it waits."""

    def __init__(self, key, *words):
        self._process = subprocess.Popen(command("h1", "invite", f"--admin-key={key}", *words),
                                         stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        self.line = self._process.stdout.readline().strip()

    def end(self, seconds=10):
        out, err = self._process.communicate(timeout=seconds)
        return self._process.returncode, out, err


def joins(key):
    invitation = Invitation(key)
    check("invite prints the command for the new host", invitation.line.startswith(
        "weave join weft1-") and invitation.line.endswith("@10.99.0.1"), invitation.line)
    start = time.monotonic()
    done = weave("h4", *invitation.line.split()[1:])
    took = time.monotonic() - start
    check("join succeeds, and says what it found", done.returncode == 0
          and done.stdout == "joined: 4 hosts, 3 connections\n" and took < 5,
          f"{took:.1f} s, {done.stdout!r} {done.stderr!r}")
    code, out, err = invitation.end()
    check("and so does invite", code == 0 and "h4 (" in out and "has joined" in out, f"{out}{err}")
    lab("pod", "add", "p4", "h4")
    check("its pods reach others", ping("p4", pod_address("p3"), 3) == 100)
    check("and its links are encrypted", "unencrypted" not in status("h4", "connections"))
    lab("stop", "h4")
    start_alone("h4")
    wait_for("started again, still without a password file, it is in the mesh", 5,
             lambda: status("h4", "connections").count(" established encrypted ") == 3)
    return invitation.line.split()[2]


def serves_once(key, used):
    for what, token in (("the same invitation", used), ("one that is over", late(key))):
        done = weave("h5", "join", token)
        check(f"{what} lets nobody in", done.returncode == 1
              and "no secret in common" in done.stderr, f"{done.returncode} {done.stderr}")
    wait_for("the host is as it was before", 10, lambda: "Encryption: disabled" in status("h5"))
    done = weave("h2", "join", used)
    check("joining the same mesh again succeeds", done.returncode == 0
          and "already a member" in done.stdout, done.stderr)
    done = weave("h2", "join", f"weft1-{'a' * 26}-{'a' * 26}@10.99.0.1")
    check("who has a password cannot join another mesh", done.returncode == 1
          and "weave reset" in done.stderr, done.stderr)
    check("a mistyped one is refused at once", weave("h5", "join", "weft1-x@h1").returncode == 2)


def late(key):
    invitation = Invitation(key, "--for", "2s")
    code, _, err = invitation.end()
    check("an invitation ends by itself", code == 1 and "invitation expired" in err, err)
    return invitation.line.split()[2]


def remove_state(name):
    directory = state().host(name).folder
    for file in os.listdir(directory):
        if file.startswith("weft.db"):
            os.remove(f"{directory}/{file}")


def revoked(key):
    moving = Transfer("p1", "p2", 100_000_000, 8, 9800)
    done = weave("h1", "revoke", f"--admin-key={key}", "h3")
    check("revoke succeeds, and prints the new secret alone", done.returncode == 0
          and done.stdout.startswith("weft1-") and len(done.stdout) == 60,
          f"{done.stdout!r} {done.stderr!r}")
    check("it says what has become of the host and its addresses",
          "Revoked " in done.stderr and ") on 3 of 3 hosts" in done.stderr
          and "has reclaimed its addresses" in done.stderr, done.stderr)
    wait_for("the host has no connections, and reads why", 1,
             lambda: "established" not in status("h3", "connections")
             and "this host was revoked" in status("h3", "connections"))
    check("it owns nothing any more", "(h3)" not in status("h1", "ipam"), status("h1", "ipam"))
    check("transfers between the others do not notice", moving.finish(60), moving.text)
    wait_for("all others have the new secret", 5,
             lambda: "held by 3 of 3 hosts" in weave("h4", "secret").stdout)
    check("revoked once is enough", "no host h3 belongs to this mesh" in weave(
        "h1", "revoke", f"--admin-key={key}", "h3").stderr)
    lab("stop", "h3")
    remove_state("h3")
    lab("start", "h3")
    time.sleep(5)
    check("with a new key, and the password that it had, it stays out",
          "established" not in status("h3", "connections"), status("h3", "connections"))
    check("the others are as before",
          status("h2", "connections").count(" established ") == 2, status("h2", "connections"))


def loses_state(key):
    """It has no password file, so nothing but the note says that its mesh is encrypted."""
    before = state().host("h4").log_tail(10000)
    lab("stop", "h4")
    remove_state("h4")
    start_alone("h4")
    log = state().host("h4").log_tail(10000)[len(before):]
    check("an invited host that loses its state stays encrypted", "Encryption: enabled" in status(
        "h4") and "NOT encrypted" not in log and "invited again" in log, log)
    done = weave("h4", "reset", "--force")
    check("reset leaves nothing of it", done.returncode == 0 and not [
        name for name in os.listdir(state().host("h4").folder) if name.startswith("weft.joined")],
          done.stderr)
    start_alone("h4")
    invitation = Invitation(key)
    done = weave("h4", *invitation.line.split()[1:])
    check("then it can be invited again", done.returncode == 0
          and "joined: 3 hosts" in done.stdout, f"{done.stdout!r} {done.stderr!r}")
    invitation.end()


def late_with_old_password(directory):
    """A host that is installed after a change, with the password file that all others have."""
    lab("stop", "h5")
    remove_state("h5")
    lab("weave", "h1", "forget", "10.99.0.5")  # so that it would not dial the host anyway
    with open(f"{directory}/password", "w", encoding="utf-8") as file:
        file.write(OLD)
    made = state()
    host = made.host("h5")
    host.start(made.settings.weaver_of("h5"), [], ["10.99.0.1"], f"{directory}/password")
    made._update(lambda saved: saved["hosts"]["h5"].update(host.record))
    wait_for("the member that it dials says that the password is an earlier one", 10,
             lambda: "that host has an earlier password" in weave("h1", "status").stdout)
    wait_for("and so does its log", 5, lambda: "called the refused host back; it has an earlier "
             "password" in made.host("h1").log_tail(50))
    check("the host itself is not told", "an earlier password" not in weave("h5", "status").stdout)


def door_invited(key):
    done = weave("h1", "secret", f"--admin-key={key}", "join-policy", "invited")
    check("the join policy is set", done.returncode == 0, done.stderr)
    lab("stop", "h5")
    remove_state("h5")
    start_alone("h5")
    done = weave("h5", "join", weave("h1", "secret", "show").stdout.strip() + "@10.99.0.1")
    check("behind it the mesh's own password lets nobody join", done.returncode == 1
          and "invite" in done.stderr, f"{done.returncode} {done.stderr}")


def join_tells_the_truth():
    with tempfile.TemporaryDirectory() as directory, empty_lab():
        state().prepare(2, OLD, "full", [])
        state().start_host("h1", ["--resume"])
        invitation = Invitation(f"{directory}/admin.key")

        def join(closed):
            netns.sh(*netns.command(state().host("h1").ns, "nft", "-f", "-"), stdin=(
                "table ip t\ndelete table ip t\ntable ip t { chain c { type filter hook input "
                f"priority 0; {closed} dport 6783 drop; }}; }}\n"))
            return subprocess.run(
                ["env", f"WEFT_LOG_DIR={directory}", *state().host("h2").command(
                    f"{state().settings.bin}/weave", *invitation.line.split()[1:])],
                capture_output=True, text=True, timeout=90)

        def daemon_on_h2():
            return lab("exec", "h2", "curl", "-s", "127.0.0.1:6784/status", fails=True)

        done = join("tcp")
        check("TCP closed: join fails, and names the port, not the invitation",
              done.returncode == 1 and "TCP port" in done.stderr
              and "create a new one" not in done.stderr, done.stderr)
        check("the daemon that it started is not left without a password", daemon_on_h2() == "")
        done = join("udp")
        check("UDP closed: the same invitation admits the host, and frames go over TCP",
              done.returncode == 0 and "joined" in done.stdout and "go over TCP" in daemon_on_h2()
              and "Encryption: enabled" in daemon_on_h2(), done.stdout + done.stderr)
        invitation.end()


def members():
    with tempfile.TemporaryDirectory() as directory, mesh():
        key = f"{directory}/admin.key"
        used = joins(key)
        serves_once(key, used)
        revoked(key)
        loses_state(key)
        late_with_old_password(directory)
        door_invited(key)


main(members, join_tells_the_truth)
