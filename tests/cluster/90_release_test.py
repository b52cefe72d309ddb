#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""scripts/release --push to a registry on loopback; new nodes then install chart and image from
it."""
import contextlib
import json
import os
import socket
import subprocess
import tempfile
import urllib.request

from harness import (READY_SECONDS, ROOT, SYSTEM, all_ready, check, cluster, conda, fresh_nodes,
                     helm, kubectl, main, netns, wait_for, weft)

import roots  # after harness, which sets the path

DIST = f"{ROOT}/build/dist"
TAG = netns.sh(f"{ROOT}/scripts/version", "--tag").strip()
VERSION = netns.sh(f"{ROOT}/scripts/version").strip()


@contextlib.contextmanager
def registry(directory, address, ns=None):
    """Each namespace has its own loopback, so each gets a server for the same directory."""
    argv = [f"{roots.unpacked('docker-registry')}/usr/bin/docker-registry", "serve",
            f"{directory}/config"]
    with open(f"{directory}/config.new", "w", encoding="utf-8") as file:
        json.dump({"version": 0.1, "http": {"addr": address},
                   "storage": {"filesystem": {"rootdirectory": directory}}}, file)
    os.rename(file.name, argv[-1])
    server = subprocess.Popen(netns.command(ns, *argv) if ns else argv,
                              stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    try:
        yield
    finally:
        server.kill()
        server.wait()


def free_address():
    with socket.create_server(("127.0.0.1", 0)) as server:
        return f"127.0.0.1:{server.getsockname()[1]}"


def publish(address):
    path = os.path.dirname(conda.helm(cluster().settings.cache, 4)) + ":" + os.environ["PATH"]
    subprocess.run([f"{ROOT}/scripts/release", "--push", f"{address}/weft"], check=True,
                   env=dict(os.environ, PATH=path))
    summed = subprocess.run(["sha256sum", "-c", "SHA256SUMS"], cwd=DIST, check=True, text=True,
                            stdout=subprocess.PIPE).stdout.replace(": OK", "").split()
    wanted = {f"weave-kube-{TAG}.oci.tar", f"weft-{TAG}.tgz", "weave-daemonset-k8s.yaml",
              "weave-daemonset-k8s-1.20.yaml",
              "weave-uninstall-k8s.yaml"}
    for arch in ("amd64", "arm64"):
        wanted |= {f"weft_{VERSION}_{arch}.deb", f"weft-{VERSION}-linux-{arch}.tar.gz",
                   f"weave-kube-{TAG}-{arch}.spdx.json"}
    check("all files are there, with checksums", set(summed) == wanted, str(summed))
    request = urllib.request.Request(f"http://{address}/v2/weft/weave-kube/manifests/{TAG}",
                                     headers={"Accept": "application/vnd.oci.image.index.v1+json"})
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as answer:
        kinds = {one["platform"]["architecture"] for one in json.load(answer)["manifests"]}
    check("the image is for both architectures", kinds == {"amd64", "arm64"}, str(kinds))


def release():
    address = free_address()
    with tempfile.TemporaryDirectory() as directory, contextlib.ExitStack() as stack:
        stack.enter_context(registry(directory, address))
        publish(address)
        fresh_nodes()
        for machine in (cluster().control_plane(), *cluster().nodes()):
            stack.enter_context(registry(directory, address, machine.ns))
        wait_for("the chart installs from the registry", 20, lambda: helm(
            4, "install", "weft", f"oci://{address}/weft/weft", "--version", TAG,
            "--plain-http") is None)
        wait_for("all nodes become Ready", 2 * READY_SECONDS, all_ready)
        pulled = kubectl("-n", SYSTEM, "get", "events", "--field-selector=reason=Pulled")
        check("with the image that they have pulled",
              f'Successfully pulled image "{address}/weft/weave-kube:{TAG}"' in pulled)
        helm(4, "uninstall", "weft", "--cascade=foreground", "--wait")
        weft.uninstall(cluster())


def workflow():
    done = subprocess.run([conda.actionlint(cluster().settings.cache)], cwd=ROOT, check=False)
    check("actionlint accepts the workflows", done.returncode == 0)


main(workflow, release)
