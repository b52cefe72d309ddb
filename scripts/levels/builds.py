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
LOCKED = ("bash", "-ec", '. scripts/build-lock; exec "$@"', "bash")  # a prefix for a command
# Precompiled headers are no reason to compile again what another folder has compiled, nor is
# another clone.
os.environ["CCACHE_BASEDIR"] = ROOT
os.environ["CCACHE_NOHASHDIR"] = "true"
os.environ["CCACHE_SLOPPINESS"] = "pch_defines,time_macros,include_file_mtime,include_file_ctime"


@dataclasses.dataclass(frozen=True)
class Config:
    name: str
    compiler: str
    options: tuple

    @property
    def folder(self):
        return f"{ROOT}/build/{self.name}"


# What users get, with the simulators; and the sanitizer build, with the tests.
RELEASE = Config("release", "g++", ())
ASAN = Config("asan", "g++", ())
# scripts/build defines the options of these two, and selects them by these arguments.
BY_SCRIPT = {RELEASE: (), ASAN: ("--debug",)}
# clang's precompiled headers name the clone they were made in, and save it nothing: without them
# what one clone has compiled serves the next.
CLANG = ("-Db_pch=false",)
# The fuzz targets, and with --all every test: one build by clang serves both.
FUZZ = Config("fuzz", "clang++-14",
              (*SANITIZED, *CLANG, "-Doptimization=1", "-Db_sanitize=address,undefined",
               "-Db_lundef=false", "-Dfuzz=true"))
# The release build with the unit tests.
GCC_RELEASE = Config("gcc-release", "g++", ("--buildtype=release",))
# The same with the tests' own code at -O0. The compiler cache supplies the product from RELEASE.
QUICK = Config("quick", "g++", ("--buildtype=release", "-Doptimize_tests=false"))
# Only set up, for clang-tidy.
TIDY = Config("lint", "clang++-14", (*SANITIZED, *CLANG, "-Dbench=true"))
BENCH = Config("bench", "g++", ("--buildtype=release", "-Dbench=true"))
TSAN = Config("tsan", "g++", (*SANITIZED, "-Db_sanitize=thread"))


class BuildFailed(Exception):
    """Holds the end of what the compiler said."""


def missing_tool(*names):
    """Why a check that needs exactly these programs is skipped; empty if they are installed."""
    missing = [name for name in names if not shutil.which(name)]
    return f"needs exactly {' and '.join(missing)}, as in Debian 12" if missing else ""


def configure(config):
    """Creates the build directory, or updates it, since a target or a file may have been added."""
    _ninja(config, ["build.ninja"])


def _ninja(config, targets, activity=None):
    if config in BY_SCRIPT:
        run([f"{ROOT}/scripts/build", *BY_SCRIPT[config], *targets], activity=activity)
        return
    if not os.path.exists(f"{config.folder}/build.ninja"):
        _set_up(config)
    run([*LOCKED, "ninja", "-C", config.folder, "-j", JOBS, *targets], activity=activity)


def _set_up(config):
    options = config.options
    # Warnings are fixed for one version of g++, as in scripts/build.
    if config.compiler == "g++" and run(["g++", "-dumpversion"]).strip() != "12":
        options += ("-Dwerror=false",)
    run([*LOCKED, "meson", "setup", config.folder, ROOT, *options],
        dict(os.environ, CXX=f"ccache {config.compiler}"))


def build(config, targets=()):
    """Builds everything, or only some targets (paths inside the build folder)."""
    start = time.monotonic()
    with progress.activity(f"ninja {config.name}") as activity:
        _ninja(config, targets, activity)
    progress.say(f"{'build':7}{config.name:78}{time.monotonic() - start:7.1f} s")


def executables(config):
    """Name → path inside the build folder, of every executable the configuration can build."""
    configure(config)
    return {target["name"]: os.path.relpath(target["filename"][0], config.folder)
            for target in introspect(config, "targets") if target["type"] == "executable"}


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
