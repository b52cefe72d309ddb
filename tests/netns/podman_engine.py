# SPDX-License-Identifier: Apache-2.0
"""podman 5 with netavark, from Debian 13: unpacked for the tests and never installed. It runs on a
host of the lab, in a root of its own that is thrown away.

WEFT_PODMAN=testing takes the Podman and netavark of that Debian instead."""
import os
import re
import shutil
import subprocess
import time

import roots  # found by the path that harness has set
from netlab import netns
from netlab.netns import LabError
from runtimes import IMAGE, make_image

RELEASE = os.environ.get("WEFT_PODMAN", "trixie")
PACKAGES = ("podman", "netavark", "aardvark-dns", "crun", "containernetworking-plugins", "iptables",
            "iproute2")
CONTAINERS = """\
[containers]
cgroups = "disabled"
log_driver = "k8s-file"
[engine]
cgroup_manager = "cgroupfs"
events_logger = "file"
runtime = "crun"
"""
STORAGE = '[storage]\ndriver = "vfs"\nrunroot = "/run/containers"\ngraphroot = "/var/lib/podman"\n'
POLICY = '{"default": [{"type": "insecureAcceptAnything"}]}'
# The root must be the mount namespace's own: after a mere chroot, `podman exec` would land outside.
# $1 Debian, $2 the lab's directory of the host, $3 our programs. The kernel refuses an upper
# directory on an overlay, as a container's disk is one.
ROOT = r"""
mount --make-rprivate /
mkdir -p /run/podman && mount -t tmpfs tmpfs /run/podman
cd /run/podman && mkdir upper work root
mount -t overlay overlay -o "lowerdir=$1,upperdir=upper,workdir=work" root
mkdir -p root/lab root/weft root/old root/var/lib/weave/cni "$2/cni"
mount --bind "$2" root/lab && mount --bind "$2/cni" root/var/lib/weave/cni
mount --bind "$3" root/weft
mount -t proc proc root/proc && mount -t sysfs sysfs root/sys && mount --rbind /dev root/dev
mount -t cgroup2 cgroup2 root/sys/fs/cgroup
mount -t tmpfs tmpfs root/run && mkdir -p root/run/lock root/usr/local/lib/netavark
ln -s /weft/weave-net root/usr/local/lib/netavark/weave
cd root && pivot_root . old && cd / && umount -l /old
echo ready
exec sleep infinity
"""


def debian_with_podman():
    return roots.made_from(RELEASE, f"podman-{RELEASE}", _unpack)


def _unpack(root):
    base = roots.debian(RELEASE)
    subprocess.run(["cp", "-a", "--reflink=auto", f"{base}/.", root], check=True)
    with roots.layer(base) as top:
        with open("/etc/resolv.conf", encoding="utf-8") as own, \
                open(f"{top}/etc/resolv.conf", "w", encoding="utf-8") as file:
            file.write(own.read())
        subprocess.run(["chroot", top, "sh", "-ec", "apt-get -qq update; apt-get -qq install -y "
                        f"--download-only --no-install-recommends {' '.join(PACKAGES)}"],
                       check=True, stdout=subprocess.DEVNULL)
        archives = f"{top}/var/cache/apt/archives"
        for name in sorted(os.listdir(archives)):
            if name.endswith(".deb"):
                subprocess.run(["dpkg-deb", "-x", f"{archives}/{name}", root], check=True)
    for name in ("iptables", "iptables-save", "iptables-restore", "ip6tables"):  # alternatives
        if not os.path.lexists(f"{root}/usr/sbin/{name}"):
            os.symlink("xtables-nft-multi", f"{root}/usr/sbin/{name}")


def _lend_libraries(program, root, directory):
    """Those of our program that the other Debian lacks, or has in another version."""
    os.makedirs(directory, exist_ok=True)
    listing = subprocess.run(["ldd", program], capture_output=True, text=True, check=True).stdout
    for path in re.findall(r"=> (/\S+)", listing):
        if not os.path.exists(f"{root}/usr/lib/x86_64-linux-gnu/{os.path.basename(path)}"):
            shutil.copy(path, directory)


class Podman:
    def __init__(self, host, bin_dir):
        self.host = host
        self.holder = subprocess.Popen(
            host.command("unshare", "--mount", "sh", "-ec", ROOT, "sh", debian_with_podman(),
                         host.folder, os.path.realpath(bin_dir)),
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        said = self.holder.stdout.readline()
        if said != "ready\n":
            raise LabError(f"{host.name}: no root for podman: {said}{self.holder.stdout.read()}")
        _lend_libraries(f"{bin_dir}/weave", debian_with_podman(), f"{host.folder}/lib")
        self.write("/etc/containers/containers.conf", CONTAINERS)
        self.write("/etc/containers/storage.conf", STORAGE)
        self.write("/etc/containers/policy.json", POLICY)
        make_image(f"{host.folder}/image.tar")
        self.podman("load", "-q", "-i", "/lab/image.tar")

    def run(self, *argv, check=True, seconds=60, stdin=""):
        """A command beside podman: (exit code, stdout, stderr)."""
        # nsenter, which entered the host's namespace of processes, has the shell as its child.
        with open(f"/proc/{self.holder.pid}/task/{self.holder.pid}/children",
                  encoding="ascii") as file:
            inside = file.read().split()[0]
        environment = {"PATH": "/weft:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin",
                       "HOME": "/root", "LD_LIBRARY_PATH": "/lab/lib",
                       "WEFT_CONFIG": "/nonexistent"}
        done = subprocess.run(["nsenter", "-t", inside, "-m", "-u", "-i", "-n", "-p", "--", *argv],
                              input=stdin, capture_output=True, text=True, timeout=seconds,
                              check=False, env=environment)
        if check and done.returncode != 0:
            raise LabError(f"{self.host.name}: {' '.join(argv)}: {done.stderr}{done.stdout}")
        return done.returncode, done.stdout, done.stderr

    def podman(self, *words, check=True):
        return self.run("podman", *words, check=check)[1].strip()

    def weave(self, *words):
        return self.run("weave", *words, check=False)

    def write(self, path, text):
        self.run("sh", "-c", 'mkdir -p "$(dirname "$1")" && cat >"$1"', "sh", path, stdin=text)

    def read(self, path):
        """"" if there is no such file."""
        return self.run("cat", path, check=False)[1]

    def serve(self, name, *options):
        """A container with a web server; its address, from what podman knows of it."""
        self.podman("run", "-d", "--name", name, *options, IMAGE, "/bin/httpd", "-f", "-p", "80",
                    "-h", "/www")
        return self.address(name)

    def address(self, name, network="weave"):
        place = f'(index .NetworkSettings.Networks "{network}").IPAddress'
        return self.podman("inspect", "-f", f"{{{{{place}}}}}", name)

    def close(self):
        netns.signal_pid(self.holder.pid, 15)
        self.holder.wait(timeout=10)


if __name__ == "__main__":  # makes the root beforehand: it takes minutes the first time
    start = time.monotonic()
    print(debian_with_podman(), f"{time.monotonic() - start:.0f} s")
