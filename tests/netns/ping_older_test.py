#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""`weave ping --from` toward a host of a release, which cannot trace before 0.4.0."""
import os
import tempfile

import released
from diagnosis_lab import chain, locates, works
from harness import main, pod_address, pods_talk, require, running


def released_host():
    if not released.DIRECTORY:
        print("SKIP: WEFT_RELEASED is not set")
        return
    with tempfile.TemporaryDirectory() as directory:
        os.environ["WEFT_LAB_WEAVER_h2"] = released.program("weaver", directory)
        with running("--hosts", "2"):
            require("the pods talk", pods_talk("p1", "p2", tries=5))
            far = pod_address("p2")
            works("toward the release", far)
            locates("a rule on this host", far, "host@h1", "site guard",
                    chain("h1", "bridge", "forward", f"ip saddr {far} drop"))
            place, words = (("unknown@h2", "leaves h1 for h2.*older") if released.is_before(0, 4, 0)
                            else ("host@h2", "site guard"))
            locates("a rule on the older host", far, place, words,
                    chain("h2", "bridge", "forward", "meta l4proto icmp drop"))


main(released_host)
