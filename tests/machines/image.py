# SPDX-License-Identifier: Apache-2.0
"""The disk image, kernel and initramfs of a Debian virtual machine that does not have Weft yet.

They are built once and cached with the other root file systems. Debian 13 is used because it
accepts packages built on either supported release."""
import glob
import hashlib
import pathlib
import re
import shutil
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, f"{ROOT}/scripts")

import roots  # noqa: E402  (the path comes first)
from levels import kernels  # noqa: E402

KERNEL = kernels.Kernel("6.12", "trixie")
# systemd-coredump records crashes of processes that systemd does not supervise.
PACKAGES = ("systemd-sysv", "systemd-coredump", "udev", "dbus", "kmod", "linux-sysctl-defaults",
            "qemu-guest-agent", "iproute2", "iputils-ping", "procps", "socat", "curl")
MACHINES = range(1, 10)  # the numbers that have a network configuration
DISK_SIZE = "2G"
# ext4 asks for crc32c only when it mounts, so modprobe does not list it as a dependency.
MODULES = ("virtio_pci", "virtio_blk", "crc32c_generic", "ext4")
INIT = """#!/bin/busybox sh
busybox=/bin/busybox
$busybox mkdir -p /dev /new
$busybox mount -t devtmpfs devtmpfs /dev
for module in /modules/*; do $busybox insmod "$module"; done
$busybox mount -t ext4 /dev/vda /new
exec $busybox switch_root /new /sbin/init
"""
# Periodic jobs would start at random moments of a test, and nobody logs in.
MASKED = ("apt-daily.timer", "apt-daily-upgrade.timer", "dpkg-db-backup.timer", "fstrim.timer",
          "e2scrub_all.timer", "getty.target")


def address(number):
    return f"10.99.0.{number}"


def mac(number):
    return f"52:54:00:00:00:{number:02x}"


def dependencies(deb):
    """What apt installs together with a package. Guests cannot download it, so the image needs it.
    Of alternatives, the newest Debian has the first."""
    fields = subprocess.check_output(
        ["dpkg-deb", "--show", "--showformat=,${Depends},${Recommends}", deb], text=True)
    return re.findall(r", ?([a-z0-9][a-z0-9.+-]+)", fields)


def build(extra_packages=()):
    """Returns a directory with the files disk, vmlinuz and initrd."""
    packages = sorted({*PACKAGES, *extra_packages})
    recipe = pathlib.Path(__file__).read_bytes() + " ".join(packages).encode()
    return roots.made(f"machine-{hashlib.sha256(recipe).hexdigest()[:12]}",
                      lambda directory: _make(directory, packages))


def _make(directory, packages):
    kernel = kernels.unpacked(KERNEL)
    shutil.copy(glob.glob(f"{kernel}/boot/vmlinuz-*")[0], f"{directory}/vmlinuz")
    kernels.initramfs(kernel, f"{directory}/initrd", MODULES, INIT)
    with roots.layer(roots.debian(KERNEL.suite, packages)) as root:
        shutil.copytree(f"{kernel}/lib/modules", f"{root}/usr/lib/modules", symlinks=True,
                        dirs_exist_ok=True)
        _configure(pathlib.Path(root))
        subprocess.run(["umount", f"{root}/proc"], check=True)  # only systemctl needed it
        subprocess.run(["mke2fs", "-q", "-t", "ext4", "-E", "lazy_itable_init=0", "-d", root,
                        f"{directory}/disk", DISK_SIZE], check=True, stdout=subprocess.DEVNULL)


def _configure(root):
    # Each guest gets its own name and machine ID, and nothing of the machine that built the image.
    for name in ("etc/hostname", "var/lib/dbus/machine-id"):
        (root / name).unlink(missing_ok=True)
    for name in ("etc/machine-id", "etc/resolv.conf", "etc/apt/sources.list"):
        (root / name).write_text("")
    (root / "etc/hosts").write_text("127.0.0.1 localhost\n")
    for path in (root / "var/lib/apt/lists").glob("*_*"):
        path.unlink()
    for number in MACHINES:
        (root / f"etc/systemd/network/50-host{number}.network").write_text(
            f"[Match]\nMACAddress={mac(number)}\n[Network]\nAddress={address(number)}/24\n")
    for arguments in (("enable", "systemd-networkd"), ("mask", *MASKED)):
        subprocess.run(["chroot", root, "systemctl", "--quiet", *arguments], check=True)
    # Otherwise the first boot rebuilds caches that are already current.
    for name in ("etc/.updated", "var/.updated"):
        (root / name).touch()
