# SPDX-License-Identifier: Apache-2.0
"""A lab of standalone hosts that are set up with `weave init` and `weave join`."""
import contextlib
import json
import os
import pathlib
import sys
import types
import zlib

from harness import PREFIX, ROOT, crashes, failures, netns, state, wait_for
from faultlab import deployment, network, transitions  # by the path that harness has set
from faultlab.mesh import Mesh, Programs, remove_lab
from faultlab.world import Host, World

BIN = os.environ.get("WEFT_BIN", f"{ROOT}/build/bin")
RANGE = "172.30.0.0/16"
SHORT_LEASE = ("--ephemeral", "--lease", "20s")


class Sites:
    """Machines on which Weft is installed; h1 has made a mesh, unless `init` is None."""

    def __init__(self, mesh, layout, init):
        self.mesh, self.world = mesh, World()
        for text in layout:
            self.world = transitions.apply(self.world, deployment.line(text))
        mesh.build(self.world, False)
        for name in mesh.machines:
            self.install(name, RANGE if name == "h1" else network.CONTAINER_RANGE)
        if init is not None:
            self["h1"].sign("init", *init)

    def __getitem__(self, name):
        return self.mesh.machines[name]

    def install(self, name, addresses=network.CONTAINER_RANGE):
        self[name].configure(f'ipalloc-range = "{addresses}"', 'db-prefix = "/var/lib/weave/weave"',
                             "extra-port = 443")

    def add(self, name):
        self.mesh.add_idle_machine(self.world, Host(name, 0, "public"))
        self.install(name)
        return self[name]

    def token(self, *options):
        return self["h1"].sign("invite", "--reusable", *options)

    def uplink(self, name, how):
        netns.ip(self.mesh.network.switch, f"link set {name} {how}")

    def all_healthy(self, statement, *names):
        if not wait_for(statement, 60, lambda: not any(self[name].problems() for name in names)):
            print({name: self[name].problems() for name in names})


@contextlib.contextmanager
def sites(*layout, init=("--join-policy", "invited")):
    directory = state().settings.folder
    remove_lab(PREFIX, directory)
    os.makedirs(directory)
    no_probes = types.SimpleNamespace(update=lambda *_: None)
    with contextlib.closing(Mesh(PREFIX, directory, Programs(BIN, BIN), no_probes)) as mesh:
        failed_before = failures()
        try:
            yield Sites(mesh, layout, init)
        finally:
            if sys.exc_info()[0] or failures() != failed_before:
                for name, machine in list(mesh.machines.items())[:5]:
                    print(f"--- {name}\n{machine.host.log_tail()}")
            crashes.require_none(crashes.find(directory))


def namespace(container):
    """Named so that the lab removes it."""
    return f"{PREFIX}p{zlib.crc32(container.encode())}"


def start_container(machine, name, *address):
    netns.add(namespace(name))
    return machine.weave("attach", "-h", name, namespace(name), *address).split("/")[0]


def remove_container(machine, name):
    machine.weave("detach", namespace(name))
    netns.delete(namespace(name))


def peer_name(machine):
    return machine.run("weave", "report", "-f", "/Router/Name").stdout.strip()


def ring(machine):
    return json.loads(machine.weave("report", "-f", "/IPAM/Entries")) or []


def owners(machine):
    return {entry["Peer"] for entry in ring(machine)}


def launch_with_token(machine, token):
    pathlib.Path(machine.disk, "token").write_text(token, encoding="utf-8")
    machine.configure('join-file = "/var/lib/token"')
    machine.weave("launch")
    machine.weave("status", "--check", "--wait", "30s")


def restart(machine, programs=BIN):
    machine.weave("stop")
    machine.install(programs)
    machine.weave("launch")
