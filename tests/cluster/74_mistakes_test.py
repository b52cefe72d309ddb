# SPDX-License-Identifier: Apache-2.0
"""A table of operator mistakes, each held for two minutes under steady traffic and default-deny.
No node is cut off, nothing forbidden passes, kubectl shows the cause, and undoing it is enough.
Arguments select rows by name."""
import contextlib
import json
import secrets
import socket
import sys
import time

from closed import start_closed
from flows import Datagrams
from harness import (ROOT, SPACE, SYSTEM, api, apply, check, cluster, ensure_installed, helm,
                     kubectl, main, netns, rolled_out, start_web, status, until, wait_for,
                     weave_pods, weft)

HOLD_SECONDS = 120
GAP_SECONDS_MAX = 3
CHART = f"{ROOT}/scripts/deploy/kubernetes/chart"
NAMES = ("weave-net", "weave-net-standby")
TYPO = "EXTRA_ARGS=--loglevel=debug"


def system(*arguments, **more):
    return kubectl("-n", SYSTEM, *arguments, **more)


def image():
    return system("get", "ds/weave-net", "-o", "jsonpath={.spec.template.spec.containers[0].image}")


def restart():
    system("rollout", "restart", *weft.DAEMON_SETS)


def weave(*arguments, **more):
    return system("exec", "ds/weave-net", "-c", "weave", "--", "/home/weave/weave", *arguments,
                  **more)


def stuck_with(cause, shown_by=NAMES):
    """Each rollout has stopped at one node, and the description of its pod has the cause."""
    for name in NAMES:
        failing = ({pod["metadata"]["name"] for pod in api().pods(SYSTEM, f"name={name}")}
                   - set(weave_pods(name).values()))
        if len(failing) != 1:
            raise netns.LabError(system("get", "pods", "-o", "wide"))
        if name in shown_by and cause not in (description := system("describe", "pod", *failing)):
            raise netns.LabError(description)
    return True


# Each row makes its mistake, yields a test of what kubectl shows, and undoes the mistake.

def image_missing_on_one_node():
    old, new = image(), f"{image()}-{secrets.token_hex(2)}"
    for node in cluster().nodes()[:-1]:
        node.ctr("images", "tag", old, new)
    with open(weft.manifest(cluster()), encoding="utf-8") as file:
        kubectl("apply", "-f", "-", stdin=file.read().replace(old, new))
    # The new standby may be on another node, where it waits for weave-net's rollout.
    yield lambda: stuck_with("ErrImagePull", shown_by=["weave-net"])
    weft.apply(cluster())


def image_missing_everywhere():
    system("set", "image", *weft.DAEMON_SETS, f"*={image()}-missing")
    yield lambda: stuck_with("ErrImagePull")
    for node in cluster().nodes():
        kubectl("drain", node.name, "--ignore-daemonsets", "--pod-selector=!closed", "--force",
                "--timeout=60s")
        kubectl("uncordon", node.name)
    system("rollout", "undo", *weft.DAEMON_SETS)


def mistyped_flag():
    system("set", "env", *weft.DAEMON_SETS, "-c", "weave", TYPO)
    yield lambda: stuck_with("cannot serve the node: weaver")
    whole = cluster()
    for node in whole.nodes():  # which makes all pods with probes unready for a moment
        node.stop("kubelet")
        node.start_kubelet()
    whole.save()
    time.sleep(60)  # a deleted pod would serve for 40 s more
    system("set", "env", *weft.DAEMON_SETS, "-c", "weave", "EXTRA_ARGS-")


def lose_kubelets():
    """Until Kubernetes has deleted all old pods, which are unready together with their nodes."""
    old = {pod for name in NAMES for pod in weave_pods(name).values()}
    whole = cluster()
    for node in whole.nodes():
        node.stop("kubelet")
    try:
        assert until(150, lambda: time.sleep(1) or all(
            "deletionTimestamp" in pod["metadata"]
            for name in NAMES for pod in api().pods(SYSTEM, f"name={name}")
            if pod["metadata"]["name"] in old))[0], "the old pods are not deleted"
    finally:
        for node in whole.nodes():
            node.start_kubelet()
        whole.save()


def nodes_not_ready_during_stuck_rollout():
    system("set", "image", *weft.DAEMON_SETS, f"*={image()}-missing")
    assert until(90, lambda: stuck_with("ErrImagePull"))[0], "the rollout is not stuck"
    lose_kubelets()
    yield lambda: all("a Terminating pod serves" in status(node) for node in cluster().nodes())
    system("rollout", "undo", *weft.DAEMON_SETS)


def wrong_range():
    system("set", "env", *weft.DAEMON_SETS, "-c", "weave", "IPALLOC_RANGE=10.48.0.0/12")
    yield lambda: stuck_with("differs from this host's stored range")
    weft.apply(cluster())


def weaver_cannot_start():
    with contextlib.ExitStack() as stack:
        for node in cluster().nodes():
            stack.enter_context(netns.inside(node.ns, socket.socket)).bind(("127.0.0.1", 7784))
        system("set", "env", *weft.DAEMON_SETS, "-c", "weave", "WEAVE_HTTP_ADDR=127.0.0.1:7784")
        yield lambda: stuck_with("weaver exited with status", shown_by=["weave-net"])
        system("rollout", "undo", *weft.DAEMON_SETS)
        rolled_out()


def password():
    return api().get(f"/api/v1/namespaces/{SYSTEM}/secrets/weave-passwd")["data"]


def patch_secret(**fields):
    system("patch", "secret", "weave-passwd", "-p", json.dumps(fields))


def secret_deleted():
    before = password()
    system("delete", "secret", "weave-passwd")
    restart()
    yield lambda: "create secret generic weave-passwd" in system("get", "events")
    api().call("POST", f"/api/v1/namespaces/{SYSTEM}/secrets",
               {"metadata": {"name": "weave-passwd"}, "data": before})


def secret_changed():
    before = password()
    patch_secret(stringData={"weave-passwd": secrets.token_hex(32)})
    restart()
    yield lambda: json.loads(weave("secret", "-o", "json"))["secrets"] > 1
    patch_secret(data=before)


def rbac_missing():
    system("delete", "clusterrolebinding/weave-net", "rolebinding/weave-net")
    restart()
    yield lambda: "the ClusterRole weave-net must allow" in system(
        "logs", "-l", "name=weave-net", "-c", "weave", "--tail=-1")
    weft.apply(cluster())


def api_outage_during_rollout():
    def pods():
        return {pod["metadata"]["name"] for pod in api().pods(SYSTEM, "name=weave-net")}
    before = pods()
    restart()
    assert until(60, lambda: pods() - before)[0], "the rollout does not begin"
    whole = cluster()
    whole.control_plane().stop("kube-apiserver", seconds=1)
    try:
        yield lambda: not kubectl("get", "nodes", "-o", "name", check=False).startswith("node/")
    finally:
        whole.control_plane().start_api()
        whole.save()
    until(120, pods)


def with_helm(setting, cause):
    helm(3, "upgrade", "--install", "weft", CHART, "--take-ownership",
         f"--set=image.tag={image().rpartition(':')[2]}")
    rolled_out()
    helm(3, "upgrade", "weft", CHART, "--reuse-values", f"--set={setting}")
    yield lambda: stuck_with(cause)
    helm(3, "rollback", "weft")
    system("delete", "secrets", "-l", "owner=helm")  # later tests start without a release


def helm_image_missing():
    yield from with_helm("image.tag=missing", "ErrImagePull")


def helm_mistyped_flag():
    yield from with_helm(f"env.{TYPO}", "cannot serve the node: weaver")


MISTAKES = (image_missing_on_one_node, image_missing_everywhere, mistyped_flag, wrong_range,
            secret_deleted, secret_changed, rbac_missing, api_outage_during_rollout,
            nodes_not_ready_during_stuck_rollout, helm_image_missing, helm_mistyped_flag,
            weaver_cannot_start)


@contextlib.contextmanager
def streams(sources, targets):
    with contextlib.ExitStack() as stack:
        yield [stack.enter_context(Datagrams(source, target))
               for source in sources for target in targets if source is not target]


def arrivals(sources, targets):
    with streams(sources, targets) as probes:
        time.sleep(2)
    return [len(probe.arrived) for probe in probes]


def deny_all_but_web():
    web = {"podSelector": {"matchLabels": {"app": "web"}}}
    for name, spec in {"deny": {"podSelector": {}},
                       "web": {**web, "ingress": [{"from": [web]}]}}.items():
        apply({"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy",
               "metadata": {"name": name, "namespace": SPACE}, "spec": spec})


def hold(mistake, web, closed):
    name = mistake.__name__
    with streams(web, web) as allowed, streams(web, closed) as forbidden:
        with contextlib.contextmanager(mistake)() as shows_cause:
            time.sleep(HOLD_SECONDS)
            wait_for(f"{name}: kubectl shows the cause", 20, shows_cause)
        rolled_out()
        wait_for(f"{name}: undoing it is enough", 150,
                 lambda: time.sleep(2) or weave("hosts", "--check"))
    gap = max(stream.longest_gap() for stream in allowed)
    check(f"{name}: no gap exceeds {GAP_SECONDS_MAX} s", gap <= GAP_SECONDS_MAX, f"{gap:.1f} s")
    check(f"{name}: no forbidden packet passes", not any(one.arrived for one in forbidden),
          f"{sum(len(one.sent) for one in forbidden)} sent")


def test_mistakes():
    ensure_installed()
    rolled_out()
    web, closed = list(start_web().values()), start_closed()
    wait_for("without a policy, all probes arrive", 30, lambda: all(arrivals(web, closed)))
    deny_all_but_web()
    try:
        wait_for("default-deny is in force", 30, lambda: not any(arrivals(web, closed)))
        for mistake in MISTAKES:
            if mistake.__name__ in sys.argv[1:] or not sys.argv[1:]:
                hold(mistake, web, closed)
    finally:
        kubectl("delete", "-n", SPACE, "networkpolicy", "deny", "web")
        kubectl("delete", "-n", SPACE, "pods", "-l", "closed=yes")


def test_uninstall_during_stuck_rollout():
    system("set", "env", *weft.DAEMON_SETS, "-c", "weave", TYPO)
    wait_for("a rollout is stuck", 90, lambda: stuck_with("cannot serve the node"))
    system("delete", "pods", "-l", "name=weave-net-standby", "--wait=false")
    wait_for("a deleted standby keeps serving", 90, lambda: time.sleep(1) or any(
        "a Terminating pod serves" in status(node) for node in cluster().nodes()))
    weft.uninstall(cluster())
    wait_for("kubectl delete removes all pods meanwhile", 120,
             lambda: not any(api().pods(SYSTEM, f"name={name}") for name in NAMES))


if not weft.surges(cluster()):
    print("SKIP: operator mistakes: needs Kubernetes 1.22 or newer, as with WEFT_KUBERNETES=1.34")
elif sys.argv[1:]:
    main(test_mistakes)
else:
    main(test_mistakes, test_uninstall_during_stuck_rollout)
