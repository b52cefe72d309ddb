# SPDX-License-Identifier: Apache-2.0
"""Observes the daemons, and waits for goals. A status request costs a daemon CPU time, so this asks
one host at a time."""
import contextlib
import dataclasses
import http.client
import re
import subprocess
import time
from collections.abc import Callable, Sequence

from netlab.host import Host

from . import machine
from .hosts import SEEDS, Hosts

# The mesh counts as settled once its number of links has not changed for this long.
STEADY_SECONDS = 2


class Missed(Exception):
    """A goal was not reached, so the run cannot go on."""


@dataclasses.dataclass(frozen=True)
class View:
    """What one host's `weave status` says."""
    peers: int = 0
    links: int = 0       # its own established ones
    mesh_links: int = 0  # established link ends of all hosts


class Mesh:
    def __init__(self, hosts: Hosts, patience: float, window: float) -> None:
        """`patience`: seconds for each goal. `window`: seconds over which rates are measured."""
        self.hosts = hosts
        self.patience = patience
        self.window = window
        self.members = list(hosts.first)
        self.addresses: dict[str, str] = {}  # of containers, by host name
        # Neither a seed, nor a host that a phase stops.
        self.witness = hosts.first[SEEDS]

    def sleep(self, seconds: float) -> None:
        end = time.monotonic() + seconds
        while True:
            if machine.free_mb() < machine.FREE_MB_MIN:
                raise Missed(f"less than {machine.FREE_MB_MIN} MB of memory are free")
            left = end - time.monotonic()
            if left <= 0:
                return
            time.sleep(min(left, 0.5))

    def wait(self, goal: str, condition: Callable[[], bool], since: float) -> float:
        """Returns the seconds from `since` until the condition held."""
        while not condition():
            if time.monotonic() - since > self.patience:
                raise Missed(f"not within {self.patience:g} s: {goal}")
            self.sleep(0.1 + len(self.members) / 1000)
        return time.monotonic() - since

    def wait_healthy(self, hosts: Sequence[Host], since: float) -> float:
        """Returns the seconds until the last host became healthy. A host can relapse, so this ends
        only after a round in which none had to be waited for."""
        seconds = None
        while True:
            waited = [self._wait_for_host(host, since) for host in hosts]
            if seconds is not None and not any(waited):
                return seconds
            seconds = time.monotonic() - since

    def _wait_for_host(self, host: Host, since: float) -> bool:
        if not self._problem(host):
            return False
        try:
            self.wait(f"{host.name} is healthy", lambda: not self._problem(host), since)
        except Missed as missed:
            raise Missed(f"{missed} ({self._problem(host)})") from None
        return True

    def _problem(self, host: Host) -> str:
        """Empty if the host knows all members, has a link, and passes `weave status --check`."""
        if not host.running():
            raise Missed(f"weaver has exited on {host.name}:\n{host.log_tail()}")
        seen = view(host)
        if seen.peers != len(self.members) or not seen.links:
            return f"it sees {seen.peers} of {len(self.members)} hosts, over {seen.links} links"
        try:
            done = subprocess.run(host.command(f"{self.hosts.bin}/weave", "status", "--check"),
                                  capture_output=True, text=True, timeout=30)
        except subprocess.TimeoutExpired:
            return "weave status --check does not finish"
        return f"exit status {done.returncode}: {done.stderr.strip()}" if done.returncode else ""

    def settle(self) -> None:
        def steady() -> bool:
            before = view(self.witness)
            self.sleep(min(STEADY_SECONDS, self.window))
            return before.peers == len(self.members) and view(self.witness) == before
        self.wait("the number of links stops changing", steady, time.monotonic())

    def sample(self, count: int) -> list[Host]:
        return self.members[::max(1, len(self.members) // count)][:count]

    def excess_bytes(self, action: Callable[[], object]) -> float:
        """What the mesh sends during an action, less what it would have sent if idle."""
        def measure(work: Callable[[], object]) -> tuple[float, int]:
            start, before = time.monotonic(), self.hosts.sent()[0]
            work()
            return time.monotonic() - start, self.hosts.sent()[0] - before
        idle_seconds, idle_bytes = measure(lambda: self.sleep(self.window))
        seconds, size = measure(action)
        return size - idle_bytes * seconds / idle_seconds


def request(host: Host, target: str, method: str = "GET") -> str | None:
    """Returns the response's body, or None if the request fails."""
    with contextlib.suppress(OSError, http.client.HTTPException):
        status, body = host.http(method, target, 10)
        if status < 300:
            return str(body)
    return None


def view(host: Host) -> View:
    text = request(host, "/status") or ""

    def number(pattern: str) -> int:
        found = re.search(pattern, text, re.MULTILINE)
        return int(found[1]) if found else 0
    return View(peers=number(r"^ *Peers: (\d+)"),
                links=number(r"^ *Connections:.*?(\d+) established"),
                mesh_links=number(r"^ *Peers:.*?(\d+) established"))


def neighbors(host: Host) -> set[str] | None:
    """The names of the hosts to which it has an established link; None if it does not answer."""
    text = request(host, "/status/connections")
    return None if text is None else set(re.findall(r" established .*?\((h\d+)\)", text))


def metric(host: Host, name: str) -> float:
    found = re.search(rf"^{name} (\S+)$", request(host, "/metrics") or "", re.MULTILINE)
    return float(found[1]) if found else 0
