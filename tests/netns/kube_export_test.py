#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""How weave-kube names the pods of exported Services. tests/cluster/86_export_test.py does the same
with a real cluster."""
import json
import signal

from harness import check, main, pod, wait_for
from kube_lab import Cluster
from kube_rbac import Right

NAME = "web.default.svc.weave.local"
EXPORT = {"WEFT_EXPORT_SERVICES": "1"}


def put_slice(cluster, *endpoints, service="web"):
    """Each endpoint is (node, address, whether it is ready)."""
    cluster.api.store.put("endpointslices", {
        "metadata": {"name": f"{service}-1", "namespace": "default",
                     "labels": {"kubernetes.io/service-name": service}},
        "endpoints": [{"nodeName": node, "addresses": [address], "conditions": {"ready": ready}}
                      for node, address, ready in endpoints]})


def put_service(cluster, **spec):
    cluster.api.store.put("services", {"metadata": {"name": "web", "namespace": "default"},
                                       "spec": {"selector": {"app": "web"}, **spec}})


def start(node, **variables):
    if node.pid:
        node.signal(signal.SIGTERM)
        node.ended(15)
    node.start(WEAVE_PASSWORD="a password for this test", **variables)


def owner_of(node, address):
    return next(row["ContainerID"] for row in json.loads(node.operator("ps", "-o", "json")[1])
                if row["Addresses"][0].startswith(f"{address}/"))


def story():
    def resolves(statement, *addresses, seconds=3):
        wait_for(statement, seconds,
                 lambda: second.operator("dns-lookup", NAME)[1].split() == sorted(addresses),
                 lambda: second.weave("dns"))

    with Cluster(2, tls=False) as cluster:
        cluster.api_up()
        first, second = cluster.hosts
        start(first)
        start(second, **EXPORT)
        wait_for("The nodes are ready.", 60, lambda: first.ready() and second.ready())
        wait_for("A missing permission is reported.", 10, lambda: "exported Services" in
                 second.status() and "exported Services" not in first.status())
        cluster.api.rights.granted |= {
            Right(*kind, verb) for verb in ("list", "watch")
            for kind in (("discovery.k8s.io", "endpointslices"), ("", "services"))}
        put_service(cluster)
        for node in cluster.hosts:
            start(node, **EXPORT)
        wait_for("The nodes are ready again.", 60, lambda: first.ready() and second.ready())
        (one_ns, one), (_, two), (_, three) = (
            node.attach(name, identity=f"K8S_POD_NAMESPACE=default;K8S_POD_NAME={name}")
            for node, name in ((first, "p1"), (first, "p2"), (second, "p3")))
        put_slice(cluster, ("h1", "nonsense", True), service="Not a name")
        put_slice(cluster, ("h1", one, True), ("h1", two, False), ("h2", three, True),
                  ("h1", "192.0.2.1", True))
        resolves("The name has the ready pods of all nodes, and no other address.", one, three,
                 seconds=15)
        put_slice(cluster, ("h1", one, True), ("h1", two, True), ("h2", three, False))
        resolves("It follows their readiness.", one, two)
        put_service(cluster, type="ExternalName")
        resolves("The slice that an ExternalName leaves behind gives no name.")
        put_service(cluster)
        resolves("The name returns with the Service's pods.", one, two)
        check("Nodes serve no DNS.", second.operator("dns-args")[0] == 1)

        cluster.api.stop()
        start(first, **EXPORT)
        wait_for("A node restarts without the API server.", 60, first.ready)
        check("It keeps its names.", first.operator("dns-lookup", NAME)[1].split() == [one, two])
        resolves("So do the others.", one, two)
        pod.call(first.host, f"{first.root}/opt/cni/bin", "DEL", owner_of(first, one), one_ns)
        resolves("A name still ends with its pod.", two)
        put_slice(cluster, ("h2", three, True))
        cluster.api_up()
        resolves("After the outage, no stale name is left.", three, seconds=40)

        put_slice(cluster, ("h1", two, True), ("h2", three, True))
        resolves("Another pod becomes ready.", two, three)
        start(first)
        wait_for("The node is ready without the setting.", 60, first.ready)
        resolves("Without the setting, a node's names end.", three, seconds=30)
        check("Its list of names says why it is empty.",
              "DNS is disabled" in "".join(first.operator("status", "dns")[1:]))
        cluster.api.store.delete("endpointslices", "web-1", "default")
        resolves("The name ends with its Service.")


main(story)
