# SPDX-License-Identifier: Apache-2.0
"""Five hosts as invitations set them up, all naming only the first, and the faults done to them."""
import contextlib
import glob
import os
import subprocess
import threading
import time

from netlab import netns, underlay
from netlab.lab import Lab

from . import access_rules, schedule, shim
from .containers import Containers
from .docker import DockerHost
from .routed_lan import ROUTE, RoutedLan
from .schedule import DOCKER_HOST, HOSTS, Fault

NAMES = 100  # enough for gossip messages that fill a TCP segment
BLACK_HOLE_MTU = 1400


class Mesh:
    def __init__(self, lab: Lab, docker: bool, rules: bool) -> None:
        self.lab = lab
        self.switch = f"{lab.settings.prefix}sw"
        self.active: list[Fault] = []
        self.wiped: set[int] = set()
        self.changed = time.monotonic()  # by the last fault or repair
        lab.prepare(len(HOSTS), "", "full", [])
        self.hosts = {host.number: host for host in lab.hosts()}
        # Single packets, so that a size limit on the switch is one on a wire.
        underlay.disturb(self.switch, {n: host.ns for n, host in self.hosts.items()})
        self._weavers = {n: shim.wrap(lab.settings.weaver_of(host.name), host)
                         for n, host in self.hosts.items()}
        for number in HOSTS:
            self._start(number)
        lab.wait_ready()
        for number in range(NAMES):
            self.hosts[2].http("PUT", f"/name/fixed{number}/192.0.2.{number + 1}"
                                      f"?fqdn=service-{number}.weave.local")
        self._names = {n: self.weave(n, "report", "-f", "/Router/Name").stdout.strip()
                       for n in HOSTS}
        self.rules, self.excuses = rules, access_rules.Excuses()
        if rules:
            self._sign("policy", "apply", "-", stdin=access_rules.TEXT)
        self.containers = Containers(self.hosts, lab.settings.bin, lab.settings.prefix)
        self.lan = RoutedLan(self.hosts, lab.settings.prefix)
        self._sign("route", "add", *ROUTE)
        self.docker = DockerHost(self.hosts[DOCKER_HOST], lab.settings.bin) if docker else None

    def _sign(self, *words: str, stdin: str = "") -> None:
        """If the command fails, the first look at the mesh's health does too."""
        settings = self.lab.settings
        subprocess.run(self.hosts[1].command(f"{settings.bin}/weave", *words,
                                             f"--admin-key={settings.folder}/admin.key"),
                       input=stdin, capture_output=True, text=True, check=False)

    def weave(self, number: int, *words: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(self.hosts[number].command(f"{self.lab.settings.bin}/weave", *words),
                              capture_output=True, text=True, errors="replace", timeout=60)

    def address(self, number: int) -> str:
        moved = number in schedule.having(self.active, ["new-address"])
        return underlay.address(number + 100 * moved)

    def apply(self, fault: Fault) -> None:
        if fault.kind in schedule.OF_DOCKER:
            return self._disturb_docker(fault.kind)
        if fault.kind == "reboot":
            self.apply(Fault("power-off", fault.hosts))
            time.sleep(1)
            return self.repair(Fault("power-off", fault.hosts))
        if fault.kind not in schedule.INSTANT:
            self.active.append(fault)
        self._filter()
        for number in fault.hosts:
            self._switch(fault.kind, number, True)
        self.changed = time.monotonic()

    def repair(self, fault: Fault) -> None:
        self.active.remove(fault)
        self._filter()
        for number in fault.hosts:
            self._switch(fault.kind, number, False)
        self.changed = time.monotonic()

    def _disturb_docker(self, kind: str) -> None:
        if not self.docker or DOCKER_HOST in schedule.having(self.active, schedule.NO_CONTAINER):
            return
        if kind == "docker-prune":
            self.docker.prune()
        else:
            self.docker.stop()
            self.docker.start()
        self.changed = time.monotonic()

    def _switch(self, kind: str, number: int, on: bool) -> None:
        host = self.hosts[number]
        if kind in schedule.NO_DAEMON:
            self._stop(kind, number) if on else self._resume(kind, number)
        elif kind in ("stalled-disk", "full-disk", "clock-jump"):
            shim.switch(host, kind, on)
            if on and kind != "clock-jump":
                threading.Thread(target=self._write_something, args=(number,), daemon=True).start()
        elif kind == "lost-uplink":
            netns.ip(host.ns, f"link set eth0 {'down' if on else 'up'}")
        elif kind == "new-address":
            netns.ip(host.ns, "addr flush dev eth0 scope global",
                     f"addr add {self.address(number)}/24 dev eth0")
        elif kind == "flushed-rules":
            netns.sh(*netns.command(host.ns, "nft", "flush", "ruleset"))
            self.excuses.on_flush(number)
        elif kind == "new-container":
            self.containers.stop(number)
            self.containers.start(number)

    def _write_something(self, number: int) -> None:
        with contextlib.suppress(OSError):
            self.hosts[number].http("POST", f"/ip/probe-{time.time_ns()}")

    def _start(self, number: int, peers: list[int] | None = None) -> None:
        host = self.hosts[number]
        host.start(self._weavers[number], ["--dns"], [1][number == 1:] if peers is None else peers,
                   self.lab.state["password_file"], len(HOSTS))
        self.lab.save()

    def _stop(self, kind: str, number: int) -> None:
        host = self.hosts[number]
        host.kill()
        if kind not in schedule.NO_CONTAINER:
            return
        self.containers.stop(number)
        if self.docker and number == DOCKER_HOST:
            self.docker.stop()
        netns.sh("ip", "-n", host.ns, "link", "del", "weave", check=False)
        netns.sh(*netns.command(host.ns, "nft", "flush", "ruleset"))
        for path in glob.glob(f"{host.folder}/weft.db*") if kind == "wiped-disk" else ():
            os.remove(path)
            self.wiped.add(number)
            self.excuses.on_wipe(number)

    def _resume(self, kind: str, number: int) -> None:
        if kind != "wiped-disk":
            self._start(number)
        else:
            helper = 2 if number == 1 else 1
            self._start(number, [helper])
            threading.Thread(target=self._remove_peer, args=(helper, self._names[number]),
                             daemon=True).start()
        self.containers.start(number)
        if self.docker and number == DOCKER_HOST and kind in schedule.NO_CONTAINER:
            self.docker.start()

    def _remove_peer(self, number: int, name: str) -> None:
        """As an operator does it: once the rest of the mesh is together, so that no two parts
        disagree about what the peer owned."""
        for _ in range(30):
            time.sleep(1)
            together = self.weave(number, "status", "connections").stdout.count(" established ")
            if together == len(HOSTS) - 1 and self.weave(number, "rmpeer", name).returncode == 0:
                return

    def _filter(self) -> None:
        """Drops on the switch, where no host notices it."""
        rules = []
        for fault in self.active:
            first, last = (f'"h{fault.hosts[at]}"' for at in (0, -1))
            ends = [f'{end} "h{number}"' for number in fault.hosts
                    for end in ("iifname", "oifname")]
            if fault.kind in ("dead-uplink", *schedule.NO_CONTAINER):
                rules += ends
            elif fault.kind == "no-udp":
                rules += [f"{end} meta l4proto udp" for end in ends]
            elif fault.kind == "black-hole":
                rules += [f"{end} meta length > {BLACK_HOLE_MTU}" for end in ends]
            if fault.kind in schedule.OF_A_PAIR:
                rules.append(f"iifname {first} oifname {last} meta l4proto udp")
            if fault.kind == "udp-both-ways":
                rules.append(f"iifname {last} oifname {first} meta l4proto udp")
        netns.sh(*netns.command(self.switch, "nft", "-f", "-"), stdin="\n".join((
            "table bridge chaos", "delete table bridge chaos", "table bridge chaos {",
            "chain crossing {", "type filter hook forward priority 1",
            *(f"{rule} drop" for rule in rules), "}", "}", "")))
