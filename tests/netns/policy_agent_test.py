#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""weave-npc as a program among others: a large cluster, an older API, a rotated log, and what it
counts."""
import ipaddress
import signal
import socket

from harness import check, main, netns, wait_for
from policy_lab import Lab, reached

CUT = "weavenpc_connections_cut_total"
PATIENCE = 60  # seconds
MANY_PODS = 50_001  # more than any other kind of object may have
CLOSED = {"podSelector": {}, "policyTypes": ["Ingress"]}


def only_living_connections_count(lab):
    npc, server = lab.npc["n1"], (lab.address_of("x/b"), 9000)

    def connect():
        return netns.inside(lab.ns_of("y/c"), lambda: socket.create_connection(server, 5))

    with netns.inside(lab.ns_of("x/b"), lambda: socket.create_server(("", server[1]))) as listener:
        # From the first policy on the kernel tracks connections.
        lab.policy("p", {**CLOSED, "ingress": [{"ports": [{"port": server[1]}]}]})
        wait_for("a policy closes other ports", PATIENCE,
                 lambda: not reached(lab, [("y/c", "x/b", 81)]))
        for _ in range(10):
            with connect():
                listener.accept()[0].close()
        with connect(), listener.accept()[0]:
            before = npc.metrics()[CUT]
            lab.policy("p", CLOSED)
            wait_for("a forbidden connection is cut", PATIENCE, lambda: npc.metrics()[CUT] > before)
            cut = npc.metrics()[CUT] - before
            check("those that had ended do not count", cut == 1, f"{cut:g}")


def hangup(lab):
    npc = lab.npc["n1"]
    npc.process.send_signal(signal.SIGHUP)
    lab.drop_policies()
    wait_for("after SIGHUP, as from logrotate, it goes on", PATIENCE,
             lambda: reached(lab, [("y/c", "x/b", 80)]) and npc.process.poll() is None)


def older_api(lab):
    npc = lab.npc["n1"]
    npc.stop()
    lab.api.policy_versions = ("v1alpha1",)
    npc.start()
    wait_for("a cluster with v1alpha1 alone is told that those policies do not hold", PATIENCE,
             lambda: "cluster-wide policies are not enforced" in npc.logged())


def odd_objects(lab):
    """Objects that the API server accepts affect nothing else, by watch and by list."""
    deep = {}
    for _ in range(200):
        deep = {"f:x": deep}
    meta = {"namespace": "y", "managedFields": [{"fieldsV1": deep}]}
    long = {"containers": [{"name": "c", "env": [{"name": "E", "value": "\x01" * 1_400_000}]}]}
    odd = [("networkpolicies", {"metadata": {**meta, "name": "deep"},
                                "spec": {"podSelector": {"matchLabels": {"no": "body"}}}}),
           ("pods", {"metadata": {**meta, "name": "deep"}, "spec": {"new": deep}}),
           *(("pods", {"metadata": {"namespace": "y", "name": f"long{n}"}, "spec": long})
             for n in range(4))]
    lab.drop_policies()
    lab.policy("p", {"podSelector": {"matchLabels": {"shut": "yes"}}})
    for kind, thing in odd:
        lab.api.store.put(kind, thing)
    many = {f"{n:063}": "v" * 63 for n in range(2100)}
    for how, shut in (("watch", "yes"), ("list", "no")):
        lab.put_pod("x/b", shut=shut, **many)
        wait_for(f"odd objects, by {how}: a label change is enforced", 15,
                 lambda is_open=shut == "no": bool(reached(lab, [("x/a", "x/b", 80)])) == is_open)
        for npc in lab.npc.values():
            check("and nothing is behind", npc.metrics()["weavenpc_behind"] == 0)
            npc.stop()
            npc.start()
        wait_for("it starts among them", PATIENCE, lambda: all(
            npc.ask("GET", "/status")[0] == 200 for npc in lab.npc.values()))
    for kind, thing in odd:
        lab.api.store.delete(kind, thing["metadata"]["name"], "y")


def many_pods(lab):
    for npc in lab.npc.values():
        npc.stop()
    lab.api.page_max = 500
    for number in range(MANY_PODS):
        address = str(ipaddress.ip_address("10.44.0.1") + number)
        lab.api.store.put("pods", {"metadata": {"name": f"p{number:05}", "namespace": "y"},
                                   "spec": {"nodeName": "n2"},
                                   "status": {"phase": "Running", "podIP": address}})
    npc = lab.npc["n1"]
    npc.start()
    question = f"/verdict?from=y/p{MANY_PODS - 1}&to=x/b&port=tcp/80"
    wait_for(f"it knows the last of {MANY_PODS} pods", PATIENCE,
             lambda: npc.ask("GET", question)[0] == 200)


def agent():
    with Lab() as lab:
        for part in (only_living_connections_count, hangup, older_api, odd_objects):
            part(lab)


def large_cluster():
    with Lab() as lab:
        many_pods(lab)


if __name__ == "__main__":
    main(agent, large_cluster)
