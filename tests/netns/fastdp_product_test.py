#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What is tested of encrypted meshes holds for plain ones by the kernel path, too: the programs for
pods, relays and spoofing once more, without a password, and with the kernel path."""
import os
import re
import subprocess
import sys

import released  # noqa: F401  (so that the runner provides the release, which relay_test.py needs)
from harness import ROOT, check, main

PROGRAMS = ("spoof", "relay", "pods")
# Does not hold of plain links.
OF_ENCRYPTION = re.compile(r"canary: is not on the underlay|encrypted connections")
SECONDS_MAX = 840


def again(name):
    done = subprocess.run([sys.executable, f"{ROOT}/tests/netns/{name}_test.py"], text=True,
                          env=dict(os.environ, WEFT_TEST_PLAIN="1"), stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, timeout=SECONDS_MAX, check=False)
    said = re.findall(r"^(PASS|FAIL): (.*)$", done.stdout, re.MULTILINE)
    wanted = [(mark, text) for mark, text in said if not OF_ENCRYPTION.search(text)]
    failed = [text for mark, text in wanted if mark == "FAIL"]
    if done.returncode != 0 and not any(mark == "FAIL" for mark, _ in said):
        failed.append(f"exit status {done.returncode}")
    print(*re.findall(r"^SKIP: .*\n", done.stdout, re.MULTILINE), sep="", end="")
    check(f"{name}: all {len(wanted)} statements hold", wanted and not failed, "; ".join(failed))
    if failed or not wanted:
        print(done.stdout.replace("\nPASS: ", "\n  ").replace("\nFAIL: ", "\n  not: "))


def product():
    for name in PROGRAMS:
        again(name)


main(product)
