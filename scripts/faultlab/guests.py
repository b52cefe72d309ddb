# SPDX-License-Identifier: Apache-2.0
"""Leases, cancelled invitations and newcomers: hosts that join with a token, and are gone when
their step ends. The model does not know them, so their step checks what the pages promise."""
import contextlib
import json
import shutil
import time
from collections.abc import Callable, Iterator

from netlab import netns

from . import network
from .containers import DEFAULT_SUBNET
from .deployment import Line
from .judge import Judge
from .machine import Machine
from .mesh import Mesh
from .timeline import HEAL_SECONDS
from .world import Host, World

LEASE_SECONDS = 20
LAPSE_SECONDS = LEASE_SECONDS // 2 + 2  # a host looks at its lease once a second
RETURN_SECONDS = 60  # a timeout of the old connection, and the back-off of dialing
NAMES = ("h9", "h10")
GUEST_TAG = "tag:guest"


class Guests:
    def __init__(self, mesh: Mesh, judge: Judge,
                 configure: Callable[[World, Host], Machine]) -> None:
        self._mesh, self._judge, self._configure = mesh, judge, configure

    def visit(self, one: Line, world: World) -> None:
        token = self._token(world, one.words[0], "--ephemeral", "--lease", f"{LEASE_SECONDS}s")
        with self._machine(world, NAMES[0]) as first:
            if "returns" in one.words:
                first.must("sh", "-c", "umask 077; cat > /var/lib/token", stdin=token)
                first.configure('join-file = "/var/lib/token"')
                first.weave("launch")
            else:
                first.must("weave", "join", "-", stdin=token)
            first.expose()
            if "returns" in one.words:
                self._check_return(one, world, first, lambda: None)
            if "partitioned" in one.words:
                with self._machine(world, NAMES[1]) as second:
                    second.must("weave", "join", "-", stdin=token)
                    second.expose()
                    with (self._container(first, 1) as (_, address),
                          self._container(second, 2) as (ns, _)):
                        self._check_lease(world, second, ns, address)
        self._mesh.network.filter(world)
        if "rmpeer" in one.words:
            self._remove_while_running(one, world)
        if "cloned" in one.words:
            self._clone(one, world)

    def join_from_outside(self, world: World) -> None:
        """Nobody can dial this host, as behind a NAT, and it has no stored addresses."""
        token = self._token(world, "h1", "--ephemeral")
        with self._machine(world, NAMES[0]) as guest:
            guest.must("nft", "table ip firewall { chain c { type filter hook input priority 0; "
                              "iifname eth0 tcp flags == syn drop; }; }")
            guest.must("weave", "join", "-", stdin=token)
            missing = {self._mesh.machines[name].peer_name: name for name in world.members()
                       if world.is_public(name)}
            begin = asked = time.monotonic()
            while missing and asked < begin + HEAL_SECONDS:
                time.sleep(0.5)
                asked = time.monotonic()
                for peer in guest.connections():
                    missing.pop(peer, None)
            for name in missing.values():
                self._judge.violate("public-address", name, "a new host has no connection to it:\n"
                                    + guest.weave("status", "connections"), waited=(begin, asked))

    def _remove_while_running(self, one: Line, world: World) -> None:
        admin, hub = self._mesh.machines["h1"], one.words[0]
        with self._machine(world, NAMES[1]) as guest:
            guest.configure(f'nickname = "removed{len(world.done)}"')
            guest.must("weave", "join", "-", stdin=self._token(world, hub))
            self._expect("a permanent guest takes a share", lambda: _is_owner(admin, guest))
            guest.expose()
            self._check_return(one, world, guest,
                               lambda: admin.run("weave", "rmpeer", guest.peer_name))
            guest.weave("reset")

    def _clone(self, one: Line, world: World) -> None:
        """The copy starts first, while nothing tells it from a host that has moved."""
        admin = self._mesh.machines["h1"]
        with (self._machine(world, NAMES[0]) as original,
              self._machine(world, NAMES[1]) as clone):
            original.must("weave", "join", "-", stdin=self._token(world, one.words[0]))
            original.expose()
            self._expect("a permanent guest takes a share", lambda: _is_owner(admin, original))
            original.weave("stop")
            netns.sh("cp", "-a", f"{original.disk}/.", clone.disk)
            clone.weave("launch")
            self._expect("its copy connects while it is down", lambda: bool(clone.connections()))
            original.weave("launch")
            self._expect("the copy yields to its original",
                         lambda: "is a clone" in clone.problems(), RETURN_SECONDS)
            self._expect("the original is connected again, and allocates", lambda: (
                bool(original.connections()) and _allocates(original)), RETURN_SECONDS)
            self._expect("no member reports the collision any more", lambda: not any(
                "name-collision" in self._mesh.machines[name].condition_codes()
                for name in world.members()), RETURN_SECONDS)
            if _allows_all(world):
                self._expect("it reaches h1", lambda: _pings(original.ns, admin.expose()))
            if _allocates(clone) or clone.connections():
                self._judge.violate("addresses", "a clone", "it allocates, or stays in the mesh")
            original.weave("reset")

    def _check_return(self, one: Line, world: World, guest: Machine,
                      remove: Callable[[], object]) -> None:
        """Separates the guest until it has lost its share."""
        admin, address = self._mesh.machines["h1"], guest.expose()

        def is_removed() -> bool:
            remove()
            return not _is_owner(admin, guest)

        guest.learn_peer_name()
        self._expect("h1 knows the guest's share", lambda: _is_owner(admin, guest))
        with self._container(guest, 1) as (ns, held):
            self._mesh.network.filter(world, apart=(guest.name,))
            self._expect("a separated guest loses its share", is_removed, RETURN_SECONDS)
            if "reused" in one.words:
                self._check_fence(world, guest, ns, held)
            self._mesh.network.filter(world)
            self._expect("it returns, and claims its addresses back", lambda: (
                _is_owner(admin, guest) and guest.expose() == address
                and not {"lease-lapsed", "address-not-owned"} & {*guest.condition_codes()}),
                RETURN_SECONDS)
            if _allows_all(world):
                self._expect("its container is connected", lambda: _pings(ns, admin.expose()))

    def _check_fence(self, world: World, guest: Machine, ns: str, address: str) -> None:
        """The guest returns while h1 has given its container's address to another."""
        admin = self._mesh.machines["h1"]
        with self._container(admin, 2, f"{address}/{DEFAULT_SUBNET.partition('/')[2]}"):
            self._mesh.network.filter(world)
            self._expect("it returns, and reports that the reused address is denied", lambda: (
                _is_owner(admin, guest) and any(
                    address in line and "does not hand over" in line
                    for line in guest.problems().splitlines())), RETURN_SECONDS)
            if not _allows_all(world):
                return
            target = admin.expose()
            self._expect("its other address works", lambda: _pings(guest.ns, target))
            netns.ip(ns, "neigh flush all")
            if _pings(ns, target):
                self._judge.violate("addresses", address, "a returning host uses it too")

    def _check_lease(self, world: World, guest: Machine, ns: str, neighbor: str) -> None:
        """The two guests stay connected to each other, and a late lease stops nothing."""
        abilities = {"allocate an address": lambda: _allocates(guest)}
        if _allows_all(world):
            abilities["reach another host"] = lambda: _pings(ns, neighbor)
        for state, apart in (("is connected", ()), ("cannot renew its lease", NAMES)):
            self._mesh.network.filter(world, apart=apart)
            begin = time.monotonic()
            time.sleep(LAPSE_SECONDS)
            results = {what: is_able() for what, is_able in abilities.items()}
            results["report its lease"] = ("lease-lapsed" in guest.condition_codes()) == bool(apart)
            for what in (what for what, works in results.items() if not works):
                self._judge.violate("lease", what, f"it fails on an ephemeral host that {state}",
                                    waited=(begin, time.monotonic()))

    def cancel(self, one: Line, world: World) -> None:
        admin, hub = (self._mesh.machines[name] for name in ("h1", one.words[0]))
        older = _invitations(admin)
        token = self._token(world, hub.name, "--tag", GUEST_TAG)
        (invitation,) = _invitations(admin).keys() - older.keys()
        self._expect(f"{hub.name} has the invitation", lambda: invitation in _invitations(hub))
        if hub is admin:
            admin.sign("invite", "--cancel", invitation)
        else:
            self._cancel_too_late(world, hub, invitation, token)
        with self._machine(world, NAMES[1]) as guest:
            done = guest.run("weave", "join", "-", stdin=token)
            if not done.returncode or "cancelled" not in done.stderr:
                self._judge.violate("invitation", "a cancelled token", "weave join exited with "
                                    f"{done.returncode}: {done.stderr.strip()}")

    def _cancel_too_late(self, world: World, hub: Machine, invitation: str, token: str) -> None:
        """The hub admits a host while it is cut off from the administrator."""
        admin = self._mesh.machines["h1"]
        self._mesh.network.filter(world, apart=("h1",))
        with self._machine(world, NAMES[0]) as guest:
            guest.must("weave", "join", "-", stdin=token)
            guest.learn_peer_name()
            self._expect("the guest has its tag", lambda: _knows_the_tag(hub))
            guest.weave("stop")
        admin.sign("invite", "--cancel", invitation)
        self._mesh.network.filter(world)
        self._expect(f"{hub.name} knows that it is cancelled",
                     lambda: _invitations(hub).get(invitation) == "cancelled")
        self._expect("a host that was admitted meanwhile has lost its tag", lambda: not any(
            _knows_the_tag(self._mesh.machines[name]) for name in world.members()))
        self._expect("the guest has left the topology", lambda: not any(
            guest.peer_name in machine.weave("status", "peers") for machine in (admin, hub)))
        self._expect("h1 and the hub agree on the guest's share", lambda: len({
            guest.peer_name in one.weave("status", "ipam") for one in (admin, hub)}) == 1)
        # Hosts that never counted it as a member, or no longer do, may not list it.
        for machine in (self._mesh.machines[name] for name in world.members()):
            if guest.peer_name in " ".join([*machine.host_states(),
                                            machine.weave("status", "ipam")]):
                machine.weave("rmpeer", guest.peer_name)
                break

    def _expect(self, statement: str, holds: Callable[[], bool],
                seconds: int = HEAL_SECONDS) -> None:
        begin = asked = time.monotonic()
        while not holds():
            if asked > begin + seconds:
                self._judge.violate("invitation", statement, f"not within {seconds} s",
                                    waited=(begin, asked))
                return
            time.sleep(0.5)
            asked = time.monotonic()

    def _token(self, world: World, hub: str, *options: str) -> str:
        return self._mesh.machines["h1"].sign("invite", "--reusable", *options, "--address",
                                              network.uplink_address(world, world.hosts[hub]))

    @contextlib.contextmanager
    def _container(self, machine: Machine, number: int, *address: str) -> Iterator[tuple[str, str]]:
        """Yields its namespace and its address."""
        ns = f"{self._mesh.prefix}p9{number}"
        netns.add(ns)
        yield ns, machine.weave("attach", ns, *address).split()[0].partition("/")[0]
        machine.weave("detach", ns, *address)
        netns.delete(ns)

    @contextlib.contextmanager
    def _machine(self, world: World, name: str) -> Iterator[Machine]:
        """A new public host, which is switched off afterward."""
        host = Host(name, 0, "public")
        self._mesh.add_idle_machine(world, host)
        machine = self._configure(world, host)
        machine.configure(f'nickname = "visitor{len(world.done)}-{host.number}"')
        yield machine
        self._mesh.network.unplug(world, host)
        machine.power_off()
        shutil.rmtree(machine.disk)


def _is_owner(viewer: Machine, guest: Machine) -> bool:
    """By its present name, which it cannot tell while it restarts."""
    name = guest.run("weave", "report", "-f", "/Router/Name").stdout.strip()
    return bool(name) and name in viewer.weave("status", "ipam")


def _allows_all(world: World) -> bool:
    return all(one.content.mode != "enforce" for one in world.hosts["h1"].rules)


def _pings(ns: str, addresses: str) -> bool:
    return " bytes from " in netns.sh(
        *netns.command(ns, "ping", "-nc1", "-i0.2", "-w2", addresses.split()[0]), check=False)


def _allocates(machine: Machine) -> bool:
    try:
        return bool(machine.host.http("POST", f"/ip/probe-{time.time_ns()}", 2)[0] == 200)
    except TimeoutError:
        return False


def _invitations(machine: Machine) -> dict[str, str]:
    """The state of each, by its ID."""
    return {one["ID"]: one["State"]
            for one in json.loads(machine.weave("invite", "--list", "-o", "json"))}


def _knows_the_tag(machine: Machine) -> bool:
    return GUEST_TAG in machine.weave("hosts", "-o", "json")
