# SPDX-License-Identifier: Apache-2.0
"""A host with every kind of neighbor, and probes from each of them to every kind of target.

Plain bridges and DNAT rules stand for Docker and kube-proxy, so that only Weft filters anything."""
import contextlib
import itertools
import re
import select
import socket
import time

from harness import PREFIX, lab, netns, require, running, state
from route_lab import add, make_lan, ns, sh

FLAGS = ("--ipalloc-range6=fd10:32::/64", "--ipalloc-default-subnet=10.32.0.0/16",
         "--service-range=10.96.0.0/16,fd96::/112")
FAMILIES = (socket.AF_INET, socket.AF_INET6)
NETWORKS = {"neighbor": 2, "routed": 3, "docker0": 4, "compose": 5, "podman": 6, "outside": 7}
BRIDGES = {"docker0": "docker0", "compose": "br-0123456789ab", "podman": "podman0"}
CLUSTER_IP = ("10.96.0.50", "fd96::50")
TENANT = ("10.33.1.128", "fd10:32::a21:180")  # in the range, but in no subnet of the bridge
PORT, PUBLISHED_PORT, NODE_PORT = 9000, 8080, 30080
OPEN, ONE_WAY, REFUSED, CLOSED = "open", "in", "refused", "-"
_source_ports = itertools.count(10000)  # never reused, so that no probe finds a tracked connection


def machine(name):
    return f"{PREFIX}g{100 + NETWORKS[name]}"


def on_network(name, last):
    return f"192.168.{NETWORKS[name]}.{last}", f"fd00:{NETWORKS[name]}::{last}"


def subnets(name):
    return f"192.168.{NETWORKS[name]}.0/24,fd00:{NETWORKS[name]}::/64"


def addresses(name):
    device = "weave" if name.startswith("h") else "eth0"
    found = re.findall(r"inet6? ([^/]+)/", sh(name, f"ip addr show {device} scope global"))
    require(f"{name} has one address of each family", len(found) == 2)
    return found


def connect(name, *more_hosts):
    """A machine or container that routes everything through h1."""
    number, (gateway, gateway6) = NETWORKS[name], on_network(name, 1)
    make_lan(number, 1, *more_hosts)
    device = BRIDGES.get(name, f"lan{number}")
    if name in BRIDGES:
        netns.ip(ns("h1"), f"link add {device} up type bridge", f"addr flush dev lan{number}",
                 f"link set lan{number} down", f"link set lan{number} name veth{number}",
                 f"link set veth{number} master {device} up", f"addr add {gateway}/24 dev {device}")
    for host in (1, *more_hosts):
        netns.ip(ns(f"h{host}"), f"addr add {on_network(name, host)[1]}/64 dev {device} nodad")
    netns.ip(machine(name), f"addr add {on_network(name, 50)[1]}/64 dev br0 nodad",
             f"route add default via {gateway}", f"route add default via {gateway6}")


def _publish():
    for ip, local, remote, service in zip(("ip", "ip6"), addresses("p1"), addresses("p2"),
                                          CLUSTER_IP):
        local, remote = (f"[{one}]" if ":" in one else one for one in (local, remote))
        sh("h1", "nft -f -", stdin=f"""table {ip} ports {{ chain in {{
            type nat hook prerouting priority -100
            meta l4proto {{ tcp, udp }} th dport {PUBLISHED_PORT} dnat to {local}:{PORT}
            udp dport {NODE_PORT} dnat to {remote}:{PORT}
            {ip} daddr {service} dnat to {local}; }}; }}\n""")


def set_up_docker():
    code, text = state().host("h1").http("PUT", "/docker", 30)
    require(f"the host is set up for Docker: {text}", code == 200)


@contextlib.contextmanager
def two_hosts():
    """h1 has the containers p1 and p3, and h2 has p2."""
    with running("--hosts", "2", "--", *FLAGS):
        lab("pod", "add", "p3", "h1")
        for host in ("h1", "h2"):
            sh(host, "sysctl -qw net.ipv4.conf.all.rp_filter=0 net.ipv4.conf.default.rp_filter=0"
                     " net.ipv6.conf.all.forwarding=1 net.ipv6.conf.default.accept_dad=0"
                     " net.ipv4.icmp_ratemask=0 net.ipv6.icmp.ratelimit=0"
                     " net.bridge.bridge-nf-call-iptables=1 net.bridge.bridge-nf-call-ip6tables=1")
        _publish()
        yield


@contextlib.contextmanager
def all_neighbors():
    with two_hosts():
        for name in NETWORKS:
            connect(name)
        for prefix in subnets("routed").split(","):
            add(prefix, "via", "h1")
        yield


def _source(name):
    """Its namespace, and the addresses that it sends from."""
    if name.startswith("forged"):
        return machine("neighbor"), TENANT if name == "forged-tenant" else addresses("p3")
    return ns("p3") if name == "container" else machine(name), ("", "")


def _targets():
    """The server's namespace, addresses and port, then the addresses and port that clients use."""
    local, remote, host = ((ns(name), addresses(name)) for name in ("p1", "p2", "h1"))
    outside, uplink = (machine("outside"), on_network("outside", 50)), on_network("neighbor", 1)
    direct = {"local": (*local, PORT), "remote": (*remote, PORT), "host": (*host, PORT),
              "dns": (*host, 53), "outside": (*outside, PORT)}
    return {**{name: (*server, *server[1:]) for name, server in direct.items()},
            "published": (*local, PORT, uplink, PUBLISHED_PORT),
            "cluster-ip": (*local, PORT, CLUSTER_IP, PORT),
            "node-port": (*remote, PORT, uplink, NODE_PORT)}


def _bound(namespace, family, address, port):
    udp = netns.inside(namespace, lambda: socket.socket(family, socket.SOCK_DGRAM))
    udp.setsockopt(socket.SOL_IP, socket.IP_TRANSPARENT, 1)
    udp.bind((address, port))
    udp.setblocking(False)
    return udp


def _exchange(clients, servers, seen):
    """Servers note each datagram, so that a missing way back cannot pass for a filter."""
    for client, cell in clients.items():
        if seen[cell] in (CLOSED, ONE_WAY):
            with contextlib.suppress(OSError):  # a late ICMP error; the next round sends again
                client.send(" ".join(cell).encode())
    while ready := select.select([*clients, *servers], [], [], 0.3)[0]:
        for udp in ready:
            try:
                data, sender = udp.recvfrom(100)
                cell = tuple(data.decode().split())
                if udp in clients:
                    seen[cell] = OPEN
                elif seen.get(cell, OPEN) != OPEN:
                    seen[cell] = ONE_WAY
                    udp.sendto(data, sender)
            except ConnectionRefusedError:
                seen[clients[udp]] = REFUSED
            except OSError:  # no route, in either direction
                pass


def differences(expected, seconds=15):
    """Probes the cells (source, target) in both families, until those that should pass have."""
    targets, sources = _targets(), {name: _source(name) for name in dict(expected.keys())}
    clients, servers = {}, {}
    with contextlib.ExitStack() as stack:
        for (source, target), (at, family) in itertools.product(expected, enumerate(FAMILIES)):
            namespace, bound, port, dialed, dialed_port = targets[target]
            if (server := (namespace, family, bound[at], port)) not in servers:
                servers[server] = stack.enter_context(_bound(*server))
            namespace, senders = sources[source]
            client = stack.enter_context(
                _bound(namespace, family, senders[at], next(_source_ports)))
            client.connect((dialed[at], dialed_port))
            clients[client] = (source, target, ("IPv4", "IPv6")[at])
        seen, end = dict.fromkeys(clients.values(), CLOSED), time.monotonic() + seconds
        quiet_rounds = 0
        while quiet_rounds < 3 and time.monotonic() < end:
            _exchange(clients, servers.values(), seen)
            quiet_rounds += all(expected[cell[:2]] in (CLOSED, got) for cell, got in seen.items())
    return "".join(f"\n  {' '.join(cell)}: {got} instead of {expected[cell[:2]]}"
                   for cell, got in seen.items() if got != expected[cell[:2]])
