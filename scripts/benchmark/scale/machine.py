# SPDX-License-Identifier: Apache-2.0
"""What a large lab needs from the machine: kernel limits that all namespaces share, and memory."""
import os
import platform
import re
from pathlib import Path

# The run stops before the kernel's OOM killer would choose a victim.
FREE_MB_MIN = 512


def description() -> dict[str, str]:
    model = re.search(r"^model name\s*: (.*)", Path("/proc/cpuinfo").read_text(), re.MULTILINE)
    return {"cpu": model[1] if model else "?", "cores": str(os.cpu_count()),
            "kernel": platform.release()}


def low_sysctls(hosts: int) -> list[str]:
    """Returns NAME=VALUE for each limit that is too low for this many hosts."""
    needed = {
        # Every host's packets wait in the same per-CPU queues.
        "net.core.netdev_max_backlog": 32 * hosts,
        # Only containers' entries count, since the hosts' own are permanent.
        "net.ipv4.neigh.default.gc_thresh3": 16 * hosts,
        "net.ipv6.neigh.default.gc_thresh3": 16 * hosts,
        "fs.inotify.max_user_instances": 2 * hosts,
    }
    files = {name: Path("/proc/sys", *name.split(".")) for name in needed}
    return [f"{name}={value}" for name, value in needed.items()
            if files[name].exists() and int(files[name].read_text()) < value]


def free_mb() -> float:
    found = re.search(r"MemAvailable:\s+(\d+)", Path("/proc/meminfo").read_text())
    return int(found[1]) / 1024 if found else 0
