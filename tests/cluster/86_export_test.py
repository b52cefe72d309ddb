# SPDX-License-Identifier: Apache-2.0
"""A cluster of the real kubeadm beside a standalone host, as docs/cluster-and-hosts.md sets it up:
containers find an exported Service by name, and pods find containers."""
import contextlib
import json
import os
import pathlib
import re
import socket
import textwrap
import threading
import time

from harness import (ROOT, SPACE, SYSTEM, WEB_PORT, all_ready, api, api_of, apply, check, cluster,
                     ensure_installed, fetch, kubectl, main, netns, own_cluster, pod_spec,
                     rolled_out, until, wait_for, web_container, weft)
from faultlab import dns  # by the path that harness has set
from kubelab.machine import Machine

WEAVE = os.environ.get("WEFT_BIN", f"{ROOT}/build/bin") + "/weave"
NUMBER = 60
NAME = f"shop.{SPACE}.svc.weave.local"
LABELS = {"app": "shop"}
SECONDS = 180


class Standalone:
    """A host outside the cluster, with the container `db`."""

    def __init__(self, machine):
        machine.sh("sh", "-c", "umask 077; cat >/run/password", stdin=kubectl(
            "-n", SYSTEM, "get", "secret", "weave-passwd", "-o",
            'go-template={{index .data "weave-passwd" | base64decode}}'))
        machine.sh(WEAVE, "launch", "--password-file", "/run/password", "--ipalloc-init",
                   "observer", cluster().nodes()[0].address)
        machine.sh(WEAVE, "setup")
        machine.sh("ip", "netns", "add", "db")
        self.server = machine.sh(WEAVE, "expose", "--no-forward").split()[0]
        self.address = machine.sh(WEAVE, "attach", "db").split()[0].split("/")[0]
        self.ns = machine.path("/run/netns/db")

    def resolve(self):
        with netns.inside(self.ns, lambda: socket.socket(type=socket.SOCK_DGRAM)) as client:
            client.settimeout(2)
            client.sendto(dns.query(NAME), (self.server, 53))
            return dns.addresses(client.recv(512))

    def reaches(self, address):
        with contextlib.suppress(OSError):
            return fetch(self.ns, address, WEB_PORT, timeout=1).split()[0] == self.address
        return False

    @contextlib.contextmanager
    def requesting(self, statement):
        """Like a client that tries each address of the name."""
        over, results = threading.Event(), []

        def work():
            while not over.wait(0.2):
                results.append(until(3, lambda: any(map(self.reaches, self.resolve())))[0])
        thread = threading.Thread(target=work)
        thread.start()
        try:
            yield
        finally:
            over.set()
            thread.join()
        check(statement, results and all(results),
              f"{results.count(False)} of {len(results)} failed")


@contextlib.contextmanager
def standalone():
    settings = cluster().settings
    os.environ["WEFT_OLD_IMAGE"] = "yes"  # the machine keeps the libraries that weaver needs
    machine = Machine(NUMBER, "standalone", f"{settings.prefix}{NUMBER}", f"{settings.prefix}sw",
                      f"{settings.folder}/standalone", {})
    machine.power_on()
    try:
        yield Standalone(machine)
    finally:
        machine.erase()


def set_export(value):
    usual = pathlib.Path(weft.manifest(cluster())).read_text(encoding="utf-8")
    rendered = netns.sh(f"{ROOT}/scripts/deploy/kubernetes/render", "--print", "--set",
                        f"exportServices={json.dumps(value)}")
    kubectl("apply", "-f", "-", stdin=re.sub(r"image: \S+", re.search(r"image: \S+", usual)[0],
                                             rendered))
    rolled_out()


def ready_pods():
    return {pod["metadata"]["name"]: pod["status"]["podIP"] for pod in api().pods(SPACE, "app=shop")
            if api_of.condition(pod, "Ready") == "True"
            and "deletionTimestamp" not in pod["metadata"]
            and cluster().node(pod["spec"]["nodeName"]).is_on()}


def await_pods(statement, host, count, seconds=SECONDS):
    wait_for(statement, seconds, lambda: len(pods := ready_pods()) == count
             and host.resolve() == {*pods.values()})


def start_shop():
    probe = {"exec": {"command": ["/bin/sh", "-c", "test ! -e /www/unready"]}, "periodSeconds": 1,
             "failureThreshold": 1}
    meta = {"name": "shop", "namespace": SPACE}
    apply({"apiVersion": "apps/v1", "kind": "DaemonSet", "metadata": meta, "spec": {
        "selector": {"matchLabels": LABELS},
        "template": {"metadata": {"labels": LABELS},
                     "spec": pod_spec({**web_container(), "readinessProbe": probe})}}},
          {"apiVersion": "v1", "kind": "Service", "metadata": meta,
           "spec": {"selector": LABELS, "ports": [{"port": 80, "targetPort": WEB_PORT}]}})
    wait_for("The Service has three ready pods.", SECONDS, lambda: len(ready_pods()) == 3)


def check_readiness(host):
    pod = min(ready_pods())
    for command, count in (("touch /www/unready", 2), ("rm /www/unready", 3)):
        kubectl("exec", pod, "--", "/bin/sh", "-c", command)
        assert until(30, lambda count=count: len(ready_pods()) == count)[0], "no change"
        await_pods(f"DNS shows {count} ready pods within 3 s.", host, count, 3)


def check_pods_find_containers(host):
    guide = pathlib.Path(f"{ROOT}/docs/cluster-and-hosts.md").read_text(encoding="utf-8")
    block = textwrap.dedent(re.search(r"(?ms)^ *weave\.local:53 \{.*?^ *\}\n", guide)[0])
    corefile = kubectl("-n", SYSTEM, "get", "configmap", "coredns",
                       "-o", "jsonpath={.data.Corefile}")
    corefile += "\n" + re.sub(r"forward \. .*", f"forward . {host.server}", block)
    kubectl("-n", SYSTEM, "patch", "configmap", "coredns", "-p",
            json.dumps({"data": {"Corefile": corefile}}))
    kubectl("-n", SYSTEM, "rollout", "restart", "deployment/coredns")
    pod = min(ready_pods())

    def connects():
        return "open" in kubectl("exec", pod, "--", "/bin/sh", "-c", "nc -w 2 db.weave.local 5432 "
                                 "-e /bin/sh -c true && echo open", check=False)
    with netns.inside(host.ns, lambda: socket.create_server(("", 5432))):
        wait_for("A pod reaches the container by name, through CoreDNS.", SECONDS, connects)
        restrict({"policyTypes": ["Egress"],
                  "egress": [{"ports": [{"port": 53, "protocol": "UDP"}]}]})
        wait_for("An egress policy denies that.", 30, lambda: not connects())


def restrict(spec):
    apply({"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy",
           "metadata": {"name": "shop", "namespace": SPACE},
           "spec": {"podSelector": {"matchLabels": LABELS}, **spec}})


def check_policies(host):
    restrict({"policyTypes": ["Ingress"]})
    wait_for("The name grants no access.", 30,
             lambda: len(host.resolve()) == 3 and not any(map(host.reaches, host.resolve())))
    restrict({"policyTypes": ["Ingress"],
              "ingress": [{"from": [{"ipBlock": {"cidr": f"{host.address}/32"}}]}]})
    wait_for("An ipBlock admits the container.", 30, lambda: all(map(host.reaches, host.resolve())))
    kubectl("delete", "networkpolicy", "shop")


def test_containers_and_pods_find_each_other():
    set_export(True)
    start_shop()
    with standalone() as host:
        time.sleep(5)
        check("A Service without the label has no name.", not host.resolve())
        kubectl("label", "service", "shop", "weave.works/export=true")
        await_pods("With the label, its name leads to all ready pods.", host, 3, 10)
        check("Each pod sees the container's own address.", all(map(host.reaches, host.resolve())))
        check_readiness(host)
        before = ready_pods()
        with host.requesting("Requests succeed during a rolling update."):
            kubectl("rollout", "restart", "ds/shop")
            kubectl("rollout", "status", "ds/shop", "--timeout=300s")
        await_pods("The name has the new pods.", host, 3, 10)
        check("All pods were replaced.", not before.keys() & ready_pods().keys())
        with host.requesting("Requests succeed during a restart of Weft."):
            kubectl("-n", SYSTEM, "rollout", "restart", *weft.DAEMON_SETS)
            rolled_out()
        await_pods("The name still has all pods.", host, 3, 10)
        check_pods_find_containers(host)
        check_policies(host)
        with host.requesting("Requests succeed when a node is lost."):
            cluster().power_off("k3")
            await_pods("The lost node's pod leaves the name.", host, 2, 60)
        cluster().boot("k3")
        wait_for("The node is back.", SECONDS, all_ready)
        await_pods("Its pod returns.", host, 3)
        kubectl("patch", "service", "shop", "--type=merge", "-p", '{"spec": {"selector": null}}')
        wait_for("The name ends with the selector.", 10, lambda: not host.resolve())
        kubectl("set", "selector", "service", "shop", "app=shop")
        await_pods("It returns with it.", host, 3, 10)
        set_export(False)
        wait_for("Turning the value off removes the name.", 30, lambda: not host.resolve())


if __name__ == "__main__":
    with (contextlib.nullcontext() if cluster().state["common"].get("kubeadm")
          else own_cluster(3, "kubeadm")):
        ensure_installed()
        main(test_containers_and_pods_find_each_other)
