#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Access rules at their documented limits, in the shapes that cost most.

A slow load stalls all network namespaces of the machine. A case that grows its file therefore stops
at the first size that fails."""
import contextlib
import random
import socket
import time

from access_lab import FLAGS, Ends, agent_pid, apply, check_cut, peak_mb, policy, problems
from access_lab import both, rules_file
from harness import alone, check, main, netns, require, running, state, wait_for
from benchmark.daemon import cpu_seconds  # found by the path that harness has set
from route_lab import sh
from stream import Stream

RULES_MAX, BYTES_MAX, WORDS_MAX = 10_000, 256 * 1024, 64
HOSTS = ("h1", "h2")
PORT = 65_000
ALLOWED = f"web -> db udp/{PORT}"
CONNECTIONS = 100_000
CONTAINERS = 1000
TARGETS = [f"b{100 + n}" for n in range(2 * WORDS_MAX)]


@contextlib.contextmanager
def allowed_stream():
    with running("--hosts", "2", "--no-pods", *FLAGS):
        ends = Ends()
        ends.add_pod("web", "h1", "web")
        ends.add_pod("db", "h2", "db")
        apply(ALLOWED)
        with Stream.udp(ends.ns["web"], ends.ns["db"], ends.at["db"][0], PORT) as stream:
            require("allowed packets arrive", stream.passes_after(time.monotonic()))
            yield ends, stream


def applies_without_loss(stream, lines, cpu_max=2):
    text = "\n".join([ALLOWED, *lines])
    require("the file is within the limits", len(lines) < RULES_MAX and len(text) < BYTES_MAX)
    used = {pid: cpu_seconds(pid) for pid in map(agent_pid, HOSTS)}
    start = time.monotonic()
    done = policy("apply", rules_file(text))
    end = time.monotonic()
    require(f"the file is valid: {done.stderr[-200:]}", "Nothing was changed" not in done.stderr)
    resumed = stream.passes_after(end, seconds=5)
    lost = stream.lost(start, end)
    cpu = max(cpu_seconds(pid) - before for pid, before in used.items())
    peak = max(map(peak_mb, used))
    check(f"weave-npc loads them in {cpu_max} s of CPU and under 100 MB",
          cpu <= cpu_max and peak < 100, f"{cpu:.2f} s, {peak:.0f} MB")
    return check(f"{len(lines) + 1} rules of {len(text)} bytes apply, and allowed traffic goes on",
                 done.returncode == 0 and resumed and not lost,
                 f"exit status {done.returncode} after {end - start:.1f} s, {len(lost)} packets "
                 f"lost" + (f"; {done.stderr[-200:].strip()}" if done.returncode else ""))


@alone
def many_lines_for_one_container():
    with allowed_stream() as (_, stream):
        for count in (RULES_MAX // 4, RULES_MAX // 2, RULES_MAX):
            if not applies_without_loss(stream, [f"a{n},db -> db,b{n}" for n in range(count - 1)]):
                return


def add_names(count):
    """Containers c0, c1, … without interfaces, on both hosts in turn."""
    for number in range(count):
        host = state().host(HOSTS[number % 2])
        for address in both(host.http("POST", f"/ip/c{number}")[1].split("/")[0]):
            host.http("PUT", f"/name/c{number}/{address}?fqdn=c{number}.weave.local")


def largest_file(line):
    lines, size = [], 1024
    while len(lines) < RULES_MAX - 2 and (size := size + len(line(len(lines))) + 1) < BYTES_MAX:
        lines.append(line(len(lines)))
    return lines


def names(seed, count):
    return ",".join(f"c{n}" for n in random.Random(seed).sample(range(CONTAINERS), count))


def between_names(sources, targets):
    return largest_file(
        lambda n: f"{names(n, sources)} -> {names(n + RULES_MAX, targets)} tcp/{n + 1}")


@alone
def names_that_exist():
    """Lines about absent containers cost nothing, so all of these exist."""
    to_blocks = largest_file(lambda n: f"{names(n, 1)} -> 10.1.{n // 250}.{n % 250} tcp/{n + 1}")
    with allowed_stream() as (ends, stream):
        add_names(CONTAINERS)
        for lines in (to_blocks, between_names(1, 1)):
            if not applies_without_loss(stream, [*lines, "new -> db tcp/80"]):
                return
        ends.add_pod("new", "h1", "new")
        wait_for("a new container gets its rights", 5, lambda: ends.reaches("new", "db"))


@alone
def many_lists_of_names():
    """Lists of 12 names cost the most kernel rules, and lists of 13 the most sets. A host
    keeps its previous rules for 5 s, and then closes."""
    with allowed_stream() as (_, stream):
        add_names(CONTAINERS)
        for sources, targets in ((WORDS_MAX, WORDS_MAX), (12, 1), (13, 1)):
            if not applies_without_loss(stream, between_names(sources, targets), cpu_max=5):
                return


def widest_line(number):
    """Lines differ in their targets, and ports are not adjacent, so that little can be merged.
    16 ports of a protocol cost most: each is a kernel rule, while 17 become one set."""
    sources = ["web", *(f"a{n}" for n in range(WORDS_MAX - 1))]
    targets = random.Random(number).sample(TARGETS, WORDS_MAX)
    ports = ",".join(str(10_000 + 500 * n + number) for n in range(16))
    return f"{','.join(sources)} -> {','.join(targets)} tcp/{ports} udp/{ports} sctp/{ports}"


@alone
def widest_lines():
    most = (BYTES_MAX - 1024) // (len(widest_line(0)) + 1)
    with allowed_stream() as (ends, stream):
        # A host compiles a line only for targets that exist. A container has at most 64 names.
        ends.add_pod("one", "h2", *TARGETS[:WORDS_MAX])
        ends.add_pod("two", "h2", *TARGETS[WORDS_MAX:])
        for count in (most // 64, most // 16, most // 4, most):
            if not applies_without_loss(stream, [widest_line(n) for n in range(count)]):
                return
            peak = max(peak_mb(agent_pid(host)) for host in HOSTS)
            if not check("weave-npc stays under 60 MB", peak < 60, f"{peak:.0f} MB"):
                return


def fill_conntrack(ends):
    """With a tenth more than needed, in case some packets are dropped."""
    for host in HOSTS:
        sh(host, "sysctl -qw net.netfilter.nf_conntrack_udp_timeout=200")
    for _ in range(2):
        with netns.inside(ends.ns["web"], lambda: socket.socket(type=socket.SOCK_DGRAM)) as sender:
            for port in range(1, CONNECTIONS * 11 // 20):
                sender.sendto(b"x", (ends.at["db"][0], port))
                if port % 200 == 0:
                    time.sleep(0.01)
    counts = [int(sh(host, "sysctl -n net.netfilter.nf_conntrack_count")) for host in HOSTS]
    require(f"both hosts track {CONNECTIONS} connections: {counts}", min(counts) >= CONNECTIONS)


@alone
def cut_on_a_busy_host():
    # The line that allows the connections comes last, where a linear search finds it latest.
    rules = "\n".join([*(f"a{n} -> b{n}" for n in range(RULES_MAX - 2)), "web -> db udp/1-60000"])
    with allowed_stream() as (ends, stream):
        policy("apply", rules_file(f"{rules}\n{ALLOWED}"))
        # Right after its start, weave-npc cuts nothing until it has waited 10 s for reports.
        time.sleep(11)
        require("the rules are in force", not any(map(problems, HOSTS)))
        fill_conntrack(ends)
        with Stream.udp(ends.ns["web"], ends.ns["db"], ends.at["db"][0], 60_000) as kept:
            check_cut(f"with {RULES_MAX} rules and {CONNECTIONS} connections", rules, stream, kept)


main(many_lines_for_one_container, names_that_exist, many_lists_of_names, widest_lines,
     cut_on_a_busy_host)
