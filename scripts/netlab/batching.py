# SPDX-License-Identifier: Apache-2.0
"""Shows whether the packet threads of a weaver switch to SCHED_BATCH under load."""
import contextlib
import os
import socket
import time
from pathlib import Path

from . import netns

_DISCARD_PORT, _BURST = 9, 200


def packet_threads(weaver: int) -> list[int]:
    found = []
    for task in Path(f"/proc/{weaver}/task").iterdir():
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # a helper has ended
            if (task / "comm").read_text() == "swift\n":
                found.append(int(task.name))
    return found


def find_weaver(ns: str) -> int:
    for pid in netns.pids(ns):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            if packet_threads(pid):
                return pid
    raise netns.LabError(f"no weaver with packet threads runs in {ns}")


def policies(weaver: int) -> set[int]:
    return {os.sched_getscheduler(thread) for thread in packet_threads(weaver)}


def policies_under_load(weaver: int, ns: str, address: str, seconds: float) -> set[int]:
    """Sends bursts of small datagrams, until a thread's policy changes or the time is over."""
    before, end = policies(weaver), time.monotonic() + seconds
    with netns.inside(ns, lambda: socket.socket(type=socket.SOCK_DGRAM)) as sender:
        while (found := policies(weaver)) == before and time.monotonic() < end:
            for _ in range(_BURST):
                sender.sendto(b"x", (address, _DISCARD_PORT))
    return found
