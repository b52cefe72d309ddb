#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A node returns after it was removed, and a pod elsewhere has the address of one of its pods."""
import signal

from harness import check, main, wait_for
from kube_lab import Cluster
from probes import is_blocked, is_clean


def reused_address():
    with Cluster(2, tls=False) as cluster:
        cluster.api_up()
        owner, loser = cluster.hosts
        for node in cluster.hosts:
            node.start()
        wait_for("both nodes are ready", 60, lambda: owner.ready() and loser.ready())
        _, client = owner.attach("p1")
        (old, address), (other, _) = loser.attach("p2"), loser.attach("p3")
        loser.signal(signal.SIGTERM)
        loser.ended(10)
        wait_for("one is removed", 20, lambda: owner.operator("rmpeer", loser.name)[0] == 0)
        check("its pod's address is reused",
              owner.operator("ipam", "reserve", address)[0] == 0)
        loser.start()
        wait_for("it is ready again, and only that pod is disconnected", 60,
                 lambda: loser.ready() and is_clean(other, client) and is_blocked(old, client))
        check("its status names the address",
              address in loser.operator("status", "--check")[2])
        check("a new pod works", is_clean(loser.attach("p4")[0], client, tries=5))


main(reused_address)
