# SPDX-License-Identifier: Apache-2.0
"""The lab's hosts h1 and h2 with a second network: a cable beside the switch."""
import itertools
import json

from harness import PREFIX, lab, metric, netns, pod_address, state, wait_for, weave
from probes import is_clean


def report(host):
    return json.loads(weave(host, "report").stdout)


def _ip_of(link):
    return link["Address"].rpartition(":")[0].strip("[]")


def connection(host, other):
    """The attributes and the address of an established connection; empty without one."""
    for link in report(host)["Router"]["Connections"] or []:
        if link["NickName"] == other and link["State"] == "established":
            return link["Attrs"] | {"address": _ip_of(link)}
    return {}


def has_condition(host, code):
    return metric(host, f'weft_condition.code="{code}"') > 0


def pods_talk(*options):
    return is_clean(state().pod("p1")["netns"], pod_address("p2"), *options, tries=3)


def drop_at_switch(match):
    netns.sh(*netns.command(f"{PREFIX}sw", "nft", "-f", "-"), stdin=f"""table bridge faulty {{
  chain crossing {{
    type filter hook forward priority 0
    {match} drop
  }}
}}
""")


def add_cable(mtu, first="172.20.0.1", second="172.20.0.2", name="eth1"):
    one, two = f"{PREFIX}h1", f"{PREFIX}h2"
    subnet = "64 nodad" if ":" in first else "24"
    netns.ip(one, f"link add {name} mtu {mtu} up type veth peer name {name} mtu {mtu} netns {two}",
             f"addr add {first}/{subnet} dev {name}")
    netns.ip(two, f"addr add {second}/{subnet} dev {name}", f"link set {name} up")


def restart_both():
    for step in itertools.product(("stop", "start"), ("h1", "h2")):
        lab(*step)


def connect_publicly(first="192.0.2.1", second="192.0.2.2"):
    add_cable(1500, first, second)
    for host in state().hosts():  # a provider's internal subnet, which leads to no other host
        netns.ip(host.ns, "link add anchor up type veth",
                 f"addr add 10.10.0.{host.name[1:]}/16 dev anchor")
    weave("h1", "connect", "--replace")
    weave("h2", "connect", "--replace", first)
    lab("cut", "h1", "h2")
    restart_both()  # until then, they avoid the addresses that were replaced
    wait_for("the hosts connect over their public addresses", 60, lambda: uses(first))


def uses(address):
    link = connection("h2", "h1")
    return link.get("address") == address and link["name"] == "swift" and pods_talk()


def advertised():
    return {_ip_of(link) for peer in report("h1")["Router"]["Peers"]
            for link in peer["Connections"] or []}
