# SPDX-License-Identifier: Apache-2.0
"""A cluster goes from a released version to this one under steady traffic: first the image alone,
with the old manifest, then the new one. Its policies are in force from then on, also while all of
Weft's pods are replaced. Skipped unless WEFT_OLD_IMAGE and WEFT_OLD_MANIFEST name the archive of
the released version's image and its manifest."""
import os
import re
import tempfile
import time

from closed import Attempts, close_them, nobody_let_in, open_them, start_closed
from flows import Datagrams, Flows
from harness import (ROOT, SPACE, SYSTEM, WEB_PORT, Pod, all_ready, all_web_pods, api, apply,
                     check, cluster, fetch, fresh_nodes, helm, kubectl, main, netns, pod_spec,
                     rolled_out, start_web, wait_for, weave_pods, web_container, weft)
from levels.history import LAST_RELEASE

OLD_IMAGE = os.environ.get("WEFT_OLD_IMAGE")
OLD_MANIFEST = os.environ.get("WEFT_OLD_MANIFEST")
OLD_COMMIT = os.environ.get("WEFT_OLD_COMMIT", LAST_RELEASE)  # for its chart
READY_AGAIN_SECONDS = 120
# As in a rolling restart: half a second without a path, twice, and TCP's wait before it repeats.
SILENCE_SECONDS_MAX = 3


def replaced(before):
    """Have all nodes a pod of weave-net that is ready, and none of those of before?"""
    return all_ready() and not set(before.values()) & set(weave_pods().values())


def rolled_back():
    """Follows upgrading.md: the minReadySeconds of a released standby can pause its rollout."""
    kubectl("-n", SYSTEM, "rollout", "status", "ds/weave-net", "--timeout=300s")
    kubectl("-n", SYSTEM, "annotate", "--overwrite", "ds/weave-net-standby",
            f"resume={time.time()}")
    rolled_out()


def pod_template():
    return api().call(
        "GET", f"/apis/apps/v1/namespaces/{SYSTEM}/daemonsets/weave-net")["spec"]["template"]


def new_pod_works(when):
    """A pod that starts now gets its network, and reaches the web server of every node."""
    node = cluster().nodes()[-1].name
    name = f"new-{int(time.time())}"
    apply({"apiVersion": "v1", "kind": "Pod",
           "metadata": {"name": name, "namespace": SPACE, "labels": {"new": "yes"}},
           "spec": pod_spec(web_container(), nodeName=node)})

    def works():
        pod, = (pod for pod in api().pods(SPACE, "new=yes") if pod["metadata"]["name"] == name)
        return "podIP" in pod["status"] and all(
            fetch(Pod(pod).netns(), web.address, WEB_PORT) for web in all_web_pods().values())
    wait_for(f"{when}: a new pod reaches those of all nodes", 60, works)


def test_image_alone():
    fresh_nodes()
    cluster().import_image(os.path.abspath(OLD_IMAGE))
    kubectl("apply", "-f", os.path.abspath(OLD_MANIFEST))
    wait_for("the released version runs on all nodes", READY_AGAIN_SECONDS, all_ready)
    with Flows(list(start_web().values())) as flows:
        check("traffic flows between the pods of all nodes", flows.all_move())
        before = weave_pods()
        cluster().import_image(weft.image(cluster()))
        with open(weft.manifest(cluster()), encoding="utf-8") as file:
            name = re.search(r'image: "?([^"\s]+)', file.read())[1]
        kubectl("set", "image", "-n", SYSTEM, *weft.DAEMON_SETS, f"*={name}")
        wait_for("new image, old manifest: all pods of weave-net are replaced",
                 READY_AGAIN_SECONDS, lambda: replaced(before))
        flows.check("new image, old manifest", SILENCE_SECONDS_MAX)
    new_pod_works("new image, old manifest")


def test_manifest():
    closed = start_closed()
    close_them()
    with Flows(list(all_web_pods().values())) as flows:
        check("traffic flows between the pods of all nodes", flows.all_move())
        before = weave_pods()
        template = pod_template()
        weft.apply(cluster())
        if pod_template() == template:
            check("new manifest, same pod template: all pods stay", weave_pods() == before)
        else:
            wait_for("new manifest: all pods of weave-net are replaced", READY_AGAIN_SECONDS,
                     lambda: replaced(before))
        flows.check("new manifest", SILENCE_SECONDS_MAX)
        sources = list(all_web_pods().values())
        wait_for("a policy of before is in force on all nodes", 30,
                 lambda: nobody_let_in(sources, closed))
        before = weave_pods()
        with Attempts(sources, closed) as attempts:
            kubectl("rollout", "restart", "ds", "weave-net", "weave-net-standby", "-n", SYSTEM)
            wait_for("both DaemonSets restarted: all pods of weave-net are replaced",
                     READY_AGAIN_SECONDS, lambda: replaced(before))
            flows.check("restart of both", SILENCE_SECONDS_MAX)
        attempts.check("restart of both")
    open_them()
    new_pod_works("afterwards")


def test_rollback_and_upgrade():
    for what, manifest, wait in (("rollback", os.path.abspath(OLD_MANIFEST), rolled_back),
                                 ("upgrade in one step", weft.manifest(cluster()), rolled_out)):
        rolled_out()
        with Flows(list(all_web_pods().values())) as flows:
            before = weave_pods()
            kubectl("apply", "-f", manifest)
            wait()
            check(f"{what}: all pods of weave-net are replaced", replaced(before))
            flows.check(what, SILENCE_SECONDS_MAX)
        new_pod_works(what)


def test_rollout_undo():
    """As older-versions.md says: an undo restores the pods' template, but not the strategy."""
    with Flows(list(all_web_pods().values())) as flows:
        before = weave_pods()
        kubectl("-n", SYSTEM, "rollout", "undo", *weft.DAEMON_SETS)
        kubectl("-n", SYSTEM, "patch", "ds/weave-net-standby", "-p",
                '{"spec":{"updateStrategy":null}}')
        rolled_out()
        check("rollout undo: all pods of weave-net are replaced", replaced(before))
        weft.apply(cluster())
        rolled_out()
        flows.check("rollout undo, and upgrade again", SILENCE_SECONDS_MAX)


def tag_option(manifest):
    with open(manifest, encoding="utf-8") as file:
        return "--set=image.tag=" + re.search(r'image: "[^"]+:([^"]+)', file.read())[1]


def test_helm():
    chart = "scripts/deploy/kubernetes/chart"
    kubectl("apply", "-f", os.path.abspath(OLD_MANIFEST))
    with tempfile.TemporaryDirectory() as old:
        netns.sh("git", "-C", ROOT, "archive", "--prefix=weft/", "-o", f"{old}/weft.tgz",
                 f"{OLD_COMMIT}:{chart}")
        helm(3, "install", "weft", f"{old}/weft.tgz", "--take-ownership", tag_option(OLD_MANIFEST))
    rolled_back()
    for command in (("upgrade", "weft", f"{ROOT}/{chart}", "--reset-then-reuse-values",
                     tag_option(weft.manifest(cluster()))), ("rollback", "weft")):
        before = weave_pods()
        with Datagrams(*list(all_web_pods().values())[:2]) as stream:
            helm(3, *command)
            wait = rolled_back if command[0] == "rollback" else rolled_out
            wait()
        gap = stream.longest_gap()
        check(f"helm {command[0]} replaces all pods, with no gap over {SILENCE_SECONDS_MAX} s",
              replaced(before) and gap <= SILENCE_SECONDS_MAX, f"{gap:.1f} s")
    kubectl("-n", SYSTEM, "delete", "secrets", "-l", "owner=helm")
    weft.apply(cluster())
    rolled_out()


if __name__ == "__main__":
    if not (OLD_IMAGE and OLD_MANIFEST):
        print("SKIP: upgrade: WEFT_OLD_IMAGE and WEFT_OLD_MANIFEST name no released version")
    else:
        main(test_image_alone, test_manifest, test_rollback_and_upgrade, test_rollout_undo,
             test_helm)
