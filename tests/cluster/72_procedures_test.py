#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Procedures of docs/kubernetes.md and docs/kubernetes-remove.md that no other program follows."""
import json
import re

from harness import (READY_SECONDS, ROOT, SPACE, SYSTEM, WEB_PORT, all_ready, all_web_pods, api,
                     check, cluster, ensure_installed, fetch, fresh_nodes, kubectl, main, netns,
                     start_web, status, wait_for, weave_pods, weft)

DEPLOY = f"{ROOT}/scripts/deploy/kubernetes"
PODS_END_SECONDS = 120  # a kubelet reports the end of containers late
OTHER_CNI = "/etc/cni/net.d/10-other.conflist"


def weave(node, *words):
    return kubectl("-n", SYSTEM, "exec", weave_pods()[node.name], "--", "/home/weave/weave", *words)


def rendered(*options):
    image = kubectl("-n", SYSTEM, "get", "ds", "weave-net", "-o",
                    "jsonpath={.spec.template.spec.containers[0].image}")
    return netns.sh(f"{DEPLOY}/render", "--print", "--set",
                    f"image.tag={image.rpartition(':')[2]}", *options)


def pods_reach_each_other():
    pods = all_web_pods().values()
    return all(fetch(one.netns(), other.address, WEB_PORT, timeout=1).split()[2] == other.node
               for one in pods for other in pods)


def unreachable_peer(node):
    found = re.search(r"^([0-9a-f:]{17}).*unreachable!", weave(node, "status", "ipam"), re.M)
    return found[1] if found else None


def remove_from_one_node():
    *others, node = cluster().nodes()
    clean = rendered("--uninstall", "--set",
                     f"nodeSelector={json.dumps({'kubernetes.io/hostname': node.name})}")
    kubectl("drain", node.name, "--ignore-daemonsets", "--force")
    for other in others:
        kubectl("label", "node", other.name, "weft=on")
    kubectl("apply", "-f", "-", stdin=rendered("--set", 'nodeSelector={"weft":"on"}'))
    kubectl("apply", "-f", "-", stdin=clean)
    for name in ("weave-uninstall", "weave-net"):
        kubectl("-n", SYSTEM, "rollout", "status", "daemonset", name, "--timeout=300s")
    kubectl("delete", "-f", "-", stdin=clean)
    check("the node has no bridge", "weave" not in node.sh("ip", "-br", "link"))
    wait_for("it becomes unreachable", 60, lambda: unreachable_peer(others[0]))
    check("rmpeer reclaims its addresses",
          "taken over" in weave(others[0], "rmpeer", unreachable_peer(others[0])))
    check("while it is a Node, the others report it", node.address in status(others[0]))
    cluster().remove_node(node.name)
    wait_for("once it is deleted, they are healthy", 60,
             lambda: all("Degraded" not in status(other) for other in others))
    cluster().add_nodes(1)


def replace_another_cni():
    """The plugins bridge and host-local stand for it: Flannel uses them, too."""
    fresh_nodes()
    for node in cluster().nodes():
        plugin = {"type": "bridge", "bridge": "cni0", "isDefaultGateway": True,
                  "ipam": {"type": "host-local", "subnet": f"10.32.{node.number}.0/24"}}
        node.sh("sh", "-c", f"mkdir -p /etc/cni/net.d; cat >{OTHER_CNI}", stdin=json.dumps(
            {"cniVersion": "0.3.1", "name": "other", "plugins": [plugin]}))
    start_web()
    for node in cluster().nodes():
        node.sh("rm", OTHER_CNI)
    kubectl("-n", SYSTEM, "create", "secret", "generic", "weave-passwd",
            "--from-literal=weave-passwd=" + "0123456789abcdef" * 4)
    password = kubectl("-n", SYSTEM, "get", "secret", "weave-passwd", "-o", "jsonpath={.data}")
    kubectl("apply", "-f", f"{DEPLOY}/own-node-policy.yaml")
    weft.install(cluster())
    wait_for("before the reboot, Weft names the old plugin's address", READY_SECONDS,
             lambda: "is on this host" in kubectl("-n", SYSTEM, "logs", "-l", "name=weave-net",
                                                  "-c", "weave", "--tail=50"))
    names = [node.name for node in cluster().nodes()]
    for name in names:
        cluster().power_off(name)
    cluster().boot(*names)
    wait_for("after it, all nodes are ready", 3 * READY_SECONDS, all_ready)
    wait_for("and the pods reach each other", 3 * READY_SECONDS, pods_reach_each_other)
    check("a Secret that was created first is kept", password == kubectl(
        "-n", SYSTEM, "get", "secret", "weave-passwd", "-o", "jsonpath={.data}"))
    nodes = json.loads(kubectl("get", "nodes", "-o", "json"))["items"]
    check("under own-node-policy, each node publishes its key",
          all("weave.works/identity" in node["metadata"]["annotations"] for node in nodes))
    kubectl("delete", "-f", f"{DEPLOY}/own-node-policy.yaml")
    kubectl("delete", "ds/web", "svc/web", "svc/web-node")
    wait_for("the pods end", PODS_END_SECONDS, lambda: not api().pods(SPACE, "app=web"))


if __name__ == "__main__":
    ensure_installed()
    main(remove_from_one_node, replace_another_cni)
