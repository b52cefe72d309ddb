#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The kernel path and secrets: it never carries what is to be sealed, also where a password comes
later, one end alone trusts the other, or an older weaver takes the host over."""
import datetime
import os
import re
import subprocess
import tempfile
import time

import released
from fastdp_lab import (BROADCAST, PLAIN, VXLAN_PORT, Station, all_by, copies, devices,
                        in_host, packets)
from harness import (capture, check, lab, lab_of, main, ping, pod_address, pods_talk, running,
                     send_datagrams, state, status, wait_for)

TRUSTED = "--trusted-subnets=10.99.0.0/24"
TRUSTS_NOBODY = "--trusted-subnets=192.0.2.0/24"  # not every version takes an empty list
CANARY = b"weft-canary-that-nobody-may-read"


def vxlan_from(file, host):
    """The times of frames that a host sent by the kernel path; heartbeats hold no frame."""
    return [p[4] for p in packets(file) if p[0] == VXLAN_PORT and p[2][15] == int(host[1:])
            and p[1][8:20] != bytes(12)]


def ports(host):
    listed = in_host(host, "ip", "-o", "link", "show", "master", "weave")
    return re.findall(r"^\d+: (vethwe-(?!test)\w+):", listed, re.MULTILINE)


def check_traffic(what):
    """A new link counts once both ends have told of it, up to a second later."""
    for host in ("h1", "h2"):
        state().host(host).wait_routes(2, time.monotonic() + 5)
    check(f"{what}: pods talk", ping("p1", pod_address("p2")) == 100)


def passwords():
    with running("--hosts", "2", "--password", "x"):
        wait_for("password: links are swift's", 15, lambda: all_by("swift"))
        check("password: there is no device of the kernel path",
              not {"vethwe-bridge", "vethwe-user"} & set(devices("h1")), " ".join(devices("h1")))
        check("password: the TAP device is the bridge's port", ports("h1") == ["vethwe-tap"],
              " ".join(ports("h1")))
        check("password: nobody listens on UDP 6784",
              str(VXLAN_PORT) not in in_host("h1", "ss", "-uln"))
    with running("--hosts", "2", "--password", "x", "--", TRUSTED):
        wait_for("trusted: links are the kernel's", 15, lambda: all_by("fastdp"))
        lab("stop", "h2")
        lab("start", "h2", "--", "--trusted-subnets=")
        wait_for("trusted by one end alone: links are swift's", 15, lambda: all_by("swift"))
        text = status("h1", "connections")
        check("trusted by one end alone: encrypted", "encrypted=true" in text, text)
        check("trusted by one end alone: the status says why",
              "kernel path waits: the kernel does not encrypt" in text, text)
        with tempfile.NamedTemporaryFile() as file:
            with capture("h1", file.name):
                check_traffic("trusted by one end alone")
                time.sleep(2)
            seen = sum(p[0] == VXLAN_PORT for p in packets(file.name))
            check("trusted by one end alone: nothing passes on UDP 6784", seen == 0, f"{seen}")


def first_line_at(host, line):
    """When a host's weaver wrote that line of its log, in seconds since 1970."""
    text = lab("log", host).splitlines()[line]
    return datetime.datetime.fromisoformat(text.split()[0]).timestamp()


def password_later():
    """The programs of the run before would go on sending in the clear."""
    with running("--hosts", "2", *PLAIN):
        wait_for("later: the link is the kernel's", 10, lambda: all_by("fastdp"))
        with tempfile.NamedTemporaryFile() as file:
            with capture("h1", file.name):
                for host in ("h1", "h2"):
                    lab("kill", host)
                written = {host: len(lab("log", host).splitlines()) for host in ("h1", "h2")}
                check("later: without weavers the kernel goes on",
                      ping("p1", pod_address("p2"), 5, 0.1) == 100)
                for host in written:
                    lab("start", host, "--password", "x")
                wait_for("later: with a password it is swift's", 20, lambda: all_by("swift"))
                check_traffic("later")
            for host, line in written.items():
                sent = vxlan_from(file.name, host)
                late = [at for at in sent if at > first_line_at(host, line)]
                check(f"later: {host} sent in the clear before that, and not after",
                      sent and not late, f"{len(sent)} frames, {len(late)} too late")


def mixed():
    """A host between a plain link and a sealed one: what goes beyond it is user space's."""
    trusted = "--trusted-subnets=10.99.0.1/32,10.99.0.2/32"
    with running("--hosts", "3", "--topology", "line", "--password", "x", "--", trusted):
        lab("stop", "h3")
        lab("start", "h3", "--", "--trusted-subnets=")
        wait_for("mixed: one link is the kernel's and one swift's", 20,
                 lambda: all_by("fastdp", ["h1"]) and all_by("swift", ["h3"]))
        wait_for("mixed: the ends reach each other", 20,
                 lambda: pods_talk("p1", "p3"))
        check("mixed: and go on", ping("p3", pod_address("p1"), 10, 0.05) == 100)
        stations = [Station(f"p{n}") for n in (1, 2, 3)]
        for sender, expected in ((0, [0, 1, 1]), (1, [1, 0, 1]), (2, [1, 1, 0])):
            got = copies(stations, sender, BROADCAST)
            check(f"mixed: a broadcast from p{sender + 1} arrives once", got == expected, f"{got}")
        with tempfile.NamedTemporaryFile() as near, tempfile.NamedTemporaryFile() as far:
            with capture("h1", near.name), capture("h3", far.name):
                arrived = send_datagrams("p1", "p3", CANARY)
            check("mixed: datagrams arrive", arrived == 50, f"{arrived}")
            for wire, file in (("sealed", far.name), ("plain", near.name)):
                check(f"mixed: the {wire} wire does not show them",
                      not any(CANARY in p[1] for p in packets(file)))


def no_rights():
    """Without CAP_SYS_ADMIN the kernel takes no programs."""
    with tempfile.TemporaryDirectory() as directory:
        weaver = f"{directory}/weaver"
        with open(os.open(weaver, os.O_WRONLY | os.O_CREAT, 0o755), "w") as file:
            file.write("#!/bin/sh\nexec setpriv --bounding-set -sys_admin,-bpf,-perfmon "
                       f"{lab_of.Settings().bin}/weaver \"$@\"\n")
        os.environ["WEFT_LAB_WEAVER_h1"] = weaver
        with running("--hosts", "2", *PLAIN):
            wait_for("rights: links are swift's", 15, lambda: all_by("swift"))
            why = "no kernel path: cannot create a BPF map: Operation not permitted"
            text = status("h1", "connections")
            check("rights: each link says what the kernel refused", why in text, text)
            check("rights: which is no fault where nobody asked for it", why not in status("h1"))
            lab("stop", "h1")
            lab("start", "h1", "--", "--overlays=fastdp,swift,sleeve")
            check("rights: and one where somebody did", f"Degraded: {why}" in status("h1"),
                  status("h1"))
        del os.environ["WEFT_LAB_WEAVER_h1"]


def taken_over():
    """An older weaver takes the host over, as in a rolling upgrade, and gives it back."""
    with tempfile.TemporaryDirectory() as directory:
        old = released.program("weaver", directory)
        if old is None:
            print("SKIP: released: WEFT_RELEASED names no directory of a released version")
            return
        told = subprocess.run([old, "--help"], capture_output=True, text=True, check=True)
        by = "fastdp" if "fastdp,swift" in told.stdout else "swift"  # some have no kernel path
        with running("--hosts", "2", "--no-password"):
            take_over("released, plain", old, by, [], [])
        with running("--hosts", "2", "--password", "x", "--", TRUSTED):
            take_over("released, trusted no more", old, "swift", [TRUSTS_NOBODY], [TRUSTED])


def take_over(what, old, by, its_flags, our_flags):
    """`by` carries the link while the older weaver runs."""
    wait_for(f"{what}: the link is the kernel's", 10, lambda: all_by("fastdp"))
    lab("kill", "h1")
    os.environ["WEFT_LAB_WEAVER_h1"] = old
    lab("start", "h1", "--", *its_flags)
    del os.environ["WEFT_LAB_WEAVER_h1"]
    wait_for(f"{what}: pods talk", 5, lambda: pods_talk("p1", "p2"))
    # Until the older one has plugged its own port in, the kernel path goes on.
    wait_for(f"{what}: links are by {by}", 15, lambda: all_by(by))
    with tempfile.NamedTemporaryFile() as file:
        with capture("h1", file.name):
            stations = [Station("p1"), Station("p2")]
            for sender, expected in ((0, [0, 1]), (1, [1, 0])):
                got = copies(stations, sender, BROADCAST)
                check(f"{what}: each broadcast arrives once", got == expected, f"{got}")
            check(f"{what}: and pings are answered", ping("p1", pod_address("p2"), 5) == 100)
        sent = len(vxlan_from(file.name, "h1"))
        check(f"{what}: frames leave on UDP 6784 only if the kernel carries the link",
              (sent > 0) == (by == "fastdp"), f"{sent}")
    lab("stop", "h1")
    lab("start", "h1", "--", *our_flags)
    wait_for(f"{what}: ours has the kernel carry it again", 20, lambda: all_by("fastdp"))
    check_traffic(f"{what}, ours again")


def switched_off():
    with running("--hosts", "2", *PLAIN):
        wait_for("off: the link is the kernel's", 10, lambda: all_by("fastdp"))
        lab("stop", "h2")
        lab("start", "h2", "--", "--no-fastdp")
        check("off: --no-fastdp is accepted, and nothing of the kernel path is there",
              not {"vethwe-bridge", "vethwe-user"} & set(devices("h2")), " ".join(devices("h2")))
        wait_for("off: the other end is told that there is none", 10, lambda:
                 "the peer has no kernel path" in status("h1", "connections"))
        check_traffic("off")


main(passwords, password_later, mixed, no_rights, taken_over, switched_off)
