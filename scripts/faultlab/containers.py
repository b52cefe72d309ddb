# SPDX-License-Identifier: Apache-2.0
"""The containers of one host, as their runtimes keep them: CNI, `weave attach`, or Docker."""
import dataclasses
import json

from netlab import netns, pod

from .docker import DockerHost
from .machine import Machine
from .world import Container

DEFAULT_SUBNET, OTHER_SUBNET = "10.32.0.0/16", "10.33.1.0/24"


@dataclasses.dataclass(frozen=True)
class Instance:
    container: Container
    id: str
    ns: str
    addresses: tuple[str, ...]  # with prefix lengths, IPv4 first
    mtu: int


class Containers:
    def __init__(self, machine: Machine, prefix: str, docker: DockerHost | None) -> None:
        self._machine, self._prefix, self._docker = machine, prefix, docker
        self._lost: list[Instance] = []
        self.running: dict[str, Instance] = {}

    def start(self, slot: str, container: Container, address: str = "", mac: str = "") -> None:
        self._delete_lost()
        if self._docker and container.runtime == "docker":
            identifier, ns = slot, self._docker.run(slot, container.name)
        else:
            identifier, ns = pod.container_id(slot), f"{self._prefix}p{slot[1:]}"
            netns.add(ns)
            if container.runtime == "cni":
                self._cni("ADD", container, identifier, ns, address, mac)
            else:
                self._attach(container, ns, address)
        netns.select_cubic(ns)
        self.running[slot] = Instance(container, identifier, ns, *_interface(ns))

    def remove(self, slot: str) -> Instance:
        instance = self.running.pop(slot)
        if self._docker and instance.container.runtime == "docker":
            self._docker.remove(slot)
            return instance
        if instance.container.runtime == "cni":
            self._cni("DEL", instance.container, instance.id, instance.ns)
        else:
            self._machine.weave("detach", instance.ns)
        netns.delete(instance.ns)
        return instance

    def forget(self, runtimes: tuple[str, ...] = ("cni", "attach", "docker")) -> None:
        """They have died with their host or their runtime."""
        for slot, instance in list(self.running.items()):
            if instance.container.runtime in runtimes:
                self._lost.append(self.running.pop(slot))
                if instance.container.runtime != "docker":
                    netns.delete(instance.ns)

    def _delete_lost(self) -> None:
        while self._lost:
            instance = self._lost.pop()
            if instance.container.runtime == "cni":
                self._cni("DEL", instance.container, instance.id, instance.ns)

    def _cni(self, verb: str, container: Container, identifier: str, ns: str,
             address: str = "", mac: str = "") -> None:
        config = {"cniVersion": "1.0.0", "name": "weave", "type": "weave-net",
                  "runtimeConfig": {"aliases": {"weave": [container.name]},
                                    "ips": [address] if address else [],
                                    **({"mac": mac} if mac else {})},
                  **({"ipam": {"subnet": OTHER_SUBNET}} if container.subnet else {})}
        self._machine.must("weave-net", stdin=json.dumps(config), accepted=(0,), CNI_COMMAND=verb,
                           CNI_CONTAINERID=identifier, CNI_IFNAME="eth0", CNI_NETNS=netns.path(ns),
                           CNI_PATH=self._machine.bin)

    def _attach(self, container: Container, ns: str, address: str) -> None:
        subnet = f"net:{OTHER_SUBNET}" if container.subnet else "net:default"
        self._machine.weave("attach", "-h", container.name, ns, address or subnet)
        netns.ip(ns, f"route add default via {self._machine.expose(subnet)}")


def _interface(ns: str) -> tuple[tuple[str, ...], int]:
    link = next(one for one in json.loads(netns.sh(*netns.command(ns, "ip", "-j", "addr")))
                if one["ifname"].startswith("eth"))
    return tuple(f"{one['local']}/{one['prefixlen']}" for one in link["addr_info"]
                 if one["scope"] == "global"), link["mtu"]
