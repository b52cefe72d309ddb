#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A dual-stack cluster, as docs/ipv6.md makes one of a running one: pods, Services, node ports and
policies by both families. Needs `cluster up --families both`."""
import ipaddress

from harness import (SPACE, SYSTEM, WEB_PORT, Pod, api, apply, check, cluster, ensure_installed,
                     fetch, kubectl, main, pod_spec, service, status, until, wait_for,
                     web_container)
from kubelab import node as node_of
from netlab import underlay

DAEMON_SETS = ("ds/weave-net", "ds/weave-net-standby")


def set_range(setting):
    kubectl("-n", SYSTEM, "set", "env", *DAEMON_SETS, "-c", "weave", setting)
    for name in DAEMON_SETS:
        kubectl("-n", SYSTEM, "rollout", "status", name, "--timeout=300s")


def start(name, node, **labels):
    """A web server for both families; its `addresses` are those that the kubelet reports."""
    container = web_container()
    container["command"][-1] = container["command"][-1].replace("0.0.0.0:", "")
    apply({"apiVersion": "v1", "kind": "Pod",
           "metadata": {"name": name, "namespace": SPACE, "labels": {"is": name, **labels}},
           "spec": pod_spec(container, nodeName=node.name)})
    good, error = until(90, lambda: api().pods(SPACE, f"is={name}")[0]["status"].get("podIPs"))
    assert good, f"{name} does not start: {error}"
    thing = api().pods(SPACE, f"is={name}")[0]
    made = Pod(thing)
    made.addresses = [entry["ip"] for entry in thing["status"]["podIPs"]]
    return made


def answer(ns, address, port=WEB_PORT):
    try:
        return fetch(ns, f"[{address}]" if ":" in address else address, port, timeout=1)
    except OSError:
        return ""


def services(server, client, nodes):
    apply({"apiVersion": "v1", "kind": "Service", "metadata": {"name": "both", "namespace": SPACE},
           "spec": {"type": "NodePort", "ipFamilyPolicy": "RequireDualStack",
                    "selector": {"is": "server"}, "ports": [{"port": 80, "targetPort": WEB_PORT}]}})
    spec = service("both")
    for address in spec["clusterIPs"]:
        for pod in (client, server):
            wait_for(f"{pod.name} reaches the Service at {address}", 30,
                     lambda: "server" in answer(pod.netns(), address, 80))
    for node in nodes:
        wait_for(f"the node port answers by IPv6 on {node.name}", 30, lambda: "server" in answer(
            cluster().control_plane().ns, underlay.address6(node.number),
            spec["ports"][0]["nodePort"]))


def policies(server, friend, other):
    def holds(statement, expected):
        wait_for(statement, 30, lambda: [bool(answer(pod.netns(), address))
                                         for pod in (friend, other)
                                         for address in server.addresses] == expected)

    def admit(*peers):
        apply({"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy",
               "metadata": {"name": "server", "namespace": SPACE},
               "spec": {"podSelector": {"matchLabels": {"is": "server"}},
                        "policyTypes": ["Ingress"], "ingress": [{"from": list(peers)}]}})
    holds("without a policy both families are open", [True] * 4)
    admit({"podSelector": {"matchLabels": {"is": "friend"}}})
    holds("a label admits by both families, and closes both for others", [True, True, False, False])
    admit({"ipBlock": {"cidr": "::/0", "except": [f"{friend.addresses[1]}/128"]}})
    holds("a block admits its own family alone", [False, False, False, True])


def test_dual_stack():
    if cluster().state.get("families") != "both":
        print("SKIP: dual stack: the cluster has IPv4 alone")
        return
    ensure_installed()
    first, second = cluster().nodes()[:2]
    older = start("older", first)
    set_range(f"IPALLOC_RANGE6={node_of.POD_RANGE6}")
    try:
        server = start("server", second)
        friend, other = start("friend", first), start("other", first)
        number = int(ipaddress.ip_address(server.address))
        check("a new pod has its number in both spellings", server.addresses
              == [server.address, str(ipaddress.ip_address("fd10:32::") + number)],
              str(server.addresses))
        wait_for("a pod of before reaches it by IPv4", 30,
                 lambda: answer(older.netns(), server.address))
        wait_for("a new one by IPv6, with its own address", 30,
                 lambda: friend.addresses[1] in answer(friend.netns(), server.addresses[1]))
        wait_for("so does another node", 30, lambda: answer(first.ns, server.addresses[1]))
        services(server, friend, (first, second))
        policies(server, friend, other)
        check("status has nothing to say against it", "Degraded" not in status(first),
              status(first))
    finally:
        set_range("IPALLOC_RANGE6-")


if __name__ == "__main__":
    main(test_dual_stack)
