# SPDX-License-Identifier: Apache-2.0
"""The chart with server-side apply, a CPU limit and a forward filter, and its liveness probe."""
import signal
import time

from harness import (ROOT, SYSTEM, WEB_PORT, api, check, cluster, conda, ensure_installed, fetch,
                     kubectl, main, netns, rolled_out, start_web, until, wait_for, weft)


def rendered(*settings):
    image = api().pods(SYSTEM, "name=weave-net")[0]["spec"]["containers"][0]["image"]
    return netns.sh(conda.helm(cluster().settings.cache, 3), "template", "weft",
                    f"{ROOT}/scripts/deploy/kubernetes/chart", "-n", SYSTEM,
                    f"--kube-version={api().get('/version')['gitVersion']}",
                    f"--set=image.tag={image.rpartition(':')[2]}",
                    *(f"--set={setting}" for setting in settings))


def server_side_apply():
    ensure_installed()
    rolled_out()
    for setting in ("mtu=0", "env.WEAVE_METRICS_ADDR=[::]:6782", "resources.limits.cpu=250m"):
        manifest = rendered(setting, "serverSideApply=true")
        wait_for(f"server-side apply accepts {setting}", 0, lambda: kubectl(
            "apply", "--server-side", "--dry-run=server", "-f", "-", stdin=manifest))


def hung_policy_controller():
    node = cluster().nodes()[0]

    def restarts():
        return sum(one["restartCount"] for pod in api().pods(SYSTEM)
                   for one in pod["status"].get("containerStatuses", ()))
    before, stopped = restarts(), node.processes("weave-npc")
    active = [pid for pid in stopped if f"pid={pid}," in netns.sh(
        *netns.command(node.ns, "ss", "-Hltnp", "sport", "6781"))]
    netns.signal_pid(active[0], signal.SIGSTOP)
    try:
        wait_for("a hung weave-npc is restarted", 150, lambda: time.sleep(1) or restarts() > before)
        wait_for("the node has a policy controller again", 20,
                 lambda: fetch(node.ns, "127.0.0.1", 6781, "/readyz"))
        check("no other container is restarted", restarts() == before + 1)
    finally:
        netns.signal_pid(active[0], signal.SIGCONT)


def forward_filter():
    node, outside = cluster().nodes()[0], cluster().control_plane()
    pod = start_web()[node.name]

    def reaches(address, port):
        return until(3, lambda: fetch(outside.ns, address, port, timeout=2))[0]
    service = api().get("/api/v1/namespaces/default/services/web")["spec"]["clusterIP"]
    netns.ip(outside.ns, *(f"route add {to} via {node.address}" for to in (pod.address, service)))
    try:
        check("by default, the node's network reaches a pod", reaches(pod.address, WEB_PORT))
        check("and a ClusterIP", reaches(service, 80))
        kubectl("apply", "-f", "-", stdin=rendered("forwardFrom={10.99.0.200/32}"))
        rolled_out()
        check("forwardFrom shuts other sources out", not reaches(pod.address, WEB_PORT))
        check("also at a ClusterIP", not reaches(service, 80))
        check("which pods still reach", fetch(pod.netns(), service, 80))
        port = api().get("/api/v1/namespaces/default/services/web-node")["spec"]["ports"][0]
        check("a NodePort stays open", reaches(node.address, port["nodePort"]))
        netns.ip(outside.ns, "addr add 10.99.0.200/32 dev eth0",
                 f"route replace {pod.address} via {node.address} src 10.99.0.200")
        check("a listed source reaches the pod", reaches(pod.address, WEB_PORT))
    finally:
        netns.ip(outside.ns, f"route del {pod.address}", f"route del {service}",
                 "addr flush dev eth0 to 10.99.0.200/32")
        weft.apply(cluster())
    rolled_out()


main(server_side_apply, hung_policy_controller, forward_filter)
