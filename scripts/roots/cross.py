# SPDX-License-Identifier: Apache-2.0
"""Runs a command of this tree in a Debian of its own that compiles for another architecture. This
machine gets nothing of that architecture. What the command finds in its environment:

  WEFT_ARCH    the architecture, as Debian names it
  WEFT_RUN     what runs its programs: QEMU
  CXX, STRIP   its compiler, and what strips its programs
"""
import os
import platform
import re
import subprocess
import sys
import time

import roots
from roots import inside

TREE = os.path.dirname(inside.SCRIPTS)
GNU = {"arm64": "aarch64"}  # architectures, as Debian and as GNU name them
HANDED_ON = ("WEFT_JOBS", "SOURCE_DATE_EPOCH")


def _said(*argv: str) -> str:
    return subprocess.run(argv, check=True, capture_output=True, text=True).stdout


def _sources(release: str) -> str:
    """Lines for apt: the archives that this machine has its packages and their fixes from, as far
    as a root without certificates reaches them."""
    def known() -> list[tuple[str, str]]:
        text = _said("apt-get", "indextargets", "--format", "$(REPO_URI) $(CODENAME)",
                     "Created-By: Packages", "Origin: Debian")
        return re.findall(rf"^(http\S+) ({release}\S*)$", text, re.MULTILINE)
    if not known():  # a machine that has no lists yet
        subprocess.run(["apt-get", "-qq", "update"], check=True)
    found = dict.fromkeys(known()) or [(roots.MIRROR, release),
                                       (f"{roots.MIRROR}-security", f"{release}-security")]
    return "".join(f"deb {address.replace('https:', 'http:', 1)} {suite} main\n"
                   for address, suite in found)


def environment(arch: str) -> dict[str, str]:
    return {"WEFT_ARCH": arch, "WEFT_RUN": f"qemu-{GNU[arch]}-static",
            "CXX": inside.provide_toolchain(arch), "STRIP": f"{GNU[arch]}-linux-gnu-strip"}


def root(arch: str) -> str:
    """Recreated each month, since nobody upgrades it."""
    release = inside.release_here()
    prepare = (f"# {time.strftime('%Y-%m')}\n"
               f"echo '{_sources(release)}' >/etc/apt/sources.list\n"
               f"dpkg --add-architecture {arch}")
    return inside.with_packages(f"{release}-for-{arch}", roots.debian(release), release,
                                ["build", "package", "image"], prepare, environment(arch))


def main() -> int:
    arch, *argv = sys.argv[1:]
    os.chdir(TREE)
    if arch == _said("dpkg", "--print-architecture").strip():
        os.execvp(argv[0], argv)
    if arch not in GNU:
        print(f"cross: cannot build for '{arch}', only for {' '.join(GNU)}", file=sys.stderr)
        return 2
    if platform.freedesktop_os_release()["ID"] != "debian":
        print("cross: cross-compiling needs Debian. Run this in a privileged Debian container.",
              file=sys.stderr)
        return 1
    if os.geteuid() != 0 or subprocess.call(["unshare", "--pid", "--fork", "--mount-proc", "true"]):
        print("cross: cannot mount the build environment. Run this with sudo, on a host or in a "
              "privileged container.", file=sys.stderr)
        return 1
    try:
        base = root(arch)
    except RuntimeError as why:
        print(f"cross: {why}", file=sys.stderr)
        return 1
    with roots.layer(base, proc=False) as top:
        variables = {name: os.environ[name] for name in HANDED_ON if name in os.environ}
        argv, variables = inside.command(top, inside.release_here(), argv, TREE, {TREE: TREE},
                                         {**environment(arch), **variables})
        return subprocess.run(argv, env=variables).returncode


if __name__ == "__main__":
    sys.exit(main())
