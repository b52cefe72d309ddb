# SPDX-License-Identifier: Apache-2.0
"""Level kernels: the product under Debian's older kernels, each booted by QEMU without KVM.

A guest's root is this machine's, read-only by 9p under a tmpfs, so that it needs no image of its
own and changes nothing here. It has no network device. In it kernel_guest.py runs the programs of
tests/netns as they are, and writes what came of them to a directory that both see.

A guest's clock counts its instructions, one for each nanosecond. So bounds in seconds hold in
emulation too, however busy this machine is, and a run of minutes there takes some more here."""
import dataclasses
import functools
import glob
import json
import lzma
import os
import re
import shutil
import subprocess
import time
from collections.abc import Iterable, Iterator, Sequence

from . import kernel_guest
from .jobs import Job
from .tally import ROOT, Outcome

DIRECTORY = f"{ROOT}/build/kernels"
MODULES = ("9pnet_virtio", "9p", "virtio_pci", "overlay")  # what mounting the root takes
SECONDS = 7200  # then a guest is taken to hang
# What a kernel says when something in it has gone wrong. Stalls are no fault: others compute, too.
FAULT = re.compile(r"Oops|BUG: (?!soft lockup|workqueue lockup)|Kernel panic|general protection"
                   r"|WARNING: CPU")

# The root is really changed, not only chroot's: who enters a mount namespace gets its root.
INIT = """#!/bin/busybox sh
busybox=/bin/busybox
for fs in proc sysfs devtmpfs; do $busybox mkdir -p /$fs; $busybox mount -t $fs $fs /$fs; done
for module in /modules/*; do $busybox insmod "$module"; done
$busybox mkdir /lower /upper /new
$busybox mount -t 9p -o trans=virtio,version=9p2000.L,msize=262144,cache=loose,ro root /lower
$busybox mount -t tmpfs tmpfs /upper
$busybox mkdir /upper/files /upper/work
$busybox mount -t overlay -o lowerdir=/lower,upperdir=/upper/files,workdir=/upper/work overlay /new
$busybox mount --move /proc /new/proc
$busybox mount --move /sysfs /new/sys
$busybox mount --move /devtmpfs /new/dev
exec $busybox switch_root /new /bin/sh -c '
  export PATH=/usr/sbin:/usr/bin:/sbin:/bin HOME=/root LANG=C.UTF-8
  mount -t tmpfs tmpfs /run
  mount -t cgroup2 cgroup2 /sys/fs/cgroup
  mkdir -p /run/netns /run/lock /run/results /lib/modules
  mount --bind MODULES /lib/modules
  mount -t 9p -o trans=virtio,version=9p2000.L,msize=262144 results /run/results
  modprobe tun  # as udev does
  ip link set lo up
  PYTHONPATH=ROOT/scripts python3 -m levels.kernel_guest /run/results >/run/results/log 2>&1
  sync
  echo o >/proc/sysrq-trigger
  sleep 60'
"""


@dataclasses.dataclass(frozen=True)
class Kernel:
    series: str  # of Linux
    suite: str   # the release of Debian that has it
    programs: tuple[str, ...] = ()  # that run unless others are named; none: all


KERNELS = (Kernel("6.12", "trixie", ("big_tcp",)), Kernel("6.1", "bookworm"),
           Kernel("5.10", "bullseye"))


class Missing(Exception):
    """Debian's archive does not have a kernel any more."""


def known_names() -> list[str]:
    return [*(kernel.series for kernel in KERNELS),
            *(program.name for program in kernel_guest.PROGRAMS)]


def jobs(bin_dir: str, own: Sequence[kernel_guest.Program], wanted: Sequence[str]) -> list[Job]:
    """One for each kernel that has a program of `own` to run. `wanted` names series of kernels,
    programs, or both; nothing: all."""
    series = {kernel.series for kernel in KERNELS}
    named = [name for name in wanted if name not in series]
    found = []
    for kernel in KERNELS:
        allowed = named or kernel.programs
        names = [program.name for program in own if not allowed or program.name in allowed]
        if names and (kernel.series in wanted or series.isdisjoint(wanted)):
            found.append(Job("kernels", kernel.series, "guest",
                             functools.partial(_run, kernel, bin_dir, names)))
    return found


def _run(kernel: Kernel, bin_dir: str, wanted: list[str]) -> Iterable[Outcome]:
    if os.geteuid() != 0:
        return [Outcome.of_skip("kernel", kernel.series, "boot", "needs root")]
    try:
        return boot(kernel, unpacked(kernel), bin_dir, wanted)
    except Missing as why:
        return [Outcome.of_skip("kernel", kernel.series, "boot", str(why))]


def unpacked(kernel: Kernel) -> str:
    """The directory with a kernel's boot/ and lib/modules/. The newest of its series is fetched if
    there is none yet; it is not installed, since this machine runs another."""
    target = f"{DIRECTORY}/linux-{kernel.series}"
    if os.path.isdir(target):
        return target
    apt = _apt_of(kernel)
    if _output("apt-get", *apt, "update") is None:
        raise Missing(f"the archive has no {kernel.suite}")
    depends = _output("apt-cache", *apt, "depends", "linux-image-amd64") or ""
    found = re.search(rf"Depends: (linux-image-{re.escape(kernel.series)}\.\S+)", depends)
    if not found:
        raise Missing(f"{kernel.suite} has no Linux {kernel.series}")
    making = f"{target}.new"
    shutil.rmtree(making, ignore_errors=True)
    os.makedirs(making)
    if _output("apt-get", *apt, "download", found[1], cwd=making) is None:
        raise Missing(f"the archive does not hand out {found[1]}")
    package, = glob.glob(f"{making}/*.deb")
    subprocess.run(["dpkg-deb", "-x", package, making], check=True)
    os.remove(package)
    if not os.path.exists(f"{making}/lib"):  # Debian 13 has merged /usr
        os.symlink("usr/lib", f"{making}/lib")
    subprocess.run(["depmod", "-b", making, _release(making)], check=True)
    os.rename(making, target)
    return target


def _apt_of(kernel: Kernel) -> tuple[str, ...]:
    """Options by which apt sees one release, of the archive that this machine uses, and leaves the
    machine's own lists alone."""
    directory = f"{DIRECTORY}/apt-{kernel.suite}"
    for part in ("lists/partial", "cache/archives/partial"):
        os.makedirs(f"{directory}/{part}", exist_ok=True)
    known = _output("apt-get", "indextargets", "--format", "$(REPO_URI) $(CODENAME)",
                    "Created-By: Packages") or ""
    own = re.findall(r"^(\S+) bookworm(|-security)$", known, re.MULTILINE)
    with open(f"{directory}/sources.list", "w", encoding="utf-8") as file:
        for address, part in dict.fromkeys(own):
            file.write(f"deb {address} {kernel.suite}{part} main\n")
    return ("-o", f"Dir::Etc::SourceList={directory}/sources.list", "-o", "Dir::Etc::SourceParts=-",
            "-o", f"Dir::State::Lists={directory}/lists", "-o", f"Dir::Cache={directory}/cache",
            "-o", "APT::Sandbox::User=root", "-o", "APT::Update::Error-Mode=any")


def _output(*argv: str, cwd: str = ROOT) -> str | None:
    """What a command says; None if it fails."""
    done = subprocess.run(argv, cwd=cwd, stdin=subprocess.DEVNULL, capture_output=True, text=True)
    return done.stdout if done.returncode == 0 else None


def _release(files: str) -> str:
    return os.listdir(f"{files}/lib/modules")[0]


def initramfs(files: str, target: str, modules: tuple[str, ...], init: str) -> None:
    """busybox, the modules in the order in which they need each other, and the script `init`."""
    tree = f"{target}.d"
    shutil.rmtree(tree, ignore_errors=True)
    os.makedirs(f"{tree}/bin")
    os.makedirs(f"{tree}/modules")
    shutil.copy("/bin/busybox", f"{tree}/bin/busybox")
    needed: dict[str, None] = {}
    for module in modules:
        text = subprocess.run(["modprobe", "-d", files, "-S", _release(files), "--show-depends",
                               module], capture_output=True, text=True, check=True).stdout
        needed.update(dict.fromkeys(re.findall(r"^insmod (\S+)", text, re.MULTILINE)))
    for number, path in enumerate(needed):
        with lzma.open(path) if path.endswith(".xz") else open(path, "rb") as source, \
                open(f"{tree}/modules/{number:02}.ko", "wb") as copy:
            copy.write(source.read())
    with open(os.open(f"{tree}/init", os.O_WRONLY | os.O_CREAT, 0o755), "w") as file:
        file.write(init)
    with open(target, "wb") as out:
        names = subprocess.run(["find", "."], cwd=tree, capture_output=True, check=True).stdout
        subprocess.run(["cpio", "-o", "-H", "newc", "--quiet"], cwd=tree, input=names, stdout=out,
                       check=True)
    shutil.rmtree(tree)


def boot(kernel: Kernel, files: str, bin_dir: str, wanted: list[str]) -> Iterator[Outcome]:
    """Outcomes as the guest reports them; the last is the kernel's own."""
    results = f"{DIRECTORY}/results-{kernel.series}"
    shutil.rmtree(results, ignore_errors=True)
    os.makedirs(results)
    kernel_guest.write_plan(results, kernel.series, bin_dir, wanted)
    initramfs(files, f"{DIRECTORY}/init-{kernel.series}", MODULES,
              INIT.replace("MODULES", f"{files}/lib/modules").replace("ROOT", ROOT))
    start = time.monotonic()
    guest = subprocess.Popen([
        "qemu-system-x86_64", "-accel", "tcg", "-icount", "shift=0", "-cpu", "max,-erms",
        "-m", "4096", "-nodefaults", "-no-reboot", "-display", "none", "-nic", "none",
        "-serial", f"file:{results}/console",
        "-kernel", glob.glob(f"{files}/boot/vmlinuz-*")[0],
        "-initrd", f"{DIRECTORY}/init-{kernel.series}",
        "-append", "console=ttyS0 loglevel=5 panic=-1 mitigations=off nokaslr",
        *_shared("/", "root", ",readonly=on,multidevs=remap"), *_shared(results, "results", "")])
    try:
        yield from _reported(guest, results, start + SECONDS)
    finally:
        guest.kill()
        guest.wait()
    yield _kernel_itself(kernel, results, time.monotonic() - start)


def _shared(path: str, tag: str, more: str) -> tuple[str, str]:
    return "-virtfs", f"local,path={path},mount_tag={tag},security_model=none{more}"


def _reported(guest: subprocess.Popen, results: str, end: float) -> Iterator[Outcome]:
    seen = 0
    while True:
        over = guest.poll() is not None or time.monotonic() > end
        lines = _read(f"{results}/outcomes").splitlines(keepends=True)
        for line in lines[seen:]:
            if line.endswith("\n"):
                seen += 1
                yield Outcome(**json.loads(line))
        if over:
            return
        time.sleep(0.5)


def _kernel_itself(kernel: Kernel, results: str, seconds: float) -> Outcome:
    """Fails if the kernel complained, or if the guest did not come to its end."""
    console = _read(f"{results}/console")
    faults = FAULT.findall(console)
    ended = os.path.exists(f"{results}/ended")
    note = ", ".join(dict.fromkeys(faults)) or ("" if ended else "did not come to its end")
    return Outcome("kernel", kernel.series, "kernel log", int(not note), int(bool(note)),
                   seconds=seconds, log=console + _read(f"{results}/log"), note=note)


def _read(path: str) -> str:
    try:
        with open(path, encoding="utf-8", errors="replace") as file:
            return file.read()
    except FileNotFoundError:
        return ""
