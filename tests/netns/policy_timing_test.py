#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""How soon a network policy is enforced after a label changes, or after another program changes
our nftables tables. This test runs alone, because other tests' changes to namespaces and nftables
can delay every transaction on the machine for seconds."""
import time

from harness import check, main, wait_for
from policy_lab import Lab, reached
from policy_others_test import EDITS, TRY, load
from policy_test import POD_A, B, Stream, settles, web

TRIES = 3
FRIEND = [("x/a", "x/b", 80)]


def check_within(statement, bound, measure):
    """One of three measurements must be below the bound, in seconds."""
    took = [measure()]
    while min(took) >= bound and len(took) < TRIES:
        took.append(measure())
    check(statement, min(took) < bound, ", ".join(f"{one * 1000:.0f} ms" for one in took))


def last_answer(lab, change, watch):
    """Seconds from the end of a change to the last datagram from c that b answered."""
    stream = Stream(lab, "y/c", "x/b")
    time.sleep(0.2)
    change()
    start = time.monotonic()  # a command itself takes a while to start
    time.sleep(watch)
    return max([at - start for at in stream.end()], default=0)


def check_repaired(lab, what, rules):
    check_within(f"{what}: b is isolated again within a second", 1,
                 lambda: last_answer(lab, lambda: load(lab.npc["n1"], rules), 1.5))


def saved_ruleset(npc):
    return "flush ruleset\n" + npc.nft("list", "ruleset")


def test_deadlines():
    with Lab() as lab:
        settles(lab, "without policies c reaches b", TRY, set(TRY), 20)
        _check_foreign_changes(lab, lab.npc["n1"])
        _check_flush(lab, lab.npc["n1"])
        _check_label(lab)


def _check_foreign_changes(lab, npc):
    without_policy = saved_ruleset(npc)
    lab.put_pod("y/c", pod="a")
    lab.policy("p", web({"namespaceSelector": {}, **POD_A}))
    settles(lab, "c is allowed by a label", TRY + [("o", "x/b", 80)], set(TRY))
    with_label = saved_ruleset(npc)
    lab.put_pod("y/c", pod="c")
    settles(lab, "until it loses it", TRY + FRIEND, set(FRIEND))
    check_repaired(lab, "a ruleset from when c had the label is loaded", with_label)
    check_repaired(lab, "a ruleset from before the policy is loaded", without_policy)
    for what, command in EDITS:
        wait_for("a is allowed", 5, lambda: reached(lab, FRIEND))
        check_repaired(lab, what, command)


def _check_flush(lab, npc):
    lab.policy("p", {**B})
    wait_for("b is isolated", 5, lambda: not reached(lab, FRIEND))
    check_within("after `nft flush ruleset` it is isolated again within 100 ms", 0.1,
                 lambda: last_answer(lab, lambda: npc.nft("flush", "ruleset"), 1))


def _check_label(lab):
    lab.policy("p", {"podSelector": {"matchLabels": {"shut": "yes"}}})

    def measure():
        lab.put_pod("x/b", shut="no")
        wait_for("the pod is open", 5, lambda: reached(lab, TRY))
        stream = Stream(lab, "y/c", "x/b")
        time.sleep(0.3)
        start = time.monotonic()
        lab.put_pod("x/b", shut="yes")
        time.sleep(1)
        answers = stream.end()
        check("there were answers before", any(at < start for at in answers))
        return max([at - start for at in answers], default=0)
    check_within("a pod that gets a label is isolated within 250 ms", 0.25, measure)


if __name__ == "__main__":
    main(test_deadlines)
