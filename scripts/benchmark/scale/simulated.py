# SPDX-License-Identifier: Apache-2.0
"""The cost per host in a simulated mesh of whole peers (tests/sim/scale_main.cc)."""
import json
import os
import subprocess
from collections.abc import Iterator, Sequence

from .mesh import Missed
from .phases import Figure

TARGET = "tests/sim/weft-scale"
HOSTS = range(20, 2001)
PHASES = {"start": "cold start", "add": "every host's first address", "idle": "one idle second",
          "churn": "one container is replaced", "join": "one host joins",
          "restart": "a tenth of the hosts restart", "heal": "a partition heals"}
UNITS = {"s": "goal reached, s", "cpu_ms": "CPU ms", "kb": "kB sent",
         "busiest_kb": "kB sent by the busiest host", "messages": "messages",
         "signatures": "signature checks", "commits": "commits", "route_changes": "route changes"}
# Hundreds of peers in one process overflow glibc's default malloc caches, which a single peer would
# not. Larger caches keep that overhead out of the figures.
ENVIRONMENT = {"GLIBC_TUNABLES": "glibc.malloc.tcache_max=65536:glibc.malloc.tcache_count=4000"}


def measure(program: str, hosts: int, kind: str, seed: int,
            phases: Sequence[str]) -> Iterator[tuple[str, Figure]]:
    with subprocess.Popen([program, str(hosts), kind, str(seed), *phases], text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                          env=os.environ | ENVIRONMENT) as process:
        assert process.stdout and process.stderr
        try:
            for line in process.stdout:
                costs = json.loads(line)
                phase = costs.pop("phase")
                for key, value in costs.items():
                    if key != "s" or value:
                        label = f"{PHASES[phase]}: {UNITS[key]}"
                        yield phase, Figure(f"{phase}_{key}", label, value)
            if process.wait() != 0:
                raise Missed(process.stderr.read().strip() or f"exit status {process.returncode}")
        finally:
            process.kill()
