# SPDX-License-Identifier: Apache-2.0
"""The build configurations. Each is a meson folder under build/, set up once and built once."""
import dataclasses
import json
import os
import re
import shutil
import subprocess
import time

from . import progress
from .tally import ROOT

JOBS = os.environ.get("WEFT_JOBS", str(os.cpu_count() or 1))
SANITIZED = ("--buildtype=debug",)
MOLD = "-Dcpp_link_args=-fuse-ld=mold"
# A prefix for a command, or for a function of these scripts.
LOCKED = ("bash", "-ec", '. scripts/build-lock; . scripts/compiler-cache; "$@"', "bash")


@dataclasses.dataclass(frozen=True)
class Config:
    name: str
    compiler: str  # as scripts/toolchain names it
    options: tuple

    @property
    def folder(self):
        return f"{ROOT}/build/{self.name}"


# What users get, with the simulators; and the sanitizer build, with the tests.
RELEASE = Config("release", "", ())
ASAN = Config("asan", "", ())
# scripts/build defines the compiler and options of these two, and selects them by these arguments.
BY_SCRIPT = {RELEASE: (), ASAN: ("--debug",)}
FUZZ = Config("fuzz", "clang",
              (*SANITIZED, "-Doptimization=1", "-Db_sanitize=address,undefined",
               "-Db_lundef=false", "-Dfuzz=true", MOLD))
# The release build with the unit tests.
GCC_RELEASE = Config("gcc-release", "gcc", ("-Doptimize_tests=true",))
# Meson's defaults: the tests' own code is at -O0. The compiler cache has the product from RELEASE.
QUICK = Config("quick", "gcc", ())
# Only set up, for clang-tidy.
TIDY = Config("lint", "clang", (*SANITIZED, "-Dbench=true"))
BENCH = Config("bench", "gcc", ("-Dbench=true",))
TSAN = Config("tsan", "clang", (*SANITIZED, "-Db_sanitize=thread", "-Db_lundef=false", MOLD))


class BuildFailed(Exception):
    """Holds the end of what the compiler said."""


def missing_tool(*names):
    """Why a check that needs these programs is skipped; empty if they are installed."""
    missing = [name for name in names if not shutil.which(name)]
    return f"needs {' and '.join(missing)}" if missing else ""


def configure(config):
    """Creates the build directory, or updates it, since a target or a file may have been added."""
    _ninja(config, ["build.ninja"])


def _ninja(config, targets, activity=None):
    if config in BY_SCRIPT:
        run([f"{ROOT}/scripts/build", *BY_SCRIPT[config], *targets], activity=activity)
        return
    run([*LOCKED, "set_up_build", config.compiler, config.folder, *config.options])
    run([*LOCKED, "ninja", "-C", config.folder, "-j", JOBS, *targets], activity=activity)


def build(config, targets=()):
    """Builds everything, or only some targets (paths inside the build folder)."""
    start = time.monotonic()
    with progress.activity(f"ninja {config.name}") as activity:
        _ninja(config, targets, activity)
    progress.say(f"{'build':7}{config.name:78}{time.monotonic() - start:7.1f} s")


def introspect(config, what):
    """Meson's list of the "targets" or "tests" of a configured build directory."""
    with open(f"{config.folder}/meson-info/intro-{what}.json", encoding="utf-8") as file:
        return json.load(file)


def run(argv, env=None, activity=None):
    lines = []
    with subprocess.Popen(argv, cwd=ROOT, env=env, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, errors="replace") as process:
        for line in process.stdout:
            step = re.match(r"\[\d+/\d+\]", line)
            if step and activity:
                activity.detail = step[0]
            elif line.startswith("build: waiting"):
                progress.say(line.rstrip())
            else:
                lines.append(line)
    if process.returncode != 0:
        raise BuildFailed("".join(lines))
    return "".join(lines)
