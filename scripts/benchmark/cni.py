# SPDX-License-Identifier: Apache-2.0
"""The latency of the CNI plugin, including the start of its process in the host's namespaces."""
import statistics
import time

from netlab import netns, pod

from . import variants

CYCLES = 100


def measure() -> dict[str, float]:
    took: dict[str, list[float]] = {"ADD": [], "DEL": []}
    with variants.running_lab(1, "bench", pods=False) as lab:
        lab.launch_all()
        lab.wait_ready()
        host, ns = lab.host("h1"), f"{lab.settings.prefix}p1"
        netns.add(ns)
        for number in range(CYCLES):
            for verb, times in took.items():
                start = time.monotonic()
                pod.call(host, lab.settings.bin, verb, pod.container_id(f"c{number}"), ns)
                times.append(time.monotonic() - start)
    return {f"{verb.lower()}_ms": statistics.median(times) * 1000 for verb, times in took.items()}
