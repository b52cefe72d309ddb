# SPDX-License-Identifier: Apache-2.0
"""What happens to a mesh's machines and containers: faults, repairs, restarts and other changes."""
import concurrent.futures
import contextlib
import threading
import time

from netlab import duplicate, netns

from . import shim, software
from .deployment import RESTARTS, Line
from .machine import Machine
from .mesh import Mesh
from .network import PRIVATE_DEVICE, SERVER, gateway_of
from .world import OTHER_ADDRESS, Host, World

OF_THE_SHIM = ("stalled-disk", "full-disk", "clock-jump")
DISTURBANCE_SECONDS = 10  # more than a probe may fail for


def perform(mesh: Mesh, one: Line, world: World) -> None:
    """`world` is the one after the line."""
    if one.kind in ("container", "remove", "reuse", "move"):
        _change_container(mesh, one, world)
        return
    if one.kind == "duplicate":
        _duplicate(mesh, one, world)
        return
    mesh.network.filter(world)
    hosts = [world.hosts[name] for name in one.hosts]
    with concurrent.futures.ThreadPoolExecutor(len(hosts)) as pool:
        list(pool.map(lambda host: _on_host(mesh, one, world, host), hosts))


def _change_container(mesh: Mesh, one: Line, world: World) -> None:
    slot, address, mac = one.words[0], "", ""
    for host, containers in mesh.containers.items():
        if slot in containers.running:
            mesh.disappear(world, slot)
            if one.kind == "move":
                mac = duplicate.mac_in(containers.running[slot].ns)
            address = containers.remove(slot).addresses[0]
            if one.kind == "move" and world.hosts[host].revoked and _is_used(mesh, world, address):
                address = ""
    if slot in world.containers:
        mesh.start_containers(world, world.containers[slot].host, address=address, mac=mac)


def _is_used(mesh: Mesh, world: World, address: str) -> bool:
    """A revoked host's addresses are reclaimed, and may have been allocated again."""
    return any(address in mesh.machines[name].weave("ps").split() for name in world.members())


def _duplicate(mesh: Mesh, one: Line, world: World) -> None:
    slot, host = one.words
    original = mesh.containers[world.containers[slot].host].running[slot]
    with duplicate.running(mesh.machines[host].ns, f"{mesh.prefix}p99", original.addresses,
                           duplicate.mac_in(original.ns)):
        time.sleep(DISTURBANCE_SECONDS)


def _on_host(mesh: Mesh, one: Line, world: World, host: Host) -> None:
    kind, begins = one.subject.kind, one.kind != "repair"
    machine = mesh.machines[host.name]
    if kind in OF_THE_SHIM:
        shim.switch(machine.host, kind, begins)
        if begins and kind != "clock-jump":
            threading.Thread(target=_write_something, args=(machine,), daemon=True).start()
    elif kind == "kill":
        machine.kill_weaver() if begins else machine.weave("launch")
    elif kind == "pause":
        machine.signal_weaver("STOP" if begins else "CONT")
    elif kind == "stalled-helper":
        machine.signal_helper("STOP")
        time.sleep(DISTURBANCE_SECONDS)
        machine.signal_helper("CONT")
    elif kind == "power-off":
        mesh.power_off(world, host) if begins else mesh.boot(world, host)
    elif kind == "reboot":
        mesh.power_off(world, host)
        time.sleep(1)
        mesh.boot(world, host)
    elif kind == "foreign-address":
        machine.expose(f"{SERVER}/30") if begins else machine.weave("hide", f"{SERVER}/30")
    elif kind in RESTARTS:
        machine.weave("stop")
        mesh.install(host)
        machine.weave("launch")
    elif kind.startswith("docker-"):
        _disturb_docker(mesh, kind, world, host)
    elif not world.has(host.name, "power-off"):  # or its next boot brings these about
        _change_host_network(mesh, one, world, host)


def _change_host_network(mesh: Mesh, one: Line, world: World, host: Host) -> None:
    kind, ns = one.subject.kind, mesh.machines[host.name].ns
    if kind in ("lost-uplink", *OTHER_ADDRESS):
        mesh.note_public_address(world, host)
        change = mesh.network.choose_uplink if kind == "failover" else mesh.network.configure_uplink
        change(world, host, ns)
        mesh.before_weft[host.name] |= {
            row for row in software.state_of(ns)
            if row.startswith("eth0 ") or " dev eth0" in row and "proto kernel" in row
            or row.startswith(f"default via {gateway_of(world, host)} dev eth0")}
    elif kind in ("unplug", "lost-private"):
        device = f"lan{one.words[-1]}" if kind == "unplug" else PRIVATE_DEVICE
        netns.ip(ns, f"link set {device} {'up' if one.kind == 'repair' else 'down'}")
        # The host may have booted while it was unplugged.
        mesh.before_weft[host.name] |= {row for row in software.state_of(ns)
                                        if f" dev {device}" in row and "proto kernel" in row}
    elif kind == "vpn":
        before = software.state_of(ns)
        software.start_vpn(mesh.network, host, ns)
        mesh.before_weft[host.name] |= software.state_of(ns) - before
        mesh.before_weft[host.name].add(software.VPN_SETTING)
    elif kind == "flushed-rules":
        saved = mesh.saved_tables.get(host.name, "") if "saved" in one.words else ""
        software.load_firewall(host, ns, saved)
    elif kind == "deleted-ip-rules":
        software.delete_ip_rules(ns)
    elif kind == "downed-devices":
        for device in ("vethwe-tap", "vethwe-user", "vethwe-relay"):  # a host has some of them
            netns.sh("ip", "-n", ns, "link", "set", device, "down", "mtu", "1000", check=False)
    elif kind == "source-address":
        before = software.state_of(ns)
        mesh.network.change_source_address(world, host, ns)
        mesh.before_weft[host.name] |= software.state_of(ns) - before
    elif kind == "stalled-proxy":
        mesh.network.stall_proxy(host)


def _disturb_docker(mesh: Mesh, kind: str, world: World, host: Host) -> None:
    containers, docker = mesh.containers[host.name], mesh.dockers[host.name]
    mesh.disappear(world, *(slot for slot, one in containers.running.items()
                            if one.container.runtime == "docker"))
    containers.forget(("docker",))
    docker.prune() if kind == "docker-prune" else docker.restart()
    mesh.start_containers(world, host.name)


def _write_something(machine: Machine) -> None:
    with contextlib.suppress(OSError):
        machine.host.http("POST", f"/ip/probe-{time.time_ns()}")
