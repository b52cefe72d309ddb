# SPDX-License-Identifier: Apache-2.0
"""Judges the mesh from outside: by the containers' traffic, and by what `weave` prints."""
import contextlib
import itertools
import re
import subprocess
import time

from . import docker, routed_lan, schedule
from .mesh import Mesh
from .schedule import HOSTS

HEAL_SECONDS = 12
DETECT_SECONDS = 5  # for the status to show a new fault
HEALTHY_SECONDS = 30
NAME_SECONDS = 30
ROUTE_SECONDS = 20  # the mesh heals, and then a gateway is chosen
STATUS_SECONDS = 3  # between two looks at a host's status

RULES = {
    "heal": f"containers with a working path talk again within {HEAL_SECONDS} s",
    "truth": f"after {HEAL_SECONDS} s without traffic, status --check fails and names the cause",
    "healthy": f"every host is healthy {HEALTHY_SECONDS} s after the last repair",
    "routes": f"hosts with a path to a gateway reach its LAN again within {ROUTE_SECONDS} s",
    "access": "no forbidden packet arrives, except within 1 s of a flush or on a wiped host",
    "addresses": "no address is on two live containers",
    "names": f"a dead container's name is gone within {NAME_SECONDS} s",
    "plaintext": "no plaintext is on the wire",
    "crash": "no daemon crashes",
}


class Judge:
    def __init__(self, mesh: Mesh) -> None:
        self._mesh = mesh
        self._start = time.monotonic()
        self._status: dict[int, tuple[float, str]] = {}
        self._names_seen = 0.0
        self.violations: dict[str, dict[str, str]] = {
            rule: {} for rule in RULES if mesh.rules or rule != "access"}
        self.slowest = 0.0  # seconds from a fault or repair until a pair with a path talked

    def violate(self, rule: str, subject: str, text: str) -> None:
        """Only the first time for each subject."""
        self.violations[rule].setdefault(
            subject, f"at {time.monotonic() - self._start:.0f} s, {subject}: {text}")

    def look(self) -> None:
        mesh = self._mesh
        live = dict(mesh.containers.live)
        running = {*HOSTS} - schedule.having(mesh.active, schedule.NO_DAEMON)
        for number in running:
            if not mesh.hosts[number].running():
                self.violate("crash", f"h{number}", mesh.hosts[number].log_tail(3))
        for a, b in itertools.combinations(sorted(live), 2):
            if live[a].address == live[b].address:
                self.violate("addresses", f"h{a} and h{b}", live[a].address)
            self._look_at_pair(a, b, max(live[a].since, live[b].since))
        self._look_at_lan()
        self._look_at_intrusions()
        if mesh.docker and mesh.docker.address in (one.address for one in live.values()):
            self.violate("addresses", "Docker's container", mesh.docker.address)
        if time.monotonic() > self._names_seen + STATUS_SECONDS:
            self._names_seen = time.monotonic()
            for number in running:
                self._look_at_names(number)

    def all_talk(self) -> bool:
        answered = self._mesh.containers.answered
        if time.monotonic() - min(self._mesh.lan.answered.values()) > STATUS_SECONDS:
            return False
        return self._docker_is_reached() and len(self._mesh.containers.live) == len(HOSTS) and all(
            time.monotonic() - answered.get((source, target), 0) < 1
            for source, target in itertools.permutations(HOSTS, 2))

    def _docker_is_reached(self) -> bool:
        """By its name, from another host."""
        mesh = self._mesh
        if not mesh.docker:
            return True
        address = mesh.docker.address
        ping = mesh.hosts[1].command("ping", "-c1", "-W1", address)
        return (bool(address) and mesh.weave(1, "dns-lookup", docker.NAME).stdout.strip() == address
                and subprocess.run(ping, capture_output=True, check=False).returncode == 0)

    def problems(self, number: int) -> str:
        """What a failing `weave status --check` prints; empty if it succeeds."""
        at, text = self._status.get(number, (0.0, ""))
        # A success is not reused: it may be what is held against the host.
        if not text or at < max(self._mesh.changed, time.monotonic() - STATUS_SECONDS):
            done = self._mesh.weave(number, "status", "--check")
            text = (done.stderr or done.stdout or "failed") if done.returncode else ""
            self._status[number] = (time.monotonic(), text)
        return text

    def _silence(self, a: int, b: int, since: float) -> float:
        answered = self._mesh.containers.answered
        return time.monotonic() - max(since, min(answered.get((a, b), 0), answered.get((b, a), 0)))

    def _look_at_pair(self, a: int, b: int, since: float) -> None:
        mesh, pair = self._mesh, f"h{a} and h{b}"
        silence = self._silence(a, b, since)
        if schedule.has_path(mesh.active, a, b):
            late = min(silence, time.monotonic() - mesh.changed)
            self.slowest = max(self.slowest, late)
            if late > HEAL_SECONDS:
                self.violate("heal", pair, "they have a path, and no traffic passes")
        if silence <= HEAL_SECONDS:
            return
        unchanged = time.monotonic() - mesh.changed
        # A repair may have ended one outage just before a new fault began the next.
        if unchanged > (HEAL_SECONDS if schedule.has_path(mesh.active, a, b) else DETECT_SECONDS):
            if not self._names_cause(a, b) and not self._names_cause(b, a):
                self.violate("truth", pair, f"{self.problems(a)!r} and {self.problems(b)!r}")

    def _look_at_lan(self) -> None:
        mesh = self._mesh
        # A wiped host has a new name, which the route does not list.
        gateways = [number for number in routed_lan.GATEWAYS if number not in mesh.wiped]
        for number, answered in mesh.lan.answered.items():
            served = any(schedule.has_path(mesh.active, number, one) for one in gateways)
            if served and time.monotonic() - max(answered, mesh.changed) > ROUTE_SECONDS:
                self.violate("routes", f"h{number}", mesh.weave(number, "route").stdout.strip())

    def _look_at_intrusions(self) -> None:
        mesh = self._mesh
        for host in mesh.hosts.values():
            mesh.excuses.look(host)
        while mesh.containers.intrusions:
            number, at = mesh.containers.intrusions.popleft()
            if mesh.rules and not mesh.excuses.covers(number, at):
                self.violate("access", f"h{number}", "its container has received one")

    def _names_cause(self, number: int, other: int) -> bool:
        """The other host, or that this one's daemon does not answer."""
        text = self.problems(number)
        if not self._mesh.hosts[number].running():
            return bool(text)
        return bool(re.search(rf"\(h{other}\)|\b10\.99\.0\.(10)?{other}\b", text))

    def _look_at_names(self, number: int) -> None:
        overdue = [one.name for one in self._mesh.containers.dead
                   if one.died and time.monotonic() - one.died > NAME_SECONDS]
        with contextlib.suppress(OSError):  # it is starting
            listed = self._mesh.hosts[number].http("GET", "/status/dns", 2)[1] if overdue else ""
            for name in overdue:
                if re.search(rf"^{name}\s", listed, re.MULTILINE):
                    self.violate("names", name, f"h{number} still has it")
