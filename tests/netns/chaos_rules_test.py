#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Two minutes of scripts/chaos with access rules in force."""
import os

from harness import ROOT

SEED = "3"

os.execv(f"{ROOT}/scripts/chaos", ["chaos", "--seed", SEED, "--rules"])
