#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Networks that allow only port 443, or only an HTTP proxy: --extra-port, and --http-proxy with a
real tinyproxy and with proxies that misbehave."""
import contextlib
import os
import socket
import subprocess
import tempfile
import threading

import harness
import released
from harness import check, lab, netns, running, state, status, wait_for, weave
from restricted import PASSWORD, PROXY, block, lines, overlays, talk, tinyproxy
from restricted import start_host as start

NO_UDP = ('iifname "h3" meta l4proto udp', 'oifname "h3" meta l4proto udp')
NO_6783 = ('iifname "h3" tcp dport 6783', 'oifname "h3" tcp dport 6783')


def extra_port():
    with running("--hosts", "3", "--password", "x"):
        for host in ("h1", "h2", "h3"):
            lab("stop", host)
        block(*NO_UDP, *NO_6783)
        start("h1", ["10.99.0.77"], "--extra-port=443")
        start("h3", ["10.99.0.1:443"])
        wait_for("port 443: the link carries frames", 10, lambda: talk("p3", "p1"))
        peers = status("h3", "peers")
        check("port 443: the mesh is told the real port", "10.99.0.1:6783" in peers
              and "10.99.0.1:443" in lines("h3")[0], peers)
        start("h2", [1])
        wait_for("port 443: others connect by 6783, over swift, and reach that host", 10,
                 lambda: overlays("h2") == ["swift"] and talk("p2", "p3"))
        lab("stop", "h3")
        block(*NO_6783)
        start("h3", ["10.99.0.1:443"], "--no-discovery")
        wait_for("port 443: UDP goes to the real port", 10, lambda: overlays("h3") == ["swift"])
        lab("stop", "h1")
        wait_for("port 443: ping names that port once the host is down", 20,
                 lambda: "TCP 443 is open" in (done := weave("h3", "ping", "h1")).stdout
                 + done.stderr)
        start("h1", ["10.99.0.77"], "--extra-port=443")
        old_dialer()


def old_dialer():
    with tempfile.TemporaryDirectory() as directory:
        old = released.program("weaver", directory)
        if not old:
            return print("SKIP: old dialer: WEFT_RELEASED names no released version")
        lab("stop", "h3")
        start("h3", ["10.99.0.1:443"], "--no-discovery", program=old)
        if released.has_option("--extra-port"):
            wait_for("port 443: a released version connects", 10, lambda: talk("p3", "p1"))
        else:
            wait_for("port 443: a released version is refused, with the reason", 10,
                     lambda: "cannot use the extra port" in weave("h1", "status", "--check").stderr)


def join(directory, line, proxy):
    return subprocess.run(
        ["env", f"WEFT_LOG_DIR={directory}", *state().host("h3").command(
            f"{state().settings.bin}/weave", "join", "--http-proxy", proxy, line.split()[-1])],
        capture_output=True, text=True, timeout=90)


def on_h3(directory, *words):
    return lab("exec", "h3", "env", f"WEFT_LOG_DIR={directory}", f"{state().settings.bin}/weave",
               *words, fails=True)


def join_through_proxy():
    with harness.empty_lab(), tempfile.TemporaryDirectory() as directory:
        state().prepare(3, "x", "full", [])
        block(*NO_UDP, 'iifname "h3" oifname "h1"', 'iifname "h1" oifname "h3"')
        start("h1", [], "--extra-port=443", "--ipalloc-init=consensus=1")
        invite = subprocess.Popen(
            [f"{harness.ROOT}/scripts/lab", "weave", "h1", "invite", "--for", "90s", "--address",
             "hub.example.org:443", "--admin-key", f"{directory}/admin.key"],
            stdout=subprocess.PIPE, text=True)
        with tinyproxy(directory), invite:
            done = join(directory, invite.stdout.readline(), PROXY)
            check("proxy: a host without DNS joins by name", done.returncode == 0,
                  done.stdout + done.stderr)
            on_h3(directory, "stop")
            on_h3(directory, "launch")
            wait_for("proxy: it is used again after a restart", 15,
                     lambda: "TCP fallback, encrypted" in on_h3(directory, "ping", "h1"))
            said = on_h3(directory, "status", "connections")
            check("proxy: the status names the peer, not the proxy",
                  "hub.example.org:443" in said and "through the HTTP proxy" in said
                  and "hub.example.org:6783" in status("h1", "peers"), said)
            on_h3(directory, "support-bundle", f"{directory}/bundle.tar")
            with open(f"{directory}/bundle.tar", errors="replace") as file:
                bundle = file.read()
            check("proxy: its password is in no log, report or support bundle",
                  "hub.example.org" in bundle and "our name is" in bundle
                  and PASSWORD not in bundle)
            on_h3(directory, "stop")


@contextlib.contextmanager
def bad_proxy(reply):
    """Sends `reply` to each client, and keeps the connection open."""
    listener = netns.inside(state().host("h2").ns, lambda: socket.create_server(("", 3129)))
    clients = []

    def serve():
        with contextlib.suppress(OSError):
            for _ in range(100):
                clients.append(listener.accept()[0])
                clients[-1].sendall(reply)

    threading.Thread(target=serve, daemon=True).start()
    try:
        yield clients
    finally:
        listener.shutdown(socket.SHUT_RDWR)
        for one in (listener, *clients):
            one.close()


def refusals():
    def expect(name, proxy, peer, reason, seconds=10):
        start("h3", [peer], f"--http-proxy={proxy}")
        wait_for(f"{name}: the status gives the reason", seconds,
                 lambda: reason in status("h3", "connections")
                 and reason in weave("h3", "status", "--check").stderr)
        shown = lab("log", "h3") + weave("h3", "report").stdout
        check(f"{name}: the password is not shown",
              "http-proxy=" in shown and PASSWORD not in shown)
        lab("stop", "h3")

    with harness.empty_lab(), tempfile.TemporaryDirectory() as directory:
        state().prepare(3, "x", "full", [])
        expect("no proxy there", PROXY, "hub.example.org:443", "Connection refused")
        with tinyproxy(directory):
            expect("403", PROXY, "hub.example.org", "status 403")
            expect("407", "10.99.0.2:3128", "hub.example.org:443", "requires authentication")
            expect("wrong password", PROXY.replace("weft:", "other:"), "10.99.0.1:443", "rejects")
            expect("peer is down", PROXY, "hub.example.org:443", "cannot reach the peer")
        for name, reply, reason in (
                ("garbage", os.urandom(100), "not HTTP"),
                ("endless", b"HTTP/1.1 200 OK\r\n" + b"X: y\r\n" * 5000, "longer than 8192"),
                ("interim", b"HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 511 No\r\n", "a login"),
                ("stall", b"HTTP/1.", "no complete reply within 10 s")):
            with bad_proxy(reply):
                expect(name, PROXY.replace("3128", "3129"), "hub.example.org:443", reason, 20)


def rejected_password():
    with harness.empty_lab():
        state().prepare(3, "x", "full", [])
        with bad_proxy(b"HTTP/1.1 407 No\r\n\r\n") as clients:
            start("h3", ["10.99.0.1:443"], f"--http-proxy={PROXY.replace('3128', '3129')}")
            wait_for("weaver retries the peer", 20, lambda: lab("log", "h3").count("rejects") > 2)
            check("but sends a rejected password only once", len(clients) == 1)
            weave("h3", "connect", "10.99.0.1:443")
            wait_for("and again after weave connect", 10, lambda: len(clients) == 2)


harness.main(extra_port, join_through_proxy, refusals, rejected_password)
