#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The first steps with `weave`, as docs/install.md has them, on hosts with and without a service
manager: a first host, an invitation, a restart; and what is said where something is missing."""
import contextlib
import json
import os
import re
import subprocess
import time

from harness import PREFIX, ROOT, check, empty_lab, main, state, wait_for

BIN = os.environ.get("WEFT_BIN", f"{ROOT}/build/bin")
POD = f"{PREFIX}fp"
# /run and /var/lib are each host's own.
CONFIG = "/var/lib/weaver.conf"
ENV = dict(os.environ, WEFT_CONFIG=CONFIG, WEFT_LOG_DIR="/run",
           PATH=f"/run/bin:{BIN}:{os.environ['PATH']}")
ADMIN_KEY = "--admin-key=/var/lib/admin.key"
BOOT = "nothing starts weaver at boot"
SYSTEMCTL = r"""#!/bin/sh
# Stands for systemd with weaver.service, as far as weave asks.
case $1-$3 in
  cat-*) echo "ExecStart=/usr/sbin/weaver --config=/var/lib/weaver.conf" ;;
  show-UnitFileState) cat /run/enabled 2>/dev/null || echo disabled ;;
  show-MainPID) cat /run/main-pid 2>/dev/null || echo 0 ;;
  start-*) setsid weaver --config=/var/lib/weaver.conf >/run/log 2>&1 & echo $! >/run/main-pid ;;
  stop-*) kill "$(cat /run/main-pid)"; rm /run/main-pid ;;
  enable-*) echo enabled >/run/enabled ;;
  disable-*) rm /run/enabled ;;
esac
"""


@contextlib.contextmanager
def hosts(count):
    """Hosts on one wire, and nothing running on them."""
    with empty_lab():
        state().prepare(count, None, "full", [])
        yield


def on(host, *argv):
    """A command on a host: exit code, stdout, stderr."""
    done = subprocess.run(state().host(host).command(*argv), capture_output=True, text=True,
                          timeout=100, check=False, env=ENV)
    return done.returncode, done.stdout, done.stderr


def weave(host, *words):
    return on(host, "weave", *words)


def begin(host, *words):
    return subprocess.Popen(state().host(host).command("weave", *words), stdout=subprocess.PIPE,
                            stderr=subprocess.PIPE, text=True, env=ENV)


def make_password(host):
    on(host, "sh", "-c", f"weave secret new {ADMIN_KEY} > /var/lib/password && "
       f"echo 'password-file = \"/var/lib/password\"' >> {CONFIG} && "
       f"echo 'db-prefix = \"/var/lib/weavedb/weave\"' >> {CONFIG}")


def connected(host):
    return lambda: "established encrypted" in weave(host, "status", "connections")[1]


def by_invitation():
    with hosts(2):
        make_password("h1")
        code, _, said = weave("h1", "launch")
        check("the first host is launched with the password that the options file names",
              code == 0 and "no password" not in said and BOOT in said, said.strip())
        invitation = begin("h1", "invite", ADMIN_KEY)
        line = invitation.stdout.readline().split()
        code, out, said = weave("h2", *line[1:])
        check("the printed line is all that the next host needs",
              code == 0 and "joined: 2 hosts, 1 connection\n" in out and BOOT in said,
              f"{line} {out} {said}")
        invitation.communicate(timeout=30)
        for host in ("h1", "h2"):
            weave(host, "stop")
            code, _, said = weave(host, "launch")
            check(f"{host} is launched again as it was",
                  code == 0 and "no password" not in said, said.strip())
            wait_for(f"{host} is in the encrypted mesh again", 30, connected(host))


def lost_state_directory():
    def join():
        invitation, line = invite_from("h1")
        done = weave("h2", *line)
        invitation.communicate(timeout=30)
        return done

    def restart_without_state():
        weave("h2", "stop")
        on("h2", "rm", "-r", "/var/lib/weave")
        weave("h2", "launch")

    def is_encrypted():
        return "Encryption: enabled" in weave("h2", "status")[1]

    with hosts(2):
        weave("h1", "init", ADMIN_KEY)
        code, out, err = join()
        check("a host joins", code == 0 and "unencrypted" not in weave("h2", "status")[1],
              out + err)
        on("h2", "rm", f"{CONFIG}.joined")
        check("if it joined with an older version, the status says what to do",
              f"run: touch {CONFIG}.joined" in weave("h2", "status")[1])
        on("h2", "touch", f"{CONFIG}.joined")
        restart_without_state()
        code, _, err = weave("h2", "status", "--check")
        check("without its state directory it stays encrypted, and is Degraded",
              is_encrypted() and code == 3 and "lost the password" in err, err)
        code, _, err = weave("h2", "join", "weft1-wrong@10.99.0.1")
        check("a wrong invitation changes nothing", code != 0 and is_encrypted(), err)
        code, out, err = join()
        check("it can be invited again", code == 0
              and "lost the password" not in weave("h2", "status")[1], out + err)
        weave("h2", "reset", "--force")
        weave("h2", "launch")
        check("after a reset it is a new host", "Encryption: disabled" in weave("h2", "status")[1])


def support_bundle():
    with hosts(2):
        make_password("h1")
        weave("h1", "launch")
        invitation, line = invite_from("h1")
        weave("h2", *line)
        invitation.communicate(timeout=30)
        password = on("h1", "cat", "/var/lib/password")[1].strip()
        secrets = [password, line[-1], on("h1", "cat", "/var/lib/admin.key")[1].split()[-1]]
        weave("h2", "stop")
        weave("h2", "launch", f"--password={password}")
        for host in ("h1", "h2"):
            code, out, said = weave(host, "support-bundle", "/run/b.tar")
            names = {name.split("/")[1] for name in on(host, "tar", "tf", "/run/b.tar")[1].split()}
            check(f"{host}: the bundle has status, report, log, rules, routes and versions",
                  code == 0 and names >= {"status.txt", "report.json", "weaver.log", "nftables.txt",
                                          "routes.txt", "versions.txt"}, f"{out} {said} {names}")
            text = on(host, "tar", "xOf", "/run/b.tar")[1]
            check(f"{host}: and no password, invitation or key", "weaver 0." in text and
                  all(len(secret) > 20 and secret not in text for secret in secrets))
        check("only its owner reads it", on("h1", "stat", "-c%a", "/run/b.tar")[1] == "600\n")
        check("no file is overwritten", weave("h1", "support-bundle", "/run/b.tar")[0] == 1)
        weave("h1", "stop")
        text = on("h1", "sh", "-c", "weave support-bundle - | tar xO weft-support/missing.txt")[1]
        check("without weaver it is written too, and says what is missing",
              "report.json: " in text and "weaver.log" not in text, text)


def during_interface_changes():
    """Listing 1,000 interfaces takes longer than creating another, so the kernel interrupts every
    listing until the creation stops, as it does while a runtime starts containers at boot."""
    def add_pairs(numbers):
        return "".join(f"link add a{number} type veth peer name b{number}\n" for number in numbers)

    with hosts(1):
        command = state().host("h1").command("ip", "-batch", "-")
        subprocess.run(command, input=add_pairs(range(500)), text=True, check=True)
        with subprocess.Popen(command, stdin=subprocess.PIPE, text=True) as adder:
            for number in range(500, 1000):
                if number == 550:
                    launch = begin("h1", "launch")
                adder.stdin.write(add_pairs([number]))
                adder.stdin.flush()
                time.sleep(0.004)
        _, err = launch.communicate(timeout=60)
        check("weaver starts while interfaces are being created", launch.returncode == 0, err)


def said_at_launch():
    with hosts(3):
        for wrong in ("--nosuch", "--neither"):
            code, _, said = weave("h1", "launch", wrong)
        check("a failed launch shows what it wrote itself, and nothing older",
              code == 1 and "--neither" in said and "--nosuch" not in said, said.strip())
        on("h1", "sysctl", "-qw", "net.ipv4.ip_forward=0")
        code, _, said = weave("h1", "launch", "10.99.0.2", "10.99.0.3")
        check("a launch without a password says so, and how to have one",
              code == 0 and "no password" in said and "weave secret new" in said, said.strip())
        waiting = begin("h1", "expose")
        said = waiting.stderr.readline()
        check("who waits for an address is told what for", "awaiting consensus" in said, said)
        weave("h2", "launch", "10.99.0.1", "10.99.0.3")
        out, said = waiting.communicate(timeout=60)
        check("and gets it when there is a ring; and hears what keeps containers in",
              waiting.returncode == 0 and re.fullmatch(r"10\.\d+\.\d+\.\d+\n", out)
              and "ip_forward is 0" in said, f"{out!r} {said!r}")
        code, _, said = weave("h1", "expose", "10.99.0.7/24")
        check("the hosts' own network is not exposed", code == 1
              and "10.99.0.1/24 is on this host: choose another range" in said, said.strip())


def under_systemd():
    with hosts(1):
        on("h1", "sh", "-c", "mkdir -p /run/systemd/system /run/bin; "
           f"cat > /run/bin/systemctl << 'E'\n{SYSTEMCTL}E\nchmod 755 /run/bin/systemctl")
        make_password("h1")
        on("h1", "sh", "-c", f"echo 'ipalloc-range = 10.32.0.0/12' >> {CONFIG}")
        code, out, said = weave("h1", "launch")
        check("launch has systemd start weaver now and at each boot",
              code == 0 and "weaver.service" in out and "it starts at each boot" in said,
              f"{out}{said}")
        check("the unit is enabled", on("h1", "cat", "/run/enabled")[1] == "enabled\n")
        subprocess.run(["ip", "netns", "add", POD], check=True)
        try:
            code, out, said = weave("h1", "attach", POD)
            check("a namespace is attached", code == 0, f"{out}{said}")
            code, out, said = weave("h1", "reset")
            check("reset names the containers that it cuts off",
                  (code, out) == (0, "") and f"lose their network: {POD}\n" in said, out + said)
        finally:
            subprocess.run(["ip", "netns", "del", POD], check=True)
        check("after a reset the unit is as it was before", on("h1", "ls", "/run/enabled")[0] != 0)


def by_init():
    def as_nobody(*words):
        return on("h1", "setpriv", "--reuid=65534", "--regid=65534", "--clear-groups",
                  "/run/weave-cli", *words)

    with hosts(2):
        # As Notepad saves it.
        on("h1", "python3", "-c", f"open('{CONFIG}', 'wb').write("
           "'nickname = büro\\r\\n#port = 1'.encode('utf-16'))")
        code, out, err = weave("h1", "init", ADMIN_KEY)
        said = weave("h1", "status")[1]
        check("init starts an encrypted host, with the options that the file had",
              code == 0 and "Encryption: enabled" in said and "(büro)" in said
              and "Advice" not in said, out + err)
        check("only root reads the password",
              on("h1", "stat", "-c", "%a", "/var/lib/password")[1] == "600\n")
        on("h1", "install", f"{BIN}/weave", "/run/weave-cli")
        code, _, err = as_nobody("connect", "10.99.0.77")
        check("another user changes nothing, and is told why",
              code == 1 and "only root" in err, err)
        code, out, err = as_nobody("status", "targets")
        check("but may read", code == 0 and "10.99.0.77" not in out, out + err)
        # The kernel reports uid 0 for a socket that is closed already.
        on("h1", "pkill", "-STOP", "-F", "/run/weave/weaver.pid")
        on("h1", "setpriv", "--reuid=65534", "bash", "-c",
           r"printf 'POST /connect?peer=10.99.0.78 HTTP/1.1\r\n\r\n' >/dev/tcp/127.0.0.1/6784")
        on("h1", "pkill", "-CONT", "-F", "/run/weave/weaver.pid")
        weave("h1", "connect", "10.99.0.79")
        check("nor by hanging up first; root may",
              weave("h1", "status", "targets")[1] == "10.99.0.79\n")
        weave("h1", "stop")
        before = on("h1", "cat", CONFIG, "/var/lib/password")[1]
        code, _, err = weave("h1", "init", ADMIN_KEY)
        check("a second init changes nothing", code == 1 and "already sets a password" in err
              and on("h1", "cat", CONFIG, "/var/lib/password")[1] == before, err)
        weave("h2", "launch")
        check("without api-access the status advises it", "api-access" in weave("h2", "status")[1])


def ring_by_init():
    def owners(host):
        entries = json.loads(weave(host, "report", "-f", "/IPAM/Entries")[1]) or []
        return {entry["Nickname"] for entry in entries}

    with hosts(4):
        on("h1", "sh", "-c", f"echo 'nickname = one' > {CONFIG}")
        weave("h1", "init", ADMIN_KEY)
        check("init creates the ring", owners("h1") == {"one"})
        invitation, line = invite_from("h1")
        weave("h2", *line)
        invitation.communicate(timeout=30)
        wait_for("a host that joins receives it without an election, and a share", 5,
                 lambda: "one" in owners("h2") and len(owners("h2")) == 2)

        weave("h3", "launch")
        address = weave("h3", "expose")[1].strip()
        weave("h3", "stop")
        code, _, err = weave("h3", "init", ADMIN_KEY)
        check("a host that has a ring keeps it, and its addresses",
              code == 0 and address and address in weave("h3", "ps")[1], err)

        for setting in ('peers = ["10.99.0.77"]', 'ipalloc-init = "consensus=3"'):
            on("h4", "sh", "-c", f"echo '{setting}' > {CONFIG}; rm -rf /var/lib/password "
               "/var/lib/weave")
            code, _, err = weave("h4", "init", ADMIN_KEY)
            check(f"with {setting}, init says that it creates no ring",
                  code == 0 and "weave prime" in err and not owners("h4"), err)
            check("and status ipam says why it is empty",
                  "has not been divided" in weave("h4", "status", "ipam")[2])
            weave("h4", "stop")


def invite_from(host):
    invitation = begin(host, "invite", ADMIN_KEY)
    return invitation, invitation.stdout.readline().split()[1:]


def options_by_password():
    with hosts(2):
        on("h1", "sh", "-c", f"echo 'ipalloc-range = 10.50.0.0/16' > {CONFIG}")
        weave("h1", "init", ADMIN_KEY)
        weave("h1", "secret", "join-policy", "secret", ADMIN_KEY)
        password = weave("h1", "secret", "show", ADMIN_KEY)[1].strip()
        code, out, err = weave("h2", "join", f"{password}@10.99.0.1")
        check("a host that joins with the password gets the mesh's options", code == 0 and all(
            value in on("h2", "cat", CONFIG)[1] for value in ("10.50.0.0/16", "root")), out + err)


def mesh_options():
    with hosts(4):
        on("h1", "sh", "-c", "printf 'ipalloc-range = 10.50.0.0/16\\ndns-domain = mesh.test\\n"
           f"ipalloc-range6 = fd50::/64\\nnickname = one\\nstatus-addr = :6782\\n' > {CONFIG}")
        weave("h1", "init", ADMIN_KEY)
        weave("h1", "expose", "-h", "gate")
        on("h2", "sh", "-c", f"printf 'ipalloc-range = 10.32.0.0/12\\r\\n# mine' > {CONFIG}")
        weave("h3", "launch", "--nickname", "$(three)")
        for host, how in (("h2", "a stopped host"), ("h3", "a running host")):
            invitation, line = invite_from("h1")
            code, out, err = weave(host, *line)
            invitation.communicate(timeout=30)
            check(f"{how} joins a mesh with other options", code == 0 and "joined" in out,
                  out + err)
            weave(host, "stop")
            weave(host, "launch", "--nickname", f"$({host})")
            wait_for(f"{how} is connected after a restart", 15, connected(host))
            addresses = weave(host, "expose")[1] + weave(host, "ps")[1]
            check(f"{how} has the mesh's ranges", addresses.startswith("10.50.")
                  and "fd50::" in addresses, addresses)
            check(f"{how} has its domain", "gate" in weave(host, "status", "dns")[1]
                  and weave(host, "report", "-f", "/DNS/Domain")[1] == "mesh.test.\n")
            check(f"{how} has its api-access", 'api-access = "root"' in on(host, "cat", CONFIG)[1])
        text = on("h2", "cat", CONFIG)[1]
        check("the file keeps its other lines", "# mine" in text and "10.32." not in text, text)
        listed = weave("h2", "status", "dns", "--names")[1] + weave("h1", "ps", "--names")[1]
        check("--names adds nicknames and DNS names",
              "(one)" in listed and "weave:expose gate " in listed, listed)
        offered = on("h1", "bash", "-c", 'eval "$(weave completion bash)"; COMP_CWORD=2; '
                     'COMP_WORDS=(weave rmpeer ""); _weave; echo "${COMPREPLY[@]}"')
        check("bash completes hosts, and runs no nickname",
              "one" in offered[1].split() and offered[1].count(":") == 10 and not offered[2],
              str(offered))
        remote = "import urllib.request as u; print(u.urlopen('http://10.99.0.1:6782/%s').read())"
        report = on("h2", "python3", "-c", remote % "report?format=json")[1]
        check("other machines are not shown DNS entries", "mesh.test" in report
              and "gate" not in report.replace("gateway", "")
              and "403" in on("h2", "python3", "-c", remote % "status/dns")[2], report[:80])

        on("h4", "ip", "addr", "add", "10.50.0.9/24", "dev", "eth0")
        invitation, line = invite_from("h1")
        code, _, err = weave("h4", *line)
        invitation.communicate(timeout=30)
        check("a host whose own network is in the range is told so, and left as it was",
              code == 1 and "10.50.0.9/24 is on this host" in err
              and not on("h4", "cat", CONFIG)[1] and weave("h4", "status")[0] == 1, err)


main(by_invitation, lost_state_directory, support_bundle, by_init, ring_by_init, mesh_options,
     options_by_password, said_at_launch, during_interface_changes, under_systemd)
