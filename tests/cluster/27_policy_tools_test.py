# SPDX-License-Identifier: Apache-2.0
"""Undoing `weave policy off`, audit mode in the status, and the support bundle from the image."""
import io
import subprocess
import tarfile

from closed import close_them, let_in, open_them, start_closed
from harness import (SYSTEM, all_ready, check, cluster, ensure_installed, kubectl, main, rolled_out,
                     start_web, status, wait_for, weave_pods, weft)


def weave(node, *arguments):
    return subprocess.run(cluster().control_plane().kubectl(
        "-n", SYSTEM, "exec", weave_pods()[node], "-c", "weave", "--", "/home/weave/weave",
        *arguments), check=True, stdout=subprocess.PIPE).stdout


def test_policy_off():
    web, target = start_web(), start_closed()[0]
    source = web[target.node]
    close_them()
    for turn in ("first", "second"):  # the second time, the standby's weave-npc is the active one
        weave(target.node, "policy", "off")
        wait_for(f"{turn} time: policy off opens the pod", 10, lambda: let_in(source, target))
        kubectl("-n", SYSTEM, "delete", "pod", weave_pods()[target.node])
        wait_for(f"{turn} time: deleting the weave-net pod isolates it again", 60,
                 lambda: all_ready() and not let_in(source, target))
    open_them()


def test_support_bundle():
    data = weave(cluster().nodes()[0].name, "support-bundle", "-")
    with tarfile.open(fileobj=io.BytesIO(data)) as archive:
        parts = {part.name: archive.extractfile(part).read() for part in archive if part.isfile()}
    for name, text in {"nftables": b"table ip weft", "links": b"weave:", "routing-rules": b"lookup",
                       "weave-kube": b"Gateway:", "policy-metrics": b"weavenpc_"}.items():
        check(f"the support bundle has {name}", text in parts.get(f"weft-support/{name}.txt", b""))
    check("and kube-proxy's rules",
          any(b"KUBE-SERVICES" in text for name, text in parts.items() if "iptables" in name))


def test_audit_mode():
    node = cluster().nodes()[0]
    for mode in ("audit", "enforce"):
        kubectl("-n", SYSTEM, "set", "env", *weft.DAEMON_SETS, "-c", "weave-npc",
                f"WEFT_NPC_MODE={mode}")
        rolled_out()
        wait_for(f"{mode}: the status mentions audit mode only while it is on, as advice", 60,
                 lambda mode=mode: ("audit mode" in (said := status(node))) == (mode == "audit")
                 and "Degraded" not in said)


ensure_installed()
main(test_policy_off, test_support_bundle, test_audit_mode)
