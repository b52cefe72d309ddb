#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A host whose disk takes nothing: links and pods go on, also over a crash and a restart; what
needs a new address is refused with the reason; all is stored when there is room, and no address is
given twice."""

from harness import (check, lab, main, netns, ping, pod_address, pods_talk, running, state,
                     wait_for, weave)


def refusal(name):
    """Why a pod is not attached; empty: it is."""
    try:
        state().add_pod(name, "h1")
    except netns.LabError as error:
        return str(error)
    return ""


def status():
    done = weave("h1", "status", "--check")
    return done.returncode, done.stdout + done.stderr


def fill():
    lab("exec", "h1", "sh", "-c", "cat /dev/zero >/mnt/filler 2>/dev/null || true")


def full_disk():
    with running("--hosts", "2", "--no-pods"):
        lab("stop", "h1")
        lab("exec", "h1", "mount", "-t", "tmpfs", "-o", "size=2m", "tmpfs", "/mnt")
        lab("exec", "h1", "cp", f"{state().host('h1').folder}/weft.db", "/mnt")
        lab("start", "h1", "--", "--db-prefix=/mnt/")
        for name, host in (("p1", "h1"), ("p2", "h2")):
            lab("pod", "add", name, host)
        fill()
        check("full: a new pod is refused, and told why", "No space left" in refusal("p3"))
        code, text = status()
        told = [line for line in text.splitlines() if "/mnt/weft.db" in line]
        check("full: status names the disk", code == 3 and told, f"code {code}, {told[:1]}")
        check("full: pods go on", ping("p1", pod_address("p2")) == 100)
        lab("kill", "h1")
        lab("start", "h1")
        wait_for("full: weaver starts, and pods reach other hosts", 20,
                 lambda: pods_talk("p1", "p2"))
        check("full: new pods are refused as before", "No space left" in refusal("p4"))
        http = state().host("h1").http
        exposed = lab("weave", "h1", "expose", "--no-forward").strip()
        check("full: repeating what is stored succeeds", exposed.startswith("10."), exposed)
        for method, path in (("POST", "/connect?peer=10.99.0.2:6783"), ("PUT", "/dns"),
                             ("POST", "/expose/10.77.0.1/24"),
                             ("PUT", "/name/c/10.77.0.2?fqdn=db")):
            code, text = http(method, path)
            check(f"full: {method} {path} fails", code == 507 and "No space left" in text,
                  f"{code} {text}")
        lab("exec", "h1", "rm", "/mnt/filler")
        wait_for("room: all is written by itself", 10, lambda: status()[0] == 0)
        lab("kill", "h1")
        lab("start", "h1")
        check("room: a new pod gets an address", refusal("p5") == "")
        check("room: that no other has", pod_address("p5") not in
              (pod_address("p1"), pod_address("p2")) and ping("p5", pod_address("p1")) == 100)


main(full_disk)
