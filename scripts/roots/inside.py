# SPDX-License-Identifier: Apache-2.0
"""Runs commands in a root that has mounts and processes of its own, as root's login there. What apt
and ccache keep on this machine serves there, too."""
import hashlib
import os
import re
import shutil
import subprocess
import time
from collections.abc import Iterable, Mapping

import roots

SCRIPTS = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
# It is thrown away, so dpkg need not wait for the disk.
ENVIRONMENT = {"HOME": "/root", "LANG": "C.UTF-8", "TERM": "dumb", "DPKG_FORCE": "unsafe-io",
               "PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"}
KEPT_DAYS = 7
TOOLCHAINS = os.path.join(os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache"),
                          "weft-toolchain")
# In namespaces of its own: $1 the root, $2 the directory to run in, then pairs of a directory and
# where it is mounted, then -- and the command.
ENTER = r"""
root=$1 directory=$2
shift 2
mount --make-rprivate /
mount --bind "$root" "$root"
mount -t proc proc "$root/proc"
mount -t sysfs sysfs "$root/sys"
mount --rbind /dev "$root/dev"
mount -t tmpfs tmpfs "$root/run"
mkdir -p "$root/run/lock"
while [ "$1" != -- ]; do
  mkdir -p "$root$2"
  mount --bind "$1" "$root$2"
  shift 2
done
shift
cd "$root"
pivot_root . .
umount -l .
cd "$directory"
exec "$@"
"""


def release_here() -> str:
    """Debian's name for what this machine runs, such as bookworm."""
    with open("/etc/os-release", encoding="utf-8") as file:
        found = re.search(r"^VERSION_CODENAME=(\S+)", file.read(), re.MULTILINE)
    return found[1] if found else ""


def _ccache(setting: str) -> str:
    return subprocess.run(["ccache", "--get-config", setting], check=True, capture_output=True,
                          text=True).stdout.strip()


def provide_toolchain(name: str) -> str:
    """Installs one of scripts/toolchain for all roots, which have no micromamba. Returns its
    command there."""
    done = subprocess.run([f"{SCRIPTS}/toolchain", name], capture_output=True, text=True)
    if done.returncode != 0:
        raise RuntimeError(done.stderr.strip())
    return done.stdout.strip().replace(TOOLCHAINS, "/root/.cache/weft-toolchain")


def command(root: str, release: str, argv: Iterable[str], directory: str = "/root",
            binds: Mapping[str, str] | None = None,
            environment: Mapping[str, str] | None = None) -> tuple[list[str], dict[str, str]]:
    """What subprocess takes to run `argv` there: arguments and environment. `binds` names
    directories of this machine, and where they are mounted. The command ends with its caller."""
    variables = {**ENVIRONMENT, **(environment or {})}
    cache = f"{roots.CACHE}/ccache-{release}"
    if release == release_here() and shutil.which("ccache"):  # the same compiler
        cache = _ccache("cache_dir")
        variables["CCACHE_MAXSIZE"] = _ccache("max_size")  # or what is over 5 GB would go
    mounted = {f"{roots.CACHE}/archives-{release}": "/var/cache/apt/archives",
               cache: "/root/.cache/ccache", TOOLCHAINS: "/root/.cache/weft-toolchain",
               **(binds or {})}
    for path in mounted:
        os.makedirs(path, exist_ok=True)
    pairs = [path for pair in mounted.items() for path in pair]
    return ["setpriv", "--pdeathsig", "KILL", "unshare", "--mount", "--pid", "--fork",
            "--kill-child", "--uts", "sh", "-euc", ENTER, "sh", root, directory, *pairs, "--",
            *argv], variables


def with_packages(kind: str, base: str, release: str, groups: Iterable[str],
                  prepare: str = "true", environment: Mapping[str, str] | None = None) -> str:
    """A root like `base` in which scripts/install-deps has installed some groups, after the shell
    commands `prepare`. It is kept as `kind` until that script changes."""
    with open(f"{SCRIPTS}/install-deps", "rb") as file:
        digest = hashlib.sha256(file.read() + prepare.encode()).hexdigest()[:12]
    _forget_old(kind, f"{kind}-{digest}")

    def make(root: str) -> None:
        subprocess.run(["cp", "-a", "--reflink=auto", f"{base}/.", root], check=True)
        for name in ("install-deps", "progress", "help"):
            shutil.copy(f"{SCRIPTS}/{name}", f"{root}/root")
        shutil.copyfile("/etc/resolv.conf", f"{root}/etc/resolv.conf")
        script = f"{prepare}; ./install-deps {' '.join(groups)}; rm install-deps progress help"
        argv, variables = command(root, release, ["sh", "-euc", script], environment=environment)
        done = subprocess.run(argv, env=variables, stdin=subprocess.DEVNULL, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, errors="replace")
        if done.returncode != 0:
            raise RuntimeError(f"{kind}: {done.stdout[-2000:]}")

    path = roots.made(f"{kind}-{digest}", make)
    os.utime(path)  # its days count from its last use
    return path


def _forget_old(kind: str, wanted: str) -> None:
    """Roots of earlier versions of the script, unless another clone may still use them."""
    os.makedirs(roots.CACHE, exist_ok=True)
    for name in os.listdir(roots.CACHE):
        path = f"{roots.CACHE}/{name}"
        if name != wanted and re.fullmatch(rf"{kind}-[0-9a-f]{{12}}", name) and \
                time.time() - os.stat(path).st_mtime > KEPT_DAYS * 86400:
            shutil.rmtree(path)
