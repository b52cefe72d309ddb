#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""weave-kube after an operator's mistakes: pods that cannot serve, a lost Secret or gateway, a node
that rejoins, and what Kubernetes learns of a node without a network."""
import json
import os
import re
import signal

from harness import check, main, netns, require, slow, wait_for
from kube_lab import Cluster, KubeHost

PEERS = "kube-peers.weave.works/peers"


def another(cluster, pod, *flags):
    made = KubeHost(cluster, cluster.hosts[0].name, pod, flags, 6786 if flags else 6785)
    cluster.hosts.append(made)
    return made


def start(cluster):
    cluster.api_up()
    for host in cluster.hosts:
        host.start()
    wait_for("all nodes are ready", 45, lambda: all(host.ready() for host in cluster.hosts))


def stop(host):
    host.signal(signal.SIGTERM)
    require("the pod ends", host.ended(20))


def run(host, *command):
    return netns.sh(*host.host.command(*command))


def gateways(host):
    return run(host, "ip", "-4", "-br", "address", "show", "weave").split()[2:]


def successors():
    with Cluster(1, tls=False) as cluster:
        host = cluster.hosts[0]
        start(cluster)
        check("the status port is not root's", "uid:" in run(host, "ss", "-Hltne", "sport", "6785"))
        standby = another(cluster, "standby", "--standby")
        standby.start(WEAVE_METRICS_ADDR="192.0.2.9:6782", WEAVE_STATUS_ADDR="127.0.0.1:6786")
        wait_for("a standby waits", 20, standby.ready)
        stop(host)
        wait_for("the standby serves, without the addresses that it cannot listen on", 20,
                 lambda: "Gateway: 10." in standby.status())
        for name, value, cause in (("EXTRA_ARGS", "--loglevel=debug", "--loglevel"),
                                   ("IPALLOC_RANGE", "10.48.0.0/12", "stored range")):
            for flags in ((), ("--standby",)):
                pod = another(cluster, name + "".join(flags), *flags)
                pod.start(**{name: value})
                check(f"{pod.pod}: it exits with the cause", pod.ended(20) and pod.logged(cause))
        check("the standby has not handed over to them", not standby.logged("hand over"))
        cluster.api.store.delete("secrets", "weave-passwd", "kube-system")
        host.start()
        wait_for("without the Secret, a new pod serves, and says how to restore it", 20,
                 lambda: host.ready() and "create secret generic" in host.operator("status")[1])
        check("with encryption", not host.logged("NOT encrypted"))
        stop(host)
        wait_for("the standby serves again", 20, lambda: "Gateway: 10." in standby.status())
        os.remove(f"{host.root}/weavedb/weave-netweft-kube.passwords")
        pod = another(cluster, "no-password")
        pod.start()
        check("without any password, it exits", pod.ended(20) and pod.logged("cannot serve"))
        standby.signal(signal.SIGKILL)


def failed_standby():
    """If it exits during its postStart hook, Kubernetes can take its pod for Ready."""
    with Cluster(1, tls=False) as cluster:
        start(cluster)
        for name, value, cause in (("stored", "10.48.0.0/12", "stored range"),
                                   ("invalid", "10.48.0.0/33", "IPALLOC_RANGE")):
            pod = another(cluster, name, "--standby")
            pod.start(IPALLOC_RANGE=value)
            wait_for(f"With the range {value}, a standby logs the cause.", 20,
                     lambda: pod.logged(cause))
            check("It waits for the kubelet to stop it.", not pod.ended(1))
            pod.signal(signal.SIGTERM)
            check("It exits on SIGTERM.", pod.ended(2))


def gateway():
    with Cluster(2, tls=False) as cluster:
        api, host = cluster.api, cluster.hosts[0]
        start(cluster)
        before = gateways(host)
        stop(host)
        config = api.store.get("configmaps", "weave-net", "kube-system")
        config["metadata"]["annotations"][PEERS] = json.dumps(
            {"Peers": [{"PeerName": "7a:00:00:00:00:09", "NodeName": "h9"}]})
        api.store.put("configmaps", config)
        host.start()
        wait_for("a node that was considered deleted rejoins", 30, host.ready)
        now = gateways(host)
        check("with a new gateway only", len(now) == 1 and now != before, f"{before}, then {now}")
        wait_for("which its annotation names", 10, lambda: now[0].split("/")[0] in api.store.get(
            "nodes", host.name)["metadata"]["annotations"].values())
        require("the gateway is removed", host.operator("hide")[0] == 0)
        wait_for("the same gateway is restored", 15, lambda: gateways(host) == now
                 and "GatewayRemoved" in api.reasons(host.name))
        stop(host)
        host.start(EXTRA_ARGS="--loglevel=debug")
        wait_for("a pod that fails without a standby sets the condition and an Event", 20,
                 lambda: api.condition(host.name)["status"] == "True"
                 and "NetworkUnavailable" in api.reasons(host.name))


def ineffective_settings():
    with Cluster(1, tls=False) as cluster:
        api, host = cluster.api, cluster.hosts[0]
        cluster.api_up()
        host.start(WEFT_PASSWORD_SECRET="", WEFT_DOOR="invited",
                   WEFT_CNI_CHAIN='[{"type": "bandwith"}]')
        wait_for("a join policy without a password is reported", 30,
                 lambda: "any host can join" in host.operator("status")[1])
        wait_for("a missing chained plugin stops a rollout", 20,
                 lambda: "no bandwith plugin" in host.get("/readyz")[1])
        node = api.store.get("nodes", host.name)
        node["status"]["conditions"] = [
            {"type": "Ready", "status": "False", "message": "reason:NetworkPluginNotReady"}]
        api.store.put("nodes", node)
        wait_for("a configuration that the runtime does not read is reported", 45,
                 lambda: "paths.cniConfig" in host.operator("status")[1])


def service_range():
    with Cluster(2, tls=False) as cluster:
        host, added = cluster.hosts
        cluster.api_up()
        host.start(KUBERNETES_PORT="tcp://10.43.0.1:443")
        wait_for("a new cluster refuses a range that contains its Services", 20,
                 lambda: "ipam.range" in host.get("/readyz")[1])
        stop(host)
        host.start(KUBERNETES_PORT="tcp://10.43.0.1:443", IPALLOC_RANGE="10.42.0.0/16")
        wait_for("correcting it is enough", 30, host.ready)
        stop(host)
        for one in (host, added):
            one.start(KUBERNETES_PORT="tcp://10.42.200.1:443", IPALLOC_RANGE="10.42.0.0/16")
        wait_for("an existing cluster runs, accepts a node, and reports the overlap", 45,
                 lambda: all(one.ready() and "remove Weft first" in one.operator("status")[1]
                             for one in cluster.hosts))


@slow
def no_network():
    with Cluster(2, tls=False) as cluster:
        api, (host, other) = cluster.api, cluster.hosts
        start(cluster)
        stop(other)
        stop(host)
        api.store.delete("secrets", "weave-passwd", "kube-system")
        os.remove(f"{other.root}/weavedb/weave-netweft-kube.passwords")
        other.start()
        host.start()
        wait_for("a new pod without a peer is not ready", 15,
                 lambda: "reconnected" in host.get("/readyz")[1])
        wait_for("and degraded", 20, lambda: re.search("Degraded: (?!weave-kube)",
                                                       host.operator("status")[1]))
        wait_for("an Event follows", 30, lambda: "WeaverDegraded" in api.reasons(host.name))
        check("the node that waits for its password has the condition and an Event",
              api.condition(other.name)["status"] == "True"
              and "NetworkUnavailable" in api.reasons(other.name))
        wait_for("the wait for a peer is bounded", 60, host.ready)


main(successors, failed_standby, gateway, ineffective_settings, service_range, no_network)
