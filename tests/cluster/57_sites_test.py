# SPDX-License-Identifier: Apache-2.0
"""Nodes that cannot reach each other's InternalIP: two have an ExternalIP, one is behind NAT."""
import contextlib
import itertools
import time

from flows import Datagrams
from harness import (SYSTEM, WEB_PORT, all_ready, check, cluster, cluster_of, fetch, kubectl, main,
                     own_cluster, rolled_out, service, start_web, status, wait_for, weft)


def healthy(statement):
    if not wait_for(statement, 90, lambda: time.sleep(1) or not any(
            "Degraded" in status(node) for node in cluster().nodes())):
        for node in cluster().nodes():
            print(status(node), status(node, "connections"))


def install():
    weft.install(cluster())
    assert wait_for("with the default manifest, all nodes become Ready", 150, all_ready)
    pods = start_web()
    for name, pod in pods.items():
        ns, address = pod.netns(), service("web")["clusterIP"]
        wait_for(f"{name}: its pod reaches all pods", 30,
                 lambda: all(fetch(ns, other.address, WEB_PORT) for other in pods.values()))
        wait_for(f"{name}: and all backends of a Service", 30,
                 lambda: {fetch(ns, address, 80).split()[-1] for _ in range(20)} == set(pods))
    healthy("no node reports a problem")


def restart():
    with contextlib.ExitStack() as stack:
        streams = [stack.enter_context(Datagrams(*pair))
                   for pair in itertools.permutations(start_web().values(), 2)]
        kubectl("-n", SYSTEM, "rollout", "restart", *weft.DAEMON_SETS)
        rolled_out()
    gaps = [round(stream.longest_gap(), 1) for stream in streams]
    check("a restart has no gap over 3 s", max(gaps) <= 3, gaps)
    healthy("and leaves no problem")


if cluster_of.Settings().kubernetes:
    with own_cluster(3, "sites"):
        main(install, restart)
else:
    print("SKIP: different networks: needs Kubernetes 1.24 or newer, as with WEFT_KUBERNETES=1.34")
