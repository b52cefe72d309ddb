# SPDX-License-Identifier: Apache-2.0
"""A LAN behind two gateways, which the other hosts keep pinging through a subnet route."""
import subprocess
import threading
import time
from collections.abc import Mapping

from netlab import lan, netns
from netlab.host import Host

from .schedule import HOSTS

NUMBER = 2
GATEWAYS = (2, 4)
CLIENTS = tuple(number for number in HOSTS if number not in GATEWAYS)
ROUTE = (lan.prefix(NUMBER), "via", ",".join(f"h{number}" for number in GATEWAYS))


class RoutedLan:
    def __init__(self, hosts: Mapping[int, Host], prefix: str) -> None:
        lan.build(prefix, NUMBER, {number: hosts[number].ns for number in GATEWAYS})
        self.answered = dict.fromkeys(CLIENTS, 0.0)
        self._closed = threading.Event()
        self._threads = [threading.Thread(target=self._ping, args=(hosts[number],), daemon=True)
                         for number in CLIENTS]
        for thread in self._threads:
            thread.start()

    def close(self) -> None:
        self._closed.set()
        for thread in self._threads:
            thread.join()

    def _ping(self, host: Host) -> None:
        ping = netns.command(host.ns, "ping", "-c1", "-W1", lan.machine(NUMBER))
        while not self._closed.wait(1):
            if subprocess.run(ping, capture_output=True, check=False).returncode == 0:
                self.answered[host.number] = time.monotonic()
