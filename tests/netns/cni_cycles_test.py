#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Many ADD and DEL in a row: no link, address, rule, file or descriptor is left over.
WEFT_CNI_CYCLES sets how many. `scripts/bench cni` measures how long they take."""
import os
import subprocess

from cni_traces import Traces, settle
from harness import FULL_SIZE, PREFIX, check, main, netns, pod, resident_mb, running, state

CYCLES = int(os.environ.get("WEFT_CNI_CYCLES", 1000 if FULL_SIZE else 100))
SANITIZED = bool(os.environ.get("WEFT_TEST_SANITIZED"))

# Runs in the host: as little as possible besides the plugin.
LOOP = r"""
export CNI_IFNAME=eth0
for n in $(seq "$1"); do
  CNI_CONTAINERID=$(printf 'cafe%060x' "$n")
  export CNI_CONTAINERID
  CNI_COMMAND=ADD "$2" <"$3" >"$3.out" || { cat "$3.out"; exit 1; }
  CNI_COMMAND=DEL "$2" <"$3" >"$3.out" || { cat "$3.out"; exit 1; }
done
"""


def in_a_row(host, bin_dir):
    ns = f"{PREFIX}p2000"
    netns.add(ns)
    config = f"{host.folder}/cycle.json"
    with open(config, "w") as file:
        file.write(pod.CONFIG)
    env = dict(os.environ, CNI_NETNS=netns.path(ns), CNI_PATH=bin_dir,
               WEAVE_HTTP_ADDR=host.record["http"], WEFT_CNI_STATE_DIR=f"{host.folder}/cni")
    before, memory = Traces(host), resident_mb(host.name)
    done = subprocess.run(host.command("bash", "-c", LOOP, "bash", str(CYCLES),
                                       f"{bin_dir}/weave-net", config),
                          env=env, capture_output=True, text=True)
    check(f"in a row: {CYCLES} times ADD and DEL succeed", done.returncode == 0,
          (done.stdout + done.stderr)[-300:] if done.returncode else "")
    settle(host, before, "in a row: no link, address, rule, file or descriptor is left")
    grown = resident_mb(host.name) - memory
    check("in a row: the daemon has not grown by more than 3 MB", grown < 3 or SANITIZED,
          f"{grown:.1f} MB")


def cycles():
    with running("--hosts", "1", "--password", "x"):
        host, bin_dir = state().host("h1"), state().settings.bin
        in_a_row(host, bin_dir)


main(cycles)
