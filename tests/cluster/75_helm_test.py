#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The Helm commands of docs/kubernetes.md, with the real Helm 3 and 4."""
import json

from harness import (READY_SECONDS, ROOT, SYSTEM, all_ready, check, cluster, ensure_installed, helm,
                     kubectl, main, netns, start_web, status, wait_for, weft)
from netlab import lan

CHART = f"{ROOT}/scripts/deploy/kubernetes/chart"
OVERRIDE = "--set-string=env.HAIRPIN_MODE=false"
TAKE_OVER = {3: ["--take-ownership"], 4: ["--take-ownership", "--server-side=false"]}


def password():
    return kubectl("-n", SYSTEM, "get", "secret", "weave-passwd", "-o", "jsonpath={.data}")


def daemon_set():
    return kubectl("-n", SYSTEM, "get", "ds", "weave-net", "-o",
                   "jsonpath={.spec.template.spec.containers[0]['image','env']}")


def hairpin_modes():
    env = json.loads(daemon_set().partition(" ")[2])
    return [one["value"] for one in env if one["name"] == "HAIRPIN_MODE"]


def subnet_route(major, tag):
    client, *gateways = cluster().nodes()[:3]
    office = lan.build(cluster().settings.prefix, 2, dict(enumerate((g.ns for g in gateways), 2)))
    try:
        route = f"{lan.prefix(2)} via {','.join(one.name for one in gateways)}"
        helm(major, "upgrade", "weft", CHART, tag, f"--set-json=routes={json.dumps([route])}")
        kubectl("-n", SYSTEM, "rollout", "status", "ds/weave-net", "--timeout=300s")
        pod = start_web()[client.name].netns()
        ping = netns.command(pod, "ping", "-c5", "-i0.2", "-W1", lan.machine(2))
        wait_for("with the value routes, a pod reaches a LAN", 30,
                 lambda: " 0% packet loss" in netns.sh(*ping))
        netns.ip(gateways[0].ns, "link set lan2 down")
        wait_for("and the second node takes over", 30,
                 lambda: " 0% packet loss" in netns.sh(*ping))
        check("the client is healthy", "Degraded" not in status(client), status(client, "routes"))
    finally:
        netns.delete(office)
        kubectl("delete", "ds/web", "svc/web", "svc/web-node", "--cascade=foreground", check=False)


def with_helm(major):
    ensure_installed()
    before = password()
    tag = "--set=image.tag=" + daemon_set().split()[0].rpartition(":")[2]
    helm(major, "install", "weft", CHART, tag, *TAKE_OVER[major])
    helm(major, "upgrade", "weft", CHART, tag, "--set=connectionLimit=150")
    check(f"Helm {major} takes over and upgrades, and the password stays",
          password() == before and '"150"' in daemon_set())
    kubectl("-n", SYSTEM, "rollout", "status", "ds/weave-net", "--timeout=300s")
    if major == 3:
        subnet_route(major, tag)
    helm(major, "uninstall", "weft", "--cascade=foreground", "--wait")
    weft.uninstall(cluster())
    helm(major, "install", "weft", CHART, tag, OVERRIDE)
    wait_for(f"Helm {major} installs", 2 * READY_SECONDS, all_ready)
    helm(major, "upgrade", "weft", CHART, tag, OVERRIDE)
    check("env replaces the chart's variable", hairpin_modes() == ["false"])
    helm(major, "upgrade", "weft", CHART, tag)
    check("without env, the chart's variable is back", hairpin_modes() == ["true"])
    helm(major, "uninstall", "weft", "--cascade=foreground", "--wait")
    weft.uninstall(cluster())


def helm_3():
    with_helm(3)


def helm_4():
    with_helm(4)


main(helm_3, helm_4)
