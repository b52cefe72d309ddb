# SPDX-License-Identifier: Apache-2.0
"""Level netns: the programs tests/netns/*_test.py, several at a time, against real binaries."""
import functools
import glob
import os
import re
import subprocess
import sys
import time

from .jobs import Job
from .tally import ROOT, Outcome

TIMEOUT_SECONDS = 900
# Most of them wait most of the time; these run by themselves. They measure, but for cni_parallel:
# while it removes its 200 pods, changes to nftables wait in all namespaces of the machine.
# policy_agent needs seconds of CPU time within its deadlines.
ALONE = ("access_limits", "chaos", "cni_parallel", "cni_status", "overload", "pods",
         "policy_agent", "policy_timing", "reference", "swift", "swift_kernel", "swift_peers",
         "thousand")
AT_ONCE = int(os.environ.get("WEFT_TESTS_AT_ONCE", "6"))
# Minutes of a core, or a Debian 13 of its own: only with --all, or by name.
LARGE = ("access_limits", "access_runtimes", "docker_firewalls", "fastdp_product", "firewalld",
         "netavark", "overload", "partial_mesh", "routes_others", "thousand")
# What makes others take as long, with --all.
LARGE_VARIABLES = {"WEFT_NAT": "all", "WEFT_NODES": "all", "WEFT_POLICY_CASES": "all"}
LARGE_TIMEOUT_SECONDS = 3600
# Begun first, so that none is left to run alone.
LONG = ("invitations", "kube_turns", "kube", "cni_cycles", "fastdp", "swift_paths", "members",
        "nat", "heal", "policy", "underlay6", "docker", "docker_dns", "relay", "secret", "paths",
        "tcp", "routes", "routes_faults", "routes_rules", "access", "access_faults",
        "access_owners", "security", "moved_mac")
# The product's programs, and what makes each in a build folder.
PROGRAMS = {"weaver": "router/daemon/weaver", "weave": "router/cli/weave",
            "weave-net": "plugin/cni/weave-net", "weave-ipam": "plugin/cni/weave-net",
            "weave-kube": "plugin/kube/agent/weave-kube",
            "weave-npc": "plugin/npc/agent/weave-npc"}
LOGS = f"{ROOT}/build/logs"
MARK = re.compile(r"^(PASS|FAIL|SKIP|KNOWN): ", re.MULTILINE)


def programs(wanted=()):
    paths = sorted(glob.glob(f"{ROOT}/tests/netns/*_test.py"))
    return [p for p in paths if not wanted or _name(p) in wanted]


def names():
    return [_name(path) for path in programs()]


def sanitized_binaries(config):
    """A folder like build/bin, of a build with sanitizers."""
    folder = f"{config.folder}/bin"
    os.makedirs(folder, exist_ok=True)
    for name, path in PROGRAMS.items():
        if os.path.lexists(f"{folder}/{name}"):
            os.remove(f"{folder}/{name}")
        os.symlink(f"{config.folder}/{path}", f"{folder}/{name}")
    return folder


def jobs(config_name, bin_dir, wanted=(), with_large=False, env=None):
    """`env`: more variables for the programs."""
    paths = [path for path in programs(wanted)
             if wanted or with_large or _name(path) not in LARGE]
    env = {**(LARGE_VARIABLES if with_large else {}), **(env or {})}
    return [Job("netns", config_name, _name(path),
                functools.partial(run_one, path, config_name, bin_dir, env=env),
                alone=_name(path) in ALONE)
            for path in sorted(paths, key=_turn)]


def _is_large(path, env):
    return _name(path) in LARGE or LARGE_VARIABLES.keys() <= env.keys()


def _turn(path):
    return LONG.index(_name(path)) if _name(path) in LONG else len(LONG)


def _name(path):
    return os.path.basename(path).removesuffix("_test.py")


def run_one(path, config_name, bin_dir, tests=(), env=None):
    """A program whole, or only some of its tests. What it prints is kept, also if all is well: its
    figures are among it."""
    if os.geteuid() != 0:
        return Outcome("netns", config_name, _name(path), skipped=1, note="needs root")
    start = time.monotonic()
    # A lab of its own for each: short, since names of interfaces and namespaces come from it. Two
    # clones that test at once need each their own variables.
    number = programs().index(path)
    folder = os.environ.get("WEFT_LAB_DIR", "/tmp/weft-lab-test")
    prefix = os.environ.get("WEFT_LAB_PREFIX", "wf-t")
    env = dict(os.environ | (env or {}), WEFT_BIN=bin_dir, PYTHONUNBUFFERED="1",
               WEFT_LAB_DIR=f"{folder}-{number}", WEFT_LAB_PREFIX=f"{prefix}{number}-")
    os.makedirs(LOGS, exist_ok=True)
    kept, code, note = f"{LOGS}/netns-{config_name}-{_name(path)}.log", 1, ""
    limit = LARGE_TIMEOUT_SECONDS if _is_large(path, env) else TIMEOUT_SECONDS
    with open(kept, "w", encoding="utf-8") as out:
        try:
            code = subprocess.run([sys.executable, path, *tests], env=env, stdout=out,
                                  stderr=subprocess.STDOUT, timeout=limit).returncode
        except subprocess.TimeoutExpired:
            note = f"over {limit} s"
    with open(kept, encoding="utf-8", errors="replace") as file:
        log = file.read()
    marks = MARK.findall(log)
    if "KNOWN" in marks:
        note = note or f"{marks.count('KNOWN')} known failures"
    outcome = Outcome("netns", config_name, _name(path), marks.count("PASS"), marks.count("FAIL"),
                      marks.count("SKIP"), time.monotonic() - start, log, note)
    if outcome.failed == 0 and (code != 0 or not marks):
        outcome.failed = 1
    return outcome
