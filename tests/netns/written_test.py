#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What people write means what it says, from the command line to the running daemon: addresses as
weave printed them, files of options and passwords, and what `weave launch` hands on."""
import contextlib
import os
import re
import shutil
import subprocess
import tempfile

from harness import PREFIX, ROOT, check, main, wait_for

BIN = os.environ.get("WEFT_BIN", f"{ROOT}/build/bin")
HOST, OTHER, POD = f"{PREFIX}wh", f"{PREFIX}wo", f"{PREFIX}wp"


def on(name, *argv, **more):
    """A command in a namespace: exit code, and stdout with stderr."""
    done = subprocess.run(["ip", "netns", "exec", name, *argv], stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, timeout=60, check=False, **more)
    return done.returncode, done.stdout


def weave(*arguments, at=HOST):
    return on(at, f"{BIN}/weave", *arguments)


def answer(*arguments):
    """What a script would read: standard output alone."""
    return subprocess.run(["ip", "netns", "exec", HOST, f"{BIN}/weave", *arguments],
                          stdout=subprocess.PIPE, text=True, timeout=60, check=True).stdout


@contextlib.contextmanager
def hosts():
    """Two hosts on one wire and a pod of nobody's."""
    names = (HOST, OTHER, POD)
    for name in names:
        subprocess.run(["ip", "netns", "del", name], stderr=subprocess.DEVNULL, check=False)
        subprocess.run(["ip", "netns", "add", name], check=True)
        on(name, "ip", "link", "set", "lo", "up")
    try:
        on(HOST, "ip", "link", "add", "eth0", "type", "veth", "peer", "name", "eth0",
           "netns", OTHER)
        for number, name in enumerate((HOST, OTHER), 1):
            on(name, "ip", "address", "add", f"192.0.2.{number}/24", "dev", "eth0")
            on(name, "ip", "link", "set", "eth0", "up")
        with tempfile.TemporaryDirectory() as directory:
            yield directory
    finally:
        for name in names:
            subprocess.run(["ip", "netns", "del", name], check=True)


@contextlib.contextmanager
def weaver(directory, *arguments, at=HOST):
    with open(f"{directory}/{at}.log", "w", encoding="utf-8") as log:
        daemon = subprocess.Popen(
            ["ip", "netns", "exec", at, f"{BIN}/weaver", f"--db-prefix={directory}/{at}",
             f"--cni-state-dir={directory}/cni-{at}", *arguments], stderr=log)
    try:
        wait_for(f"{at}: weaver serves where weave looks, unless told otherwise", 10,
                 lambda: weave("status", at=at)[0] == 0)
        yield
    finally:
        daemon.terminate()
        daemon.wait(timeout=20)


def write(path, text):
    with open(path, "wb") as file:
        file.write(text)
    return path


def addresses():
    with hosts() as directory, weaver(directory, "--ipalloc-range=10.32.0.0/12", "--password=",
                                      "192.0.2.9", "--ipalloc-init=consensus=1"):
        wait_for("empty password: the peer behind it is a peer", 5,
                 lambda: weave("status", "targets")[1].split() == ["192.0.2.9"])
        exposed = answer("expose").strip()
        check("hide takes what expose printed", answer("hide", exposed) == f"{exposed}\n")
        attached = weave("attach", POD)[1].strip()
        check("detach takes what attach printed",
              answer("detach", POD, attached) == f"{attached}\n")
        code, said = weave("attach", POD, "10.33.0.7")
        check("attach asks for the length that is missing",
              code == 2 and "10.33.0.7/12" in said, said.strip())
        shown = weave("status", "connections")[1].split()[1]
        code, said = weave("forget", shown)
        check("forget takes what status shows",
              (code, said, answer("status", "targets"))
              == (0, f"No longer connecting to {shown}.\n", ""), said)


def passwords():
    with hosts() as directory:
        plain = write(f"{directory}/plain", b"gr\xc3\xbcn\n")
        windows = write(f"{directory}/windows", b"\xff\xfe" + "grün\r\n".encode("utf-16-le"))
        with weaver(directory, "--password-file", plain), \
             weaver(directory, "--password-file", windows, "192.0.2.1", at=OTHER):
            wait_for("a password saved as UTF-16 with CR LF is the same", 10,
                     lambda: "established" in weave("status", "connections")[1])


def launch_with_file():
    with hosts() as directory:
        options = write(f"{directory}/weaver.conf", f"""[weaver]\r
HTTP-Addr = 127.0.0.1:7784\r
ipalloc_range = '10.77.0.0/16' ; ours\r
db-prefix = "{directory}/state #1/w"\r
cni-state-dir = {directory}/cni\r
""".encode())
        env = dict(os.environ, WEFT_RUN_DIR=directory, WEFT_LOG_DIR=directory)
        code, said = on(HOST, f"{BIN}/weave", "launch", "--config", options, env=env)
        check("launch: starts weaver with a file alone", code == 0, said.strip())
        status = weave("--http-addr", "127.0.0.1:7784", "status")[1]
        check("launch: the file's range counts", "10.77.0.0/16" in status)
        os.chmod(directory, 0o755)
        shutil.copy(f"{BIN}/weave", directory)
        code, said = on(HOST, "setpriv", "--reuid=65534", "--regid=65534", "--clear-groups",
                        f"{directory}/weave", "--http-addr=127.0.0.1:7784", "reset", env=env)
        check("reset: who may not stop weaver gives no addresses away",
              code == 1 and "Try as root" in said, said.strip())
        on(HOST, f"{BIN}/weave", "--http-addr=127.0.0.1:7784", "stop", env=env)


def detach_without_weaver():
    options = ("--ipalloc-range=10.32.0.0/12", "--ipalloc-init=consensus=1")
    with hosts() as directory:
        with weaver(directory, *options):
            code, said = weave("attach", "--rewrite-hosts", "--add-host", "a:192.0.2.7",
                               "--without-dns", POD)
            check("attach takes Weave's options for names, and says that they do nothing",
                  code == 0 and "/etc/hosts" in said and "10.32." in said, said.strip())
        code, said = weave("detach", POD)
        there = "ethwe" in on(POD, "ip", "link")[1]
        check("detach without weaver leaves the interface, whose address nobody could release",
              code == 1 and there, said.strip())
        with weaver(directory, *options):
            check("detach works when weaver is back", weave("detach", POD)[0] == 0)
            code, said = weave("ipam", "check")
            check("nothing is held any more", code == 0, said.strip())


SYSTEMCTL = """#!/bin/sh
echo "$1" >>"$CONF.calls"
case $1-$3 in
  show-ActiveState) echo activating ;;
  show-*) echo 0 ;;
  cat) printf '[Service]\\nExecStart=/usr/bin/weaver --config=%s\\n' "$CONF" ;;
esac
"""


def launch_by_systemd():
    """With a stand-in for systemctl, under a /run of its own."""
    with hosts() as directory:
        os.mkdir(f"{directory}/bin")
        write(f"{directory}/bin/systemctl", SYSTEMCTL.encode())
        os.chmod(f"{directory}/bin/systemctl", 0o755)
        conf = write(f"{directory}/weaver.conf", b"port = 6783\n")
        env = dict(os.environ, PATH=f"{directory}/bin:{os.environ['PATH']}", WEAVE_PASSWORD="hush",
                   CONF=conf)
        script = f"mount -t tmpfs none /run; mkdir -p /run/systemd/system; {BIN}/weave launch"
        code, said = on(HOST, "unshare", "-m", "sh", "-c", script, env=env)
        check("launch: a password that systemd would not hand on ends it",
              code == 1 and "WEAVE_PASSWORD does not reach weaver.service" in said, said.strip())
        with open(f"{conf}.calls", encoding="utf-8") as calls:
            check("launch: nothing was started", "start" not in calls.read().split())
        script = f"mount -t tmpfs none /run; mkdir -p /run/systemd/system; {BIN}/weave stop"
        code, said = on(HOST, "unshare", "-m", "sh", "-c", script, env=env)
        with open(f"{conf}.calls", encoding="utf-8") as calls:
            check("stop: what systemd is about to start again is stopped, too",
                  code == 0 and "stop" in calls.read().split(), said.strip())


def log_times():
    with hosts() as directory:
        with weaver(directory, at=HOST):
            pass
        with open(f"{directory}/{HOST}.log", encoding="utf-8") as log:
            first = log.readline()
        check("log: each line says which time it is",
              re.match(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{6}[+-]\d\d:\d\d level=", first),
              first.split(" ")[0])


main(addresses, passwords, launch_with_file, detach_without_weaver, launch_by_systemd, log_times)
