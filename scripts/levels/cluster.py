# SPDX-License-Identifier: Apache-2.0
"""Level cluster: tests/cluster on a real Kubernetes, through scripts/cluster."""
import os
import shutil
import subprocess
import time

from .jobs import Job, Mode
from .namespaces import MARK
from .tally import ROOT, Outcome

KUBERNETES = "1.34"


def job() -> Job:
    return Job("cluster", "", "kubernetes", _run, Mode.ALONE)


def _run() -> Outcome:
    if os.geteuid() != 0 or not shutil.which("micromamba") or not os.path.isdir(
            "/sys/fs/cgroup/cpuset"):
        return Outcome("cluster", "", "kubernetes", skipped=1,
                       note="needs root, micromamba and cgroup v1")
    start = time.monotonic()
    # The tests would use, and take apart, a cluster that is up under the default names.
    env = {"WEFT_KUBERNETES": KUBERNETES, **os.environ,
           "WEFT_CLUSTER_DIR": "/tmp/weft-cluster-all", "WEFT_CLUSTER_PREFIX": "wf-ka"}
    done = subprocess.run([f"{ROOT}/scripts/cluster", "test"], env=env, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, errors="replace", check=False)
    marks = MARK.findall(done.stdout)
    return Outcome("cluster", "", "kubernetes", marks.count("PASS"),
                   marks.count("FAIL") or int(done.returncode != 0), marks.count("SKIP"),
                   time.monotonic() - start, done.stdout)
