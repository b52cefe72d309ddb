# SPDX-License-Identifier: Apache-2.0
"""Programs of a released version, for tests of versions that meet. WEFT_RELEASED names a directory
with bin/weaver, or bin/weaver.xz; without it such tests say that they are skipped."""
import lzma
import os
import shutil
import subprocess

DIRECTORY = os.environ.get("WEFT_RELEASED", "")


def has(name):
    return any(os.path.exists(f"{DIRECTORY}/bin/{name}{end}") for end in ("", ".xz"))


def program(name, to):
    """The program, unpacked into the directory `to`; None without a release."""
    if not DIRECTORY:
        return None
    path = f"{to}/released-{name}"
    plain = f"{DIRECTORY}/bin/{name}"
    with open(plain, "rb") if os.path.exists(plain) else lzma.open(f"{plain}.xz") as packed, \
            open(path, "wb") as out:
        shutil.copyfileobj(packed, out)
    os.chmod(path, 0o755)
    return path


def has_ipv6_and_direct_paths(directory):
    """Both came with one release."""
    return "--ipalloc-range6" in subprocess.run(
        [program("weaver", directory), "--help"], capture_output=True, text=True).stdout
