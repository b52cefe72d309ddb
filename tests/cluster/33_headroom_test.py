# SPDX-License-Identifier: Apache-2.0
"""On a node with the documented headroom, each DaemonSet restarts alone, and preempts nothing."""
from harness import (SPACE, SYSTEM, api, apply, check, cluster, ensure_installed, images, kubectl,
                     main, pod_spec, rolled_out, weft)

HEADROOM_MILLICORES = 100


def millicores(text):
    return int(text[:-1]) if text.endswith("m") else 1000 * int(text)


def unrequested(node):
    pods = api().items(f"/api/v1/pods?fieldSelector=spec.nodeName={node},status.phase=Running")
    return millicores(api().get(f"/api/v1/nodes/{node}")["status"]["allocatable"]["cpu"]) - sum(
        millicores(container["resources"].get("requests", {}).get("cpu", "0"))
        for pod in pods if "deletionTimestamp" not in pod["metadata"]
        for container in pod["spec"]["containers"])


def restart():
    ensure_installed()
    rolled_out()
    node = cluster().nodes()[-1].name
    requests = {"cpu": f"{unrequested(node) - HEADROOM_MILLICORES}m"}
    apply({"apiVersion": "v1", "kind": "Pod",
           "metadata": {"name": "big", "namespace": SPACE, "labels": {"app": "big"}},
           "spec": pod_spec({"name": "big", "image": images.PAUSE,
                             "resources": {"requests": requests}}, nodeName=node)})
    try:
        kubectl("wait", "--for=condition=Ready", "pod/big", "--timeout=60s")
        for name in weft.DAEMON_SETS:
            kubectl("-n", SYSTEM, "rollout", "restart", name)
            rolled_out()
            check(f"a restart of {name} finishes, and the workload stays",
                  [pod["status"]["phase"] for pod in api().pods(SPACE, "app=big")] == ["Running"])
    finally:
        kubectl("delete", "--ignore-not-found", "pod/big")


main(restart)
