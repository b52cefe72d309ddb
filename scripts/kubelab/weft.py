# SPDX-License-Identifier: Apache-2.0
"""Weft on the cluster, as a user installs it: its image in every node, its one file applied."""
import json
import os
import re
import subprocess

from netlab import netns

from . import cluster as cluster_of
from . import control_plane

DEPLOY = f"{cluster_of.ROOT}/scripts/deploy"
MADE = f"{cluster_of.ROOT}/build/image"  # by scripts/deploy/image
DAEMON_SETS = ("ds/weave-net", "ds/weave-net-standby")
IPV6_ALONE = {"IPALLOC_RANGE6": control_plane.POD_RANGE6, "IPALLOC_FAMILIES": "ipv6"}


def image(cluster):
    """The archive of the image: $WEFT_CLUSTER_IMAGE, or built from this tree."""
    if cluster.settings.image:
        return os.path.abspath(cluster.settings.image)
    subprocess.run([f"{DEPLOY}/image"], check=True)
    return f"{cluster_of.ROOT}/build/image/weave-kube.tar"


def manifest(cluster):
    """$WEFT_CLUSTER_MANIFEST, or the one that goes with the image."""
    if cluster.settings.manifest:
        return os.path.abspath(cluster.settings.manifest)
    return _beside_image(cluster, f"weave-daemonset-k8s{'' if surges(cluster) else '-1.20'}.yaml")


def surges(cluster):
    """Whether DaemonSets have maxSurge, as from Kubernetes 1.22."""
    version = netns.sh(f"{cluster.state['binaries']}/kubelet", "--version")
    return not re.search(r"v1\.2[01]\.", version)


def uninstaller(cluster):
    """The manifest that removes the rest from the nodes, of the same image."""
    return _beside_image(cluster, "weave-uninstall-k8s.yaml")


def _beside_image(cluster, name):
    """The manifest that was made with the image and has its tag, or else this tree's."""
    image_folder = os.path.dirname(image(cluster)) if cluster.settings.image else MADE
    made = f"{image_folder}/{name}"
    return made if os.path.exists(made) else f"{DEPLOY}/kubernetes/{name}"


def apply(cluster):
    """As it is, unless the cluster has no IPv4."""
    if cluster.control_plane().families != "ipv6":
        cluster.kubectl("apply", "-f", manifest(cluster))
        return
    objects = json.loads(cluster.kubectl("apply", "--dry-run=client", "-o", "json", "-f",
                                         manifest(cluster)))
    pods = [item["spec"]["template"]["spec"] for item in objects["items"]
            if item["kind"] == "DaemonSet"]
    for pod in pods:
        weave = next(container for container in pod["containers"] if container["name"] == "weave")
        weave["env"] += [{"name": name, "value": value} for name, value in IPV6_ALONE.items()]
    cluster.kubectl("apply", "-f", "-", stdin=json.dumps(objects))


def set_variable(cluster, setting):
    """NAME=VALUE, or NAME- to remove it; returns when all of Weft's pods have it."""
    cluster.kubectl("-n", "kube-system", "set", "env", *DAEMON_SETS, "-c", "weave", setting)
    for name in DAEMON_SETS:
        cluster.kubectl("-n", "kube-system", "rollout", "status", name, "--timeout=300s")


def install(cluster):
    cluster.import_image(image(cluster))
    apply(cluster)


def uninstall(cluster):
    cluster.kubectl("delete", "--ignore-not-found", "-f", manifest(cluster))


def installed(cluster):
    found = cluster.kubectl("get", "ds", "weave-net", "-n", "kube-system", "--ignore-not-found",
                            "-o", "name")
    return bool(found.strip())
