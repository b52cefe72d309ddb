# SPDX-License-Identifier: Apache-2.0
"""Level cluster: tests/cluster on a real Kubernetes, through scripts/cluster."""
import functools
import os
import re
import shutil
import subprocess
import time
from collections.abc import Sequence

from . import history, namespaces
from .jobs import Job, Mode
from .tally import ROOT, Outcome

KUBERNETES = "1.34"
TOTALS = re.compile(r"^(\d+) passed, (\d+) failed(?:, (\d+) skipped)?$", re.MULTILINE)
UPGRADE = "60_upgrade_test.py"


def obstacle() -> str:
    """Why no cluster can run here; empty if one can."""
    if os.geteuid() != 0:
        return "the cluster lab needs root"
    if not os.path.isdir("/sys/fs/cgroup/cpuset"):
        return ("the cluster lab needs cgroup v1; boot with "
                "systemd.unified_cgroup_hierarchy=0, or use a virtual machine")
    if not shutil.which("micromamba"):
        return "the cluster lab gets Kubernetes from conda-forge, so install micromamba"
    return ""


def job(numbers: Sequence[int], families: str, profile: str) -> Job:
    """Runs the programs with these numbers on one new cluster."""
    programs = [name for name in sorted(os.listdir(f"{ROOT}/tests/cluster"))
                if name.endswith("_test.py") and int(name[:2]) in numbers]
    name = " ".join(map(str, numbers))
    config = families if profile == "default" else profile
    arguments = [f"--families={families}", f"--profile={profile}", *programs]
    return Job("cluster", config, name, functools.partial(_run, config, name, arguments),
               Mode.ALONE)


def _run(config: str, name: str, arguments: list[str]) -> Outcome:
    start = time.monotonic()
    # The tests would use, and take apart, a cluster that is up under the default names.
    prefix = os.environ.get("WEFT_LAB_PREFIX", "wf-") + "ka"
    env = {"WEFT_KUBERNETES": KUBERNETES, **os.environ,
           "WEFT_CLUSTER_DIR": f"/tmp/weft-cluster-{prefix}", "WEFT_CLUSTER_PREFIX": prefix}
    if UPGRADE in arguments and "WEFT_OLD_IMAGE" not in env and (
            old := history.last_release_image()):
        env |= {"WEFT_OLD_IMAGE": f"{old}/weave-kube.tar",
                "WEFT_OLD_MANIFEST": f"{old}/weave-daemonset-k8s.yaml"}
    done = subprocess.run([f"{ROOT}/scripts/cluster", "test", *arguments],
                          env=env, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          errors="replace", check=False)
    totals = TOTALS.findall(done.stdout) or [(0, 1, 0)]
    passed, failed, skipped = (int(number or 0) for number in totals[-1])
    return Outcome("cluster", config, name, passed, failed or int(done.returncode != 0), skipped,
                   time.monotonic() - start, done.stdout,
                   skips=namespaces.SKIP.findall(done.stdout))
