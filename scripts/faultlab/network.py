# SPDX-License-Identifier: Apache-2.0
"""The network around a deployment's hosts, in namespaces: the internet, sites' routers and proxies,
LANs and a private network; and the faults that happen there, where no host notices them."""
import contextlib
import itertools
import json
import subprocess
from collections.abc import Collection, Iterable

from netlab import lan, netns, poor_link, underlay

from .deployment import Line
from .world import Host, World

# Weft treats the lab's usual subnet as private. It takes this one (RFC 5737) for the internet.
PUBLIC_NETWORK = "198.51.100"
PRIVATE_NETWORK = "10.96.0"
PRIVATE_DEVICE, SECOND_UPLINK = "eth1", "eth2"
SERVER = "203.0.113.9"
DNS_SERVER = "203.0.113.53"
PROXY_PORT = 3128
CONTAINER_RANGE = "10.32.0.0/12"
BLACK_HOLE_MTU = 1400
LOSS_PERCENT = 2
STRANGERS = 232  # plus its host's number is the last byte of a stranger's addresses
FILLER = b"W"  # of every probe, so that the switch can recognize plaintext at any offset
_BETWEEN_HOSTS = "ip saddr {0} ip daddr {0}".format(
    f"{{ 10.99.0.0/24, 172.20.0.0/16, {PUBLIC_NETWORK}.0/24, {PRIVATE_NETWORK}.0/24 }}")
_WIRETAP = f"""table bridge wiretap {{
  counter seen {{ }}
  set plain {{ type ipv4_addr . ipv4_addr . inet_proto; flags dynamic; size 64; }}
  chain crossing {{
    type filter hook prerouting priority 0
    ip daddr & 0.0.0.248 == 0.0.0.{STRANGERS} accept  # answers to a stranger quote its probe
    ip saddr & 0.0.0.248 == 0.0.0.{STRANGERS} ip protocol icmp accept  # it quotes a late answer
    {_BETWEEN_HOSTS} counter name seen @nh,2400,128 0x{FILLER.hex() * 16} \\
      add @plain {{ ip saddr . ip daddr . ip protocol }}
  }}
}}
"""


def nft(ns: str, text: str) -> None:
    netns.sh(*netns.command(ns, "nft", "-f", "-"), stdin=text)


def site_address(host: Host, last: int) -> str:
    return f"172.20.{host.site}.{last}"


def switch_address(world: World, last: int) -> str:
    return f"{PUBLIC_NETWORK}.{last}" if world.public_addresses else str(underlay.address(last))


def public_subnet(world: World) -> str:
    return f"{switch_address(world, 0)}/24"


def private_address(host: Host) -> str:
    return f"{PRIVATE_NETWORK}.{host.number}"


def gateway_of(world: World, host: Host) -> str:
    return switch_address(world, 254) if host.kind == "public" else site_address(host, 1)


def stranger_address(world: World, host: Host) -> str:
    last = STRANGERS + host.number
    return switch_address(world, last) if host.kind == "public" else site_address(host, last)


def uplink_address(world: World, host: Host) -> str:
    if host.kind != "public":
        return site_address(host, 10 + host.number)
    return switch_address(world, host.number + 100 * world.has(host.name, "new-address"))


def second_address(world: World, host: Host) -> str:
    return switch_address(world, 160 + host.number)


def idle_address(world: World, host: Host) -> str:
    """Of a host with two uplinks, the address on the one that carries nothing now."""
    return (uplink_address if world.has(host.name, "failover") else second_address)(world, host)


def public_address(world: World, host: Host) -> str:
    """From which the internet sees it."""
    if host.kind != "public":
        return switch_address(world, 200 + host.site)
    return (second_address if world.has(host.name, "failover") else uplink_address)(world, host)


def dead_addresses(world: World, viewer: str) -> set[str]:
    """Those of other hosts on a private network or an uplink that carries nothing for this host."""
    hosts = world.hosts.values()
    return {*(idle_address(world, host) for host in hosts if host.has_second_uplink),
            *(private_address(host) for host in hosts
              if not world.has_private_cable(viewer, host.name))}


def check_neighbor_table(hosts: int) -> None:
    """All namespaces share the kernel's ARP table, and a full one would look like lost packets."""
    setting = "/proc/sys/net/ipv4/neigh/default/gc_thresh3"
    # Only the machine's first network namespace has the setting.
    with contextlib.suppress(FileNotFoundError), open(setting, encoding="utf-8") as file:
        if int(file.read()) < hosts * hosts:
            raise netns.LabError(f"the ARP table is too small for {hosts} hosts; set {setting} to "
                                 f"at least {hosts * hosts}")


class Network:
    def __init__(self, prefix: str, directory: str, world: World, single_packets: bool) -> None:
        """`single_packets`: without offloads, so that a size limit is one on a wire."""
        self.prefix, self._directory, self._single_packets = prefix, directory, single_packets
        self.switch, self.internet = f"{prefix}sw", f"{prefix}g99"
        self._bridges = [self.switch]
        has_private = any(host.is_on_private_network for host in world.hosts.values())
        self._private = f"{prefix}g98" if has_private else ""
        self._proxies: list[subprocess.Popen[bytes]] = []
        self._add_bridge(self.switch)
        netns.add(self.internet)
        self._cable(self.switch, "internet", self.internet, "eth0", 254)
        # It accepts packets for the LANs, to tell when some have left by a default route.
        netns.ip(self.internet, f"addr add {switch_address(world, 254)}/24 dev eth0",
                 f"addr add {SERVER}/32 dev lo", f"addr add {DNS_SERVER}/32 dev lo",
                 "route add local 192.168.0.0/16 dev lo")
        for host in {host.site: host for host in world.hosts.values()}.values():
            if host.kind != "public":
                self._add_router(world, host)
        for name in world.lans:
            self._add_lan(world, name)
        if self._private:
            self._add_bridge(self._private)
        for ns in self._tapped():
            nft(ns, _WIRETAP)
        self.filter(world)

    def close(self) -> None:
        for proxy in self._proxies:
            proxy.kill()
            proxy.wait()

    def lan_namespace(self, name: str) -> str:
        return f"{self.prefix}g10{name[3]}"

    def plug(self, world: World, host: Host, ns: str) -> None:
        """Connects a host that has just been switched on."""
        self._cable(self._bridge_of(host), host.name, ns, "eth0", host.number)
        self.shape(host, host.link)
        self.configure_uplink(world, host, ns)
        if host.has_second_uplink:
            self._add_second_uplink(world, host, ns)
        if host.is_on_private_network:
            self._cable(self._private, host.name, ns, PRIVATE_DEVICE, host.number)
            state = "down" if world.has(host.name, "lost-private") else "up"
            netns.ip(ns, f"addr add {private_address(host)}/24 dev {PRIVATE_DEVICE}",
                     f"link set {PRIVATE_DEVICE} {state}")
        for name, one in world.lans.items():
            if host.name in one.hosts:
                self._cable(self.lan_namespace(name), host.name, ns, name, host.number)
                netns.ip(ns, f"addr add 192.168.{one.number}.{host.name[1]}/24 dev {name}",
                         f"link set {name} {'up' if world.is_plugged(host.name, one) else 'down'}")

    def unplug(self, world: World, host: Host) -> None:
        lans = [self.lan_namespace(name) for name, one in world.lans.items()
                if host.name in one.hosts]
        for ns in (self._bridge_of(host), *lans, *[self._private] * host.is_on_private_network):
            netns.ip(ns, f"link del {host.name}")
        self.shape(host, "")

    def shape(self, host: Host, text: str) -> None:
        if host.link:
            poor_link.shape(self._bridge_of(host), host.name, text)

    def add_stranger(self, world: World, host: Host) -> str:
        """Returns its namespace. It finds the host by its MAC address, which never changes."""
        ns, router = f"{self.prefix}g3{host.number}", uplink_address(world, host)
        netns.add(ns)
        self._cable(self._bridge_of(host), f"s{host.number}", ns, "eth0", STRANGERS + host.number)
        netns.ip(ns, f"addr add {stranger_address(world, host)}/24 dev eth0",
                 f"neigh add {router} lladdr {_mac(host.number)} dev eth0",
                 f"route add {CONTAINER_RANGE} via {router}")
        return ns

    def configure_uplink(self, world: World, host: Host, ns: str) -> None:
        netns.ip(ns, "addr flush dev eth0 scope global",
                 f"addr add {uplink_address(world, host)}/24 dev eth0",
                 *(["link set eth0 down"] if world.has(host.name, "lost-uplink") else
                   ["link set eth0 up",
                    f"route replace default via {gateway_of(world, host)} dev eth0"]))
        netns.select_cubic(ns, "eth0")

    def _add_second_uplink(self, world: World, host: Host, ns: str) -> None:
        """It shares the first one's port of the switch, so that a poor link and the other faults
        of that port apply to both. Each interface answers ARP only for its own address."""
        netns.sysctl(ns, net__ipv4__conf__all__arp_ignore=1, net__ipv4__conf__all__arp_announce=2)
        netns.ip(ns, f"link add {SECOND_UPLINK} link eth0 address {_mac(160 + host.number)} "
                     "type macvlan", f"link set {SECOND_UPLINK} up",
                 f"addr add {second_address(world, host)}/32 dev {SECOND_UPLINK}")
        if world.has(host.name, "failover"):
            self.choose_uplink(world, host, ns)

    def choose_uplink(self, world: World, host: Host, ns: str) -> None:
        """As a failover script does it: only the routes change, and both addresses stay."""
        is_second = world.has(host.name, "failover")
        device = SECOND_UPLINK if is_second else "eth0"
        # These two halves are more specific than the first uplink's subnet.
        netns.ip(ns, *(f"route {'add' if is_second else 'del'} {switch_address(world, first)}/25 "
                       f"dev {SECOND_UPLINK}" for first in (0, 128)),
                 f"route replace default via {gateway_of(world, host)} dev {device}")

    def change_source_address(self, world: World, host: Host, ns: str) -> None:
        """The route to the other public hosts gets a secondary address as its source."""
        address = switch_address(world, 150 + host.number)
        netns.ip(ns, f"addr replace {address}/24 dev eth0",
                 f"route replace {public_subnet(world)} dev eth0 src {address}")

    def filter(self, world: World, apart: Collection[str] = ()) -> None:
        """Drops what the world's faults drop, on the switch and on the routers' bridges.
        `apart`: public hosts that are also separated from the others."""
        arriving = [f"ip {end} {idle_address(world, host)}" for end in ("saddr", "daddr")
                    for host in world.hosts.values() if host.has_second_uplink]
        leaving = []
        for fault in world.faults:
            host = f'"{fault.hosts[0]}"'
            match = {"dead-uplink": "", "no-udp": f"{_BETWEEN_HOSTS} meta l4proto udp",
                     "packet-loss": f"{_BETWEEN_HOSTS} numgen random mod 100 < {LOSS_PERCENT}",
                     "black-hole": f"{_BETWEEN_HOSTS} meta length > {BLACK_HOLE_MTU}"}
            if fault.kind in match:
                arriving.append(f"iifname {host} {match[fault.kind]}")
                leaving.append(f"oifname {host} {match[fault.kind]}")
        crossing = [rule for fault in world.faults for rule in _crossing(world, fault)]
        crossing += _separating(apart) if apart else []
        chains = "".join(
            f"chain {hook} {{\ntype filter hook {hook} priority 1\n"
            + "".join(f"{rule} drop\n" for rule in rules) + "}\n"
            for hook, rules in (("prerouting", arriving), ("forward", crossing),
                                ("postrouting", leaving)))
        for ns in self._bridges:
            nft(ns, "table bridge chaos\ndelete table bridge chaos\n"
                    f"table bridge chaos {{\n{chains}}}\n")
        self._cut_lans(world, apart)
        if self._private:
            hosts = [name for name, host in world.hosts.items() if host.is_on_private_network]
            _drop_on_bridge(self._private, (
                f'iifname "{pair[0]}" oifname "{pair[1]}"'
                for pair in itertools.permutations(hosts, 2)
                if not world.has_private_cable(*pair) or len({*pair} & {*apart}) == 1))

    def _cut_lans(self, world: World, apart: Collection[str]) -> None:
        """A link or a direct path over a shared LAN would connect hosts that a fault is meant to
        separate."""
        for name, one in world.lans.items():
            _drop_on_bridge(self.lan_namespace(name), (
                f"ip saddr 192.168.{one.number}.{source[1]} "
                f"ip daddr 192.168.{one.number}.{target[1]}"
                for source, target in itertools.permutations(one.hosts, 2)
                if not world.has_cable(source, target)
                or len({source, target} & {*apart}) == 1))

    def stall_proxy(self, host: Host) -> None:
        """Its present tunnels carry nothing more, while it keeps acknowledging to its clients."""
        ns = self._bridge_of(host)
        listed = netns.sh(*netns.command(ns, "ss", "-Htn", "state", "established", "dport", "443"))
        for row in listed.splitlines():
            port = row.split()[2].rpartition(":")[2]
            nft(ns, f"add rule ip router arriving tcp sport 443 tcp dport {port} drop\n"
                    f"add rule ip router leaving tcp dport 443 tcp sport {port} drop\n")

    def wiretap(self) -> tuple[int, list[str]]:
        """How many packets have passed between hosts, and the addresses and protocol of those
        that had a probe's plaintext."""
        seen, plain = 0, []
        for ns in self._tapped():
            listed = netns.sh(*netns.command(ns, "nft", "-j", "list", "table", "bridge", "wiretap"))
            for item in json.loads(listed)["nftables"]:
                seen += item.get("counter", {}).get("packets", 0)
                plain += ["{} -> {} {}".format(*one["concat"])
                          for one in item.get("set", {}).get("elem", [])]
        return seen, plain

    def _tapped(self) -> list[str]:
        return [*self._bridges, *filter(None, [self._private])]

    def _bridge_of(self, host: Host) -> str:
        return self.switch if host.kind == "public" else f"{self.prefix}r{host.site}"

    def _add_bridge(self, ns: str) -> None:
        netns.add(ns)
        # Its own address, or it would take that of whichever port is left.
        netns.ip(ns, "link add br0 address 02:00:00:00:01:00 type bridge", "link set br0 up")

    def _cable(self, bridge: str, port: str, ns: str, device: str, number: int) -> None:
        """The device has the same MAC address after each boot."""
        netns.ip(bridge, f"link add {port} type veth peer name {device} netns {ns} "
                         f"address {_mac(number)}", f"link set {port} master br0 up")
        netns.ip(ns, f"link set {device} up")
        if self._single_packets:
            netns.sh(*netns.command(ns, "ethtool", "-K", device, *underlay.CUTTING_END))

    def _add_router(self, world: World, host: Host) -> None:
        ns = self._bridge_of(host)
        self._bridges.append(ns)
        self._add_bridge(ns)
        self._cable(self.switch, f"r{host.site}", ns, "out", 200 + host.site)
        netns.ip(ns, f"addr add {public_address(world, host)}/24 dev out",
                 f"addr add {site_address(host, 1)}/24 dev br0",
                 f"route add default via {switch_address(world, 254)}")
        netns.sysctl(ns, net__ipv4__ip_forward=1)
        blocked = {"no-udp": 'oifname "out" udp dport != 53 drop', "proxy": 'oifname "out" drop'}
        nft(ns, f"""table ip router {{
          chain arriving {{
            type filter hook input priority filter
            iifname "out" ct state new meta l4proto {{ tcp, udp }} drop
          }}
          chain leaving {{ type filter hook output priority filter; }}
          chain crossing {{
            type filter hook forward priority filter
            iifname "out" ct state new drop
            {blocked.get(host.kind, "")}
          }}
          chain translating {{
            type nat hook postrouting priority srcnat
            oifname "out" ip saddr {site_address(host, 0)}/24 masquerade \
              {"random" if host.kind == "symmetric-nat" else ""}
          }}
        }}
        """)
        if host.kind == "proxy":
            if self._single_packets:
                netns.sh(*netns.command(ns, "ethtool", "-K", "br0", "tso", "off"))
            with open(f"{self._directory}/proxy{host.site}.conf", "w", encoding="utf-8") as file:
                file.write(f"Port {PROXY_PORT}\nListen {site_address(host, 1)}\nConnectPort 443\n")
            self._proxies.append(subprocess.Popen(
                netns.command(ns, "tinyproxy", "-d", "-c", file.name),
                stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))

    def _add_lan(self, world: World, name: str) -> None:
        one, ns = world.lans[name], self.lan_namespace(name)
        self._add_bridge(ns)
        netns.ip(ns, f"addr add {lan.machine(one.number)}/24 dev br0",
                 *(f"route add {prefix} via 192.168.{one.number}.{one.via[1]}"
                   for prefix in (CONTAINER_RANGE, "192.168.0.0/16") if one.via))
        if one.drops_icmp:
            nft(ns, "table ip firewall { chain input { type filter hook input priority 0; "
                    "icmp type destination-unreachable drop; }; }")


def _drop_on_bridge(ns: str, matches: Iterable[str]) -> None:
    rules = "".join(f"{match} drop\n" for match in matches)
    nft(ns, "table bridge chaos\ndelete table bridge chaos\ntable bridge chaos {\n"
            f"chain forward {{\ntype filter hook forward priority 1\n{rules}}}\n}}\n")


def _mac(number: int) -> str:
    return f"02:00:00:00:00:{number:02x}"


def _crossing(world: World, fault: Line) -> list[str]:
    if fault.kind.startswith("udp-"):
        ways = [fault.hosts] if fault.kind == "udp-one-way" else [fault.hosts, fault.hosts[::-1]]
        return [f'iifname "{first}" oifname "{second}" meta l4proto udp' for first, second in ways]
    if fault.kind != "partition":
        return []
    return _separating({name if world.is_public(name) else f"r{world.hosts[name].site}"
                        for name in fault.hosts})


def _separating(switch_ports: Collection[str]) -> list[str]:
    ports = ", ".join(f'"{name}"' for name in sorted(switch_ports))
    return [f'{one} {{ {ports} }} {other} != {{ {ports}, "internet" }}'
            for one, other in (("iifname", "oifname"), ("oifname", "iifname"))]
