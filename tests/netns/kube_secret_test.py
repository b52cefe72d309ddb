#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A cluster's password changes by its Secret alone: no weaver restarts, no connection ends. With a
closed door the cluster's nodes are those who belong to the mesh: a deleted one is shut out."""
import base64
import json
import os
import subprocess

from harness import PREFIX, check, main, netns, wait_for
from kube_lab import Cluster

OLD, NEW = "the password of before", "the password of now"
PODS = ("p1", "p2")


def secret_file(host):
    return f"{host.root}/secret/weave-passwd"


def mount(host, password):
    """What the kubelet does: the new value takes the old one's place."""
    path = secret_file(host)
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(f"{path}.new", "w") as file:
        file.write(password)
    os.replace(f"{path}.new", path)


def secrets(host):
    code, out, _ = host.operator("secret", "-o", "json")
    return json.loads(out) if code == 0 else {}


def line_of(host, other):
    return next((line for line in host.weave("connections").splitlines() if f"({other})" in line),
                "")


def start(hosts, **variables):
    for host in hosts:
        host.start(WEFT_PASSWORD_FILE=secret_file(host), **variables)
    wait_for("both nodes are ready", 45, lambda: all(host.ready() for host in hosts))


def closed(hosts):
    """Connections that ended so far: at the start two hosts may dial each other at once."""
    return sum(host.times_logged("connection closed") for host in hosts)


def changes(hosts):
    pids = [host.weaver() for host in hosts]
    before = closed(hosts)
    for host, name in zip(hosts, PODS):
        _, address = host.attach(name)
    ping = subprocess.Popen(netns.command(PREFIX + PODS[0], "ping", "-i", "0.1", "-q", address),
                            stdout=subprocess.PIPE, text=True)
    mount(hosts[0], NEW)
    wait_for("one node has the new password within 12 s, and accepts both", 12,
             lambda: secrets(hosts[0]).get("secrets") == 2)
    check("and knows that the other has not", secrets(hosts[0]).get("holders") == 1,
          secrets(hosts[0]))
    mount(hosts[1], NEW)
    wait_for("then both have it", 15, lambda: all(
        secrets(host).get("holders") == 2 and secrets(host).get("secrets") == 2 for host in hosts))
    check("no weaver has restarted", pids == [host.weaver() for host in hosts])
    check("and no connection has ended", closed(hosts) == before)
    ping.send_signal(2)
    text = ping.communicate(timeout=10)[0]
    check("pods did not notice", " 0% packet loss" in text, text[-200:])
    netns.ip(hosts[0].host.ns, "link del vethwe-tap")
    wait_for("weaver restarts if somebody takes its device", 20,
             lambda: hosts[0].logged("restarting, because") and secrets(hosts[0]).get("hosts") == 2)
    held = secrets(hosts[0])
    check("and still has the Secret's password, not that of its own start",
          (held.get("secrets"), held.get("holders")) == (2, 2), held)


def restores(cluster, host):
    store = cluster.api.store
    store.delete("secrets", "weave-passwd", "kube-system")
    os.remove(secret_file(host))
    store.put("secrets", {"metadata": {"name": "weave-passwd", "namespace": "kube-system"}})
    wait_for("a Secret that was deleted and applied again gets its password back", 20,
             lambda: store.get("secrets", "weave-passwd", "kube-system").get("data")
             == {"weave-passwd": base64.b64encode(NEW.encode()).decode()})
    mount(host, NEW)


def identified(cluster, host):
    node = cluster.api.store.get("nodes", host.name)
    return "weave.works/identity" in node["metadata"].get("annotations", {})


def belongs(cluster, hosts):
    for host in hosts:
        wait_for(f"{host.name} has written its host key into its Node", 10,
                 lambda h=host: identified(cluster, h))
        host.signal(15)
    for host in hosts:
        host.ended(20)
    start(hosts, WEFT_DOOR="invited")
    names = [host.name for host in hosts]
    for host, other in zip(hosts, reversed(names)):
        wait_for(f"{host.name}: the other node is let in, since it belongs to the cluster", 20,
                 lambda h=host, o=other: "trust=roll" in line_of(h, o))
    cluster.api.store.delete("nodes", names[1])
    wait_for("a deleted node is shut out", 2, lambda: not line_of(hosts[0], names[1])
             or "established" not in line_of(hosts[0], names[1]))
    wait_for("though it has the password, and tries again", 10,
             lambda: "is not on the member list" in hosts[0].weave("connections"))
    cluster.api.add_node(names[1], "10.99.0.2")


def story():
    with Cluster(2, tls=False) as cluster:
        cluster.api_up()
        hosts = cluster.hosts
        for host in hosts:
            mount(host, OLD)
        start(hosts)
        changes(hosts)
        restores(cluster, hosts[0])
        belongs(cluster, hosts)
        for name in PODS:
            netns.delete(PREFIX + name)


main(story)
