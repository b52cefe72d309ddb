# SPDX-License-Identifier: Apache-2.0
"""Where the overlays that Weft is compared with come from, and which versions they are."""
import functools
import platform
import subprocess
from collections.abc import Iterable

import roots

# From Debian 13 whatever this machine runs: Debian 12's wireguard-go has no segmentation offload
# and is three times slower. Both are Go programs, which also run on Debian 12.
NEWER = ("nebula", "wireguard-go")
INSTALLED = ("fastd", "tinc")


@functools.cache
def newer_root() -> str:
    return roots.debian("trixie", NEWER)


def newer_program(name: str) -> str:
    return f"{newer_root()}/usr/bin/{name}"


def versions(variants: Iterable[str], bin_dir: str) -> dict[str, str]:
    """Of Weft, and of each other overlay among the variants."""
    found = {"weft": _output(f"{bin_dir}/weaver", "--version").split()[-1]}
    for name in variants:
        if name.startswith("vxlan"):
            found["vxlan"] = f"Linux {platform.release()}"
        elif name in NEWER + INSTALLED:
            # The package's version, because wireguard-go reports an older one than it is.
            root = newer_root() if name in NEWER else ""
            found[name] = _output("dpkg-query", f"--admindir={root}/var/lib/dpkg", "--show",
                                  "--showformat=${Version}", name)
    return found


def _output(*argv: str) -> str:
    return subprocess.run(argv, check=True, capture_output=True, text=True).stdout
