# SPDX-License-Identifier: Apache-2.0
"""Root file systems as machines have them that know nothing of this project.

Each is made once from Debian's packages, and kept below CACHE; remove its directory to rebuild it.
Debian testing changes daily, so its roots are rebuilt each day. Nobody writes to them: `layer` puts
a throw-away overlay on top.

    with roots.layer(roots.debian("bookworm")) as root:
        subprocess.run(["chroot", root, "apt-get", "update"], check=True)
"""
import contextlib
import fcntl
import hashlib
import os
import re
import shutil
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterable, Iterator

CACHE = os.environ.get("WEFT_ROOTS", "/var/cache/weft-roots")
MIRROR = "http://deb.debian.org/debian"
TESTING = "testing"
DAY_SECONDS = 86400
MIRROR_SETTINGS = ("Acquire::Check-Valid-Until", "Acquire::Check-Date")


def debian(release: str, extra_packages: Iterable[str] = ()) -> str:
    """A minimal Debian, as debootstrap makes it, and with some packages more if wanted. No service
    of theirs is started."""
    if not extra_packages:
        return made_from(release, release, lambda root: _bootstrap(release, root))
    packages = sorted(set(extra_packages))
    base = debian(release)
    digest = hashlib.sha256(" ".join(packages).encode()).hexdigest()[:12]
    return made_from(release, f"{release}-{digest}", lambda root: _install(base, root, packages))


def busybox() -> str:
    """One static program and no libc at all."""
    return made("busybox", lambda root: _unpack(root, "busybox-static"))


def musl() -> str:
    """Another libc and its loader, and no glibc."""
    return made("musl", lambda root: _unpack(root, "busybox-static", "musl"))


def unpacked(*packages: str) -> str:
    """Programs of this machine's Debian that are not to be installed on it: neither their scripts
    nor their services run."""
    return made("-".join(packages), lambda root: _unpack(root, *packages))


@contextlib.contextmanager
def layer(root: str, proc: bool = True) -> Iterator[str]:
    """The path of an overlay of `root` that is gone afterwards, with /proc mounted unless told
    otherwise. What the caller mounts below it, or leaves mounted, is unmounted, too."""
    layers = f"{CACHE}/layers"
    os.makedirs(layers, exist_ok=True)
    with _locked(f"{layers}/.lock"):
        _sweep(layers)
        directory = tempfile.mkdtemp(dir=layers)
        held = _lock(f"{directory}/lock")
    top = f"{directory}/root"
    try:
        os.mkdir(top)
        _mount_overlay(root, directory, top)
        if proc:
            _run("mount", "-t", "proc", "proc", f"{top}/proc")
        yield top
    finally:
        with _locked(f"{layers}/.lock"):
            _remove(directory)
        os.close(held)


def mirror() -> str:
    """Where this machine has its own packages from."""
    for path in ("/etc/apt/sources.list.d/debian.sources", "/etc/apt/sources.list"):
        with contextlib.suppress(OSError), open(path, encoding="utf-8") as file:
            found = re.search(r"^(?:URIs:|deb(?: \[.*?\])?)\s+(http\S+/debian/?)\s", file.read(),
                              re.MULTILINE)
            if found:
                return found[1]
    return MIRROR


def made(name: str, make: Callable[[str], None]) -> str:
    """Made in a directory of its own and renamed, so that half a root never counts; whoever else
    wants the same one waits."""
    path = f"{CACHE}/{name}"
    os.makedirs(CACHE, exist_ok=True)
    if os.path.isdir(path):
        return path
    with _locked(f"{CACHE}/.{name}.lock"):
        if not os.path.isdir(path):
            part = f"{CACHE}/.{name}.part"
            _remove(part)
            os.mkdir(part, 0o755)
            try:
                make(part)
                os.rename(part, path)
            finally:
                _remove(part)
    return path


def made_from(release: str, name: str, make: Callable[[str], None]) -> str:
    """Like `made`, for a root with the packages of a Debian release. For testing it lasts a day."""
    if release != TESTING:
        return made(name, make)
    today, yesterday = (time.strftime("%Y-%m-%d", time.gmtime(time.time() - days * DAY_SECONDS))
                        for days in (0, 1))
    os.makedirs(CACHE, exist_ok=True)
    with _locked(f"{CACHE}/.dated.lock"):
        for entry in os.listdir(CACHE):
            dated = re.search(r"@(\d{4}-\d\d-\d\d)", entry)
            # A test that began before midnight may still use yesterday's root.
            if dated and dated[1] < yesterday:
                _remove(f"{CACHE}/{entry}")
    return made(f"{name}@{today}", make)


def _bootstrap(release: str, root: str) -> None:
    # Half a root never counts, so dpkg need not wait for the disk after each file.
    _run("env", "DPKG_FORCE=unsafe-io", "debootstrap", "--variant=minbase", release, root, mirror())
    # The root uses this machine's mirror, so it follows this machine's rules for the age of the
    # package lists. A mirror that serves a snapshot has lists that are past their expiry date.
    settings = subprocess.run(["apt-config", "dump", *MIRROR_SETTINGS], check=True,
                              capture_output=True, text=True).stdout
    with open(f"{root}/etc/apt/apt.conf.d/90mirror", "w", encoding="utf-8") as file:
        file.write(settings)


def _install(base: str, root: str, packages: list[str]) -> None:
    _run("cp", "-a", "--reflink=auto", f"{base}/.", root)
    refusal = f"{root}/usr/sbin/policy-rc.d"
    with open(refusal, "w", encoding="utf-8") as file:
        file.write("#!/bin/sh\nexit 101\n")
    os.chmod(refusal, 0o755)
    shutil.copyfile("/etc/resolv.conf", f"{root}/etc/resolv.conf")
    _run("mount", "-t", "proc", "proc", f"{root}/proc")
    apt = ("env", "DEBIAN_FRONTEND=noninteractive", "DPKG_FORCE=unsafe-io", "LC_ALL=C", "chroot",
           root, "apt-get", "-qq")
    try:
        _run(*apt, "update")
        _run(*apt, "install", "-y", "--no-install-recommends", *packages)
        _run(*apt, "clean")
    finally:
        _run("umount", f"{root}/proc")
    os.remove(refusal)


def _unpack(root: str, *packages: str) -> None:
    """A root of nothing but these packages, none of their scripts run."""
    download = ("apt-get", "-qq", "-o", "APT::Sandbox::User=root", "download", *packages)
    with tempfile.TemporaryDirectory() as directory:
        try:
            _run(*download, cwd=directory)
        except RuntimeError:  # a machine that has no lists yet, or old ones
            _run("apt-get", "-qq", "update")
            _run(*download, cwd=directory)
        for name in sorted(os.listdir(directory)):
            _run("dpkg-deb", "-x", f"{directory}/{name}", root)
    for name in ("proc", "sys", "dev", "run", "tmp", "etc", "var"):
        os.makedirs(f"{root}/{name}", exist_ok=True)


def _mount_overlay(root: str, directory: str, top: str) -> None:
    def mount() -> subprocess.CompletedProcess[str]:
        for name in ("upper", "work"):
            os.makedirs(f"{directory}/layer/{name}")
        return subprocess.run(
            ["mount", "-t", "overlay", "overlay", "-o", f"lowerdir={root},"
             f"upperdir={directory}/layer/upper,workdir={directory}/layer/work", top],
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    if mount().returncode == 0:
        return
    # Where the cache is an overlay itself, as in a container, only memory can be written.
    shutil.rmtree(f"{directory}/layer")
    os.mkdir(f"{directory}/layer")
    _run("mount", "-t", "tmpfs", "tmpfs", f"{directory}/layer")
    done = mount()
    if done.returncode != 0:
        raise RuntimeError(f"no overlay of {root}: {done.stdout.strip()}")


def _sweep(layers: str) -> None:
    """What killed programs left."""
    for name in os.listdir(layers):
        if name == ".lock":
            continue
        try:
            os.close(_lock(f"{layers}/{name}/lock", fcntl.LOCK_EX | fcntl.LOCK_NB))
        except BlockingIOError:
            continue
        _remove(f"{layers}/{name}")


def _remove(directory: str) -> None:
    """Never reaches into what is mounted there: that may be the machine's own /dev. Nor is it
    unmounted there, too, as it would be while both share their events."""
    if not os.path.lexists(directory):
        return
    points = sorted(_mounted_below(directory), reverse=True)
    for point in points:
        _run("mount", "--make-private", point)
    for point in points:
        subprocess.run(["umount", "-l", point], check=False)
    if _mounted_below(directory):
        raise RuntimeError(f"still mounted: {', '.join(_mounted_below(directory))}")
    _run("rm", "-rf", "--one-file-system", directory)


def _mounted_below(directory: str) -> list[str]:
    with open("/proc/self/mounts", encoding="utf-8") as file:
        points = [line.split()[1].encode().decode("unicode_escape") for line in file]
    return [point for point in points if point.startswith(f"{directory}/")]


@contextlib.contextmanager
def _locked(path: str) -> Iterator[None]:
    held = _lock(path)
    try:
        yield
    finally:
        os.close(held)


def _lock(path: str, how: int = fcntl.LOCK_EX) -> int:
    """Kept until the number is closed, also by the end of the program."""
    file = os.open(path, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o600)
    try:
        fcntl.flock(file, how)
    except BaseException:
        os.close(file)
        raise
    return file


def _run(*argv: str, cwd: str | None = None) -> None:
    done = subprocess.run(argv, cwd=cwd, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, errors="replace", check=False)
    if done.returncode != 0:
        raise RuntimeError(f"{' '.join(argv[:6])} …: {done.returncode}\n{done.stdout[-2000:]}")
