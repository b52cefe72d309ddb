# SPDX-License-Identifier: Apache-2.0
"""Nodes that the real kubeadm sets up. The control plane runs as static pods on one of them, and
kube-proxy and CoreDNS are kubeadm's add-ons. The machine `cp` is only the administrator's."""
import json
import os
import pathlib
import shutil
from typing import Any

from netlab import netns

from . import control_plane, kubeadm_images
from .node import ON_SHARED_KERNEL, Node

TOKEN = "weft00.0123456789abcdef"
PKI = "/etc/kubernetes/pki"
MANIFESTS = "/etc/kubernetes/manifests"
# The nodes have no systemd. kubeadm needs only these commands, and only for the kubelet.
SYSTEMCTL = """\
#!/bin/bash
pid=$(cat /run/kubelet.pid 2>/dev/null)
case "$*" in
  "is-active kubelet") kill -0 "$pid" 2>/dev/null && echo active; exit ;;
  "stop kubelet" | "restart kubelet") kill "$pid" 2>/dev/null && tail --pid "$pid" -f /dev/null ;;
esac
[ "$*" = "restart kubelet" ] && . /var/lib/kubelet/kubeadm-flags.env 2>/dev/null || exit 0
setsid kubelet --kubeconfig=/etc/kubernetes/kubelet.conf --config=/var/lib/kubelet/config.yaml \\
  --bootstrap-kubeconfig=/etc/kubernetes/bootstrap-kubelet.conf --cgroup-root=/{cgroup} \\
  $KUBELET_KUBEADM_ARGS </dev/null >>{log} 2>&1 &
echo $! >/run/kubelet.pid
"""
# The packaged etcd has neither /livez nor /readyz.
ETCD_PATCH = {"spec": {"containers": [
    {"name": "etcd", "livenessProbe": None, "readinessProbe": None, "startupProbe": None}]}}


class KubeadmNode(Node):
    def _issue(self) -> None:
        """kubeadm issues the certificates."""

    def start_proxy(self) -> None:
        """kube-proxy is a DaemonSet."""

    def _prepare(self) -> None:
        super()._prepare()
        # CoreDNS exits if its upstream server is itself.
        self._write("/etc/resolv.conf", f"nameserver {self.record['gateway']}\n")
        self._write("/etc/hosts", f"127.0.0.1 localhost\n{self.address} {self.name}\n")
        self._write("/usr/local/bin/systemctl",
                    SYSTEMCTL.format(cgroup=self.cgroup(), log=self.log("kubelet")), 0o755)
        self.sh("ln", "-sf", f"{self.binaries}/kubelet", f"{self.binaries}/kubeadm",
                "/usr/local/bin")

    def start_kubelet(self, **_: Any) -> None:
        self.make_cgroups()
        self._run("systemctl", "restart", "kubelet")

    def init(self, made: kubeadm_images.Images, pod_range: str) -> None:
        """Starts a new cluster, and makes its certificate authority the lab's."""
        for archive in made.of_control_plane:
            self.import_image(archive)
        self._write("/etc/patches/etcd.json", json.dumps(ETCD_PATCH))
        self._write("/etc/kubeadm.yaml", "\n---\n".join(
            map(json.dumps, _configuration(made, pod_range, self.record["proxy_mode"]))))
        self._run("kubeadm", "init", "--config=/etc/kubeadm.yaml")
        shutil.rmtree(self.authority.folder)
        os.makedirs(self.authority.folder, mode=0o700)
        for name in ("ca.crt", "ca.key"):
            shutil.copy(self.path(f"{PKI}/{name}"), self.authority.folder)

    def join(self) -> None:
        self._run("kubeadm", "join", self.server.removeprefix("https://"), f"--token={TOKEN}",
                  "--discovery-token-unsafe-skip-ca-verification",
                  "--ignore-preflight-errors=SystemVerification")

    def reset(self) -> None:
        """Also empties the directory of CNI configurations, as kubeadm advises."""
        self._run("kubeadm", "reset", "--force")
        self._run("find", "/etc/cni/net.d", "-type", "f", "-delete")

    def save_etcd(self) -> None:
        self._run("etcdctl", f"--cacert={PKI}/etcd/ca.crt", f"--cert={PKI}/etcd/server.crt",
                  f"--key={PKI}/etcd/server.key", "snapshot", "save", "/var/lib/snapshot")

    def restore_etcd(self) -> None:
        """Stops the control plane meanwhile, and does not wait for it to return."""
        self._run("sh", "-ec", f"""
            mv {MANIFESTS} {MANIFESTS}.off; mkdir {MANIFESTS}
            timeout 120 sh -c 'while pidof etcd kube-apiserver kube-controller-manager
                               do sleep 1; done'
            rm -r /var/lib/etcd
            etcdctl snapshot restore /var/lib/snapshot --data-dir /var/lib/etcd
            mv {MANIFESTS}.off/* {MANIFESTS}; rmdir {MANIFESTS}.off""")

    def _run(self, *argv: str) -> None:
        """Without this process's variables, of which kubeadm would pass on the proxy."""
        netns.sh(*self.command("env", "-i", "HOME=/var/lib",
                               "PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", *argv))

    def _write(self, inside: str, text: str, mode: int = 0o644) -> None:
        path = pathlib.Path(self.path(inside))
        path.parent.mkdir(exist_ok=True)
        path.unlink(missing_ok=True)  # it may be a link to a file of the real machine
        path.write_text(text, encoding="utf-8")
        path.chmod(mode)


def _configuration(made: kubeadm_images.Images, pod_range: str,
                   proxy_mode: str) -> list[dict[str, Any]]:
    alone = {"extraArgs": [{"name": "leader-elect", "value": "false"}]}
    return [
        {"apiVersion": "kubeadm.k8s.io/v1beta4", "kind": "InitConfiguration",
         "patches": {"directory": "/etc/patches"}, "bootstrapTokens": [{"token": TOKEN}],
         "nodeRegistration": {"imagePullPolicy": "Never", "taints": [],
                              "ignorePreflightErrors": ["SystemVerification"]}},
        {"apiVersion": "kubeadm.k8s.io/v1beta4", "kind": "ClusterConfiguration",
         "kubernetesVersion": made.kubernetes, "imageRepository": kubeadm_images.REPOSITORY,
         "encryptionAlgorithm": "ECDSA-P256", "dns": {"imageTag": made.coredns},
         "networking": {"serviceSubnet": control_plane.SERVICE_RANGE, "podSubnet": pod_range},
         "etcd": {"local": {"imageTag": made.etcd,
                            "extraArgs": [{"name": "unsafe-no-fsync", "value": "true"}]}},
         "controllerManager": alone, "scheduler": alone},
        {"apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration",
         **ON_SHARED_KERNEL},
        # All namespaces share the size of the conntrack table.
        {"apiVersion": "kubeproxy.config.k8s.io/v1alpha1", "kind": "KubeProxyConfiguration",
         "mode": proxy_mode, "oomScoreAdj": 0, "conntrack": {"maxPerCore": 0, "min": 0}}]
