# SPDX-License-Identifier: Apache-2.0
"""What administrators do to a mesh, with the commands that the documentation gives."""
import contextlib
import re
import shutil
import subprocess
import time

from . import network
from .containers import DEFAULT_SUBNET
from .deployment import TAG, Line
from .guests import Guests
from .judge import Judge
from .machine import ADMIN_KEY, CommandFailed, Machine
from .mesh import Mesh
from .world import Host, World

PASSWORD_FILE = "/var/lib/password"
RANGE6 = "fd10:32::/64"
EXTRA_PORT = 443
FIXED_NAMES = 100  # enough for gossip messages that fill a TCP segment
GONE_SECONDS = 60  # until all have noticed that a host is off


class Admin:
    def __init__(self, mesh: Mesh, judge: Judge) -> None:
        self._mesh, self._judge = mesh, judge
        self._guests = Guests(mesh, judge, self._configure)

    def perform(self, one: Line, world: World) -> None:
        """`world` is the one after the line."""
        getattr(self, f"_{one.kind.replace('-', '_')}")(one, world)

    def check_public_addresses(self, world: World) -> None:
        if world.public_addresses and not world.is_partial_mesh():
            self._guests.join_from_outside(world)

    def _signer(self, name: str = "h1") -> Machine:
        machine = self._mesh.machines[name]
        if name != "h1":
            shutil.copy(f"{self._mesh.machines['h1'].disk}/admin.key", machine.disk)
        return machine

    def _init(self, _: Line, world: World) -> None:
        first = self._configure(world, world.hosts["h1"])
        first.sign("init")
        self._finish_installation(world, world.hosts["h1"])
        for number in range(1, FIXED_NAMES + 1):
            first.host.http("PUT", f"/name/fixed{number}/192.0.2.{number}"
                                   f"?fqdn=service-{number}.weave.local")

    def _configure(self, world: World, host: Host) -> Machine:
        """An invitation brings the mesh's settings; a password does not."""
        machine = self._mesh.machines[host.name]
        machine.configure(f'ipalloc-range = "{network.CONTAINER_RANGE}"',
                          'http-addr = "127.0.0.1:6784"', 'db-prefix = "/var/lib/weave/weave"',
                          'resolv-conf = "/var/lib/resolv.conf"')
        if host.name == "h1" or world.password_file:
            machine.configure(f'ipalloc-default-subnet = "{DEFAULT_SUBNET}"',
                              *[f'ipalloc-range6 = "{RANGE6}"'] * world.ipv6)
        if host.kind == "public" and any(one.kind == "proxy" for one in world.hosts.values()):
            machine.configure(f"extra-port = {EXTRA_PORT}")
        if host.name == "h2":  # so that key renewals coincide with faults
            machine.configure("rekey-interval = 30")
        machine.configure(f"workers = {1 + host.number % 3}")  # real hosts differ in their cores
        if host.sleeve:
            machine.configure('overlays = "sleeve,tcp"')
        if world.trusted:
            machine.configure(f'trusted-subnets = "{network.public_subnet(world)}"')
        if world.conn_limit:
            machine.configure(f"conn-limit = {world.conn_limit}")
        return machine

    def _join(self, one: Line, world: World) -> None:
        host = world.hosts[one.words[0]]
        self._enroll(world, host, *["--reusable"] * (host.tagged or host.ephemeral),
                     *["--tag", TAG] * host.tagged, *["--ephemeral"] * host.ephemeral)
        self._finish_installation(world, host)

    def _visitor(self, one: Line, world: World) -> None:
        self._guests.visit(one, world)

    def _cancel(self, one: Line, world: World) -> None:
        self._guests.cancel(one, world)

    def _replace(self, one: Line, world: World) -> None:
        host = world.hosts[one.words[0]]
        self._lose(world, host)
        options = (self._revoke_for_replacement(host) if "revoked" in one.words
                   else ["--replace", self._mesh.machines[host.name].peer_name])
        self._mesh.power_on(world, host)
        self._enroll(world, host, *options)
        self._finish_installation(world, host)
        if host.tagged and "revoked" in one.words:
            self._check_tag(host)

    def _check_tag(self, host: Host) -> None:
        """Probes notice a lost tag only if a rule depends on it."""
        listed = self._mesh.machines[host.name].weave("tag")
        if not any(TAG.removeprefix("tag:") in row and re.search(rf"\b{host.name}\b", row)
                   for row in listed.splitlines()):
            self._judge.violate("command", f"tags of {host.name}", f"weave tag prints {listed!r}",
                                [host.name], ["missing:tag"])

    def _revoke_for_replacement(self, host: Host) -> list[str]:
        """Returns the options of the `weave invite` command that revoke advises."""
        said = self._signer().checked("weave", "revoke", self._mesh.machines[host.name].peer_name,
                                      ADMIN_KEY, accepted=(0, 3)).stderr
        advice = re.search(r"run: weave invite (--replace .*)", said)
        if not advice:
            raise CommandFailed(f"`weave revoke` advised no replacement: {said.strip()}")
        return advice[1].split()

    def _tag(self, one: Line, _: World) -> None:
        self._signer().sign("tag", "add", one.words[0], TAG)

    def _untag(self, one: Line, _: World) -> None:
        self._signer().sign("tag", "remove", one.words[0], TAG)

    def _crowd(self, _: Line, world: World) -> None:
        network.check_neighbor_table(len(world.hosts) + world.crowd_size)
        for host in world.hosts_of_the_crowd():
            self._mesh.add_idle_machine(world, host)
            self._enroll(world, host)
            self._mesh.machines[host.name].learn_peer_name()

    def _enroll(self, world: World, host: Host, *stored: str) -> None:
        """`stored`: the options of a stored invitation."""
        machine = self._configure(world, host)
        address = network.uplink_address(world, world.hosts[host.hub])
        proxy = ""
        if host.kind == "proxy":
            address += f":{EXTRA_PORT}"
            proxy = f"http://{network.site_address(host, 1)}:{network.PROXY_PORT}"
        if stored:
            machine.must("weave", "join", *["--http-proxy", proxy] * bool(proxy), "-",
                         stdin=self._signer().sign("invite", "--address", address, *stored))
        elif world.password_file:
            machine.must("sh", "-c", f"umask 077; cat > {PASSWORD_FILE}",
                         stdin=self._signer().sign("secret", "show") + "\n")
            machine.configure(f'password-file = "{PASSWORD_FILE}"', f'peers = ["{address}"]',
                              *[f'http-proxy = "{proxy}"'] * bool(proxy))
            machine.weave("launch")
        else:
            with self._signer(host.hub).start("weave", "invite", "--address", address,
                                              ADMIN_KEY) as invite:
                self._accept(invite, machine, ["--http-proxy", proxy] * bool(proxy))

    @staticmethod
    def _accept(invite: "subprocess.Popen[str]", guest: Machine, options: list[str]) -> None:
        assert invite.stdout and invite.stderr
        try:
            command = invite.stdout.readline().split()
            if not command:
                raise CommandFailed(f"`weave invite` failed: {invite.stderr.read().strip()}")
            guest.weave("join", *options, command[-1])
            with contextlib.suppress(subprocess.TimeoutExpired):
                invite.wait(10)
        finally:
            invite.kill()

    def _finish_installation(self, world: World, host: Host) -> None:
        machine = self._mesh.machines[host.name]
        machine.weave("setup")
        machine.learn_peer_name()
        if docker := self._mesh.dockers.get(host.name):
            docker.boot()
            docker.set_up()
        self._mesh.expose(host, machine.expose().split()[0])
        self._mesh.start_containers(world, host.name)

    def _join_policy(self, one: Line, _: World) -> None:
        self._signer().sign("secret", "join-policy", one.words[0])

    def _password(self, _: Line, world: World) -> None:
        self._signer().sign("secret", "change")
        if world.is_whole():
            self._signer().sign("secret", "finish")

    def _revoke(self, one: Line, world: World) -> None:
        self._signer().sign("revoke", one.words[0], *(f"--{flag}" for flag in one.words[1:]))

    def _reinstall(self, one: Line, world: World) -> None:
        """As remove-host.md has it."""
        host = world.hosts[one.words[0]]
        self._lose(world, host)
        self._mesh.machines["h1"].weave("rmpeer", self._mesh.machines[host.name].peer_name)
        self._mesh.power_on(world, host)
        self._join(one, world)

    def _lose(self, world: World, host: Host) -> None:
        mesh = self._mesh
        mesh.power_off(world, host)
        del mesh.known[host.name]
        mesh.saved_tables.pop(host.name, None)
        mesh.update_probes(world)
        mesh.machines[host.name].wipe()
        end = time.monotonic() + GONE_SECONDS
        first, old_name = mesh.machines["h1"], mesh.machines[host.name].peer_name
        while time.monotonic() < end and old_name in first.weave("status", "peers"):
            time.sleep(1)

    def _route(self, one: Line, _: World) -> None:
        self._signer(one.value("by", "h1")).sign(
            "route", "add", one.words[0], "via", ",".join(one.hosts),
            *["--no-masquerade"] * ("no-masquerade" in one.words))

    def _unroute(self, one: Line, _: World) -> None:
        self._signer(one.value("by", "h1")).sign("route", "remove", one.words[0])

    def _exit(self, one: Line, _: World) -> None:
        self._signer().sign("route", "add", "default", "via", one.hosts[0], "--for",
                            ",".join(one.hosts[1:]))

    def _unexit(self, *_: object) -> None:
        self._signer().sign("route", "remove", "default")

    def _rules(self, one: Line, _: World) -> None:
        self._signer(one.value("by", "h1")).sign(
            "policy", "apply", *["--audit"] * (one.words[0] == "audit"), "-",
            stdin="".join(f"{rule}\n" for rule in one.rules))

    def _unrules(self, one: Line, _: World) -> None:
        self._signer(one.value("by", "h1")).sign("policy", "remove")
