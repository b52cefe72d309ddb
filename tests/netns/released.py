# SPDX-License-Identifier: Apache-2.0
"""Programs of a released version, for tests of versions that meet. WEFT_RELEASED names a directory
with bin/weaver, or bin/weaver.xz; without it such tests say that they are skipped."""
import os
import subprocess

import harness  # noqa: F401 (it puts netlab on the path)
from netlab.release import DIRECTORY, unpack


def has(name):
    return any(os.path.exists(f"{DIRECTORY}/bin/{name}{end}") for end in ("", ".xz"))


def program(name, to):
    """The program, unpacked into the directory `to`; None without a release."""
    if not DIRECTORY:
        return None
    path = f"{to}/released-{name}"
    unpack(name, path)
    return path


def has_ipv6_and_direct_paths(directory):
    """Both came with one release."""
    return "--ipalloc-range6" in subprocess.run(
        [program("weaver", directory), "--help"], capture_output=True, text=True).stdout
