# SPDX-License-Identifier: Apache-2.0
"""Builds and runs the fuzz targets: executables named fuzz_*, seeds in tests/fuzz/corpus/*."""
import functools
import glob
import os
import subprocess
import time

from . import builds
from .jobs import Job, after, build_job
from .programs import SANITIZERS
from .tally import ROOT, Outcome

REPLAY_TIMEOUT_SECONDS = 900


def jobs(seconds, wanted=()):
    """Fuzzes all targets with libFuzzer, or those named with or without fuzz_."""
    return _jobs(builds.FUZZ, wanted, functools.partial(_fuzz, seconds))


def replay_jobs():
    """Replays each target's corpus in the sanitizer build, which needs no clang."""
    return _jobs(builds.ASAN, (), _replay)


def _jobs(config, wanted, work):
    known = {name.removeprefix("fuzz_"): path for name, path in builds.executables(config).items()
             if name.startswith("fuzz_")}
    names = [name.removeprefix("fuzz_") for name in wanted] or [*known]
    unknown = [name for name in names if name not in known]
    if unknown:
        raise SystemExit(f"fuzz: no target {', '.join(unknown)}; there are: {' '.join(known)}")
    return after(build_job(config, "fuzz targets", [known[name] for name in names]),
                 [Job("fuzz", config.name, name,
                      functools.partial(work, name, f"{config.folder}/{known[name]}"))
                  for name in names])


def _replay(name, program):
    files = sorted(glob.glob(f"{ROOT}/tests/fuzz/corpus/{name}/*"))
    start = time.monotonic()
    done = subprocess.run([program, *files], env=dict(os.environ, **SANITIZERS),
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          errors="replace", timeout=REPLAY_TIMEOUT_SECONDS)
    good = done.returncode == 0 and bool(files)
    return Outcome("fuzz", builds.ASAN.name, name, int(good), int(not good),
                   seconds=time.monotonic() - start, log=done.stdout,
                   note=f"{len(files)} files in its corpus")


def _fuzz(seconds, short, program):
    found = f"{builds.FUZZ.folder}/corpus/{short}"
    crashes = f"{builds.FUZZ.folder}/crashes/"
    seeds = f"{ROOT}/tests/fuzz/corpus/{short}"
    os.makedirs(found, exist_ok=True)
    os.makedirs(crashes, exist_ok=True)
    argv = [program, f"-max_total_time={seconds}", "-timeout=10", "-rss_limit_mb=2048",
            f"-artifact_prefix={crashes}{short}-", "-print_final_stats=1", found]
    if os.path.isdir(seeds):
        argv.append(seeds)
    start = time.monotonic()
    done = subprocess.run(argv, env=dict(os.environ, **SANITIZERS), stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, errors="replace")
    runs = next((line.split()[-1] for line in done.stdout.splitlines()
                 if line.startswith("stat::number_of_executed_units")), "?")
    good = done.returncode == 0
    return Outcome("fuzz", builds.FUZZ.name, short, int(good), int(not good),
                   seconds=time.monotonic() - start, log=done.stdout, note=f"{runs} runs")
