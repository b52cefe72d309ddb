# SPDX-License-Identifier: Apache-2.0
"""Machines go through several clusters of the real kubeadm, without a cleanup or a reboot."""
import contextlib
import ipaddress
import json
import os
import re
import time
import urllib.error

from harness import (SPACE, SYSTEM, WEB_PORT, all_ready, all_web_pods, api, apply, check, cluster,
                     ensure_installed, fetch, kubectl, main, own_cluster, rolled_out, service,
                     start_web, status, until, wait_for, was_sent, weave_pods, weft)
from netlab import netns

DEFAULT_RANGE, USUAL_RANGE = "10.32.0.0/12", "10.244.0.0/16"
SECONDS = 180


def weave(node, *arguments, must_succeed=True):
    return kubectl("-n", SYSTEM, "exec", weave_pods()[node], "-c", "weave", "--",
                   "/home/weave/weave", *arguments, check=must_succeed)


def peer_names():
    return {node.name: re.search(r"Name: ([0-9a-f:]{17})", status(node))[1]
            for node in cluster().nodes()}


def reaches(source, address, port=WEB_PORT):
    try:
        return bool(fetch(source, address, port, timeout=1))
    except OSError as error:
        if not was_sent(error):
            raise
        return False


def install(pod_range=DEFAULT_RANGE):
    with open(weft.manifest(cluster()), encoding="utf-8") as file:
        kubectl("apply", "-f", "-", stdin=file.read().replace(DEFAULT_RANGE, pod_range))


def reset(*names):
    for name in names:
        cluster().node(name).reset()


def join(*names):
    for name in names:
        cluster().node(name).join()


def restrict_web(*sources):
    apply({"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy",
           "metadata": {"name": "web", "namespace": SPACE},
           "spec": {"podSelector": {"matchLabels": {"app": "web"}}, "policyTypes": ["Ingress"],
                    "ingress": [{"from": [source]} for source in sources]}})


def check_cluster_works(when, pod_range=DEFAULT_RANGE):
    wait_for(f"{when}: all nodes are Ready", SECONDS, all_ready)
    start_web()
    wait_for(f"{when}: all pods reach each other", SECONDS, lambda: all(
        reaches(source.netns(), target.address)
        for source in all_web_pods().values() for target in all_web_pods().values()))
    pods = all_web_pods().values()
    check(f"{when}: their addresses are in {pod_range}", all(
        ipaddress.ip_address(pod.address) in ipaddress.ip_network(pod_range) for pod in pods))
    wait_for(f"{when}: CoreDNS resolves a Service for each pod", SECONDS, lambda: all(
        service("web")["clusterIP"] in kubectl("exec", pod.name, "--", "nslookup", "-type=a",
                                               "web.default.svc.cluster.local.") for pod in pods))
    wait_for(f"{when}: all nodes are healthy", SECONDS,
             lambda: all(weave(name, "status", "--check") for name in weave_pods()))


def test_a_node_keeps_its_state_in_its_cluster():
    check_cluster_works("a new cluster")
    names = peer_names()
    cluster().power_off("k2")
    cluster().boot("k2")
    wait_for("a node is back after a reboot", SECONDS, peer_names)
    check_cluster_works("after a reboot")
    weft.uninstall(cluster())
    wait_for("Weft is uninstalled", SECONDS,
             lambda: not any(node.processes("weave-kube") for node in cluster().nodes()))
    install()
    check_cluster_works("after a reinstallation")
    rolled_out()
    reset("k2")
    wait_for("a reset node is NotReady, as kubeadm requires", SECONDS,
             lambda: "k2" not in api().nodes_ready())
    join("k2")
    wait_for("a node is back after a reset", SECONDS, peer_names)
    check_cluster_works("after a node has rejoined")
    check("all nodes have kept their peer names", peer_names() == names)


def test_policies_follow_an_etcd_restore():
    names, pods = peer_names(), all_web_pods()
    client, servers = pods["k1"].netns(), [pods[name].address for name in ("k2", "k3")]
    restrict_web()
    cluster().node("k1").save_etcd()
    for number in range(500):  # the changes of the hours since the backup
        api().call("POST", f"/api/v1/namespaces/{SPACE}/configmaps",
                   {"metadata": {"name": f"later-{number}"}})
    kubectl("delete", "networkpolicy", "web")
    wait_for("a policy is deleted", 30, lambda: all(reaches(client, one) for one in servers))
    cluster().node("k1").restore_etcd()
    assert until(SECONDS, cluster().control_plane().api_ready)[0], "the API server is not back"
    wait_for("after an etcd restore, the policy is enforced again", 30,
             lambda: not any(reaches(client, one) for one in servers))
    for node in cluster().nodes():  # as Kubernetes advises
        node.start_kubelet()
    kubectl("-n", SYSTEM, "delete", "pods", "-l", "k8s-app=kube-proxy")
    kubectl("delete", "networkpolicy", "web")
    kubectl("-n", SYSTEM, "rollout", "restart", *weft.DAEMON_SETS)
    rolled_out()
    check_cluster_works("after the restore")
    check("all nodes have kept their peer names", peer_names() == names)


def test_a_new_cluster_has_no_link_to_the_old_one():
    names, old = peer_names(), all_web_pods()["k2"].address
    reset("k1")
    cluster().kubeadm_init("k1")
    install()
    first = cluster().node("k1")
    linked = []

    def is_ready():
        with contextlib.suppress(OSError):
            linked.extend(re.findall("established.*", status(first, "connections")))
        return "k1" in weave_pods()
    wait_for("a reset node starts a new cluster with the same range", SECONDS, is_ready)
    time.sleep(10)
    check("it never connects to the old nodes, which still run", is_ready() and not linked, linked)
    try:
        check("it does not reach their pods", not reaches(first.ns, old))
    except urllib.error.HTTPError as error:  # CoreDNS's health page is on the same port.
        own = [pod["status"].get("podIP") for pod in api().pods(SYSTEM, "k8s-app=kube-dns")]
        check("the old pod's address leads to the new cluster's CoreDNS", old in own, error)
    wait_for("it is healthy without them", 30, lambda: weave("k1", "status", "--check"))
    reset("k2", "k3")
    join("k2", "k3")
    check_cluster_works("after the old nodes have joined")
    check("all nodes have new peer names", not {*peer_names().values()} & {*names.values()})
    kept = os.listdir(first.path("/var/lib/weave/weave-netweft-kube.earlier-cluster.1"))
    check("the old state is kept", "weave-netweft.db" in kept, kept)


def test_a_cleaned_node_gives_up_a_foreign_gateway():
    reset("k1", "k2", "k3")
    cluster().node("k1").sh("rm", "-r", "/var/lib/weave")
    cluster().kubeadm_init("k2")
    install()
    wait_for("another node starts a new cluster", SECONDS, lambda: "k2" in weave_pods())

    def gateways(name):
        shown = netns.sh("ip", "-n", cluster().node(name).ns, "-j", "-4", "addr", "show", "weave")
        return [one["local"] for link in json.loads(shown) for one in link["addr_info"]]
    check("the cleaned node's bridge still has the same gateway", gateways("k1") == gateways("k2"))
    join("k1", "k3")
    check_cluster_works("after the cleaned node has joined")
    found = [address for node in cluster().nodes() for address in gateways(node.name)]
    check("each node has one gateway of its own", len(found) == len({*found}) == 3, found)


def test_a_new_cluster_may_have_another_range():
    reset("k1", "k2", "k3")
    cluster().kubeadm_init("k1", USUAL_RANGE)
    join("k2", "k3")
    install(USUAL_RANGE)
    check_cluster_works("with another range", USUAL_RANGE)
    rolled_out()
    check("there is no advice about the pod CIDR", "podCIDR" not in weave("k1", "status"))


def test_another_pod_cidr_is_explained():
    reset("k1", "k2", "k3")
    cluster().kubeadm_init("k1", USUAL_RANGE)
    join("k2", "k3")
    install()
    check_cluster_works("with Weft's default range in kubeadm's usual pod CIDR")
    check("the status names the range to set", USUAL_RANGE in weave("k1", "status"))
    wait_for("so does an Event", 30, lambda: any(
        event["reason"] == "PodCidrDiffers" and USUAL_RANGE in event["message"]
        for event in api().items("/api/v1/events")))
    pods = all_web_pods()
    kubectl("label", "pod", pods["k2"].name, "alone=yes")
    kubectl("expose", "pod", pods["k2"].name, "--name=alone", "--selector=alone=yes", "--port=80",
            f"--target-port={WEB_PORT}")
    client, address = pods["k1"], service("alone")["clusterIP"]
    wait_for("a Service works", 30, lambda: reaches(client.netns(), address, 80))
    restrict_web({"podSelector": {}})
    wait_for("a policy blocks its allowed client, because kube-proxy masquerades", 30,
             lambda: not reaches(client.netns(), address, 80))
    told = weave("k1", "ping", "--from", f"{SPACE}/{client.name}", f"{address}:80",
                 must_succeed=False)
    check("weave ping names that rule", f"changed its source from {client.address}" in told
          and "KUBE-POSTROUTING" in told, told)
    config = kubectl("-n", SYSTEM, "get", "configmap", "kube-proxy", "-o", "yaml")
    kubectl("replace", "-f", "-", stdin=config.replace(USUAL_RANGE, DEFAULT_RANGE))
    kubectl("-n", SYSTEM, "rollout", "restart", "ds/kube-proxy")
    wait_for("the advised change of kube-proxy repairs it", 60,
             lambda: reaches(client.netns(), address, 80))


if __name__ == "__main__":
    with (contextlib.nullcontext() if cluster().state["common"].get("kubeadm")
          else own_cluster(3, "kubeadm")):
        ensure_installed()
        main(test_a_node_keeps_its_state_in_its_cluster, test_policies_follow_an_etcd_restore,
             test_a_new_cluster_has_no_link_to_the_old_one,
             test_a_cleaned_node_gives_up_a_foreign_gateway,
             test_a_new_cluster_may_have_another_range, test_another_pod_cidr_is_explained)
