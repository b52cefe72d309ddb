# SPDX-License-Identifier: Apache-2.0
"""A slow, distant link between one host and the switch."""
import contextlib
import os
import subprocess
import sys
import time
from collections.abc import Iterator

from . import netns

DELAY_LINE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "delay_line.py")
START_SECONDS = 10


@contextlib.contextmanager
def behind(switch: str, number: int, mbits: int, round_trip_ms: int) -> Iterator[None]:
    """The bottleneck's queue holds one round trip."""
    port = f"h{number}"
    netns.ip(switch, "link add near type veth peer name far", "link set near master br0 up",
             "link set far up")
    for device in ("near", "far"):
        netns.sh(*netns.command(switch, "tc", "qdisc", "add", "dev", device, "root", "tbf", "rate",
                                f"{mbits}mbit", "burst", "8kb", "latency", f"{round_trip_ms}ms"))
    line = netns.command(switch, sys.executable, DELAY_LINE, port, "far",
                         str(round_trip_ms / 2000), "0")
    with subprocess.Popen(line, stdin=subprocess.PIPE):
        end = time.monotonic() + START_SECONDS
        while netns.sh(*netns.command(switch, "cat", "/proc/net/packet")).count("\n") < 3:
            if time.monotonic() > end:
                raise netns.LabError("the delay line did not start")
            time.sleep(0.05)
        netns.ip(switch, f"link set {port} nomaster")
        yield
