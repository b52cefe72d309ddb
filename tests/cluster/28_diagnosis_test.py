# SPDX-License-Identifier: Apache-2.0
"""`weave ping --from` and the self-test, in Weft's own pod."""
import subprocess

from closed import close_them, let_in, open_them, start_closed
from harness import (SPACE, SYSTEM, WEB_PORT, all_ready, apply, check, cluster, dns_container,
                     ensure_installed, images, kubectl, main, pod_spec, service, start_web, status,
                     wait_for, weave_pods)
from kubelab.control_plane import DNS_ADDRESS
from netlab import netns


def ping(source, target, node=None):
    done = subprocess.run(cluster().control_plane().kubectl(
        "-n", SYSTEM, "exec", weave_pods()[node or source.node], "-c", "weave", "--",
        "/home/weave/weave", "ping", "--from", f"{SPACE}/{source.name}", target),
        capture_output=True, text=True)
    return done.returncode, done.stdout + done.stderr


def add_service(name, labels, port, **spec):
    apply({"apiVersion": "v1", "kind": "Service", "metadata": {"name": name, "namespace": SPACE},
           "spec": {"selector": labels, "ports": [port], **spec}})


def test_ping():
    (source, other, *_), target = start_web().values(), start_closed()[0]
    add_service("db", {"closed": "yes"}, {"port": 5432, "targetPort": WEB_PORT})
    add_service("dns", {"is": "dns"}, {"port": 53, "protocol": "UDP"}, clusterIP=DNS_ADDRESS)
    wait_for("a DNS Service without endpoints is named", 40,
             lambda: "has no endpoints" in ping(source, "db:5432")[1])
    cluster().import_image(images.make_dns(cluster().settings.cache))
    apply({"apiVersion": "v1", "kind": "Pod",
           "metadata": {"name": "dns", "namespace": SPACE, "labels": {"is": "dns"}},
           "spec": pod_spec(dns_container(f"db.{SPACE}.svc.cluster.local",
                                          service("db")["clusterIP"]))})
    wait_for("a Service is reached by its name", 60, lambda: ping(source, "db:5432")[0] == 0)
    code, said = ping(source, f"{SPACE}/{other.name}:{WEB_PORT}")
    check("so is a pod on another node", code == 0, said)
    code, said = ping(source, "db", other.node)
    check("on the wrong node, it names the right one",
          code == 1 and f"runs on node {source.node}" in said, said)
    close_them()
    wait_for("the policy is in force", 20, lambda: not let_in(source, target))
    code, said = ping(source, "db:5432")
    check("it follows the Service, and names the policy",
          code == 3 and f":{WEB_PORT}" in said and f"isolated by {SPACE}/closed" in said, said)
    kubectl("delete", "-n", SPACE, "service/db", "service/dns", "pod/dns")
    open_them()


def test_self_test():
    node = cluster().nodes()[0]
    check("no node has raised a false alarm", not any(
        "containers cannot" in kubectl("-n", SYSTEM, "logs", pod, "-c", "weave")
        for pod in weave_pods().values()))
    nft = netns.command(node.ns, "nft")
    netns.sh(*nft, "table ip site { chain c { type filter hook forward priority 5; "
                   "meta l4proto tcp drop; }; }")
    wait_for("a broken node is red", 30, lambda: "path-broken" in status(node))
    check("and stays ready", all_ready())
    netns.sh(*nft, "delete table ip site")
    wait_for("the repair ends that", 10, lambda: "path-broken" not in status(node))
    # The next run would take the alarm in this pod's log for a false one.
    kubectl("-n", SYSTEM, "delete", "pod", weave_pods()[node.name])
    ensure_installed()


ensure_installed()
main(test_ping, test_self_test)
