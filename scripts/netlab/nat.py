# SPDX-License-Identifier: Apache-2.0
"""Routers between hosts and the underlay, as homes and offices have them: nobody dials a host
behind one. hN then has the address 192.168.N.(N+1), and its router 10.99.0.(100+N) outside.
Those behind "same" are 192.168.1.(N+1)."""
from . import netns, underlay

# What nftables calls the translation of each kind; the others translate nothing, or twice.
TRANSLATIONS = {"masq": "masquerade", "drop": "masquerade", "random": "masquerade random"}
KINDS = {
    "open": "no router",
    "masq": "keeps ports; its kernel answers strangers",
    "drop": "keeps ports and drops what strangers send",
    "random": "gives each target another port",
    "fw": "a firewall that translates nothing",
    "cgn": "a home's router behind a carrier's",
    "same": "one router for all that are called so",
}
# As if a dozen routers were between any two of ours: what has few hops left dies on the way.
FAR_APART = """\
table bridge hops {
  chain forward {
    type filter hook forward priority 0
    ether type ip ip ttl < 32 drop
  }
}
"""
DENY = """\
table ip filter {
  chain input {
    type filter hook input priority filter
    iifname "out" ct state new meta l4proto { tcp, udp } drop
  }
  chain forward {
    type filter hook forward priority filter
    iifname "out" ct state new drop
  }
}
"""


def check(kinds: list[str], hosts: int) -> None:
    for kind in kinds:
        if kind not in KINDS:
            raise netns.LabError(f"--nat: no router is called {kind}; there are "
                                 + ", ".join(f"{name} ({text})" for name, text in KINDS.items()))
    if len(kinds) > hosts:
        raise netns.LabError(f"--nat: {len(kinds)} routers for {hosts} hosts")
    if "open" not in kinds and len(kinds) >= hosts:
        raise netns.LabError("--nat: at least one host must be without a router, or none connects")


def behind(kinds: list[str]) -> set[int]:
    """Numbers of the hosts that nobody can dial."""
    return {number for number, kind in enumerate(kinds, 1) if kind != "open"}


def attachment(kinds: list[str], number: int) -> str:
    """The router or switch that a host is plugged into, without the lab's prefix."""
    if number not in behind(kinds):
        return "sw"
    return f"r{kinds.index('same') + 1 if kinds[number - 1] == 'same' else number}"


def place(prefix: str, kinds: list[str]) -> None:
    """Puts a router before each host whose kind is not `open`; the first kind is h1's."""
    netns.sh(*netns.command(f"{prefix}sw", "nft", "-f", "-"), stdin=FAR_APART)
    switch = (f"{prefix}sw", "br0")
    shared = ""  # the router of those that are called `same`
    for number, kind in enumerate(kinds, 1):
        outside, inside = f"{underlay.address(100 + number)}/24", f"192.168.{number}"
        if kind == "open":
            continue
        if kind == "same":
            shared = shared or _router(prefix, f"r{number}", "drop", switch, outside, "192.168.1")
            _connect(prefix, number, shared, "192.168.1")
            continue
        if kind == "cgn":
            carrier = _router(prefix, f"g{number}", "drop", switch, outside, f"100.64.{number}")
            ns = _router(prefix, f"r{number}", "drop", (carrier, "br0"), f"100.64.{number}.2/24",
                         inside, f"100.64.{number}.1")
        else:
            ns = _router(prefix, f"r{number}", kind, switch, outside, inside)
        _connect(prefix, number, ns, inside)
    for number, kind in enumerate(kinds, 1):
        if kind == "fw":
            _tell_way(prefix, number)


def _router(prefix: str, name: str, kind: str, uplink: tuple[str, str], outside: str, inside: str,
            gateway: str = "") -> str:
    """A router on a bridge; `uplink` is (namespace, bridge)."""
    ns = prefix + name
    netns.add(ns)
    netns.ip(uplink[0], f"link add {name} mtu 1500 type veth peer name out netns {ns}",
             f"link set {name} master {uplink[1]} up")
    netns.ip(ns, "link add br0 type bridge", "link set br0 up", f"addr add {inside}.1/24 dev br0",
             f"addr add {outside} dev out", "link set out up",
             *([f"route add default via {gateway}"] if gateway else []))
    netns.sysctl(ns, net__ipv4__ip_forward=1)
    netns.sh(*netns.command(ns, "nft", "-f", "-"), stdin=_rules(kind, inside))
    return ns


def _rules(kind: str, inside: str) -> str:
    text = "" if kind == "masq" else DENY
    if kind in TRANSLATIONS:
        text += f"""table ip nat {{
  chain post {{
    type nat hook postrouting priority srcnat
    oifname "out" ip saddr {inside}.0/24 {TRANSLATIONS[kind]}
  }}
}}
"""
    return text


def _connect(prefix: str, number: int, router: str, inside: str) -> None:
    """Moves a host from the switch to the inside of a router."""
    underlay.disconnect(f"{prefix}sw", number)
    host = f"{prefix}h{number}"
    netns.ip(router, f"link add h{number} mtu 1500 type veth peer name eth0 netns {host}",
             f"link set h{number} master br0 up")
    netns.ip(host, f"addr add {inside}.{1 + number}/24 dev eth0", "link set eth0 up",
             f"route add default via {inside}.1")
    netns.select_cubic(host)


def _tell_way(prefix: str, number: int) -> None:
    """All on the switch know how to reach what is behind a firewall that translates nothing."""
    way = ["192.168.%d.0/24" % number, "via", underlay.address(100 + number)]
    for ns in netns.names(prefix.replace("-", "[-]") + r"([hrg]\d+)"):
        if ns != f"{prefix}r{number}":
            netns.sh("ip", "-n", ns, "route", "add", *way, check=False)  # not all are on the switch
