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


# Checks of each single pointer are a third of the compiler's work, and the address sanitizer sees
# most of what they would; the clang build has them all.
ASAN = Config("asan", "g++", (*SANITIZED, "-Db_sanitize=address,undefined",
                              "-Dcpp_args=-fno-sanitize=null,alignment,vptr"))
# clang's precompiled headers name the clone they were made in, and save it nothing: without them
# what one clone has compiled serves the next.
CLANG = ("-Db_pch=false",)
# The fuzz targets, and with --all every test: one build by clang serves both.
FUZZ = Config("fuzz", "clang++-14",
              (*SANITIZED, *CLANG, "-Doptimization=1", "-Db_sanitize=address,undefined",
               "-Db_lundef=false", "-Dfuzz=true"))
# What users get, and the simulators. scripts/build owns its options.
RELEASE = Config("release", "g++", ())
# The same with the unit tests.
GCC_RELEASE = Config("gcc-release", "g++", ("--buildtype=release",))
# Only set up, for clang-tidy, which looks at each file by itself.
TIDY = Config("tidy", "clang++-14", (*SANITIZED, *CLANG, "-Dunity=off"))
BENCH = Config("bench", "g++", ("--buildtype=release", "-Dbench=true"))
TSAN = Config("tsan", "g++", (*SANITIZED, "-Db_sanitize=thread"))


class BuildFailed(Exception):
    """Holds the end of what the compiler said."""


def missing_tool(*names):
    """Why a check that needs exactly these programs is skipped; empty if they are installed."""
    missing = [name for name in names if not shutil.which(name)]
    return f"needs exactly {' and '.join(missing)}, as in Debian 12" if missing else ""


def configure(config):
    if os.path.exists(f"{config.folder}/build.ninja"):
        return
    options = config.options
    # Warnings are fixed for one version of g++, as in scripts/build.
    if config.compiler == "g++" and _run(["g++", "-dumpversion"]).strip() != "12":
        options += ("-Dwerror=false",)
    _run(["meson", "setup", config.folder, ROOT, *options],
         dict(os.environ, CXX=f"ccache {config.compiler}"))


def build(config, targets=()):
    """Builds everything, or only some targets (paths inside the build folder)."""
    start = time.monotonic()
    with progress.activity(f"build {config.name}") as activity:
        if config is RELEASE:
            _run([f"{ROOT}/scripts/build", *targets], activity=activity)
        else:
            configure(config)
            _run(["ninja", "-C", config.folder, "-j", JOBS, *targets], activity=activity)
    progress.say(f"{'build':7}{config.name:14}{'':48}{time.monotonic() - start:7.1f} s")


def executables(config):
    """Name → path inside the build folder, of every executable the configuration can build."""
    configure(config)
    _run(["ninja", "-C", config.folder, "build.ninja"])  # a target may have been added
    text = subprocess.run(["meson", "introspect", "--targets", config.folder], check=True,
                          capture_output=True, text=True).stdout
    return {target["name"]: os.path.relpath(target["filename"][0], config.folder)
            for target in json.loads(text) if target["type"] == "executable"}


def _run(argv, env=None, activity=None):
    lines = []
    with subprocess.Popen(argv, env=env, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, errors="replace") as process:
        for line in process.stdout:
            step = re.match(r"\[\d+/\d+\]", line)
            if step and activity:
                activity.detail = step[0]
            else:
                lines.append(line)
    if process.returncode != 0:
        raise BuildFailed("".join(lines))
    return "".join(lines)
