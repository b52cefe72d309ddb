#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Two minutes of scripts/chaos."""
import os

from harness import ROOT

SEED = "1"

os.execv(f"{ROOT}/scripts/chaos", ["chaos", "--seed", SEED, "--docker"])
