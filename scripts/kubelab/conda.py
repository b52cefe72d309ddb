# SPDX-License-Identifier: Apache-2.0
"""Programs that Debian does not have in the wanted version, from conda-forge by micromamba."""
import os
import re
import shutil
import subprocess

from netlab import netns

PACKAGES = ("kubernetes-server", "kubernetes-client")


def make(cache: str, version: str) -> str:
    """The directory of the programs of that version ("1.34"), fetched once into the cache."""
    if not re.fullmatch(r"1\.\d+(\.\d+)?", version):
        raise netns.LabError(f"WEFT_KUBERNETES={version}: is no version, as 1.34 is one")
    return _fetch(f"{cache}/kubernetes-{version}", [f"{name}={version}" for name in PACKAGES],
                  "without WEFT_KUBERNETES Debian's Kubernetes is built")


def helm(cache: str, major: int) -> str:
    """The path of the newest Helm of that major version, which Debian does not have."""
    return _fetch(f"{cache}/helm-{major}", [f"kubernetes-helm={major}"],
                  "Debian has no Helm") + "/helm"


def coredns(cache: str) -> str:
    return _fetch(f"{cache}/coredns", ["coredns"], "Debian has none") + "/coredns"


def actionlint(cache: str) -> str:
    return _fetch(f"{cache}/actionlint", ["actionlint"], "Debian has none") + "/actionlint"


def nomad(cache: str, version: str) -> str:
    return _fetch(f"{cache}/nomad-{version}", [f"nomad={version}"], "Debian has none") + "/nomad"


def _fetch(directory: str, packages: list[str], otherwise: str) -> str:
    if not os.path.exists(f"{directory}/bin"):
        if shutil.which("micromamba") is None:
            raise netns.LabError(f"micromamba fetches {packages[0]}, and is not installed; "
                                 f"{otherwise}")
        shutil.rmtree(directory, ignore_errors=True)
        subprocess.run(["micromamba", "create", "--quiet", "--yes", "--prefix", f"{directory}.new",
                        "--override-channels", "--channel", "conda-forge", *packages], check=True,
                       stdin=subprocess.DEVNULL)
        os.rename(f"{directory}.new", directory)
    return f"{directory}/bin"
