#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""How weave-kube finds the range of the ClusterIPs. boundary_test.py covers the filter itself."""
import signal

from harness import check, main, slow, wait_for
from kube_lab import Cluster
from kube_rbac import Right
from route_lab import sh

FIRST, SECOND = "10.96.0.0/16", "10.112.0.0/24"
ADVICE = "serviceRanges"


def add_range(cluster, name, cidr):
    cluster.api.rights.granted.add(Right("networking.k8s.io", "servicecidrs", "list"))
    cluster.api.store.put("servicecidrs", {"metadata": {"name": name}, "spec": {"cidrs": [cidr]}})


def start(node, **variables):
    if node.pid:
        node.signal(signal.SIGTERM)
        node.ended(15)
    node.start(**variables)
    wait_for(f"the node is ready with {variables}", 60, node.ready)


def is_filtered(cidr):
    return cidr in sh("h1", "nft list ruleset ip")


def sources_of_the_range():
    with Cluster(1, tls=False) as cluster:
        cluster.api_up()
        node, = cluster.hosts
        start(node)
        check("by default, there is no advice", ADVICE not in node.status())
        start(node, WEFT_FORWARD_FROM="none", WEFT_SERVICE_RANGE=SECOND)
        check("a given range is filtered", is_filtered(SECOND) and ADVICE not in node.status())
        check("neither needs a permission", not cluster.api.requests["GET servicecidrs"])
        start(node, WEFT_FORWARD_FROM="none")
        wait_for("an unknown range gets advice", 10, lambda: ADVICE in node.operator("status")[1])
        add_range(cluster, "kubernetes", FIRST)
        start(node, WEFT_FORWARD_FROM="none")
        wait_for("a ServiceCIDR is filtered", 10,
                 lambda: is_filtered(FIRST) and ADVICE not in node.status())
        cluster.api.fault("servicecidrs", 500, times=100)
        start(node, WEFT_FORWARD_FROM="none")
        check("also when it cannot be read again", is_filtered(FIRST))


@slow
def added_range():
    with Cluster(1, tls=False) as cluster:
        cluster.api_up()
        node, = cluster.hosts
        add_range(cluster, "kubernetes", FIRST)
        start(node, WEFT_FORWARD_FROM="none")
        add_range(cluster, "more", SECOND)
        wait_for("a new ServiceCIDR is filtered too", 45,
                 lambda: is_filtered(FIRST) and is_filtered(SECOND) and node.ready())
        check("without a warning", not {"WeaverRestarted", "NetworkUnavailable"}
              & cluster.api.reasons("h1"))


main(sources_of_the_range, added_range)
