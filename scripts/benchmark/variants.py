# SPDX-License-Identifier: Apache-2.0
"""Ways to join a pod on one host with a pod on another. Each is a context manager that gives the
namespaces of the two pods and the address of the second; all run over the same wire."""
import contextlib
import dataclasses
import os
import subprocess
import time

from netlab import lab as lab_of
from netlab import netns, poor_link, underlay

from . import npc, others

PREFIX = os.environ.get("WEFT_BENCH_PREFIX", "wf-b-")
FOLDER = os.environ.get("WEFT_BENCH_DIR", "/tmp/weft-bench")
VXLAN_OVERHEAD = 50
OVERLAY_SECONDS_MAX = 15
NO_KERNEL_PATH = "--no-fastdp"
IPV6_ALONE = ("--ipalloc-range6=fd10:32::/64", "--ipalloc-families=ipv6")
MTU_OVER_IPV6 = 1390
SLOW_MBITS, SLOW_ROUND_TRIP_MS = 20, 40
SLOW_LINK = f"rate={SLOW_MBITS}mbit queue={SLOW_ROUND_TRIP_MS}ms delay={SLOW_ROUND_TRIP_MS / 2}ms"


@dataclasses.dataclass(frozen=True)
class Wire:
    """How the two hosts are joined. `cut`: packets cross singly, as over a wire, instead of whole
    super-frames; loss in percent, each packet by itself, which needs single packets. `link`: a
    shape for poor_link, which the second host has from the start."""
    cut: bool = False
    loss: float = 0.0
    slow: bool = False
    link: str = ""

    @property
    def switched(self):
        return bool(self.loss or self.slow or self.link)

    @property
    def text(self):
        if self.slow:
            return f"{SLOW_MBITS} Mbit/s, {SLOW_ROUND_TRIP_MS} ms round trip"
        if self.loss:
            return f"single packets on the wire, {self.loss:g} % of them lost"
        return "single packets on the wire" if self.cut else "super-frames cross whole"

    def build(self, switch, hosts):
        if self.switched:
            underlay.build(switch, hosts)
        else:
            underlay.pair(hosts)
        self.shape(switch, hosts)

    def shape(self, switch, hosts):
        if self.loss:
            underlay.lose(switch, hosts, self.loss)
        elif self.cut:
            underlay.cut_trains(hosts)
        if self.link:
            poor_link.shape(switch, "h2", self.link, whole=not self.cut)


_WIRE = [Wire()]  # the last one holds


@contextlib.contextmanager
def over(name, wire):
    """A variant over such a wire."""
    _WIRE.append(wire)
    try:
        with ALL[name]() as pods:
            if wire.slow:
                poor_link.shape(f"{settings().prefix}sw", "h2", SLOW_LINK)
            for ns in (pods.first, pods.second):
                netns.select_cubic(ns)
            yield pods
    finally:
        _WIRE.pop()


@dataclasses.dataclass(frozen=True)
class Pods:
    first: str
    second: str
    address: str  # of the second


_BUILD = [("", {}, ())]  # the last one holds


@contextlib.contextmanager
def of_build(name, bin_dir, flags=()):
    """Variants that start within the block are in a lab of this name. Those of Weft have these
    programs, and these flags in addition."""
    _BUILD.append((name, {"WEFT_BIN": bin_dir}, flags))
    try:
        yield
    finally:
        _BUILD.pop()


def settings(name=""):
    """`name` tells a lab from others that are up at the same time."""
    build, variables, _ = _BUILD[-1]
    return lab_of.Settings(dict(os.environ, WEFT_LAB_DIR=FOLDER + build + name,
                                WEFT_LAB_PREFIX=PREFIX + build + name, **variables))


@contextlib.contextmanager
def running_lab(hosts, password, pods=True, flags=(), family="ipv4", name=""):
    """A lab of weavers; gives it before anything waits for readiness if `pods` is False."""
    lab_of.Lab(settings(name)).down()
    lab = lab_of.Lab(settings(name))
    wire = "switch" if hosts != 2 or _WIRE[-1].switched else "pair"
    try:
        lab.prepare(hosts, password, "full", [*flags, *_BUILD[-1][2]], wire)
        lab.set_underlay([family] * hosts)
        _WIRE[-1].shape(f"{lab.settings.prefix}sw", {host.number: host.ns for host in lab.hosts()})
        if pods:
            _launch_with_pods(lab)
        yield lab
    finally:
        lab.down()


def _launch_with_pods(lab):
    lab.launch_all()
    lab.wait_ready()
    for number in (1, 2):
        lab.add_pod(f"p{number}", f"h{number}")


def plug(host, pod, port, mtu):
    """Makes a pod without an address on the bridge of a host without weaver."""
    netns.add(pod)
    netns.ip(host, f"link add {port} mtu {mtu} type veth peer name eth0 mtu {mtu} netns {pod}",
             f"link set {port} master br0 up")
    netns.ip(pod, "link set eth0 up")


@contextlib.contextmanager
def _bare(mtu):
    """Two hosts without weaver, and two pods, each on a bridge of its host, without addresses."""
    lab_of.Lab(settings()).down()
    hosts = {n: f"{settings().prefix}h{n}" for n in (1, 2)}
    pods = {n: f"{settings().prefix}p{n}" for n in (1, 2)}
    try:
        _WIRE[-1].build(f"{settings().prefix}sw", hosts)
        for n, ns in hosts.items():
            netns.ip(ns, "link add br0 type bridge", f"link set br0 mtu {mtu} up")
            plug(ns, pods[n], f"vp{n}", mtu)
        yield hosts, pods
    finally:
        for ns in [*pods.values(), *hosts.values(), f"{settings().prefix}sw"]:
            if netns.exists(ns):
                netns.delete(ns)


@contextlib.contextmanager
def direct():
    """No overlay: the hosts route between the pods."""
    with _bare(underlay.MTU) as (hosts, pods):
        for n, ns in hosts.items():
            netns.ip(ns, f"addr add 10.40.{n}.1/24 dev br0",
                     f"route add 10.40.{3 - n}.0/24 via {underlay.address(3 - n)}")
            netns.ip(pods[n], f"addr add 10.40.{n}.2/24 dev eth0",
                     f"route add default via 10.40.{n}.1")
        yield Pods(pods[1], pods[2], "10.40.2.2")


@contextlib.contextmanager
def vxlan():
    """The kernel's VXLAN, plain: the measure of all ratios."""
    mtu = underlay.MTU - VXLAN_OVERHEAD
    with _bare(mtu) as (hosts, pods):
        for n, ns in hosts.items():
            netns.ip(ns, f"link add ov0 type vxlan id 7 dstport 4789 dev eth0 local "
                     f"{underlay.address(n)} remote {underlay.address(3 - n)}",
                     f"link set ov0 mtu {mtu} master br0 up")
            netns.ip(pods[n], f"addr add 10.40.0.{n}/16 dev eth0")
        yield Pods(pods[1], pods[2], "10.40.0.2")


NO_UDP = """
table inet no_udp {
  chain arrival {
    type filter hook input priority 0
    udp dport 6783 drop
  }
}
"""
# What lets pods speak to the world: every network for containers has it, and it makes the kernel
# follow connections.
MASQUERADE = """
table ip nat {
  chain postrouting {
    type nat hook postrouting priority srcnat
    ip saddr 10.40.0.0/16 ip daddr != 10.40.0.0/16 masquerade
  }
}
"""


def masquerade(host):
    netns.sh(*netns.command(host, "nft", "-f", "-"), stdin=MASQUERADE)


@contextlib.contextmanager
def vxlan_nat():
    """The same on hosts that masquerade what their pods send to the outside."""
    with vxlan() as pods:
        for n in (1, 2):
            masquerade(f"{settings().prefix}h{n}")
        yield pods


@contextlib.contextmanager
def _weft(password, *flags, overlay="swift", prepare=lambda lab: contextlib.nullcontext(),
          family="ipv4", name=""):
    with running_lab(2, password, flags=flags, family=family, name=name) as lab, prepare(lab):
        _wait_overlay(lab, overlay)
        yield _pods_of(lab)


def _pods_of(lab):
    first, second = lab.pod("p1"), lab.pod("p2")
    return Pods(first["netns"], second["netns"], second["address"].split("/")[0])


def _wait_overlay(lab, name):
    """Until frames between the two hosts go by the overlay that is to be measured."""
    end = time.monotonic() + OVERLAY_SECONDS_MAX
    for host in lab.hosts():
        while f" {name} " not in host.http("GET", "/status/connections")[1]:
            if time.monotonic() > end:
                raise netns.LabError(f"{host.name}: no {name} in {OVERLAY_SECONDS_MAX} s")
            time.sleep(0.05)


def swift():
    """Weft's swift overlay, encrypted by the machine's fastest cipher."""
    return _weft("bench")


@contextlib.contextmanager
def relayed(workers, relay_workers):
    """The same between hosts that reach each other only through a third."""
    with running_lab(3, "bench", pods=False) as lab:
        lab.cut("h1", "h2")
        for host, count in zip(lab.hosts(), (workers, workers, relay_workers)):
            kept = [flag for flag in host.record["flags"] if not flag.startswith("--workers=")]
            host.record["flags"] = [*kept, f"--workers={count}"]
        _launch_with_pods(lab)
        _wait_overlay(lab, "swift")
        yield _pods_of(lab)


def swift_chacha():
    """Weft's swift overlay, encrypted by ChaCha20-Poly1305."""
    return _weft("bench", "--ciphers=chacha20-poly1305")


def swift_ipv6():
    """Weft's swift overlay, encrypted, with IPv6 alone in pods and between hosts."""
    return _weft("bench", *IPV6_ALONE, family="ipv6")


@contextlib.contextmanager
def families():
    """Meshes like swift's, all up at once and with packets of equal size, by what has IPv6 in place
    of IPv4."""
    kinds = {"none": ((), "ipv4"), "pods": (IPV6_ALONE, "ipv4"), "links": ((), "ipv6"),
             "both": (IPV6_ALONE, "ipv6")}
    with contextlib.ExitStack() as stack:
        yield {kind: stack.enter_context(_weft("bench", f"--mtu={MTU_OVER_IPV6}", *flags,
                                               family=family, name=f"{kind}-"))
               for kind, (flags, family) in kinds.items()}


def swift_plain():
    """Weft's swift overlay without a password."""
    return _weft(None, NO_KERNEL_PATH)


def swift_behind():
    """Weft's swift overlay, encrypted, on hosts that have a kernel path for other links."""
    return _weft("bench", "--trusted-subnets=192.0.2.0/24")


def fastdp():
    """Weft's kernel path, which does not encrypt."""
    return _weft(None, overlay="fastdp")


def _hide(lab):
    for host in lab.hosts():
        netns.sh(*host.command(f"{lab.settings.bin}/weave", "hide"))
    return contextlib.nullcontext()


def fastdp_bare():
    """The same where pods speak among themselves alone, so that nothing is masqueraded."""
    return _weft(None, overlay="fastdp", prepare=_hide)


def _see_bridged(lab):
    """br_netfilter, which weave-npc needs and Kubernetes sets anyhow."""
    for host in lab.hosts():
        netns.ip(host.ns, "link set weave type bridge nf_call_iptables 1")
    return contextlib.nullcontext()


@contextlib.contextmanager
def enforce_policies(lab):
    """weave-npc on both hosts, and policies that close both pods but to each other. Gives the
    namespace and the weave-npc of each host."""
    _see_bridged(lab)
    pods = {name: lab.pod(name) for name in ("p1", "p2")}

    def fill(store):
        store.put("namespaces", {"metadata": {"name": "default"}})
        for name, record in pods.items():
            store.put("pods", {
                "metadata": {"name": name, "namespace": "default", "labels": {"app": "bench"}},
                "spec": {"nodeName": record["host"]},
                "status": {"phase": "Running", "podIP": record["address"].split("/")[0]}})
        peers = [{"podSelector": {"matchLabels": {"app": "bench"}}}]
        store.put("networkpolicies", {
            "metadata": {"name": "bench", "namespace": "default"},
            "spec": {"podSelector": {}, "policyTypes": ["Ingress", "Egress"],
                     "ingress": [{"from": peers}], "egress": [{"to": peers}]}})

    with contextlib.ExitStack() as stack:
        stack.enter_context(npc.api_server(fill, *(host.ns for host in lab.hosts())))
        agents = []
        for host in lab.hosts():
            agent = npc.Npc(host.ns, host.name, f"{lab.settings.folder}/npc-{host.name}")
            stack.enter_context(contextlib.closing(agent))
            agent.wait_closed(1)
            agents.append((host.ns, agent))
        yield agents


@contextlib.contextmanager
def switched_policies():
    """The pods of swift-policies, and a function that takes the policies out of the kernel (False)
    or puts them back."""
    with running_lab(2, "bench") as lab, enforce_policies(lab) as agents:
        _wait_overlay(lab, "swift")

        def switch(wanted):
            for ns, agent in agents:
                agent.pause(not wanted)
                if wanted:
                    agent.wait_tables(ns)
                elif "weft-policy" in netns.sh(*netns.command(ns, "nft", "list", "tables")):
                    netns.sh(*netns.command(ns, "nft", "delete table inet weft-policy; "
                                            "delete table bridge weft-policy"))
        yield _pods_of(lab), switch


@contextlib.contextmanager
def _access_rules(lab, *options):
    subprocess.run(lab.host("h1").command(f"{lab.settings.bin}/weave", "policy", "apply", "-",
                                          f"--admin-key={lab.settings.folder}/admin.key", *options),
                   input=b"*@h1,*@h2 -> *@h1,*@h2", check=True, capture_output=True)
    yield


@contextlib.contextmanager
def rule_modes():
    """Three meshes at once. Audit mode has the kernel's rules, but not weaver's source check."""
    modes = {"none": lambda lab: contextlib.nullcontext(),
             "audit": lambda lab: _access_rules(lab, "--audit"), "enforce": _access_rules}
    with contextlib.ExitStack() as stack:
        yield {mode: stack.enter_context(_weft("bench", prepare=prepare, name=f"{mode}-"))
               for mode, prepare in modes.items()}


def swift_rules():
    """Weft's swift overlay, encrypted, with access rules enforced."""
    return _weft("bench", prepare=_access_rules)


def swift_filtered():
    """Weft's swift overlay, encrypted, frames on the bridges passing the IP hooks: br_netfilter."""
    return _weft("bench", prepare=_see_bridged)


def swift_policies():
    """The same with weave-npc, which lets the two pods talk and closes them to others."""
    return _weft("bench", prepare=enforce_policies)


def sleeve():
    """Weft's sleeve overlay, encrypted."""
    return _weft("bench", "--overlays=sleeve", overlay="sleeve")


def _block_udp(lab):
    for host in lab.hosts():
        netns.sh(*netns.command(host.ns, "nft", "-f", "-"), stdin=NO_UDP)
    return contextlib.nullcontext()


def tcp():
    """Weft's TCP fallback, encrypted, between hosts whose UDP is blocked."""
    return _weft("bench", overlay="tcp", prepare=_block_udp)


def sleeve_plain():
    """Weft's sleeve overlay without a password."""
    return _weft(None, "--overlays=sleeve", overlay="sleeve")


def sleeve_pcap():
    """Weft's sleeve overlay, encrypted, frames taken by libpcap."""
    return _weft("bench", "--overlays=sleeve", "--capture=pcap", overlay="sleeve")


def _other(build):
    @contextlib.contextmanager
    def variant():
        with build(_bare) as (first, second, address):
            yield Pods(first, second, address)
    variant.__doc__ = build.__doc__
    return variant


ALL = {"direct": direct, "vxlan": vxlan, "vxlan-nat": vxlan_nat,
       "swift": swift, "swift-chacha": swift_chacha, "swift-ipv6": swift_ipv6,
       "swift-plain": swift_plain, "swift-behind": swift_behind, "fastdp": fastdp,
       "fastdp-bare": fastdp_bare, "swift-rules": swift_rules,
       "swift-filtered": swift_filtered, "swift-policies": swift_policies,
       "sleeve": sleeve, "sleeve-plain": sleeve_plain, "sleeve-pcap": sleeve_pcap, "tcp": tcp,
       **{name: _other(build) for name, build in others.ALL.items()}}
# Those that --compare accepts.
OF_WEFT = {*ALL} - {"direct", "vxlan", "vxlan-nat", "swift-policies", *others.ALL}
# The first of these that is measured is that of all ratios.
MEASURES = ("vxlan", "vxlan-nat", "swift-filtered")
BY_DEFAULT = [name for name in ALL if name not in (
    "vxlan-nat", "fastdp-bare", "swift-behind", "sleeve-plain", "sleeve-pcap", "swift-filtered",
    "swift-policies", "swift-rules", "swift-ipv6", "tcp")]
