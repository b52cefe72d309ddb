#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A host's state on a machine with another UUID: a clone yields, and a host that moved does not."""
import glob
import os
import re
import shutil

from harness import check, lab, main, pods_talk, running, state, status, wait_for, weave

FIRST, SECOND = "0b6f3c52-7d1e-4a90-8c44-5e2a9d10f7b1", "c81d44e0-2f6a-4b35-9e07-a3b5c6d7e8f9"


def copy_h2_to_h3():
    """Leaves both stopped."""
    original, clone = state().host("h2"), state().host("h3")
    original.set_machine_uuid(FIRST)
    clone.set_machine_uuid(SECOND.upper())
    lab("stop", "h2")
    lab("start", "h2")
    wait_for("the original is back", 30, lambda: pods_talk("p1", "p2"))
    lab("pod", "del", "p3")
    check("the third host gives its addresses away", clone.http("DELETE", "/peer")[0] == 204)
    lab("stop", "h3")
    for path in glob.glob(f"{clone.folder}/weft.db*"):
        os.remove(path)
    lab("weave", "h1", "forget", "10.99.0.3")
    lab("weave", "h2", "forget", "10.99.0.3")
    lab("stop", "h2")
    for path in glob.glob(f"{original.folder}/weft.db*"):
        shutil.copy(path, f"{clone.folder}/{os.path.basename(path)}")


def is_linked(nickname):
    return re.search(rf"established.*\({nickname}\)", status("h1", "connections"))


def allocates(host):
    return state().host(host).http("POST", "/ip/probe")[0] == 200


def a_clone_yields_to_its_original():
    with running("--hosts", "3", "--password", "x"):
        copy_h2_to_h3()
        lab("start", "h3")
        wait_for("while the original is down, the copy counts as a host that has moved", 30,
                 lambda: is_linked("h3"))
        lab("start", "h2")
        lab("weave", "h2", "forget", "10.99.0.3")
        wait_for("the original gets its place back", 30, lambda: pods_talk("p1", "p2"))
        for host in ("h1", "h2"):
            wait_for(f"{host} is healthy", 40,
                     lambda host=host: weave(host, "status", "--check").returncode == 0)
        told = weave("h3", "status", "--check")
        check("the clone's check fails, and gives both remedies", told.returncode == 3 and all(
            words in told.stdout for words in ("weave reset --copy", f'confirm-move = "{SECOND}"')),
            told.stdout)
        check("it advises removing no other host", "rmpeer" not in told.stdout, told.stdout)
        check("only the original allocates", allocates("h2") and not allocates("h3"))
        check("a plain reset does not give the original's addresses away",
              weave("h3", "reset").returncode == 1)

        lab("stop", "h2")
        lab("stop", "h3")
        lab("start", "h3", fails=True)
        check("the clone stays out after a restart, although the original is down",
              "is a clone" in status("h3") and not is_linked("h3") and not allocates("h3"))
        lab("stop", "h3")
        lab("start", "h3", "--", f"--confirm-move={SECOND}")
        wait_for("it takes over when the move is confirmed", 30,
                 lambda: is_linked("h3") and allocates("h3"))


def a_clone_behind_the_same_nat_yields():
    with running("--hosts", "3", "--password", "x", "--nat", "open,same,same"):
        copy_h2_to_h3()
        lab("start", "h2", "--", "--no-discovery")
        wait_for("the original is connected", 30, lambda: is_linked("h2"))
        lab("start", "h3", "--", "--no-discovery")
        wait_for("the clone yields", 30, lambda: "is a clone" in status("h3"))
        wait_for("the original's container is reachable", 30, lambda: pods_talk("p1", "p2"))


main(a_clone_yields_to_its_original, a_clone_behind_the_same_nat_yields)
