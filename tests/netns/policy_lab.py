# SPDX-License-Identifier: Apache-2.0
"""Two nodes with weave-npc on each, pods on their bridges, a client outside and the scripted API
server: what network policies need of a cluster. The overlay is a veth between the bridges, and
kube-proxy's rules are written here."""
import contextlib
import http.client
import ipaddress
import json
import os
import re
import select
import selectors
import shutil
import socket
import subprocess
import threading
import time

from harness import PREFIX, ROOT, crashes, failures, netns
from kube_api import ApiServer

BIN = os.environ.get("WEFT_BIN", f"{ROOT}/build/bin")
API = ("10.99.0.254", 6443)
NODES = {"n1": ("10.99.0.1", "10.32.0.1"), "n2": ("10.99.0.2", "10.40.0.1")}
OUTSIDE = ("10.99.0.9", "10.99.0.10")
PODS = {"x/a": ("n1", "10.32.0.10"), "x/b": ("n1", "10.32.0.11"), "y/c": ("n2", "10.40.0.10")}
PORTS = (80, 81)
SERVICE = "10.96.0.1"   # of x/b, port 80
NODE_PORT = 30080       # likewise
# A connection that policies drop is silent: one that has not answered by then never does.
PATIENCE = 0.3


def six(text):
    """The IPv6 spelling of an IPv4 address or block of the lab."""
    address, _, length = text.partition("/")
    spelt = str(ipaddress.ip_address(f"fd10:32::{address}"))
    return f"{spelt}/{96 + int(length)}" if length else spelt


def family_of(address):
    return socket.AF_INET6 if ":" in address else socket.AF_INET


class Rights:
    """Everybody may do everything: what the roles grant is tested where weave-kube is."""

    def allow(self, method, found, watch):
        return True


class Servers:
    """Accepts whatever comes to listening sockets, and sends datagrams back."""

    def __init__(self, family=socket.AF_INET):
        self._family = family  # one of IPv6 serves both
        self._selector = selectors.DefaultSelector()
        self._lock = threading.Lock()
        threading.Thread(target=self._serve, daemon=True).start()

    def add(self, ns, port, kind=socket.SOCK_STREAM):
        def make():
            made = socket.socket(self._family, kind)
            made.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            made.bind(("", port))
            if kind == socket.SOCK_STREAM:
                made.listen(1024)
            made.setblocking(False)
            return made
        with self._lock:
            self._selector.register(netns.inside(ns, make), selectors.EVENT_READ, kind)

    def _serve(self):
        while True:
            with self._lock:
                ready = self._selector.select(0.01) if self._selector.get_map() else []
            for key, _ in ready:
                with contextlib.suppress(OSError):
                    if key.data == socket.SOCK_STREAM:
                        key.fileobj.accept()[0].close()
                    else:
                        data, source = key.fileobj.recvfrom(2048)
                        key.fileobj.sendto(data, source)
            time.sleep(0.001)


class Npc:
    """weave-npc on one node."""

    def __init__(self, lab, node):
        self.lab, self.node, self.ns = lab, node, PREFIX + node
        self.directory = f"{lab.directory}/{node}"
        self.log = f"{self.directory}/npc.log"
        os.makedirs(self.directory, exist_ok=True)
        self.program = f"{BIN}/weave-npc"
        self.process = None

    def start(self, *flags, **variables):
        env = {"PATH": os.environ["PATH"], "HOSTNAME": self.node, "WEFT_NPC_DIR": self.directory,
               "POD_NAME": f"weave-net-{self.node}",
               **{k: v for k, v in os.environ.items() if k.endswith("SAN_OPTIONS")}, **variables}
        with open(self.log, "a") as log:
            self.process = subprocess.Popen(
                netns.command(self.ns, self.program, "--server",
                              f"http://{API[0]}:{API[1]}", *flags), env=env, stderr=log)

    def stop(self, number=15):
        if self.process:
            self.process.send_signal(number)
            self.process.wait(20)
            self.process = None

    def ask(self, method, path, timeout=5.0):
        """(status, body) of its socket; (0, why) if nobody answers."""
        connection = http.client.HTTPConnection("npc", timeout=timeout)
        connection.sock = socket.socket(socket.AF_UNIX)
        connection.sock.settimeout(timeout)
        try:
            connection.sock.connect(f"{self.directory}/npc.sock")
            connection.request(method, path)
            answer = connection.getresponse()
            return answer.status, answer.read().decode()
        except OSError as error:
            return 0, str(error)
        finally:
            connection.close()

    def metrics(self):
        def work():
            connection = http.client.HTTPConnection("127.0.0.1", 6781, timeout=5)
            connection.request("GET", "/metrics")
            return connection.getresponse().read().decode()
        lines = netns.inside(self.ns, work).splitlines()
        return {line.rsplit(" ", 1)[0]: float(line.rsplit(" ", 1)[1])
                for line in lines if line and line[0] != "#"}

    def weave(self, *arguments):
        """The operator's command on this node: (exit code, stdout, stderr)."""
        done = subprocess.run(netns.command(self.ns, f"{BIN}/weave", *arguments),
                              capture_output=True, text=True, timeout=30,
                              env=dict(os.environ, WEFT_NPC_DIR=self.directory))
        return done.returncode, done.stdout, done.stderr

    def logged(self):
        with open(self.log, errors="replace") as file:
            return file.read()

    def saved(self):
        """npc.state. The lab has no guard, so after a restart only this tells pods' interfaces."""
        with contextlib.suppress(FileNotFoundError), open(f"{self.directory}/npc.state") as file:
            return file.read()
        return ""

    def nft(self, *arguments):
        return netns.sh(*netns.command(self.ns, "nft", *arguments))


class Lab:
    """Everything above; all of it goes away with the block. With `ipv6` whoever has an address
    has six() of it, too."""

    def __init__(self, directory="/tmp/weft-policy-lab", ipv6=False):
        self.ipv6 = ipv6
        self.directory = f"{directory}-{PREFIX}{os.getpid()}"
        self.api = ApiServer()
        self.api.rights = Rights()
        self.servers = Servers(socket.AF_INET6 if ipv6 else socket.AF_INET)
        self.pods = {}

    def __enter__(self):
        self._remove()
        os.makedirs(self.directory)
        try:
            self._wire()
            self.npc = {node: Npc(self, node) for node in NODES}
            self._fill_api()
            self.api_up()
            for npc in self.npc.values():
                npc.start()
            for key, (node, address) in PODS.items():
                self.add_pod(key, node, address)
        except BaseException:
            self.__exit__(None, None, None)
            raise
        return self

    def __exit__(self, kind, error, trace):
        for npc in getattr(self, "npc", {}).values():
            if kind or failures():
                print(f"--- {npc.node}: end of its log\n" + npc.logged()[-6000:])
            npc.stop(9)
        self.api.stop()
        found = crashes.find(self.directory)
        self._remove()
        crashes.require_none(found)

    def _remove(self):
        for ns in netns.names(PREFIX + r"(sw|n1|n2|o|p-.*)"):
            netns.delete(ns)
        shutil.rmtree(self.directory, ignore_errors=True)

    def api_up(self):
        self.api.listen(netns.inside(PREFIX + "sw", lambda: socket.create_server(
            API, backlog=128)))

    def _add_namespace(self, ns):
        netns.add(ns)
        if self.ipv6:
            netns.sysctl(ns, net__ipv6__conf__default__accept_dad=0)

    def _wire(self):
        switch = PREFIX + "sw"
        for name in ("sw", "o", *NODES):
            self._add_namespace(PREFIX + name)
        netns.ip(switch, "link add br0 type bridge", "link set br0 up",
                 f"addr add {API[0]}/24 dev br0")
        for name in ("o", *NODES):
            netns.ip(switch, f"link add {name} type veth peer name eth0 netns {PREFIX}{name}",
                     f"link set {name} master br0 up")
        netns.ip(PREFIX + "o", *(f"addr add {address}/24 dev eth0" for address in OUTSIDE),
                 "link set eth0 up", f"route add 10.32.0.0/13 via {NODES['n1'][0]}",
                 f"route add 10.40.0.0/13 via {NODES['n2'][0]}")
        for number, (name, (underlay, bridge)) in enumerate(NODES.items(), 1):
            # A bridge without a MAC address of its own takes its ports' lowest. A new pod could
            # then change it, and the other pods would send to their gateway's old address.
            netns.ip(PREFIX + name, f"addr add {underlay}/24 dev eth0", "link set eth0 up",
                     f"link add weave address 02:00:00:00:01:{number:02x} type bridge "
                     "forward_delay 0",
                     f"addr add {bridge}/12 dev weave",
                     "link set weave up")
            netns.sysctl(PREFIX + name, **{"net__ipv4__ip_forward": 1,
                                           "net__bridge__bridge-nf-call-iptables": 0})
            netns.sh(*netns.command(PREFIX + name, "nft", "-f", "-"), stdin=_proxy_rules(underlay))
        netns.ip(PREFIX + "n1", f"link add vethwe-tap type veth peer name vethwe-tap netns "
                 f"{PREFIX}n2", "link set vethwe-tap master weave up")
        netns.ip(PREFIX + "n2", "link set vethwe-tap master weave up")
        if self.ipv6:
            self._wire_ipv6()

    def _wire_ipv6(self):
        netns.ip(PREFIX + "o", f"addr add {six(OUTSIDE[0] + '/24')} dev eth0",
                 f"route add {six('10.32.0.0/13')} via {six(NODES['n1'][0])}",
                 f"route add {six('10.40.0.0/13')} via {six(NODES['n2'][0])}")
        for name, (underlay, bridge) in NODES.items():
            netns.ip(PREFIX + name, f"addr add {six(underlay + '/24')} dev eth0",
                     f"addr add {six(bridge + '/12')} dev weave")
            netns.sysctl(PREFIX + name, **{"net__ipv6__conf__all__forwarding": 1,
                                           "net__bridge__bridge-nf-call-ip6tables": 0})
            netns.sh(*netns.command(PREFIX + name, "nft", "-f", "-"),
                     stdin=_for_ipv6(_proxy_rules(underlay)))

    def _fill_api(self):
        for name, (underlay, bridge) in NODES.items():
            self.api.add_node(name, underlay)
            node = self.api.store.get("nodes", name)
            node["metadata"]["annotations"] = {"weave.works/bridge-address": bridge}
            if self.ipv6:
                node["metadata"]["annotations"]["weave.works/bridge-address6"] = six(bridge)
                node["status"]["addresses"].append({"type": "InternalIP", "address": six(underlay)})
            self.api.store.put("nodes", node)
        for name in ("x", "y"):
            self.namespace(name)

    def namespace(self, name, **labels):
        self.api.store.put("namespaces", {"metadata": {"name": name, "labels": {
            "ns": name, "kubernetes.io/metadata.name": name, **labels}}})

    def add_pod(self, key, node, address, ports=PORTS, families="46", **labels):
        """As a scheduler, a kubelet and the CNI plugin do; what weave-npc answered."""
        name_space, name = key.split("/")
        ns = f"{PREFIX}p-{name_space}-{name}"
        link = f"vethwepl{name_space}{name}"
        self.pods[key] = {"ns": ns, "node": node, "address": address, "link": link,
                          "families": families if self.ipv6 else "4",
                          "labels": {"pod": name, **labels}}
        self.put_pod(key, address="")
        self._add_namespace(ns)
        netns.ip(PREFIX + node, f"link add {link} type veth peer name eth0 netns {ns}",
                 f"link set {link} master weave",
                 f"link set {link} type bridge_slave hairpin on")
        answer = self.admit(key)
        netns.ip(PREFIX + node, f"link set {link} up")
        netns.ip(ns, *(f"addr add {one} dev eth0" for one in self._spell(key, f"{address}/12")),
                 "link set eth0 up",
                 *(f"route add default via {one}" for one in self._spell(key, NODES[node][1])))
        for port in ports:
            self.servers.add(ns, port)
            self.servers.add(ns, port, socket.SOCK_DGRAM)
        self.put_pod(key)
        return answer

    def _spell(self, key, text):
        return [text if family == "4" else six(text) for family in self.pods[key]["families"]]

    def admit(self, key, seconds=10):
        """Asks until the answer is yes, as a kubelet repeats ADD."""
        pod = self.pods[key]
        name_space, name = key.split("/")
        addresses = "".join(f"&address={one}" for one in self._spell(key, pod["address"]))
        end = time.monotonic() + seconds
        while True:
            status, text = self.npc[pod["node"]].ask(
                "POST", f"/pod?namespace={name_space}&name={name}{addresses}&link={pod['link']}")
            if status == 200 or time.monotonic() > end:
                return status, text
            time.sleep(0.05)

    def put_pod(self, key, address=None, **labels):
        """The pod's object as the API server has it now."""
        pod = self.pods[key]
        name_space, name = key.split("/")
        pod["labels"].update(labels)
        address = pod["address"] if address is None else address
        named = self._spell(key, address) if address else []
        status = {"podIP": named[0], "podIPs": [{"ip": one} for one in named]} if named else {}
        self.api.store.put("pods", {
            "metadata": {"name": name, "namespace": name_space, "labels": dict(pod["labels"])},
            "spec": {"nodeName": pod["node"], "containers": [{"name": "c", "ports": pod.get(
                "ports", [{"name": "http", "containerPort": 80, "protocol": "TCP"}])}]},
            "status": {"phase": "Running", **status}})

    def delete_pod(self, key):
        pod = self.pods.pop(key)
        self.npc[pod["node"]].ask("DELETE", f"/pod?link={pod['link']}")
        netns.delete(pod["ns"])
        name_space, name = key.split("/")
        self.api.store.delete("pods", name, name_space)

    def policy(self, name, spec, name_space="x"):
        self.api.store.put("networkpolicies", {
            "metadata": {"name": name, "namespace": name_space}, "spec": spec})

    def drop_policies(self):
        for kind in ("networkpolicies", "clusternetworkpolicies"):
            for policy in self.api.store.all(kind):
                self.api.store.delete(kind, policy["metadata"]["name"],
                                      policy["metadata"].get("namespace", ""))

    def ns_of(self, who):
        return self.pods[who]["ns"] if who in self.pods else PREFIX + who

    def address_of(self, who):
        if who in self.pods:
            return self.pods[who]["address"]
        return OUTSIDE[0] if who == "o" else who


def _proxy_rules(underlay):
    """Weaver's masquerade and kube-proxy's Service of x/b, by ClusterIP and NodePort."""
    backend = PODS["x/b"][1]
    return f"""
table ip nat {{
  chain pre {{
    type nat hook prerouting priority -100;
    ip daddr {SERVICE} tcp dport 80 dnat to {backend}:80
    ip daddr {underlay} tcp dport {NODE_PORT} meta mark set 0x4000 dnat to {backend}:80
  }}
  chain out {{
    type nat hook output priority -100;
    ip daddr {SERVICE} tcp dport 80 dnat to {backend}:80
  }}
  chain post {{
    type nat hook postrouting priority 100;
    meta mark & 0x4000 == 0x4000 masquerade
    ip saddr {backend} ip daddr {backend} masquerade
    ip saddr 10.32.0.0/12 ip daddr != 10.32.0.0/12 masquerade
  }}
}}
"""


def _for_ipv6(rules):
    rules = re.sub(r"\d+(\.\d+){3}(/\d+)?", lambda found: six(found[0]), rules)
    return re.sub(r"dnat to (\S+):80", r"dnat to [\1]:80", rules).replace("ip ", "ip6 ")


class Attempt:
    """One TCP connection or datagram that is under way."""

    def __init__(self, lab, source, target, port=80, protocol="tcp", bind=None):
        self.key = (source, target, port)
        self.udp = protocol == "udp"
        kind = socket.SOCK_DGRAM if self.udp else socket.SOCK_STREAM
        address = lab.address_of(target)
        self.socket = netns.inside(lab.ns_of(source),
                                   lambda: socket.socket(family_of(address), kind))
        self.socket.setblocking(False)
        if bind:
            self.socket.bind((bind, 0))
        # The sender's own firewall may drop a datagram. Other errors mean that nothing was sent.
        with contextlib.suppress(BlockingIOError, PermissionError):
            # The name of a link-local address's interface is one of that namespace.
            if "%" in address:
                netns.inside(lab.ns_of(source), lambda: self.socket.connect(
                    socket.getaddrinfo(address, port)[0][4]))
            else:
                self.socket.connect((address, port))
            if self.udp:
                self.socket.send(b"hello")

    def wanted(self):
        return select.POLLIN if self.udp else select.POLLOUT

    def arrived(self):
        return self.socket.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR) == 0


def reached(lab, attempts, patience=PATIENCE):
    """Which of (source, target, port, …) get an answer, all tried at once."""
    started = [Attempt(lab, *attempt) for attempt in attempts]
    waiting = {attempt.socket.fileno(): attempt for attempt in started}
    poll = select.poll()
    for number, attempt in waiting.items():
        poll.register(number, attempt.wanted())
    good, end = set(), time.monotonic() + patience
    while waiting and time.monotonic() < end:
        for number, _ in poll.poll(max(1, (end - time.monotonic()) * 1000)):
            attempt = waiting.pop(number)
            poll.unregister(number)
            if attempt.arrived():
                good.add(attempt.key)
    for attempt in started:
        attempt.socket.close()
    return good


def verdicts(lab, attempts, node="n1"):
    """What the policies say of the same, as weave-npc answers a user."""
    good = set()
    for source, target, port in attempts:
        ends = [who if who in lab.pods else lab.address_of(who) for who in (source, target)]
        status, text = lab.npc[node].ask(
            "GET", f"/verdict?format=json&from={ends[0]}&to={ends[1]}&port=tcp/{port}")
        if status != 200:
            raise AssertionError(f"{source} to {target}: {status} {text}")
        if json.loads(text)["allowed"]:
            good.add((source, target, port))
    return good
