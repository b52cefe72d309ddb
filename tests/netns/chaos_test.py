#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""scripts/chaos: three minutes of fixed seeds, the deployments of fixed bugs, the known failures,
and the breakages that the judge must catch."""
import glob
import os

from harness import ROOT
from faultlab import deployment  # found by the path that harness has set
from netlab import release

# Between them: each kind of site except no-udp, Docker, rules, routes and exit hosts.
SEEDS = "2,9,11,13,14,15"


def can_run(path):
    with open(path, "rb") as file:
        lines = deployment.parse(deployment.decode(file.read(), path), path)
    if deployment.needs_release(lines) and not release.DIRECTORY:
        print(f"SKIP: {os.path.basename(path)} needs WEFT_RELEASED", flush=True)
        return False
    return True


os.execv(f"{ROOT}/scripts/chaos", [
    "chaos", "--seeds", SEEDS, "--seconds", "90", "--known", "--breakages", "--reduce", "0",
    "--jobs", "6", "--replay",
    *filter(can_run, sorted(glob.glob(f"{ROOT}/tests/chaos/*.deployment")))])
