#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""scripts/chaos: three minutes of fixed seeds, the deployments of fixed bugs, the known failures,
and the breakages that the judge must catch."""
import glob
import os

from harness import ROOT

SEEDS = "1..6"

os.execv(f"{ROOT}/scripts/chaos", [
    "chaos", "--seeds", SEEDS, "--seconds", "90", "--known", "--breakages", "--reduce", "0",
    "--jobs", "6", "--replay", *sorted(glob.glob(f"{ROOT}/tests/chaos/*.deployment"))])
