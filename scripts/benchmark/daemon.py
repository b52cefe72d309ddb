# SPDX-License-Identifier: Apache-2.0
"""What is measured of the daemon alone: memory and CPU when idle, and the time to connect."""
import contextlib
import http.client
import os
import re
import time

from . import variants

HOSTS = 3


# How the quiet weavers are connected: a password, and flags.
IDLE = {"idle": ("bench", []), "idle-plain": (None, [variants.NO_KERNEL_PATH]),
        "idle-fastdp": (None, [])}


def idle(seconds, kind):
    """Memory and share of a core of each of three connected, quiet weavers."""
    password, flags = IDLE[kind]
    with variants.running_lab(HOSTS, password, pods=False, flags=flags) as lab:
        lab.launch_all()
        lab.wait_ready()
        time.sleep(2)
        pids = [host.record["weaver"] for host in lab.hosts()]
        before = [cpu_seconds(pid) for pid in pids]
        time.sleep(seconds)
        after = [cpu_seconds(pid) for pid in pids]
        return {"resident_mb": max(resident_mb(pid) for pid in pids),
                "core_percent": max((b - a) / seconds * 100 for a, b in zip(before, after))}


def connect():
    """Seconds from the last of three launches until every link of the mesh is established."""
    with variants.running_lab(HOSTS, "bench", pods=False) as lab:
        lab.launch_all()
        start = time.monotonic()
        waiting = lab.hosts()
        while waiting:
            waiting = [host for host in waiting if not _all_established(host)]
            if time.monotonic() > start + 30:
                raise TimeoutError("not connected within 30 s")
            time.sleep(0.005)
        return {"connect_s": time.monotonic() - start}


def _all_established(host):
    try:
        text = host.http("GET", "/status/connections")[1]
    except (OSError, http.client.HTTPException):
        return False
    return len(re.findall(r"\bestablished\b", text)) == HOSTS - 1


def resident_mb(pid, field="VmRSS"):
    """VmHWM is the most that it ever was."""
    with open(f"/proc/{pid}/status") as file:
        return int(re.search(rf"{field}:\s+(\d+)", file.read())[1]) / 1024


def cpu_seconds(pid):
    total = 0
    for task in os.listdir(f"/proc/{pid}/task"):
        # Helper threads are short-lived.
        with (contextlib.suppress(FileNotFoundError, ProcessLookupError),
              open(f"/proc/{pid}/task/{task}/schedstat") as file):
            total += int(file.read().split()[0])
    return total / 1e9
