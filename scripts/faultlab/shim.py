# SPDX-License-Identifier: Apache-2.0
"""Faults of a host's disk and clock, by the preloaded library shim.c."""
import contextlib
import os
import shlex

from netlab import netns
from netlab.host import Host

SOURCE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "shim.c")


def wrap(weaver: str, host: Host) -> str:
    """Returns a program that runs `weaver` with the library, for this host."""
    library = f"{os.path.dirname(host.folder)}/shim.so"
    if not os.path.exists(library):
        netns.sh("gcc", "-shared", "-fPIC", "-O1", "-Wall", "-o", library, SOURCE)
    wrapper = f"{host.folder}/weaver"
    with open(wrapper, "w", encoding="utf-8") as file:
        file.write(f"#!/bin/sh\nLD_PRELOAD={shlex.quote(library)} "
                   f"WEFT_FAULT_DIR={shlex.quote(host.folder)} exec {shlex.quote(weaver)} \"$@\"\n")
    os.chmod(wrapper, 0o755)
    os.chmod(host.folder, 0o755)
    return wrapper


def switch(host: Host, fault: str, on: bool) -> None:
    """`fault` is stalled-disk, full-disk or clock-jump."""
    if on:
        open(f"{host.folder}/{fault}", "w", encoding="utf-8").close()
    else:
        with contextlib.suppress(FileNotFoundError):
            os.remove(f"{host.folder}/{fault}")
