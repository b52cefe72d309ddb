#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The password of a running mesh changes by `weave secret`: pods' connections do not notice, hosts
that were away are given the new one, peers without a host key are cut off only by force."""
import contextlib
import json
import os
import shutil
import socket
import tempfile
import threading
import time

import mesh_peer
from harness import check, lab, main, netns, pod_address, running, state, status, wait_for, weave

H1 = "10.99.0.1"
OLD = "the older password"
ROUNDS, ROUNDS_SECONDS, AT_ONCE = 30, 12, 3


class Trickle:
    """One TCP connection from a pod to another, with a message and its echo every 20 ms."""

    def __init__(self, source, target, port=9000):
        self.echoes, self.error, self._ends = 0, None, threading.Event()
        address = pod_address(target)
        listener = netns.inside(state().pod(target)["netns"],
                                lambda: socket.create_server(("", port)))
        client = netns.inside(state().pod(source)["netns"], lambda: socket.socket())
        client.settimeout(10)
        threading.Thread(target=self._echo, args=(listener,), daemon=True).start()
        self._thread = threading.Thread(target=self._talk, args=(client, address, port))
        self._thread.start()

    def _echo(self, listener):
        with listener, contextlib.suppress(OSError), listener.accept()[0] as connection:
            while data := connection.recv(8):
                connection.sendall(data)

    def _talk(self, client, address, port):
        try:
            with client:
                client.connect((address, port))
                while not self._ends.wait(0.02):
                    text = self.echoes.to_bytes(8, "big")
                    client.sendall(text)
                    if mesh_peer.read_exactly(client, 8) != text:
                        raise OSError("a wrong echo")
                    self.echoes += 1
        except (OSError, EOFError) as error:
            self.error = error

    def unharmed(self, what):
        wanted = self.echoes + 10
        while self._thread.is_alive() and self.echoes <= wanted:  # the socket has a timeout
            time.sleep(0.02)
        self._ends.set()
        self._thread.join()
        check(f"{what}: the pods' connection is unharmed",
              self.error is None and self.echoes > wanted, f"{self.echoes} echoes, {self.error}")


class Secrets:
    """`weave secret` on the lab's hosts, which share one /etc: h1 has the admin key."""

    def __init__(self, directory):
        self.directory = directory

    def run(self, host, *words):
        return weave(host, "secret", f"--admin-key={self.directory}/{host}.key", *words)

    def do(self, *words):
        done = self.run("h1", *words)
        if done.returncode != 0:
            raise AssertionError(f"weave secret {' '.join(words)}: {done.stderr}")
        return done.stdout.strip()

    def progress(self, host):
        done = self.run(host, "-o", "json")
        return json.loads(done.stdout) if done.returncode == 0 else {"charter": None}

    def charters(self):
        return [self.progress(host.name)["charter"] for host in state().hosts() if host.running()]


def line_with(host, text):
    return next((line for line in status(host, "connections").splitlines() if text in line), "")


@contextlib.contextmanager
def weave_peer(password, number):
    """A peer without a host key, connected with h1 only."""
    with netns.inside(state().host("h3").ns, lambda: mesh_peer.dial(H1)) as connection:
        mesh_peer.open_as_weave(connection, password, f"7a:00:00:00:00:9{number}", f"wv{number}")
        yield connection


def closed_links():
    return sum(open(host.log).read().count("connection closed") for host in state().hosts())


def change(secrets):
    """The first change, with a stop of h3 before it is over."""
    pids = [host.record["weaver"] for host in state().hosts()]
    closed, pods = closed_links(), Trickle("p1", "p2")
    done = secrets.run("h1", "change")
    new = done.stdout.strip()
    check("change prints the secret alone", done.returncode == 0 and done.stdout == new + "\n"
          and len(new) == 59, f"{done.returncode} {done.stdout!r} {done.stderr!r}")
    for host in ("h1", "h2", "h3"):
        wait_for(f"{host} says that all have it", 2,
                 lambda h=host: "held by 3 of 3 hosts" in secrets.run(h).stdout)
    check("no connection has ended", closed_links() == closed)
    check("every weaver still runs", pids == [host.record["weaver"] for host in state().hosts()
                                              if host.running()])
    check("the key and the socket are root's alone",
          [os.stat(path).st_mode & 0o777 for path in
           (f"{secrets.directory}/h1.key", f"{state().host('h1').folder}/trust.sock")]
          == [0o600, 0o600])
    code, _ = state().host("h1").http("GET", "/trust/draft")
    check("over TCP nobody is told", code == 403, str(code))
    pods.unharmed("change")
    return new


def without_key(secrets):
    before = secrets.charters()
    done = secrets.run("h2", "change")
    check("a host without the admin key cannot change it", done.returncode == 1
          and "the admin key" in done.stderr and "is not on this host" in done.stderr, done.stderr)
    check("and nothing has changed", secrets.charters() == before)


def finish(secrets, new):
    pods = Trickle("p1", "p2")
    with weave_peer(OLD, 1) as older, weave_peer(new, 2):
        for name in ("wv1", "wv2"):
            wait_for(f"{name}, with the {'older' if name == 'wv1' else 'new'} secret, is let in", 2,
                     lambda n=name: "trust=keyless" in line_with("h1", n))
        wait_for("another host knows that one needs the older", 2,
                 lambda: "1 at h1" in secrets.run("h2").stdout)
        done = secrets.run("h1", "finish")
        check("finish names who would be cut off", done.returncode == 1
              and "1 host still uses the older password: wv1 here" in done.stderr, done.stderr)
        check("and cuts off nobody", line_with("h1", "wv1") and line_with("h1", "wv2"))
        done = secrets.run("h1", "finish", "--force")
        check("finish --force does it", done.returncode == 0, done.stderr)
        older.settimeout(1)
        with contextlib.suppress(ConnectionError):
            while older.recv(65536):
                pass
        wait_for("the peer with the older secret is closed, and why can be read", 1,
                 lambda: "the password differs from ours" in status("h1", "connections"))
        check("the other one stays", "trust=keyless" in line_with("h1", "wv2"))
    pods.unharmed("finish")


def away(secrets):
    lab("start", "h3", "--", "--resume")
    wait_for("a host that was away since before the change is let in by its key", 5,
             lambda: "trust=roll" in line_with("h1", "(h3)"))
    wait_for("and is given the newest", 5, lambda: len(set(secrets.charters())) == 1)
    check("which it shows", secrets.run("h3", "show").stdout == secrets.run("h1", "show").stdout)


def many(secrets):
    """One after the other: all of them, unless the machine is busy."""
    pods, before, start = Trickle("p1", "p2"), secrets.charters()[0], time.monotonic()
    rounds = 0
    while rounds < ROUNDS and time.monotonic() < start + ROUNDS_SECONDS:
        secrets.do("change")
        secrets.do("finish")
        rounds += 1
    wait_for(f"after {rounds} changes all have the last charter", 5,
             lambda: set(secrets.charters()) == {before + 2 * rounds})
    pods.unharmed("many changes")


def at_once(secrets):
    """Two hosts have the admin key, and both change the secret."""
    shutil.copy(f"{secrets.directory}/h1.key", f"{secrets.directory}/h2.key")
    good, told = True, ""
    for _ in range(AT_ONCE):
        ran = {}
        admins = [threading.Thread(target=lambda h=host: ran.update({h: secrets.run(h, "change")}))
                  for host in ("h1", "h2")]
        for admin in admins:
            admin.start()
        for admin in admins:
            admin.join()
        held = [done for done in ran.values() if done.returncode == 0]
        lost = [done for done in ran.values() if done.returncode != 0]
        good = (good and held and secrets.progress("h3")["secrets"] == 1 + len(held)
                and all(len(done.stdout) == 60 for done in held)
                and all(done.stdout == "" and "another change was signed" in done.stderr
                        for done in lost))
        told += "".join(done.stderr for done in lost)
        secrets.do("finish")
    check("two admins at once: each printed secret counts, or its admin is told", good, told)


def faults(secrets):
    lab("stop", "h3")
    lab("cut", "h1", "h2")
    secrets.do("change")
    numbers = secrets.charters()
    check("a host that is cut off has not heard", numbers[1] == numbers[0] - 1, str(numbers))
    lab("heal")
    wait_for("it has when the cut is healed", 10, lambda: len(set(secrets.charters())) == 1)
    killer = threading.Thread(target=lambda: (time.sleep(0.05), lab("kill", "h2")))
    killer.start()
    secrets.do("finish")
    killer.join()
    lab("start", "h2", "--", "--resume")
    number = secrets.progress("h2")["charter"]
    newest = secrets.progress("h1")["charter"]
    check("a host killed meanwhile holds the charter of before or after",
          number in (newest - 1, newest), f"{number} of {newest}")
    wait_for("and soon the newest", 5, lambda: secrets.progress("h2")["charter"] == newest)


def secret():
    with tempfile.TemporaryDirectory() as directory, \
            running("--hosts", "3", "--password", OLD):
        secrets = Secrets(directory)
        wait_for("hosts know each other's secrets", 10, lambda: all(
            "held by 3 of 3 hosts" in secrets.run(host).stdout for host in ("h1", "h2", "h3")))
        new = change(secrets)
        without_key(secrets)
        finish(secrets, new)
        lab("stop", "h3")
        secrets.do("change")
        secrets.do("finish")
        away(secrets)
        many(secrets)
        at_once(secrets)
        faults(secrets)


main(secret)
