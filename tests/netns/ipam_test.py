#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Addresses when things went wrong: leaks are found and mended, a damaged state file is set aside,
a host without its state is a new peer whose containers keep their addresses, what of the host's own
is in the way of the range is told, and a host that Weave served goes on under Weave's name."""
import contextlib
import glob
import json
import os
import re
import shutil
import sqlite3

from harness import (FULL_SIZE, ROOT, check, lab, main, netns, pod_address, running, state, status,
                     wait_for, weave)

RANGE = "10.32.0.0/12"


def ipam_check(host, *options):
    """What `weave ipam check` says: exit code and report."""
    done = weave(host, "ipam", "check", "-o", "json", *options)
    return done.returncode, json.loads(done.stdout)


def holds(host, address):
    return f'"{address}/' in state().host(host).http("GET", "/ip")[1]


def name_of(host):
    return re.search(r"Name: (\S+?)\(", status(host))[1]


def log_of(host):
    with open(state().host(host).log, errors="replace") as file:
        return file.read()


def last_run(host):
    """The log since the last start."""
    return log_of(host).rsplit("options:", 1)[-1]


def files_of(host):
    return glob.glob(f"{state().host(host).folder}/weft.*")


# Addresses of its own: an address that is alive in a lab beside this one is in use on this machine.
APART = "10.48.0.0/12"


def leaks():
    with running("--hosts", "2", "--", "--ipalloc-range", APART):
        code, report = ipam_check("h1")
        check("check: a host on which all is well", code == 0 and report["clean"], report)
        check("check: every namespace was seen", report["complete"] and report["living"] == 1)
        answer, ghost = (part if isinstance(part, int) else part.strip()
                         for part in state().host("h1").http("POST", "/ip/ghost"))
        code, report = ipam_check("h1")
        found = [(f["fault"], f["ident"], f["address"]) for f in report["findings"]]
        check("check: an address without a container is found", code == 3
              and found == [("leaked", "ghost", ghost)],
              f"allocated: {answer} {ghost}; exit code {code}, report {report}")
        code, report = ipam_check("h1", "--fix")
        check("check: it is released",
              code == 0 and [f["fixed"] for f in report["findings"]] == [True], report)
        check("check: then it is free", not holds("h1", ghost.split("/")[0]))
        check("check: the living container keeps its own", holds("h1", pod_address("p1")))


def claimed_go(mine, other):
    """Addresses that were claimed for living interfaces, of containers that nobody named."""
    lab("pod", "del", "p1")
    check("lost: a container's DEL releases what was claimed for it", not holds("h1", mine))
    if not FULL_SIZE:  # the rest waits for the periodic inspection
        return
    netns.ip(state().pod("q1")["netns"], "link del eth0")
    wait_for("lost: without a DEL it is released when the interface is gone", 60,
             lambda: not holds("h1", other))


def lost_state(damage):
    what = "damaged" if damage else "lost"
    with running("--hosts", "2", "--", "--ipalloc-range", APART):
        lab("pod", "add", "q1", "h1")
        old, mine = name_of("h1"), pod_address("p1")
        wait_for(f"{what}: both hosts have their share", 30,
                 lambda: "unreachable" not in status("h2", "ipam") and old in status("h2", "ipam"))
        lab("stop", "h1")
        for file in files_of("h1"):
            if not damage:
                os.remove(file)
            elif file.endswith("weft.db"):
                with open(file, "r+b") as database:
                    database.write(b"\xff" * 4096)
        lab("start", "h1")
        new = name_of("h1")
        check(f"{what}: the host is a new peer", new != old, f"{old}, {new}")
        check(f"{what}: the log names the cure", f"weave rmpeer {old}" in log_of("h1"))
        aside = [file for file in files_of("h1") if "damaged" in file]
        check(f"{what}: the old file is kept aside", bool(aside) == damage, aside)
        wait_for(f"{what}: the old peer is told of as unreachable", 30,
                 lambda: f"{old}" in status("h1", "ipam") and "unreachable" in status("h1", "ipam"))
        lab("weave", "h1", "rmpeer", old)
        wait_for(f"{what}: the living container's address is claimed", 20,
                 lambda: holds("h1", mine))
        given = [state().host("h1").http("POST", f"/ip/new{n}")[1].strip() for n in range(5)]
        check(f"{what}: it is not given again", f"{mine}/12" not in given, given)
        if not damage:
            claimed_go(mine, pod_address("q1"))


def problems(host):
    return weave(host, "status", "--check").stderr


def given_twice():
    """A host is removed while its pod runs, and returns without its state."""
    with running("--hosts", "2", "--", "--ipalloc-range", APART):
        address = pod_address("p1")
        lab("kill", "h1")
        for file in files_of("h1"):
            os.remove(file)
        wait_for("twice: h1 is removed", 30, lambda: weave("h2", "rmpeer", "h1").returncode == 0)
        code, said = state().host("h2").http("PUT", f"/ip/second/{address}/12")
        check("twice: h2 gives the address to another container", code == 204, said)
        lab("start", "h1")
        wait_for("twice: h1 reports the duplicate", 20,
                 lambda: f"a container holds {address}/12" in problems("h1"))
        state().host("h2").http("DELETE", "/ip/second")
        wait_for("twice: h1 gets the address once it is free", 15, lambda: not problems("h1"))
        check("twice: and holds it", holds("h1", address))


def other_range():
    with running("--hosts", "2", "--no-pods", "--", "--ipalloc-range", APART):
        check("another range: there is a ring", state().host("h2").http("POST", "/ip/a")[0] == 200)
        lab("stop", "h1")
        # With the mesh's ring in its state, weaver would refuse to start.
        for path in glob.glob(f"{state().host('h1').folder}/weft.db*"):
            os.remove(path)
        lab("start", "h1", "--", "--ipalloc-range", "10.64.0.0/16")
        wait_for("another range: that is a problem before any container needs an address", 40,
                 lambda: re.search("no address can be .* same --ipalloc-range", problems("h1")))


def away():
    with running("--hosts", "3"):
        wait_for("away: the others store its nickname", 15,
                 lambda: all(("h3",) in stored_nicknames(host) for host in ("h1", "h2")))
        lab("kill", "h3")
        for host in ("h1", "h2"):
            lab("stop", host)
        for host in ("h1", "h2"):
            lab("start", host)
        check("away: when all others have restarted, it still has its nickname",
              all(re.search(r"\(h3\) .* unreachable!", status(host, "ipam"))
                  for host in ("h1", "h2")), status("h1", "ipam"))
        lab("weave", "h1", "rmpeer", "h3")
        check("away: by which its addresses are taken over", "(h3)" not in status("h1", "ipam"))


def stored_nicknames(host):
    file = f"file:{state().host(host).folder}/weft.db?mode=ro"
    with contextlib.closing(sqlite3.connect(file, uri=True)) as database:
        there = database.execute("SELECT 1 FROM sqlite_master WHERE name = 'nicknames'").fetchall()
        return database.execute("SELECT nickname FROM nicknames").fetchall() if there else []


def moved_in():
    with running("--hosts", "1"):
        host = state().host("h1")
        lab("stop", "h1")
        for file in files_of("h1"):
            os.remove(file)
        weave = f"{host.folder}/weave-netdata.db"
        shutil.copy(f"{ROOT}/tests/golden/weave-netdata-host1.db", weave)
        with open(weave, "rb") as file:
            before = file.read()
        lab("start", "h1")
        check("moving in: the name is Weave's", name_of("h1") == "7a:00:00:00:00:01")
        check("moving in: its addresses are held", "weave:expose" in host.http("GET", "/ip")[1])
        check("moving in: it stays a gateway, with advice", "forward-from" in status("h1"))
        check("moving in: its ring is ours", "7a:00:00:00:00:02" in status("h1", "ipam"))
        lab("stop", "h1")
        lab("start", "h1")
        with open(weave, "rb") as file:
            check("moving in: its file is as it was", file.read() == before)
        check("moving in: the second start takes our own state",
              "migrated from" not in last_run("h1"))
        lab("stop", "h1")
        shutil.copy(f"{ROOT}/tests/golden/weave-netdata-host2.db", weave)
        lab("start", "h1")
        check("moving in: nor does it take a newer file, as after a time back with Weave",
              "migrated from" not in last_run("h1") and name_of("h1") == "7a:00:00:00:00:01")


def in_the_way():
    with running("--hosts", "1"):
        host = state().host("h1")
        lab("stop", "h1")
        netns.ip(host.ns, "link add spare type veth peer name other", "link set spare up",
                 "link set other up", "route add 10.40.0.0/16 dev spare")
        lab("start", "h1")
        warned = [line for line in last_run("h1").splitlines() if "10.40.0.0/16" in line]
        check("range: a route of the host's inside it is a warning that names it",
              len(warned) == 1 and "level=warn" in warned[0]
              and f"--ipalloc-range {RANGE} overlaps" in warned[0], warned)
        shown = [line for line in status("h1").splitlines() if "Degraded" in line]
        check("range: status names it, too", any("10.40.0.0/16" in line for line in shown), shown)
        check("range: the host serves all the same", holds("h1", pod_address("p1")))
        lab("stop", "h1")
        netns.ip(host.ns, "address add 10.41.0.1/16 dev spare")
        lab("start", "h1", fails=True)
        check("range: an address of the host's inside it is fatal, and named",
              not host.running() and "10.41.0.1/16 is on this host" in last_run("h1"),
              last_run("h1")[-300:])


def lost():
    lost_state(damage=False)


def damaged():
    lost_state(damage=True)


def full_range():
    with running("--hosts", "2", "--no-pods", "--", "--ipalloc-range=10.32.0.0/29"):
        def allocate(number):
            return state().host(f"h{1 + number % 2}").http("POST", f"/ip/c{number}")[0] == 200

        check("with one address left, the status is good",
              all(allocate(number) for number in range(5))
              and weave("h2", "status", "--check").returncode == 0)
        check("the range has six addresses", allocate(5) and not allocate(6))
        wait_for("a full range: status --check says so", 10, lambda: all(
            "no free address" in weave(host, "status", "--check").stderr for host in ("h1", "h2")))


def full_subnet():
    with running("--hosts", "2", "--", "--ipalloc-default-subnet=10.32.0.0/29"):
        def is_green(host):
            return weave(host, "status", "--check").returncode == 0

        for name in ("p4", "p5"):  # beside p1, p2 and the two bridges
            state().add_pod(name, "h1")
        try:
            said = str(state().add_pod("p3", "h2"))
        except netns.LabError as error:
            said = str(error)
        check("a full subnet: the plugin says what helps",
              "no free address" in said and "weave ipam check" in said, said[-150:])
        check("a full subnet: status --check says so where a container was refused",
              "no free address was found in 10.32.0.0/29"
              in weave("h2", "status", "--check").stderr and is_green("h1"))
        if not FULL_SIZE:
            return
        state().del_pod("p1")
        # Free counts travel with the periodic gossip, every 30 s.
        wait_for("a full subnet: a release on another host ends that", 75, lambda: is_green("h2"))


main(leaks, in_the_way, away, lost, damaged, given_twice, other_range, moved_in, full_range,
     full_subnet)
