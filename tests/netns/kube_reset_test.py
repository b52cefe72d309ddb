#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""weave-kube on nodes that keep their disk and bridge while their cluster is replaced."""
import contextlib
import copy
import json
import os
import re
import shutil
import signal
import time

from harness import check, main, netns, pod, require, wait_for
from kube_lab import RANGE, Cluster, seed_of

OTHER_RANGE = "10.244.0.0/16"
WEAVES_STATE = f"{os.path.dirname(os.path.abspath(__file__))}/../golden/weave-netdata-host1.db"
WEAVES_NAME = "7a:00:00:00:00:01"
ON_NODE = {"KUBERNETES_SERVICE_HOST": "10.96.0.1", "KUBERNETES_SERVICE_PORT": "443"}


def new_cluster(cluster, uid):
    store = cluster.api.store
    store.put("namespaces", {"metadata": {"name": "kube-system", "uid": uid}})
    for kind in ("configmaps", "leases"):
        if store.get(kind, "weave-net", "kube-system"):
            store.delete(kind, "weave-net", "kube-system")
    store.put("secrets", {"metadata": {"name": "weave-passwd", "namespace": "kube-system"}})


def start(*hosts, **variables):
    for host in hosts:
        host.start(**ON_NODE, **variables)
    wait_for("the nodes are ready", 45, lambda: all(host.ready() for host in hosts))


def stop(host):
    host.signal(signal.SIGTERM)
    require("the pod ends", host.ended(20))


def peer_name(host):
    found = re.search(r"Name: ([0-9a-f:]{17})", host.operator("status")[1])
    return found and found[1]


def gateways(host):
    return netns.sh(*host.host.command("ip", "-4", "-br", "address", "show", "weave")).split()[2:]


def is_listed(cluster, name):
    return name in json.dumps(cluster.api.store.get("configmaps", "weave-net", "kube-system"))


def another_cluster():
    with Cluster(2) as cluster:
        host, old = cluster.hosts
        new_cluster(cluster, "first")
        cluster.api_up()
        start(host, old)
        name = peer_name(host)
        stop(host)
        start(host)
        check("a node keeps its state in its cluster", peer_name(host) == name)
        stop(host)
        old.signal(signal.SIGSTOP)  # Its weaver goes on, and knows nothing of the new cluster.
        cluster.api.store.delete("nodes", old.name)
        new_cluster(cluster, "second")
        start(host)
        check("in a new cluster it is a new peer, and seeds a ring",
              seed_of(cluster.api)["peers"] == [peer_name(host)] != [name])
        wait_for("the old cluster's node is refused", 30,
                 lambda: "password" in old.weave("connections"))
        wait_for("which is only advice in the new cluster", 30,
                 lambda: "earlier cluster" in host.operator("status")[1]
                 and host.operator("status", "--check")[0] == 0)
        check("the old peer was never listed", not is_listed(cluster, name))
        old.signal(signal.SIGKILL)
        for number in range(3):
            stop(host)
            new_cluster(cluster, f"later-{number}")
            start(host, IPALLOC_RANGE=OTHER_RANGE)
        check("with another range, only its gateway is left", gateways(host) == ["10.244.0.1/16"],
              gateways(host))
        copies = sorted(name[-1] for name in os.listdir(f"{host.root}/weavedb")
                        if "earlier-cluster" in name)
        check("the last three states are kept", copies == ["1", "2", "3"], copies)


def late_api_server():
    with Cluster(1) as cluster:
        host, = cluster.hosts
        new_cluster(cluster, "first")
        cluster.api_up()
        start(host)
        name = peer_name(host)
        wait_for("the node is listed", 20, lambda: is_listed(cluster, name))
        stop(host)
        cluster.api.stop()
        new_cluster(cluster, "second")
        host.start(**ON_NODE)
        wait_for("without the API server, it starts from its state", 30,
                 lambda: peer_name(host) == name)
        cluster.api_up()
        wait_for("when that answers, it starts over as a new peer", 60,
                 lambda: host.ready() and peer_name(host) not in (name, None))
        check("the old peer was never listed", not is_listed(cluster, name))

        name = peer_name(host)
        stop(host)
        cluster.api.stop()
        with open(cluster.certificates.ca, "a") as file:
            file.write("\n")
        starts = host.times_logged("weaver runs as")
        host.start(**ON_NODE)
        check("with another certificate authority, it waits for the API server",
              not host.ended(14) and host.times_logged("weaver runs as") == starts)
        cluster.api_up()
        wait_for("if the cluster is the same, it keeps its state", 60,
                 lambda: host.ready() and peer_name(host) == name)


def restored_etcd():
    with Cluster(2, tls=False) as cluster:
        first, newer = cluster.hosts
        store = cluster.api.store
        cluster.api_up()
        start(first)
        wait_for("the first node is listed", 20, lambda: is_listed(cluster, peer_name(first)))
        backup = copy.deepcopy(store.get("configmaps", "weave-net", "kube-system"))
        start(newer)
        name, gateway = peer_name(newer), gateways(newer)
        wait_for("a node joins after the backup", 20, lambda: is_listed(cluster, name))
        stop(newer)
        store.put("configmaps", backup)
        start(newer)
        check("it keeps its name and gateway after the restore",
              (peer_name(newer), gateways(newer)) == (name, gateway))
        wait_for("it is listed again, and healthy", 30,
                 lambda: is_listed(cluster, name) and newer.operator("status", "--check")[0] == 0)


def state_of_weave():
    with Cluster(1, tls=False) as cluster:
        host, = cluster.hosts
        shutil.copy(WEAVES_STATE, f"{host.root}/weavedb/weave-netdata.db")
        new_cluster(cluster, "first")
        cluster.api_up()
        for when in ("after the migration", "after a restart"):
            start(host)
            check(f"a node has Weave's peer name {when}", peer_name(host) == WEAVES_NAME,
                  peer_name(host))
            wait_for("it is listed", 20, lambda: is_listed(cluster, WEAVES_NAME))
            stop(host)
        new_cluster(cluster, "second")
        start(host)
        check("in a new cluster, it does not import Weave's state again",
              peer_name(host) != WEAVES_NAME)


def delete_state(host):
    stop(host)
    shutil.rmtree(f"{host.root}/weavedb")
    os.mkdir(f"{host.root}/weavedb")


@contextlib.contextmanager
def frozen_weaver(host):
    pid = host.weaver()
    netns.signal_pid(pid, signal.SIGSTOP)
    try:
        yield
    finally:
        netns.signal_pid(pid, signal.SIGCONT)


def leave_with_a_foreign_gateway(cluster, cleaned, first):
    delete_state(cleaned)
    new_cluster(cluster, "second")
    start(first)
    require("both bridges have one address", gateways(cleaned) == gateways(first))


def check_own_gateway(cleaned, first):
    wait_for("the cleaned node is ready", 45, cleaned.ready)
    check("it is ready only with a gateway of its own",
          len(gateways(cleaned)) == 1 and gateways(cleaned) != gateways(first), gateways(cleaned))
    wait_for("and is healthy", 30, lambda: cleaned.operator("status", "--check")[0] == 0)


def claims_gateway(host):
    code, report, _ = host.operator("report")
    return code == 0 and bool(json.loads(report)["IPAM"]["PendingClaims"])


def foreign_gateway():
    with Cluster(2, tls=False) as cluster:
        cleaned, first = cluster.hosts
        cluster.api_up()
        start(cleaned)
        leave_with_a_foreign_gateway(cluster, cleaned, first)
        cleaned.start(**ON_NODE)
        check_own_gateway(cleaned, first)


def slow_owner_of_a_foreign_gateway():
    with Cluster(3, tls=False) as cluster:
        cleaned, first, donor = cluster.hosts
        cluster.api_up()
        start(cleaned)
        leave_with_a_foreign_gateway(cluster, cleaned, first)
        start(donor)
        with frozen_weaver(first):
            cleaned.start(**ON_NODE)
            wait_for("the cleaned node claims its gateway", 30,
                     lambda: claims_gateway(cleaned))
            time.sleep(11)  # If it asks the owner for space, it turns to the donor within 10 s.
            check("it is not ready before the owner has answered", not cleaned.ready(),
                  gateways(cleaned))
        check_own_gateway(cleaned, first)


def late_refusal_of_a_gateway():
    with Cluster(3, tls=False) as cluster:
        cleaned, first, donor = cluster.hosts
        cluster.api_up()
        start(cleaned)
        old, _ = cleaned.attach("old")
        leave_with_a_foreign_gateway(cluster, cleaned, first)
        start(donor)
        stop(first)
        start(cleaned)
        first.start(**ON_NODE)
        wait_for("when the owner returns and refuses the gateway, the node is no longer ready", 45,
                 lambda: "belongs to another node" in cleaned.get("/readyz")[1])
        check("the CNI status does not fail, which would evict its pods",
              cleaned.cni_status()[0] == 0, cleaned.cni_status())
        pod.call(cleaned.host, f"{cleaned.root}/opt/cni/bin", "DEL", pod.container_id("old"), old)
        check_own_gateway(cleaned, first)


def lost_state_beside_a_hung_node():
    with Cluster(3, tls=False) as cluster:
        cleaned, other, hung = cluster.hosts
        cluster.api_up()
        start(cleaned)
        start(other, hung)
        wait_for("all are connected", 30, lambda: all(
            host.weave("connections").count("established") == 2 for host in cluster.hosts))
        cleaned.attach("old")
        with frozen_weaver(hung):
            delete_state(cleaned)
            cleaned.start(**ON_NODE)
            wait_for("a node does not wait a minute for the answer of its former self", 30,
                     cleaned.ready)


def another_pod_cidr():
    with Cluster(1, tls=False) as cluster:
        host, = cluster.hosts
        node = cluster.api.store.get("nodes", host.name)
        cluster.api.store.put("nodes", {**node, "spec": {"podCIDRs": ["10.244.1.0/24"]}})
        cluster.api_up()
        start(host)
        wait_for("a podCIDR outside the range gives advice and an Event", 20,
                 lambda: f"clusterCIDR to {RANGE}" in host.operator("status")[1]
                 and "PodCidrDiffers" in cluster.api.reasons(host.name))


main(another_cluster, late_api_server, restored_etcd, state_of_weave, foreign_gateway,
     slow_owner_of_a_foreign_gateway, late_refusal_of_a_gateway, lost_state_beside_a_hung_node,
     another_pod_cidr)
