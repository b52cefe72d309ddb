#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The CNI plugin on nodes as others have them. weave-kube copies it there out of its image, so it
has to do with what a node has: another libc or none, no library of ours, a hardened file system.
All share this machine's kernel. WEFT_NODES=all takes all nine, and minutes to make their roots."""
import contextlib
import functools
import json
import os
import shutil
import subprocess

from harness import PREFIX, check, main, netns, pod, running, state
import roots  # found by the path that harness has set
from deploy import cni_plugins

DEBIAN = functools.partial(roots.debian, "bookworm")
# What the node is like, its root, and how it is hardened.
QUICK = (("Debian 12", DEBIAN, ""), ("no libc at all", roots.busybox, ""))
NODES = (*QUICK,
         ("Debian 11", functools.partial(roots.debian, "bullseye"), ""),
         ("Debian 13", functools.partial(roots.debian, "trixie"), ""),
         ("musl", roots.musl, ""),
         ("read-only root", DEBIAN, "read-only"),
         ("no /tmp to write to", DEBIAN, "no-tmp"),
         ("noexec /tmp and /var", DEBIAN, "noexec"),
         ("hidden processes", DEBIAN, "hidepid"))
POD = f"{PREFIX}any"


def mount(*arguments):
    subprocess.run(["mount", *arguments], check=True)


@contextlib.contextmanager
def node(root, hardened):
    """The root of a node with the plugin and the pod's namespace in it."""
    options = "noexec,nosuid,nodev" if hardened == "noexec" else "rw"
    with roots.layer(root, proc=False) as top:
        for directory in ("opt/cni/bin", "var/lib/weave"):
            os.makedirs(f"{top}/{directory}", exist_ok=True)
        shutil.copy(f"{state().settings.bin}/weave-net", f"{top}/opt/cni/bin/weave-net")
        shutil.copytree(f"{cni_plugins.build()}/files/usr/lib/cni", f"{top}/opt/cni/bin",
                        dirs_exist_ok=True)
        mount("-t", "proc", "-o", "hidepid=2" if hardened == "hidepid" else "rw", "proc",
              f"{top}/proc")
        mount("-t", "tmpfs", "tmpfs", f"{top}/run")
        mount("-t", "tmpfs", "-o", "ro" if hardened == "no-tmp" else options, "tmpfs",
              f"{top}/tmp")
        mount("-t", "tmpfs", "-o", options, "tmpfs", f"{top}/var/lib/weave")
        os.mkdir(f"{top}/run/netns")
        with open(f"{top}/run/netns/{POD}", "x"):
            pass
        mount("--bind", netns.path(POD), f"{top}/run/netns/{POD}")
        if hardened == "read-only":
            mount("-o", "remount,bind,ro", top)
        yield top


def call(host, top, verb, container, plugin="weave-net", **more):
    """One call of the plugin as the node's runtime makes it: its answer, or why there is none."""
    config = json.dumps({"cniVersion": "1.0.0", "name": "weave", "type": plugin, **more})
    done = subprocess.run(
        ["nsenter", f"--net={netns.path(host.ns)}", shutil.which("chroot"), top,
         f"/opt/cni/bin/{plugin}"], input=config, capture_output=True, text=True, timeout=60,
        env={"CNI_COMMAND": verb, "CNI_CONTAINERID": container, "CNI_IFNAME": "eth0",
             "CNI_NETNS": f"/run/netns/{POD}", "CNI_PATH": "/opt/cni/bin",
             "WEAVE_HTTP_ADDR": host.record["http"]})
    if done.returncode != 0:
        return {}, f"{done.returncode}: {' '.join((done.stdout + done.stderr).split())[:300]}"
    return json.loads(done.stdout or "{}"), ""


def printed(*argv):
    return subprocess.run(argv, capture_output=True, text=True).stdout


def guarded(host):
    """How many interfaces the rules against spoofing hold."""
    return printed("ip", "netns", "exec", host.ns, "nft", "list", "set", "bridge", "weft",
                   "guarded").count("vethwepl")


def standard_plugins(host, top, what, result):
    container = pod.container_id(what)
    netns.ip(POD, "link set lo down")
    fault = call(host, top, "ADD", container, "loopback")[1]
    check(f"{what}: loopback works", ",UP" in printed("ip", "-n", POD, "link", "show", "lo"), fault)
    for verb in ("ADD", "DEL"):
        fault = call(host, top, verb, container, "portmap", prevResult=result)[1]
        check(f"{what}: portmap's {verb} needs no iptables without a hostPort", not fault, fault)


def serves(host, what, root, hardened):
    netns.add(POD)
    container = pod.container_id(what)
    try:
        with node(root(), hardened) as top:
            answer, fault = call(host, top, "VERSION", container)
            check(f"{what}: the plugin runs", "1.0.0" in answer.get("supportedVersions", ()), fault)
            answer, fault = call(host, top, "ADD", container)
            address = answer["ips"][0]["address"] if answer else "none"
            check(f"{what}: ADD gives the pod its address, and guards it",
                  address in printed("ip", "-n", POD, "-4", "addr", "show", "eth0")
                  and guarded(host) == 1, fault)
            standard_plugins(host, top, what, answer)
            fault = call(host, top, "DEL", container)[1]
            check(f"{what}: DEL leaves nothing", not fault and guarded(host) == 0
                  and "eth0" not in printed("ip", "-n", POD, "link"), fault)
    finally:
        netns.delete(POD)


def nodes():
    with running("--hosts", "1", "--no-pods"):
        host = state().host("h1")
        for what, root, hardened in NODES if os.environ.get("WEFT_NODES") == "all" else QUICK:
            serves(host, what, root, hardened)


main(nodes)
