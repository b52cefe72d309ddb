# SPDX-License-Identifier: Apache-2.0
"""Meshes of any variants that are up at the same time."""
import contextlib
import dataclasses
import json
import re
from collections.abc import Callable, Iterator

from netlab import netns
from netlab.lab import Lab, Settings

from .. import variants
from ..variants import Pods
from . import weights

# The first can run only once at a time, and the lab selects CUBIC for IPv4 only.
KINDS = [kind for kind in variants.ALL if kind not in ("swift-policies", "swift-ipv6")]
# Starts the mesh for a kind of variant.
Setup = Callable[[str], contextlib.AbstractContextManager[Pods]]


class Variant:
    """Written as KIND[=BIN][@WEIGHT][+FLAG]…"""

    def __init__(self, text: str) -> None:
        self.name = text
        head, *self.flags = text.split("+")
        self.kind, directory, weight = re.findall(r"^(.*?)(?:=(.*?))?(?:@(\d+))?$", head)[0]
        self.bin = directory or variants.settings().bin
        # The unit's weight would slow the other tunnels down.
        usual = weights.of_unit() if self.kind in variants.OF_WEFT else weights.DEFAULT
        self.weight = int(weight or usual)
        self.is_customized = bool(directory or self.flags)


@dataclasses.dataclass(frozen=True)
class Mesh:
    settings: Settings
    pods: Pods

    def ns(self, name: str) -> str:
        return f"{self.settings.prefix}{name}"


@contextlib.contextmanager
def running(number: int, variant: Variant, setup: Setup) -> Iterator[Mesh]:
    with (variants.of_build(f"w{number}-", variant.bin, variant.flags),
          setup(variant.kind) as pods):
        mesh = Mesh(variants.settings(), pods)
        if variant.kind not in variants.OF_WEFT:
            for host in ("h1", "h2"):
                variants.masquerade(mesh.ns(host))
        for ns in netns.names(re.escape(mesh.ns("h")) + r"\d+"):
            weights.assign(ns, variant.weight)
        for ns in (pods.first, pods.second):
            # A connection must not inherit what TCP has learned in another measurement.
            netns.sysctl(ns, net__ipv4__tcp_no_metrics_save=1)
        yield mesh


@contextlib.contextmanager
def neighbor(mesh: Mesh, host: int) -> Iterator[tuple[str, str]]:
    """The namespace and address of a second pod on a host."""
    name, lab = f"p1{host}", Lab(mesh.settings)
    ns = mesh.ns(name)
    try:
        if lab.state:
            address = lab.add_pod(name, f"h{host}")["address"]
        else:
            model = mesh.ns(f"p{host}")
            device = json.loads(netns.sh("ip", "-n", model, "-j", "-4", "addr", "show", "eth0"))[0]
            its = device["addr_info"][0]
            address = f"{its['local'].rpartition('.')[0]}.1{host}/{its['prefixlen']}"
            routes = netns.sh("ip", "-n", model, "route", "show", "default").splitlines()
            variants.plug(mesh.ns(f"h{host}"), ns, f"v{name}", device["mtu"])
            netns.ip(ns, f"addr add {address} dev eth0", *(f"route add {r}" for r in routes))
        yield ns, address.split("/")[0]
    finally:
        if lab.state and name in lab.state["pods"]:
            lab.del_pod(name)
        elif not lab.state:
            # The kernel removes a deleted namespace's devices later, and this name is used again.
            netns.sh("ip", "-n", mesh.ns(f"h{host}"), "link", "del", f"v{name}", check=False)
        netns.delete(ns)
