#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The scheduling policy of the packet threads follows the load, unless the operator has set one."""
import os

from harness import PREFIX, check, main, pod_address, running, state, status, wait_for
from netlab import batching


def follows_the_load():
    with running("--hosts", "2", "--password", "x"):
        wait_for("the link uses swift", 15, lambda: " swift " in status("h1", "connections"))
        weaver = state().host("h1").record["weaver"]

        def under_load(seconds):
            return batching.policies_under_load(weaver, f"{PREFIX}p1", pod_address("p2"), seconds)

        check("an idle thread runs at once", batching.policies(weaver) == {os.SCHED_OTHER})
        check("a thread batches many small frames", os.SCHED_BATCH in under_load(20))
        wait_for("it stops batching when they end", 5,
                 lambda: batching.policies(weaver) == {os.SCHED_OTHER})

        for thread in batching.packet_threads(weaver):
            os.sched_setscheduler(thread, os.SCHED_IDLE, os.sched_param(0))
        check("the operator's policy stays", under_load(1) == {os.SCHED_IDLE})


main(follows_the_load)
