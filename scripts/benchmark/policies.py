# SPDX-License-Identifier: Apache-2.0
"""What network policies cost a node of a large cluster: weave-npc beside a scripted API server that
has 1,000 policies and 10,000 pods, of which 100 change in each second."""
import contextlib
import re
import shutil
import socket
import struct
import threading
import time
import typing

from netlab import netns

from . import daemon, npc, variants

PODS, POLICIES, SPACES, NODES = 10_000, 1_000, 50, 100
CHANGES_PER_SECOND = 100
APPS = ("web", "api", "db", "cache", "queue")
NODE = 3  # the one that is measured
OWN_PODS = range(NODE * PODS // NODES, (NODE + 1) * PODS // NODES)
# A change that the kernel has not heard of by then is lost.
CHANGE_SECONDS_MAX = 10
# What a real API server sends of each pod beside the fields that matter: some 8 KB.
FILLER = [{"manager": "kube-controller-manager", "operation": "Update", "fieldsV1": {
    "f:spec": {"f:containers": {f"k:{number}": {"f:image": {}}}}}} for number in range(54)]
# linux/netlink.h, linux/netfilter/nfnetlink.h
NETLINK_NETFILTER, SOL_NETLINK, NETLINK_ADD_MEMBERSHIP, NFNLGRP_NFTABLES = 12, 270, 1, 7
SO_RCVBUFFORCE = 33
NFT_MSG_DELTABLE = 10 << 8 | 2
# An attribute of four bytes: NFTA_DATA_VALUE, the key of an element.
ADDRESS_KEY = re.compile(rb"\x08\x00\x01\x00(.{4})", re.DOTALL)


def address(number: int) -> str:
    return f"10.{32 + number // 62_500}.{number // 250 % 250}.{number % 250 + 1}"


def pod(number: int, access: str = "yes") -> dict:
    name = f"pod-7d4b9c6f5d-{number}"
    return {
        "metadata": {"name": name, "namespace": f"team-{number % SPACES}", "uid": f"uid-{number}",
                     "labels": {"app": APPS[number // SPACES % len(APPS)], "access": access,
                                "pod-template-hash": "7d4b9c6f5d"}, "managedFields": FILLER},
        "spec": {"nodeName": f"node-{number * NODES // PODS}", "containers": [
            {"name": "main", "ports": [{"name": "http", "containerPort": 8080}]}]},
        "status": {"phase": "Running", "podIP": address(number)}}


def policy(number: int) -> dict:
    """Opens an app to another of its namespace, to pods with access only, and to all pods of one
    more namespace."""
    space, turn = number % SPACES, number // SPACES
    peer = APPS[(turn + 1 + turn // len(APPS)) % len(APPS)]
    return {
        "metadata": {"name": f"policy-{number}", "namespace": f"team-{space}"},
        "spec": {
            "podSelector": {"matchLabels": {"app": APPS[turn % len(APPS)]}},
            "policyTypes": ["Ingress"],
            "ingress": [{
                "from": [{"podSelector": {"matchLabels": {"app": peer, "access": "yes"}}},
                         {"namespaceSelector": {"matchLabels": {
                             "kubernetes.io/metadata.name": f"team-{(space + 7) % SPACES}"}}}],
                "ports": [{"port": 1000 + number}, {"port": "http"}]}]}}


def _message_types(data: bytes) -> typing.Iterator[int]:
    at = 0
    while at < len(data):
        length, kind = struct.unpack_from("=IH", data, at)
        yield kind
        at += length + 3 & ~3


class KernelNews:
    """Hears of elements of nftables' sets in a namespace, as they change."""

    def __init__(self, ns: str) -> None:
        self.waiting: dict[bytes, float] = {}  # address → when its pod changed
        self.took: list[float] = []
        self.lost = 0.0  # when a table was first deleted: weave-npc does that, too, to recreate it
        self._over = threading.Event()
        self._socket = netns.inside(ns, self._open)
        self._thread = threading.Thread(target=self._listen, daemon=True)
        self._thread.start()

    @staticmethod
    def _open() -> socket.socket:
        made = socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, NETLINK_NETFILTER)
        made.bind((0, 0))
        made.setsockopt(SOL_NETLINK, NETLINK_ADD_MEMBERSHIP, NFNLGRP_NFTABLES)
        made.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 1 << 25)
        made.settimeout(0.5)
        return made

    def expect(self, number: int) -> None:
        self.waiting[socket.inet_aton(address(number))] = time.monotonic()

    def _listen(self) -> None:
        while not self._over.is_set():
            try:
                data = self._socket.recv(1 << 20)
            except TimeoutError:
                continue
            now = time.monotonic()
            if not self.lost and NFT_MSG_DELTABLE in _message_types(data):
                self.lost = now
            for key in ADDRESS_KEY.findall(data):
                since = self.waiting.pop(key, None)
                if since is not None:
                    self.took.append(now - since)

    def settle(self) -> list[float]:
        """Waits until all that is expected was heard; seconds that each took, sorted."""
        end = time.monotonic() + CHANGE_SECONDS_MAX
        while self.waiting:
            if time.monotonic() > end:
                raise netns.LabError(f"{len(self.waiting)} changes did not reach the kernel")
            time.sleep(0.01)
        took, self.took = sorted(self.took), []
        return took

    def close(self) -> None:
        self._over.set()
        self._thread.join()
        self._socket.close()


def _fill(store: typing.Any) -> None:
    for number in range(NODES):
        store.put("nodes", {"metadata": {"name": f"node-{number}"}, "status": {"addresses": [
            {"type": "InternalIP", "address": f"10.99.0.{number + 1}"}]}})
    for number in range(SPACES):
        store.put("namespaces", {"metadata": {"name": f"team-{number}"}})
    for number in range(POLICIES):
        store.put("networkpolicies", policy(number))
    for number in range(PODS):
        store.put("pods", pod(number))


def _admit_pods(ns: str, agent: npc.Npc) -> None:
    """As the CNI plugin does with each pod of the node. weave-npc keeps a pod's policies for as
    long as its interface is there."""
    links = [f"vethwepl{number}" for number in OWN_PODS]
    netns.ip(ns, *(f"link add {link} type ifb" for link in links),
             *(f"link set {link} master weave up" for link in links))
    for number, link in zip(OWN_PODS, links):
        meta = pod(number)["metadata"]
        agent.ask("POST", f"/pod?namespace={meta['namespace']}&name={meta['name']}"
                          f"&address={address(number)}&link={link}")


def _change_pods(api: typing.Any, news: KernelNews, seconds: int) -> None:
    """Each pod loses its access, or gets it back: a policy of the measured node is about it."""
    start = time.monotonic()
    for count in range(seconds * CHANGES_PER_SECOND):
        number = count * 37 % PODS
        changed = pod(number, "no" if count // PODS % 2 == 0 else "yes")
        time.sleep(max(0.0, start + count / CHANGES_PER_SECOND - time.monotonic()))
        news.expect(number)
        api.store.put("pods", changed)


def _seconds_open(ns: str, news: KernelNews) -> float:
    """From the loss of all rules until a pod that policies close is closed again."""
    news.expect(OWN_PODS.start)
    start = time.monotonic()
    netns.sh(*netns.command(ns, "nft", "flush", "ruleset"))
    return start + news.settle()[0] - news.lost


def _watch(ns: str, api: typing.Any, agent: npc.Npc, seconds: int) -> dict[str, float]:
    """What changes of pods take, and what a lost ruleset does."""
    with contextlib.closing(KernelNews(ns)) as news:
        busy = daemon.cpu_seconds(agent.pid)
        _change_pods(api, news, seconds)
        took = news.settle()
        busy = daemon.cpu_seconds(agent.pid) - busy
        return {"event_ms_p50": took[len(took) // 2] * 1000,
                "event_ms_p99": took[len(took) * 99 // 100] * 1000,
                "core_percent": busy / seconds * 100,
                "flushed_open_ms": _seconds_open(ns, news) * 1000}


def measure(seconds: int) -> dict[str, float]:
    ns, directory = f"{variants.PREFIX}npc", f"{variants.FOLDER}-npc"
    netns.delete(ns)
    shutil.rmtree(directory, ignore_errors=True)
    netns.add(ns)
    try:
        netns.ip(ns, "link add weave type bridge", "link set weave up")
        with npc.api_server(_fill, ns) as api:
            start = time.monotonic()
            with contextlib.closing(npc.Npc(ns, f"node-{NODE}", directory)) as agent:
                agent.wait_closed(len(OWN_PODS))
                sync = time.monotonic() - start
                _admit_pods(ns, agent)
                time.sleep(2)  # until the state is saved, too
                return {"first_sync_s": sync, "resident_mb": daemon.resident_mb(agent.pid),
                        "peak_mb": daemon.resident_mb(agent.pid, "VmHWM"),
                        **_watch(ns, api, agent, seconds)}
    finally:
        netns.delete(ns)
        shutil.rmtree(directory, ignore_errors=True)
