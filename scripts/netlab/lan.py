# SPDX-License-Identifier: Apache-2.0
"""A network outside the mesh: one machine that cannot run Weft, cabled to some of the hosts."""
from collections.abc import Mapping

from . import netns


def machine(number: int) -> str:
    return f"192.168.{number}.50"


def prefix(number: int) -> str:
    return f"192.168.{number}.0/24"


def build(lab_prefix: str, number: int, hosts: Mapping[int, str]) -> str:
    """Host N gets the address 192.168.NUMBER.N on lanNUMBER. The machine has no route back to the
    mesh. Returns its namespace, which `lab down` removes."""
    ns = f"{lab_prefix}g{100 + number}"
    netns.add(ns)
    netns.ip(ns, "link add br0 type bridge", f"addr add {machine(number)}/24 dev br0",
             "link set br0 up")
    for host, host_ns in hosts.items():
        netns.ip(ns, f"link add h{host} type veth peer name lan{number} netns {host_ns}",
                 f"link set h{host} master br0 up")
        netns.ip(host_ns, f"addr add 192.168.{number}.{host}/24 dev lan{number}",
                 f"link set lan{number} up")
    return ns
