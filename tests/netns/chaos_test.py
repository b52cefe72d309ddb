#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""scripts/chaos: three minutes of fixed seeds, the deployments of fixed bugs, the known failures,
and the breakages that the judge must catch."""
import glob
import os

from harness import ROOT

# Between them: each kind of site except no-udp, Docker, rules, routes and exit hosts.
SEEDS = "2,9,11,13,14,15"

os.execv(f"{ROOT}/scripts/chaos", [
    "chaos", "--seeds", SEEDS, "--seconds", "90", "--known", "--breakages", "--reduce", "0",
    "--jobs", "6", "--replay", *sorted(glob.glob(f"{ROOT}/tests/chaos/*.deployment"))])
