# SPDX-License-Identifier: Apache-2.0
"""A cluster with the address ranges of k3s and RKE2, whose nodes have no CNI plugins."""
import os

from harness import (SYSTEM, WEB_PORT, all_ready, api, apply, check, cluster, fetch, kubectl, main,
                     own_cluster, pod_spec, service, start_web, wait_for, web_container, weft)


def wrong_range():
    weft.install(cluster())
    wait_for("an Event names the value to set", 90,
             lambda: "ipam.range" in str(api().items(f"/api/v1/namespaces/{SYSTEM}/events")))
    wait_for("so does each node's condition", 60, lambda: all(
        "ipam.range" in str(node["status"]["conditions"]) for node in api().items("/api/v1/nodes")))
    check("no node is Ready, and no range is recorded", not api().nodes_ready()
          and "data" not in api().get(f"/api/v1/namespaces/{SYSTEM}/configmaps/weave-net"))
    weft.set_variable(cluster(), "IPALLOC_RANGE=10.42.0.0/16")
    wait_for("correcting the range is enough", 60, all_ready)


def empty_nodes():
    pods = start_web()
    wait_for("pods reach a Service", 30, lambda: all(
        fetch(pod.netns(), service("web")["clusterIP"], 80) for pod in pods.values()))
    node, other = cluster().nodes()
    os.remove(node.path("/opt/cni/bin/loopback"))
    published = {**web_container(), "ports": [{"containerPort": WEB_PORT, "hostPort": 8088}]}
    apply({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "published"},
           "spec": pod_spec(published, nodeName=node.name)})
    wait_for("a deleted loopback is restored, and a hostPort works", 60,
             lambda: fetch(other.ns, node.address, 8088))


def uninstall():
    weft.uninstall(cluster())
    kubectl("apply", "-f", weft.uninstaller(cluster()))
    kubectl("-n", SYSTEM, "rollout", "status", "ds/weave-uninstall", "--timeout=180s")
    for node in cluster().nodes():
        left = sorted(os.listdir(node.path("/opt/cni/bin")))
        check(f"{node.name}: only the standard plugins stay", left == ["loopback", "portmap"], left)


with own_cluster(2, "k3s"):
    main(wrong_range, empty_nodes, uninstall)
