# SPDX-License-Identifier: Apache-2.0
"""The images that kubeadm expects in a registry, made of packaged programs."""
import dataclasses
import glob
import os
import re
from collections.abc import Sequence

from netlab import netns

from . import conda, images

REPOSITORY = "weft.test"
ETCD = "/usr/bin/etcd"
XTABLES = "/usr/sbin/xtables-nft-multi"


@dataclasses.dataclass(frozen=True)
class Images:
    kubernetes: str  # this and the next two are tags
    etcd: str
    coredns: str
    of_nodes: list[str]  # archives
    of_control_plane: list[str]


def make(cache: str, binaries: str) -> Images:
    """Makes those that the cache lacks. `binaries` is the directory of Kubernetes' programs."""
    coredns = conda.coredns(cache)
    tag = "v" + _version(f"{binaries}/kubelet")
    etcd_tag, dns_tag = _version(ETCD), "v" + _version(coredns)
    firewall = [*images.with_libraries(XTABLES), *images.with_libraries("/usr/sbin/nft"),
                *((path, path[1:]) for pattern in ("xtables/*.so", "libm.so.6")
                  for path in glob.glob(f"/usr/lib/*-linux-gnu/{pattern}"))]
    commands = [("usr/bin/nft", "/usr/sbin/nft"),
                *((f"usr/bin/{tool}{verb}", XTABLES) for tool in ("iptables", "ip6tables")
                  for verb in ("", "-save", "-restore"))]
    return Images(tag, etcd_tag, dns_tag, [
        _image(cache, f"{binaries}/kube-proxy", tag, firewall, commands),
        _image(cache, coredns, dns_tag)], [
        _image(cache, ETCD, etcd_tag),
        *(_image(cache, f"{binaries}/kube-{name}", tag)
          for name in ("apiserver", "controller-manager", "scheduler"))])


def _version(program: str) -> str:
    return re.findall(r"\d+\.\d+\.\d+", netns.sh(program, "--version"))[0]


def _image(cache: str, program: str, tag: str, files: Sequence[tuple[str, str]] = (),
           links: Sequence[tuple[str, str]] = ()) -> str:
    name = os.path.basename(program)
    archive = f"{cache}/images/{name}-{tag}.tar"
    if not os.path.exists(archive):
        # Kubernetes' programs need the dynamic loader, although ldd calls them static.
        libraries = [*images.with_libraries(program)[1:], *images.with_libraries("/bin/true")[1:]]
        inside = f"usr/local/bin/{name}"
        images.write(archive, [f"{REPOSITORY}/{name}:{tag}"],
                     [*dict.fromkeys([(program, inside), *libraries, *files])],
                     [(f"usr/bin/{name}", f"/{inside}"), *links], {"Entrypoint": [name]})
    return archive
