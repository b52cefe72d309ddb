# SPDX-License-Identifier: Apache-2.0
"""Programs of a released version, for tests of upgrades, rollbacks and mixed meshes. WEFT_RELEASED
names a directory with bin/weaver, or bin/weaver.xz; without it such tests say that they are
skipped. It may be any release, so a test asks what the release can do before it judges it."""
import functools
import os
import pathlib
import re
import subprocess
import tempfile
from unittest import mock

from harness import lab, require, state
from netlab.release import DIRECTORY, unpack  # found by the path that harness has set


def has(name):
    return any(os.path.exists(f"{DIRECTORY}/bin/{name}{end}") for end in ("", ".xz"))


def program(name, to):
    """The program, unpacked below the directory `to`; None without a release."""
    if not DIRECTORY:
        return None
    path = f"{to}/released/{name}"
    if not os.path.exists(path):
        os.makedirs(os.path.dirname(path), exist_ok=True)
        unpack(name, path)
    return path


def start(host):
    """Starts a stopped host of the lab with the release's weaver, and its weave-npc beside it."""
    directory = state().settings.folder
    if has("weave-npc"):
        program("weave-npc", directory)
    with mock.patch.dict(os.environ, {f"WEFT_LAB_WEAVER_{host}": program("weaver", directory)}):
        lab("start", host)


def weaver_with_version(label, to):
    """A copy of the release's weaver that reports another version, which must be as long."""
    path = pathlib.Path(program("weaver", f"{to}/{label}"))
    require("the two versions have the same length", len(label) == len(version()))
    path.write_bytes(path.read_bytes().replace(f"{version()}\0".encode(), f"{label}\0".encode()))
    require(f"the copy reports version {label}", _version_of(path) == label)
    return str(path)


def _version_of(weaver):
    return subprocess.check_output([weaver, "--version"], text=True).split()[-1]


@functools.cache
def version():
    with tempfile.TemporaryDirectory() as directory:
        return _version_of(program("weaver", directory))


def is_before(*number):
    """Whether the release is older than a version such as (0, 3, 0)."""
    return tuple(map(int, re.findall(r"\d+", version())[:3])) < number


@functools.cache
def _help(name, *words):
    with tempfile.TemporaryDirectory() as directory:
        return subprocess.run([program(name, directory), *words, "--help"], capture_output=True,
                              text=True, check=True).stdout


def has_option(option):
    """Whether the release's weaver has this option."""
    return option in re.findall(r"--[\w-]+", _help("weaver"))


def has_command(*words):
    """Whether the release's weave has this command, such as ("policy", "apply")."""
    return all(re.search(rf"^ +{word}\s", _help("weave", *words[:at]), re.MULTILINE)
               for at, word in enumerate(words))


@functools.cache
def has_rule_keyword(keyword):
    """No help text lists the keywords of access rules, so this searches the program."""
    with tempfile.TemporaryDirectory() as directory:
        return keyword.encode() in pathlib.Path(program("weaver", directory)).read_bytes()


def can_change_paths():
    """Whether it lets a new connection replace a silent one, and answers a second UDP port. Both
    came in the release that added this option."""
    return has_option("--extra-port")


def has_ipv6_and_direct_paths():
    """Both came with one release."""
    return has_option("--ipalloc-range6")
