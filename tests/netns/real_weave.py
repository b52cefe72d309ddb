# SPDX-License-Identifier: Apache-2.0
"""Weave Net's own weaver (2.8) as a host of the lab, for tests of meshes of both kinds. It is no
part of this project: WEFT_REAL_WEAVE names the program or its directory; without it such tests say
that they are skipped."""
import os
import shlex

from harness import state

_GIVEN = os.environ.get("WEFT_REAL_WEAVE", "")
PROGRAM = os.path.abspath(f"{_GIVEN}/weaver" if os.path.isdir(_GIVEN) else _GIVEN) if _GIVEN else ""

# Our flags are Weave's, but for these.
_WRAPPER = """#!/bin/sh
count=$#
while [ $count -gt 0 ]; do
  flag=$1; shift; count=$((count - 1))
  case $flag in
    --cni-state-dir=*) ;;
    --db-prefix=*) set -- "$@" "${flag}weave-net" ;;
    --password-file=*) set -- "$@" "--password=$(cat "${flag#*=}")" ;;
    *) set -- "$@" "$flag" ;;
  esac
done
export CHECKPOINT_DISABLE=1
cd "$(dirname "$0")/$(hostname)"  # where a file of an earlier run is, it forgets its peers
exec REAL --name=NAME FASTDP NO_DNS --docker-api= --log-level=debug "$@"
"""


def name_of(host):
    """The peer name that a host has under Weave."""
    return f"7a:00:00:00:00:{int(host[1:]):02x}"


def start(host, flags=None, fastdp=False, names=False):
    """Launches Weave where it is a host's turn, until its HTTP answers. Its fast data path takes
    the module openvswitch."""
    mesh = state()
    path = f"{mesh.settings.folder}/weave-of-{host}"
    with open(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o755), "w") as file:
        file.write(_WRAPPER.replace("REAL", shlex.quote(PROGRAM)).replace("NAME", name_of(host))
                   .replace("NO_DNS", "--dns-listen-address=127.0.0.1:53" if names else "--no-dns")
                   .replace("FASTDP", "--datapath=datapath" if fastdp else "--no-fastdp"))
    variable = f"WEFT_LAB_WEAVER_{host}"
    os.environ[variable] = path
    try:
        mesh.start_host(host, flags, ready="/status")
    finally:
        del os.environ[variable]
