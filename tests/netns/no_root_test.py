# SPDX-License-Identifier: Apache-2.0
"""Privilege separation: weaver and weave-npc work without root, and say when they cannot."""
import glob
import os
import pathlib
import re

from harness import check, main, require, wait_for
from faultlab.machine import CONFIG  # by the path that harness has set
from netlab import privileges
from sites import pings, sites

LAUNCH = ("weave", "launch", f"--config={CONFIG}")
OLD_UNIT = ("setpriv", "--bounding-set=-setuid,-setgid,-kill")


def process(machine, name="weaver"):
    return f"{machine.proc()}/{machine.processes()[name].pid}"


def advises(machine):
    return "runs-as-root" in machine.weave("report")


def dumps_no_core(machine):
    return re.search(r"core file size +[01] +[01] ",
                     pathlib.Path(process(machine), "limits").read_text())


def test_unprivileged():
    with sites("site public h1") as lab:
        h1, h2 = lab["h1"], lab.add("h2")
        os.chmod(h2.disk, 0o700)  # its configuration and state
        h2.weave("join", lab.token().split()[-1])
        first, second = h1.weave("expose"), h2.weave("expose")
        wait_for("a host joins whose files only root can reach", 30, lambda: pings(h2, first))
        h1.sign("policy", "apply", "-", stdin="@h1 -> @h2 icmp\n")
        wait_for("rules are enforced", 30, lambda: pings(h1, second) and not pings(h2, first))
        lab.all_healthy("both hosts are healthy", "h1", "h2")
        for name in ("weaver", "weave-npc"):
            excess = privileges.excess(process(h2, name))
            check(f"no thread of {name} is root", not excess, excess)
        check("weaver has three capabilities",
              privileges.status_of(process(h1))["CapEff"] == ["0000000000003400"])
        check("and dumps no core", dumps_no_core(h1))
        check("and gives no advice about root", not advises(h1))
        user = privileges.as_user_of(process(h1))
        h1.must(*user, "test", "-r", "/etc/passwd")
        for access in (("-r", "/var/lib/admin.key"), ("-w", CONFIG), ("-w", "/var/lib/weave"),
                       ("-w", "/var/lib/weave/trust.sock")):
            h1.must("test", *access)
            check(f"its user fails test {' '.join(access)}",
                  h1.run(*user, "test", *access).returncode == 1)
        check("all state is root's, as older versions expect",
              {os.lstat(path).st_uid for path in glob.glob(f"{h1.disk}/weave/*")} == {0})
        sockets = h1.must("ss", "-Hanptuw")
        check("no helper has a network socket", "weaver" in sockets and "weft-" not in sockets)
        require("both daemons have a helper", h1.must("pgrep", "-cx", "weft-helper") == "2")
        h1.kill_weaver()
        wait_for("nothing outlives a killed weaver", 10,
                 lambda: h1.run("pgrep", "-x", "weft-helper|weave-npc").returncode == 1)
        h2.must("kill", "-KILL", h2.must("pgrep", "-P", h2.processes()["weaver"].pid))
        wait_for("weaver exits without its helper, and says so", 10,
                 lambda: not h2.processes() and "weft-helper" in h2.host.log_tail())


def test_staying_root():
    with sites("site public h1") as lab:
        h1 = lab["h1"]
        h1.sign("policy", "apply", "-", stdin="* -> *\n")
        h1.weave("stop")
        h1.must(*OLD_UNIT, *LAUNCH)
        check("under an old unit it stays root, with advice",
              privileges.excess(process(h1)) and advises(h1))
        lab.all_healthy("and is healthy", "h1")
        check("and dumps no core", dumps_no_core(h1))
        h1.weave("stop")
        for words, why in (((*OLD_UNIT, *LAUNCH, "--user=weft"), "CAP_SETUID"),
                           ((*LAUNCH, "--user=absent"), "no such user"),
                           ((*LAUNCH, "--user=4294967295"), "no such user")):
            done = h1.run(*words)
            check(f"{words[-1]} never falls back to root",
                  done.returncode == 1 and why in done.stderr, done.stderr[-120:].strip())
        for user, number in (("4321", "4321"), ("root", "0")):
            h1.must("sed", "-i", "/^user/d", CONFIG)
            h1.configure(f'user = "{user}"')
            h1.must(*LAUNCH)
            lab.all_healthy(f"it is healthy as {user}", "h1")
            wait_for("and both daemons have that user, without advice", 10, lambda: [
                privileges.status_of(process(h1, name))["Uid"][0] for name in h1.processes()
            ] == [number] * 2 and not advises(h1))
            h1.weave("stop")


if __name__ == "__main__":
    main(test_unprivileged, test_staying_root)
