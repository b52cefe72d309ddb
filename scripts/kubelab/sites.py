# SPDX-License-Identifier: Apache-2.0
"""Nodes in different networks. Node kN has the InternalIP 192.168.N.2, behind a NAT router at
10.99.0.N. The first two routers forward everything to their node, as a cloud does for an
ExternalIP. The others let nothing in."""
import json
from collections.abc import Callable

from netlab import netns, underlay

PUBLIC = (1, 2)
RULES = """\
table ip site {{
  chain inward {{
    type nat hook prerouting priority dstnat
    iifname "eth0" {inward}
  }}
  chain outward {{
    type nat hook postrouting priority srcnat
    oifname "eth0" masquerade
  }}
}}
"""


def address(number: int) -> str:
    return f"192.168.{number}.2"


def gateway(number: int) -> str:
    return f"192.168.{number}.1"


def connect(switch: str, number: int, ns: str) -> None:
    router = f"{ns}r"
    if netns.exists(router):
        netns.delete(router)
    underlay.connect(switch, number, router)
    netns.add(ns)
    netns.ip(router, f"link add lan type veth peer name eth0 netns {ns}", "link set lan up",
             f"addr add {gateway(number)}/24 dev lan", "route add blackhole default")
    netns.ip(ns, f"addr add {address(number)}/24 dev eth0", "link set eth0 up")
    netns.sysctl(ns, net__ipv4__ip_forward=1)
    inward = f"dnat to {address(number)}" if number in PUBLIC else "drop"
    netns.sh(*netns.command(router, "nft", "-f", "-"), stdin=RULES.format(inward=inward))


def initialize(kubectl: Callable[..., str], name: str, number: int) -> None:
    """Publishes a node's addresses, as a cloud controller manager does."""
    addresses = [{"type": "InternalIP", "address": address(number)}]
    if number in PUBLIC:
        addresses.append({"type": "ExternalIP", "address": underlay.address(number)})
    kubectl("patch", "node", name, "--subresource=status", "--type=merge", "-p",
            json.dumps({"status": {"addresses": addresses}}))
    kubectl("taint", "node", name, "node.cloudprovider.kubernetes.io/uninitialized-")
