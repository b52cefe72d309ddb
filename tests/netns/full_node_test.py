#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A node with 110 pods under Linux's default limits. It takes over the machine's own network
namespace and fills its tables, so it runs only in a guest of the level `kernels`."""
import contextlib
import itertools
import json
import os
import re
import select
import socket
import subprocess
import tempfile
import time
from pathlib import Path
from unittest import mock

import conntrack_table
from harness import (PREFIX, ROOT, Transfer, check, empty_lab, guest, lab, lab_of, main, metric,
                     netns, pod, pod_address, pods_talk, require, running, state, status, wait_for,
                     weave)
from restricted import overlays

PODS = 110
PARTNERS = [f"10.46.7.{number}" for number in range(1, 101)]
PORT = 7000
STOCK = {"ipv4/neigh/default/gc_thresh3": 1024, "ipv6/neigh/default/gc_thresh3": 1024,
         "core/rmem_max": 212992, "core/wmem_max": 212992, "core/netdev_max_backlog": 1000}
SO_RCVBUFFORCE = 33
READING_SECONDS = 15  # until weaver has looked at the tables
CONDITION_SECONDS = 60 + READING_SECONDS  # conditions.md


def setting(name):
    return int(Path(f"/proc/sys/net/{name}").read_text())


def conditions():
    answer = state().host("h1").http("GET", "/report?format=/Conditions")[1]
    return {one["Code"] for one in json.loads(answer)}


@contextlib.contextmanager
def node_and_peer():
    """h1 has the machine's first network namespace, as a real node does. No other can see or
    change the neighbor table's limits."""
    node, add = f"{PREFIX}h1", netns.add

    def add_or_attach(ns):
        return netns.sh("ip", "netns", "attach", ns, str(os.getpid())) if ns == node else add(ns)

    with empty_lab():
        try:
            with mock.patch.object(netns, "add", add_or_attach):
                state().up(2, "x", "full", ["--workers=2"])
            yield
        finally:  # or `lab down` would kill this process along with the host
            netns.sh("ip", "netns", "del", node)


def udp_socket(ns):
    return netns.inside(ns, lambda: socket.socket(type=socket.SOCK_DGRAM | socket.SOCK_NONBLOCK))


def add_pods():
    """Returns a socket in each pod of h1."""
    made, added = state(), [f"{PREFIX}p{100 + number}" for number in range(1, PODS)]
    netns.sh("ip", "-batch", "-", stdin="".join(f"netns add {ns}\n" for ns in added))
    for ns in added:
        pod.call(made.host("h1"), made.settings.bin, "ADD", pod.container_id(ns), ns)
    return [udp_socket(ns) for ns in (f"{PREFIX}p1", *added)]


def add_partners():
    """One container of h2 has all their addresses, so that h2 uses little of the shared table."""
    ns = f"{PREFIX}p3"
    netns.add(ns)
    lab("weave", "h2", "attach", ns)
    netns.ip(ns, *(f"addr add {address}/32 dev ethwe" for address in PARTNERS))
    server = udp_socket(ns)
    server.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 1 << 22)
    server.bind(("", PORT))
    return server


def answered_share(server, clients, partners, seconds, rounds):
    """In each round of so many seconds, every client sends one request to every partner."""
    sockets, answers = {one.fileno(): one for one in (server, *clients)}, set()
    requests = [*itertools.product(partners, clients)] * rounds

    def serve_until(end):
        while ready := poller.poll(max(0, end - time.monotonic())):
            for one in (sockets[descriptor] for descriptor, _ in ready):
                with contextlib.suppress(OSError):
                    message, sender = one.recvfrom(32)
                    server.sendto(message, sender) if one is server else answers.add(message)

    with select.epoll() as poller:
        for one in sockets:
            poller.register(one, select.EPOLLIN)
        begin = time.monotonic()
        for number, (partner, client) in enumerate(requests):
            if number % 20 == 0:
                serve_until(begin + number * seconds * rounds / len(requests))
            with contextlib.suppress(OSError):  # the neighbor table is full
                client.sendto(b"%d" % number, (partner, PORT))
        serve_until(time.monotonic() + 3)
    return len(answers) / len(requests)


def socket_buffers():
    listed = netns.sh("ss", "-Huam", "sport", "6783")
    sizes = [int(size) for size in re.findall(r"\brb(\d+)", listed)]
    check("buffers: the tunnel's sockets are not bound by rmem_max",
          min(sizes) > 2 * STOCK["core/rmem_max"], str(sizes))
    transfer = Transfer("p2", "p1", 10_000_000)
    check("buffers: a transfer arrives", transfer.finish(60), transfer.text)
    dropped = netns.sh("nstat", "-asz", "UdpRcvbufErrors").split()[-2]
    check("buffers: the node's sockets drop nothing", dropped == "0", dropped)


def neighbors(server, clients):
    for pods, partners, seconds, rounds in ((20, 100, 3, 6), (PODS, 30, 6, 3)):
        share = answered_share(server, clients[:pods], PARTNERS[:partners], seconds, rounds)
        entries = int(Path("/proc/net/stat/arp_cache").read_text().splitlines()[1].split()[0], 16)
        check(f"neighbors: {pods} pods with {partners} partners each get 99 % of their answers",
              share >= 0.99, f"{share:.2%}, {entries} entries")
    check("neighbors: the limit is raised for IPv6 too",
          setting("ipv6/neigh/default/gc_thresh3") >= PODS * len(PARTNERS))
    done = weave("h1", "status", "--check")
    check("neighbors: the node is healthy", done.returncode == 0, done.stderr.strip())


def lowered_neighbor_limit(server, clients):
    limit = Path("/proc/sys/net/ipv4/neigh/default/gc_thresh3")
    raised = limit.read_text()
    limit.write_text("1024")
    share = answered_share(server, clients[-20:], PARTNERS, 3, 1)
    limit.write_text(raised)
    check("neighbors: with the default limit, the same traffic loses answers", share < 0.9,
          f"{share:.2%}")
    wait_for("neighbors: the status reports the overflow", READING_SECONDS,
             lambda: "neighbor-table-full" in conditions())


def open_connections(count):
    """Both ends of each. There are enough of them to use every worker."""
    target = (pod_address("p2"), PORT)
    with netns.inside(f"{PREFIX}p2", lambda: socket.create_server(target)) as server:
        return [(netns.inside(f"{PREFIX}p1", lambda: socket.create_connection(target, 10)),
                 server.accept()[0]) for _ in range(count)]


def working(connections):
    """How many carry a byte in each direction within two seconds."""
    ends = [end for pair in connections for end in pair]
    for end in ends:
        end.send(b"x")
    time.sleep(2)
    served = {end for end in select.select(ends, [], [], 0)[0] if end.recv(100)}
    return sum({*pair} <= served for pair in connections)


def full_conntrack_table():
    connections, counts, seen = open_connections(8), [], set()
    ended = metric("h2", "weave_connection_terminations_total")
    require("the connections work", working(connections) == 8)
    for _ in range(10):
        conntrack_table.fill()
        counts.append(working(connections))
        seen.add(tuple(overlays("h2")))
    entries, limit = (setting(f"netfilter/nf_conntrack_{name}") for name in ("count", "max"))
    check("conntrack: the table is full", entries >= 0.999 * limit, f"{entries} of {limit}")
    check("conntrack: pods keep their connections", min(counts) == 8, f"{counts} of 8 work")
    check("conntrack: the link stays on swift", seen == {("swift",)}
          and metric("h2", "weave_connection_terminations_total") == ended, str(seen))
    wait_for("conntrack: weave hosts on the peer reports it meanwhile", 25,
             lambda: "conntrack-table-full" in weave("h2", "hosts", "-o", "json").stdout)
    conntrack_table.release()
    wait_for("conntrack: with room again, the condition still explains the outage", 5,
             lambda: "conntrack-table-full" in conditions())
    wait_for("conntrack: new traffic passes again", 12, lambda: pods_talk("p1", "p2"))


def is_guest():
    if "WEFT_KERNEL_GUEST" not in os.environ:
        print("SKIP: it needs a machine of its own: scripts/test --only kernels full_node")
    return "WEFT_KERNEL_GUEST" in os.environ


@guest
def status_while_full():
    if not is_guest():
        return
    with running("--hosts", "1"):
        netns.inside(f"{PREFIX}h1", conntrack_table.fill)
        time.sleep(READING_SECONDS)
        for _ in range(3):  # one request may find room, because other entries expire
            netns.inside(f"{PREFIX}h1", conntrack_table.fill)
            said = weave("h1", "status", "--check").stderr.strip()
            if not check("conntrack: weave status on the host itself reports a full table",
                         "nf_conntrack_max" in said, said):
                break


@guest
def limits_in_sandboxes():
    """With the capabilities and the mounts of /proc/sys that the unit and the DaemonSet have."""
    if not is_guest():
        return
    limits = [Path(f"/proc/sys/net/{name}") for name in STOCK if "gc_thresh3" in name]
    for file, allowed, mounted in (
            ("systemd/weaver.service", "CapabilityBoundingSet=(.*)",
             "ReadWritePaths=(/proc/sys/net)"),
            ("kubernetes/weave-daemonset-k8s.yaml", r"add: (.*SYS_ADMIN.*)",
             "mountPath: (.*/proc/sys/net)")):
        text = Path(f"{ROOT}/scripts/deploy/{file}").read_text()
        names = re.findall(r"(?:cap_)?(\w+)", re.search(allowed, text)[1].lower())
        target = re.search(mounted, text)[1]
        with tempfile.TemporaryDirectory() as directory:
            script = (f"mkdir -p {target}; mount --bind /proc/sys /proc/sys;"
                      f"mount --bind /proc/sys/net {target}; mount -o remount,bind,ro /proc/sys;"
                      f"exec setpriv --no-new-privs --bounding-set -all,+{',+'.join(names)} "
                      f"{lab_of.Settings().bin}/weaver --db-prefix={directory}/weave")
            with subprocess.Popen(["unshare", "--mount", "sh", "-ec", script]) as weaver:
                wait_for(f"{file}: weaver raises both limits", 20,
                         lambda: all(limit.read_text() == "65536\n" for limit in limits))
                weaver.terminate()
            netns.sh(f"{lab_of.Settings().bin}/weave", "reset", "--force",
                     f"--db-prefix={directory}/weave")
        for limit in limits:
            limit.write_text("1024")
            limit.with_name("gc_thresh2").write_text("512")


@guest
def stock_limits():
    if not is_guest():
        return
    require("the limits are Linux's defaults", {name: setting(name) for name in STOCK} == STOCK)
    with node_and_peer():
        wait_for("the link uses swift", 20, lambda: overlays("h1") == ["swift"])
        socket_buffers()
        full_conntrack_table()
        server, clients = add_partners(), add_pods()
        wait_for("conntrack: the condition ends", CONDITION_SECONDS,
                 lambda: "conntrack-table-full" not in conditions(), lambda: status("h1"))
        neighbors(server, clients)
        lowered_neighbor_limit(server, clients)


main(limits_in_sandboxes, status_while_full, stock_limits)
