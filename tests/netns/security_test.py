#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What docs/security.md promises of a mesh made by `weave init`."""
import contextlib
import json
import pathlib
import pty
import re
import socket
import subprocess
import time

from harness import check, main, netns, require, wait_for
from faultlab import network  # by the path that harness has set
from faultlab.machine import ADMIN_KEY, CONFIG
from probes import is_blocked, is_clean
from sites import RANGE, sites

TRUST = ("curl", "-sS", "--noproxy", "*", "--unix-socket", "/var/lib/weave/trust.sock")


def address(lab, name):
    return network.uplink_address(lab.world, lab.world.hosts[name])


def secret(machine):
    return json.loads(machine.weave("secret", "-o", "json"))


def listed(machine):
    return sorted(host["nickname"] for host in secret(machine)["roll"])


def invite(lab, name):
    waiting = lab["h1"].start("weave", "invite", ADMIN_KEY)
    lab[name].must(*waiting.stdout.readline().split())
    waiting.communicate(timeout=30)


def join_by_password(lab, name):
    lab[name].weave("join", f"{lab['h1'].weave('secret', 'show')}@{address(lab, 'h1')}")


def dial(lab, source, target):
    return netns.inside(lab[source].ns,
                        lambda: socket.create_connection((address(lab, target), 6783), 3))


def reply_to_weave(lab):
    reply = b""
    with dial(lab, "h2", "h1") as client, contextlib.suppress(OSError):
        client.sendall(b"weave\x01\x02")
        while piece := client.recv(100):
            reply += piece
    return reply


def defaults():
    with sites("site public h1 h2", init=()) as lab:
        h1 = lab["h1"]
        check("init sets the join policy secret", secret(h1)["door"] == "secret")
        check("version 2 gets only the header", reply_to_weave(lab) == b"weave\x03\x03")
        check("and the status names the remedy", "join-policy weave" in h1.weave("status"))
        invite(lab, "h2")
        check("an invited host is listed at once", listed(h1) == ["h1", "h2"], str(listed(h1)))

        def files_with(password):
            return [file.name for name in ("h1", "h2")
                    for file in pathlib.Path(lab[name].disk, "weave").iterdir()
                    if file.is_file() and password.encode() in file.read_bytes()]

        old = h1.weave("secret", "show")
        require("the state has the password", files_with(old))
        h1.sign("secret", "change")
        h1.sign("secret", "finish")
        wait_for("no state file has the retired password", 5, lambda: not files_with(old))
        advice = "weave secret join-policy secret"
        check("there is no advice about the policy", advice not in h1.weave("status"))
        h1.sign("secret", "join-policy", "weave")
        check("under the policy weave there is", advice in h1.weave("status"))
        check("and version 2 is answered", len(reply_to_weave(lab)) == 40)


def second_mesh():
    with sites("site public h1 h2", init=()) as lab:
        host = lab["h2"]
        # The default admin key is in /etc, which the hosts would share.
        host.must("sh", "-c", "mkdir /run/etc && mount -t tmpfs etc /run/etc && cd /run/etc && "
                  "mkdir up work && mount -t overlay etc /etc "
                  "-o lowerdir=/etc,upperdir=up,workdir=work && rm -rf /etc/weave")
        host.weave("init")
        first = secret(host)["adminKey"]
        check("a new password has a new admin key", first not in host.weave("secret", "new"))
        check("the running mesh can still be changed", first in host.weave("secret", "change"))
        host.must("python3", "-c", "import sqlite3; open('/run/document', 'wb').write(sqlite3."
                  "connect('/var/lib/weave/weaveweft.db').execute('SELECT charter FROM charter')"
                  ".fetchone()[0])")
        host.weave("reset", "--force")
        host.must("sh", "-c", f"rm /var/lib/password; sed -i /password-file/d {CONFIG}; "
                  f"mv /etc/weave/admin.key.{first} /etc/weave/admin.key")
        host.weave("init")
        reply = host.must(*TRUST, "-XPUT", "--data-binary", "@/run/document",
                          "-HContent-Type:application/octet-stream", "http://weft/trust/charter")
        check("a second mesh rejects the first one's document", "another admin key" in reply, reply)
        check("whose key was kept", f"admin.key.{first}" in host.must("ls", "/etc/weave"))


def unlisted_host():
    with sites("site public h1 h2 h3") as lab:
        invite(lab, "h2")
        invitation = f"weft1-{secret(lab['h2'])['adminKey']}-{'a' * 26}"
        lab["h2"].must(*TRUST, "-f", f"-dsecret={invitation}", "-dseconds=60",
                       "http://weft/trust/invitation")
        exposed = {name: lab[name].weave("expose") for name in ("h1", "h2")}
        # A restart for the mesh's options would end its only connection.
        lab["h3"].must("sed", "-i", "/ipalloc-range/d", CONFIG)
        lab["h3"].configure(f'ipalloc-range = "{RANGE}"', 'api-access = "root"')
        lab["h3"].weave("join", f"{invitation}@{address(lab, 'h2')}")
        lab["h3"].must("ip", "address", "add", "172.30.200.200/16", "dev", "weave")
        wait_for("a member's guest reaches that member", 10,
                 lambda: is_clean(lab["h3"].ns, exposed["h2"]))
        check("but no other host", all(is_blocked(lab["h3"].ns, exposed["h1"]) for _ in range(6)))
        check("which the member does reach", is_clean(lab["h2"].ns, exposed["h1"]))
        check("the guest is degraded", "not on the member list of" in lab["h3"].problems())


def revoke_on_terminal(machine, name, answers):
    ours, theirs = pty.openpty()
    with open(ours, "r+b", buffering=0) as terminal, open(theirs, "rb") as device:
        terminal.write(answers)
        return subprocess.run(machine.host.command("weave", "revoke", name, ADMIN_KEY),
                              stdin=device, stdout=device, stderr=device, timeout=60,
                              env=machine.environment).returncode


def second_identity():
    with sites("site public h1 h2 h3 h4 h5 h6", init=()) as lab:
        h1 = lab["h1"]
        join_by_password(lab, "h3")
        invite(lab, "h2")
        check("an invitation lists no other newcomer", listed(h1) == ["h1", "h2"], str(listed(h1)))
        join_by_password(lab, "h4")
        check("without an answer, revoke changes nothing",
              revoke_on_terminal(h1, "h2", b"\x04") == 1 and listed(h1) == ["h1", "h2"])
        unwanted, kept = (host["nickname"] for host in secret(h1)["newcomers"])
        check("it asks about each newcomer", revoke_on_terminal(h1, "h2", b"what\nn\ny\n") == 0
              and listed(h1) == ["h1", kept], str(listed(h1)))
        password = h1.weave("secret", "show")
        wait_for("one that is kept gets the password", 10,
                 lambda: lab[kept].weave("secret", "show") == password)
        check("the other stays out", lab[unwanted].weave("secret", "show") != password
              and "was revoked" in lab[unwanted].problems())
        for name in ("h5", "h6"):
            join_by_password(lab, name)
        h1.sign("revoke", "h5", "--newcomers", "revoke")
        check("a script can revoke newcomers too", listed(h1) == ["h1", kept], str(listed(h1)))


def strangers():
    with sites("site public h1 h2 h3", init=("--join-policy", "weave")) as lab, \
            contextlib.ExitStack() as connections:
        h1 = lab["h1"]
        invite(lab, "h2")
        lab["h2"].weave("stop")
        before = h1.processes()["weaver"]
        for number in range(600):
            # The longest unfinished messages that are accepted, and two that are not.
            start, size = [(b"weave\x02\x03", 512), (b"weave\x01\x02\x01" + b"k" * 32, 2048)][
                number % 2]
            size = 65000 if number % 6 < 2 else size
            with contextlib.suppress(OSError):
                connections.enter_context(dial(lab, "h3", "h1")).sendall(
                    start + size.to_bytes(4, "big") + bytes(size - 1))
            time.sleep(0.05)
        after = h1.processes()["weaver"]
        wait_for("256 unfinished connections are kept", 10,
                 lambda: 250 < h1.processes()["weaver"].descriptors - before.descriptors < 262)
        check("in under 2 MB", after.resident_kb - before.resident_kb < 2048, f"{before} {after}")
        lab["h2"].weave("launch")
        wait_for("a member reconnects meanwhile", 2, lambda: secret(h1)["connections"] == 1)


def key_renewal():
    with sites("site public h1 h2 h3", init=()) as lab:
        h1 = lab["h1"]
        for name in ("h1", "h2", "h3"):
            lab[name].configure("rekey-interval = 2")
        lab["h2"].configure('overlays = "sleeve"')
        lab["h3"].must("nft", "add table ip t; add chain ip t c { type filter hook input "
                       "priority 0; }; add rule ip t c iifname eth0 ip protocol udp drop")
        h1.weave("stop")
        h1.weave("launch")
        for name in ("h2", "h3"):
            invite(lab, name)
        h1.weave("expose")
        targets = [lab[name].weave("expose") for name in ("h2", "h3")]
        wait_for("both hosts answer", 20, lambda: all(is_clean(h1.ns, one) for one in targets))
        for run in [h1.start("ping", "-qc500", "-i0.05", one) for one in targets]:
            said = run.communicate(timeout=60)[0]
            check("renewals lose no packet", " 0% packet loss" in said, said)
        text = h1.weave("status", "connections")
        ages = dict(re.findall(r"encrypted +(\w+) .* key-age=(\d+)s", text))
        check("the TCP fallback renews its keys", int(ages.get("tcp", 99)) <= 5, text)
        check("so does sleeve, with its heartbeats", int(ages.get("sleeve", 99)) <= 13, text)


def closed_while_joining():
    with sites("site public h1 h2", init=()) as lab:
        host = lab["h2"]
        invite(lab, "h2")
        log = pathlib.Path(host.host.folder, "weaver.log").read_text()
        check("join opens the port only once it encrypts",
              0 < log.find("restarting with encryption") < log.find("listening on TCP"), log[:900])


main(defaults, second_mesh, unlisted_host, second_identity, strangers, key_renewal,
     closed_while_joining)
