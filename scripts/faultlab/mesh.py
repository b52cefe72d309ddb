# SPDX-License-Identifier: Apache-2.0
"""A deployment's real machines: switching them on and off, and what is at which address."""
import dataclasses
import itertools
import os
import shutil
import socket
import threading
import time

from netlab import lan, netns

from . import eavesdropping, network, selection, software
from .containers import Containers
from .docker import OUTSIDER_ADDRESS, DockerHost
from .endpoint import Place, Sighting
from .machine import Machine
from .network import Network
from .prober import Prober
from .world import Host, World

DOCKER_HEAD_START_SECONDS = 3


@dataclasses.dataclass(frozen=True)
class Programs:
    current: str
    released: str  # the same, if no release is at hand


class Mesh:
    def __init__(self, prefix: str, directory: str, programs: Programs, prober: Prober) -> None:
        self.prefix, self.directory, self.programs = prefix, directory, programs
        self._prober = prober
        self.network: Network
        self.machines: dict[str, Machine] = {}
        self.containers: dict[str, Containers] = {}
        self.dockers: dict[str, DockerHost] = {}
        self.before_weft: dict[str, set[str]] = {}  # each host's state at its latest boot
        self.saved_tables: dict[str, str] = {}
        self.known: dict[str, Place] = {}
        self._up: dict[str, Place] = {}
        self._updating = threading.Lock()
        self._serials = itertools.count(1)
        # All that an address has ever stood for, in the model's names.
        self.owners: dict[str, frozenset[str]] = {}

    def build(self, world: World, single_packets: bool) -> None:
        self.network = Network(self.prefix, self.directory, world, single_packets)
        machines = tuple(lan.machine(one.number) for one in world.lans.values())
        self._appear(Place("internet", self.network.internet, (network.SERVER,),
                           serves_dns=network.DNS_SERVER, decoys=machines))
        for (name, one), address in zip(world.lans.items(), machines):
            self._appear(Place(name, self.network.lan_namespace(name), (address,)))
            for attached in one.hosts:
                self._own(f"192.168.{one.number}.{attached[1]}", f"{attached}:{name}")
        for name, host in world.hosts.items():
            machine = self.machines[name] = Machine(name, self.prefix, self.directory)
            if "docker" in host.software:
                self.dockers[name] = DockerHost(machine)
            self.containers[name] = Containers(machine, self.prefix, self.dockers.get(name))
            self.install(host)
            self.power_on(world, host)
            machine.is_gateway = host.is_gateway
            if host.has_stranger:
                ns = self.network.add_stranger(world, host)
                self._appear(Place(f"{name}:stranger", ns, (), mtu=1280))
                self._own(network.stranger_address(world, host), f"{name}:stranger")

    def add_idle_machine(self, world: World, host: Host) -> None:
        """Of the crowd: it has no other software and no containers, and is not probed."""
        machine = self.machines[host.name] = Machine(host.name, self.prefix, self.directory)
        self.install(host)
        machine.power_on()
        self.network.plug(world, host, machine.ns)
        software.boot(self.network, host, machine.ns)

    def close(self) -> None:
        if hasattr(self, "network"):
            self.network.close()
        remove_lab(self.prefix, self.directory)

    def install(self, host: Host) -> None:
        self.machines[host.name].install(
            self.programs.released if host.released else self.programs.current,
            os.environ.get(f"WEFT_LAB_WEAVER_{host.name}", ""))

    def power_on(self, world: World, host: Host) -> None:
        """Up to the point where weaver would start."""
        machine = self.machines[host.name]
        machine.power_on()
        self.network.plug(world, host, machine.ns)
        software.boot(self.network, host, machine.ns)
        if "libvirt" in host.software:
            software.add_libvirt_bridge(
                machine.ns, (one for one in world.lans.values() if host.name in one.hosts))
        self.before_weft[host.name] = software.state_of(machine.ns)
        self.note_public_address(world, host)
        self._own(software.vpn_address(host), f"{host.name}:vpn")

    def save_rulesets(self, world: World) -> None:
        for name in world.members():
            if not world.has(name, "power-off"):
                self.saved_tables[name] = software.tables_of_weft(self.machines[name].ns)

    def note_public_address(self, world: World, host: Host) -> None:
        self._own(network.public_address(world, host), f"{host.name}:wan")

    def boot(self, world: World, host: Host) -> None:
        self.power_on(world, host)
        docker = self.dockers.get(host.name)
        if docker and "docker-first" in host.software:
            # As weaver.service does, also if weaver then fails.
            self.machines[host.name].weave("route", "guard")
            docker.boot()
            self.start_containers(world, host.name, ("docker",))
            time.sleep(DOCKER_HEAD_START_SECONDS)
        self.machines[host.name].weave("launch")
        if docker and "docker-first" not in host.software:
            docker.boot()
        self.expose(host, self.known[host.name].addresses[0])
        self.start_containers(world, host.name)

    def power_off(self, world: World, host: Host) -> None:
        software.unplug_vpn(self.network, host)  # or it would carry what was meant for a LAN
        self.network.unplug(world, host)
        self.disappear(world, host.name, f"{host.name}:client", f"{host.name}:docker0",
                       *self.containers[host.name].running)
        software.shut_down(self.network, host)  # first, or its tunnel may go with the namespace
        self.machines[host.name].power_off()
        self.containers[host.name].forget()

    def expose(self, host: Host, address: str) -> None:
        self._appear(Place(host.name, self.machines[host.name].ns, (address,), mtu=1280))
        outsider = f"{host.name}:docker0"
        if host.name in self.dockers and outsider not in self._up:
            ns = f"{self.prefix}g4{host.number}"
            self.dockers[host.name].add_outsider(ns)
            self._appear(Place(outsider, ns, (), mtu=1280))
            self._own(OUTSIDER_ADDRESS, outsider)
        if "tproxy" in host.software:
            self._appear(Place(f"{host.name}:client", software.client_namespace(self.network, host),
                               (), serial=next(self._serials)))
            self._own(software.client_address(host), f"{host.name}:client")

    def start_containers(self, world: World, host: str,
                         runtimes: tuple[str, ...] = ("cni", "attach", "docker"),
                         address: str = "", mac: str = "") -> None:
        """Those that the world has and that do not run."""
        containers = self.containers[host]
        for slot, one in world.containers.items():
            if one.host == host and one.runtime in runtimes and slot not in containers.running:
                containers.start(slot, one, address, mac)
                instance = containers.running[slot]
                self._appear(Place(slot, instance.ns,
                                   tuple(cidr.split("/")[0] for cidr in instance.addresses),
                                   instance.mtu, self.known[host].addresses[0],
                                   serial=next(self._serials)))
        self.update_probes(world)

    def disappear(self, world: World, *names: str) -> None:
        """Before their namespaces go, which open sockets would keep alive. A host stays a target;
        a container's address may go to another."""
        for name in names:
            self._up.pop(name, None)
            if name not in world.hosts:
                self.known.pop(name, None)
        self.update_probes(world)

    def update_probes(self, world: World) -> None:
        with self._updating:  # several hosts may boot at once
            known = {**self.known}
            self._prober.update({**self._up}, known, selection.unambiguous(
                world, {name: place.addresses for name, place in known.items()}))

    def open_udp(self, endpoint: str, port: int) -> socket.socket:
        """For traffic that the prober does not know."""
        place = self.known[endpoint]
        made: socket.socket = netns.inside(place.ns, lambda: socket.socket(type=socket.SOCK_DGRAM))
        made.setblocking(False)
        made.bind((place.addresses[0], port))
        return made

    def search_memory(self, host: str) -> None:
        """Reports the probes that its weaver holds in clear."""
        machine = self.machines[host]
        if weaver := machine.processes().get("weaver"):
            for number, sent in eavesdropping.in_memory(f"{machine.proc()}/{weaver.pid}"):
                self._prober.on_sighting(Sighting(number, "", sent, sent, receiver=host,
                                                  read_in="the memory of its weaver"))

    def _appear(self, place: Place) -> None:
        self._up[place.name] = self.known[place.name] = place
        for address in place.addresses:
            self._own(address, place.name)

    def _own(self, address: str, name: str) -> None:
        self.owners[address] = self.owners.get(address, frozenset()) | {name}


def remove_lab(prefix: str, directory: str) -> None:
    for ns in netns.names(prefix.replace("-", "[-]") + r"(sw|[hprg]\d+)"):
        netns.delete(ns)
    shutil.rmtree(directory, ignore_errors=True)
