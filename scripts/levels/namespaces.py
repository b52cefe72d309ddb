# SPDX-License-Identifier: Apache-2.0
"""Level netns: the cases of tests/netns/*_test.py, each in its own lab, against real binaries."""
import concurrent.futures
import functools
import glob
import itertools
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import time

from netlab import crashes

from .jobs import CORES, Job, Mode
from .tally import ROOT, Outcome

TIMEOUT_SECONDS = 900
FULL_SIZE_TIMEOUT_SECONDS = 3600
# Each takes minutes of a core, or needs a Debian 13 of its own.
LARGE = ("access_limits", "access_runtimes", "docker_firewalls", "fastdp_product", "firewalld",
         "netavark", "overload", "partial_mesh", "thousand")
# A case gets its own /run/netns, because weaver counts the addresses in all named namespaces as in
# use. With its own PID namespace, no daemon or namespace outlives it, even after a timeout.
# With its own session, it does not share one scheduler autogroup with the compilers.
ISOLATED = ("setsid", "setpriv", "--pdeathsig=KILL",
            "unshare", "--pid", "--kill-child", "--mount-proc", "--propagation=slave", "bash",
            "-ec", 'mkdir -p /run/netns; mount -t tmpfs --make-shared netns /run/netns; "$@"; exit',
            "bash")
# Turns on process accounting for that PID namespace, and runs the rest of its arguments. The lab
# finds crashes on its hosts, and this also finds those of daemons that a case starts elsewhere.
ACCOUNTED = (sys.executable, "-Sc", "import ctypes, os, sys; "
             "ctypes.CDLL(None).acct(sys.argv[1].encode()); os.execv(sys.argv[2], sys.argv[2:])")
# The product's programs, and what makes each in a build folder.
PROGRAMS = {"weaver": "router/daemon/weaver", "weave": "router/cli/weave",
            "weave-net": "plugin/cni/weave-net", "weave-ipam": "plugin/cni/weave-net",
            "weave-kube": "plugin/kube/agent/weave-kube",
            "weave-npc": "plugin/npc/agent/weave-npc"}
PROBE = f"{ROOT}/scripts/can-make-namespaces"
LOGS = f"{ROOT}/build/logs"
MARK = re.compile(r"^(PASS|FAIL|SKIP|KNOWN): ", re.MULTILINE)
SKIP = re.compile(r"^SKIP: (.*)", re.MULTILINE)
_lab_numbers = itertools.count()


@functools.cache
def obstacle():
    """Why this process cannot create namespaces; empty if it can."""
    done = subprocess.run([PROBE], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    return done.stdout.strip() if done.returncode != 0 else ""


def case_counts(log, status=0):
    """Passed, failed and skipped. A case counts once, and as skipped if it left a part out."""
    marks = MARK.findall(log)
    if status != 0 or not marks or "FAIL" in marks:
        return 0, 1, 0
    return (0, 0, 1) if "SKIP" in marks else (1, 0, 0)


def programs(wanted=()):
    """`wanted` has names of the form PROGRAM or PROGRAM.CASE."""
    wanted = [name.partition(".")[0] for name in wanted]
    paths = sorted(glob.glob(f"{ROOT}/tests/netns/*_test.py"))
    return [p for p in paths if not wanted or _name(p) in wanted]


def names():
    return [_name(path) for path in programs()]


def link_programs(config):
    """Gives a build with sanitizers a directory bin, like build/bin. The links are hard ones,
    because the programs look for each other beside their own file."""
    folder = f"{config.folder}/bin"
    os.makedirs(folder, exist_ok=True)
    for name, path in PROGRAMS.items():
        if os.path.lexists(f"{folder}/{name}"):
            os.remove(f"{folder}/{name}")
        os.link(f"{config.folder}/{path}", f"{folder}/{name}")


def case_names(wanted):
    return [f"{_name(path)}.{case}" for path in programs(wanted) if wanted for case in _cases(path)]


@functools.cache
def _cases(path):
    """The marks of each case. A program that cannot list them has one case without a name, whose
    run shows why."""
    done = subprocess.run([sys.executable, path, "--list"], capture_output=True, text=True)
    lines = done.stdout.splitlines()
    if done.returncode != 0 or not lines or MARK.search(done.stdout):
        return {"": []}
    return {case: marks for case, *marks in map(str.split, lines)}


def jobs(config_name, bin_dir, wanted=(), accepts=lambda marks: True, env=None, release_job=""):
    """One for each case whose marks, which include its program's name, `accepts` is true for.
    `env`: more variables for the programs. Cases that may run a released version wait for the job
    whose key is `release_job`."""
    paths = programs(wanted)
    with concurrent.futures.ThreadPoolExecutor(CORES) as pool:
        listed = zip(paths, pool.map(_cases, paths))
    without_release = {**(env or {}), "WEFT_RELEASED": ""}  # it may not be built yet
    return [Job("netns", config_name, f"{_name(path)}.{case}",
                functools.partial(run_one, path, config_name, bin_dir, case.split(),
                                  env if "released" in marks else without_release),
                Mode.ALONE if "alone" in marks else Mode.SHARED,
                release_job if "released" in marks else "")
            for path, cases in listed for case, marks in cases.items()
            if not case or accepts([_name(path), *marks])
            and (not wanted or {_name(path), f"{_name(path)}.{case}"} & {*wanted})]


def _name(path):
    return os.path.basename(path).removesuffix("_test.py")


def run_one(path, config_name, bin_dir, tests=(), env=None):
    """A program whole, or only some of its tests. What it prints is kept, also if all is well: its
    figures are among it."""
    name = ".".join([_name(path), *tests]) if len(tests) == 1 else _name(path)
    if obstacle():
        return Outcome.of_skip("netns", config_name, name, obstacle())
    start = time.monotonic()
    # Short, since names of interfaces and namespaces come from it.
    prefix = f"{os.environ.get('WEFT_LAB_PREFIX', 'wf-t')}{next(_lab_numbers)}-"
    env = dict(os.environ | (env or {}), WEFT_BIN=bin_dir, PYTHONUNBUFFERED="1",
               WEFT_LAB_PREFIX=prefix)
    os.makedirs(LOGS, exist_ok=True)
    kept, code, note = f"{LOGS}/netns-{config_name}-{name}.log", 1, ""
    is_long = _name(path) in LARGE or env.get("WEFT_TEST_SIZE") == "full"
    limit = FULL_SIZE_TIMEOUT_SECONDS if is_long else TIMEOUT_SECONDS
    with open(kept, "w", encoding="utf-8") as out, tempfile.TemporaryDirectory(
            prefix="weft-", dir="/tmp", ignore_cleanup_errors=True) as directory:
        os.chmod(directory, 0o755)  # weaver drops root
        (exits := pathlib.Path(directory, "exits")).touch()
        try:
            code = subprocess.run([*ISOLATED, *ACCOUNTED, exits, sys.executable, path, *tests],
                                  timeout=limit,
                                  env=dict(env, WEFT_LAB_DIR=f"{directory}/lab"), stdout=out,
                                  stdin=subprocess.DEVNULL, stderr=subprocess.STDOUT).returncode
        except subprocess.TimeoutExpired:
            note = f"over {limit} s"
        if _name(path) != "chaos":  # It judges crashes itself, and its breakages cause some.
            out.writelines(f"FAIL: {crash}\n" for crash in crashes.killed(exits))
    with open(kept, encoding="utf-8", errors="replace") as file:
        log = file.read()
    marks = MARK.findall(log)
    if "KNOWN" in marks:
        note = note or f"{marks.count('KNOWN')} known failures"
    return Outcome("netns", config_name, name, *case_counts(log, code), time.monotonic() - start,
                   log, note, SKIP.findall(log))
