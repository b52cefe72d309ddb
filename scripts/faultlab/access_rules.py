# SPDX-License-Identifier: Apache-2.0
"""The access rules of a chaos run, and when a host may fail to enforce them."""
import contextlib
import json
import math
import time

from netlab import lan
from netlab.host import Host

from . import containers, docker, routed_lan

TEXT = f"""\
{containers.ALIAS} -> {containers.ALIAS} udp/{containers.PORT}
* -> {lan.prefix(routed_lan.NUMBER)},{docker.NAME} icmp
"""
FLUSH_SECONDS = 1


class Excuses:
    def __init__(self) -> None:
        self._until: dict[int, float] = {}

    def on_flush(self, number: int) -> None:
        self._until[number] = max(self._until.get(number, 0), time.monotonic() + FLUSH_SECONDS)

    def on_wipe(self, number: int) -> None:
        self._until[number] = math.inf

    def look(self, host: Host) -> None:
        """Ends a wiped host's excuse once it has the rules."""
        with contextlib.suppress(OSError, ValueError):  # it is starting
            if self._until.get(host.number) == math.inf and host.running() and "AccessRules" in (
                    json.loads(host.http("GET", "/report", 2)[1])):
                self._until[host.number] = time.monotonic()

    def covers(self, number: int, at: float) -> bool:
        return at <= self._until.get(number, 0)
