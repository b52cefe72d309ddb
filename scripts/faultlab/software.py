# SPDX-License-Identifier: Apache-2.0
"""Other software on a host, as the settings and rules that it leaves in the kernel."""
import os
import re
from collections.abc import Iterable

from netlab import netns

from .network import Network, nft
from .selection import PORT
from .world import Host, Lan

PROXIED_SERVER = "203.0.113.80"  # a transparent proxy answers in its place
VPN_MARK = 51820
VPN_SETTING = "net.ipv4.conf.all.src_valid_mark = 1"  # as state_of() has it
_TABLES = {
    "connmark": """table inet connmark { chain restore {
      type filter hook prerouting priority mangle; meta mark set ct mark; }; }""",
    "tproxy": f"""table ip proxy {{ chain intercept {{
      type filter hook prerouting priority mangle
      iifname "client" tcp dport {PORT} tproxy to 127.0.0.1:{PORT} meta mark set 1; }}; }}""",
    # What wg-quick adds for AllowedIPs = 0.0.0.0/0.
    "vpn": f"""table ip wg-quick-wg0 {{
      chain premangle {{
        type filter hook prerouting priority mangle; meta l4proto udp meta mark set ct mark; }}
      chain postmangle {{
        type filter hook postrouting priority mangle
        meta l4proto udp meta mark {VPN_MARK} ct mark set meta mark; }}; }}""",
}


def vpn_address(host: Host) -> str:
    return f"10.98.{host.name[1]}.2"


def client_address(host: Host) -> str:
    return f"10.97.{host.name[1]}.2"


def client_namespace(network: Network, host: Host) -> str:
    return f"{network.prefix}g2{host.name[1]}"


def boot(network: Network, host: Host, ns: str) -> None:
    has = host.software
    netns.sysctl(ns, net__ipv4__ip_forward=1, net__ipv6__conf__all__forwarding=1,
                 net__ipv4__conf__all__rp_filter=int("rp-filter" in has))
    # Where the module is built in, hosts would otherwise all look as if they had loaded it.
    if os.path.exists("/proc/sys/net/bridge"):
        netns.sysctl(ns, **{f"net__bridge__bridge-nf-call-{family}": int("br-netfilter" in has)
                            for family in ("iptables", "ip6tables")})
    if "tproxy" in has:
        client = client_namespace(network, host)
        netns.add(client)
        _wire(ns, "client", f"10.97.{host.name[1]}.1", client, "eth0", client_address(host))
        netns.ip(client, f"route add default via 10.97.{host.name[1]}.1")
        netns.ip(ns, "rule add pref 100 fwmark 1/1 table 100",
                 "route add local default dev lo table 100")
    if "vpn" in has:
        start_vpn(network, host, ns)
    load_firewall(host, ns)


def unplug_vpn(network: Network, host: Host) -> None:
    """Its routes stay, so that its traffic takes no other way."""
    if "vpn" in host.software:
        netns.ip(network.internet, f"link set vpn{host.name[1]} down")


def shut_down(network: Network, host: Host) -> None:
    netns.delete(client_namespace(network, host))
    if "vpn" in host.software:
        netns.ip(network.internet, f"link del vpn{host.name[1]}")


def start_vpn(network: Network, host: Host, ns: str) -> None:
    """A full tunnel as wg-quick sets it up. A veth pair stands for the tunnel itself."""
    server = f"10.98.{host.name[1]}.1"
    _wire(ns, "wg0", vpn_address(host), network.internet, f"vpn{host.name[1]}", server)
    netns.ip(ns, f"route add default via {server} table {VPN_MARK}",
             f"rule add not fwmark {VPN_MARK} table {VPN_MARK}",
             "rule add table main suppress_prefixlength 0")
    netns.sysctl(ns, net__ipv4__conf__all__src_valid_mark=1)
    nft(ns, _TABLES["vpn"])


def add_libvirt_bridge(ns: str, lans: Iterable[Lan]) -> None:
    """Its subnets lie inside the LANs' prefixes. A veth pair gives it a carrier, as a VM would."""
    netns.ip(ns, "link add virbr0 up type bridge",
             "link add vnet0 up master virbr0 type veth peer name vm0", "link set vm0 up",
             *(f"addr add 192.168.{one.number}.241/28 dev virbr0" for one in lans))


def tables_of_weft(ns: str) -> str:
    """Their part of a saved ruleset. nft cannot load all that it lists of iptables' tables."""
    ruleset = netns.sh(*netns.command(ns, "nft", "list", "ruleset"))
    return "\n".join(re.findall(r"^table \w+ weft.*?^}", ruleset, re.MULTILINE | re.DOTALL))


def load_firewall(host: Host, ns: str, saved: str = "") -> None:
    """As a firewall's start or reload does it: all other programs' tables go, except `saved`."""
    nft(ns, "\n".join(["flush ruleset", *(text for name, text in _TABLES.items()
                                          if name in host.software), saved, ""]))
    if "forward-drop" in host.software:
        netns.sh(*netns.command(ns, "iptables", "-P", "FORWARD", "DROP"))


def delete_ip_rules(ns: str) -> None:
    """As systemd-networkd deletes the rules of other programs."""
    for row in netns.sh("ip", "-n", ns, "rule").splitlines():
        priority = row.partition(":")[0]
        if priority not in ("0", "100", "32766", "32767") and not any(
                word in row for word in (f"lookup {VPN_MARK}", "from all lookup main suppress")):
            netns.sh("ip", "-n", ns, "rule", "del", "pref", priority, check=False)


def state_of(ns: str) -> set[str]:
    """What Weft might leave behind."""
    script = """ip -br link | cut -d' ' -f1; ip -o addr show scope global | cut -d' ' -f2-7
        ip -4 route show table all; ip rule; ip -6 rule; nft list tables
        nft -s list ruleset | grep -i 'weft\\|weave'
        sysctl -a -r 'conf\\.(all|default|eth0)\\.(rp_filter|src_valid_mark|forwarding)|nf-call'"""
    return {" ".join(row.split())
            for row in netns.sh(*netns.command(ns, "sh", "-c", script), check=False).splitlines()}


def _wire(ns: str, device: str, address: str, far: str, far_device: str, far_address: str) -> None:
    netns.ip(ns, f"link add {device} type veth peer name {far_device} netns {far}",
             f"addr add {address}/24 dev {device}", f"link set {device} up")
    netns.ip(far, f"addr add {far_address}/24 dev {far_device}", f"link set {far_device} up")
