# SPDX-License-Identifier: Apache-2.0
"""Docker as Debian has it, unpacked and never installed, on a host of the lab. The host gets a /etc
of its own, and Docker is told nothing but by the files there.

WEFT_DOCKER=trixie or testing takes the Docker of that Debian, and its docker-compose."""
import os
import shutil
import subprocess

import roots

from .host import Host
from .netns import LabError

SOCKET = "/var/run/docker.sock"
IMAGE = "weft-test"
BUSYBOX = "/bin/busybox"
APPLETS = ("sh", "httpd", "nslookup", "ping", "sleep", "wget")
PROGRAMS = ("docker.io", "containerd", "runc", "tini")
# The kernel refuses an upper directory on an overlay, as a container's disk is one.
OWN_ETC = """
mkdir -p /run/etc && mount -t tmpfs tmpfs /run/etc && mkdir /run/etc/upper /run/etc/work
mount -t overlay overlay -o lowerdir=/etc,upperdir=/run/etc/upper,workdir=/run/etc/work /etc
rm -rf /etc/docker /etc/resolv.conf
"""


def programs() -> str:
    release = os.environ.get("WEFT_DOCKER", "")
    if not release:
        return str(roots.unpacked(*PROGRAMS))
    return str(roots.made_from(release, f"docker-{release}", lambda root: _unpack(release, root)))


def _unpack(release: str, root: str) -> None:
    """Another Debian's run here, save runc, which wants a newer glibc than this one's."""
    packages = " ".join({*PROGRAMS, "docker-cli", "docker-compose"} - {"runc"})
    with roots.layer(roots.debian(release)) as top:
        shutil.copy("/etc/resolv.conf", f"{top}/etc/resolv.conf")
        subprocess.run(["chroot", top, "sh", "-ec", "apt-get -qq update; mkdir /debs; cd /debs; "
                        f"apt-get -qq -o APT::Sandbox::User=root download {packages}"], check=True)
        for name in os.listdir(f"{top}/debs"):
            subprocess.run(["dpkg-deb", "-x", f"{top}/debs/{name}", root], check=True)
    shutil.copy(f"{roots.unpacked(*PROGRAMS)}/usr/sbin/runc", f"{root}/usr/sbin/runc")


class Dockerd:
    def __init__(self, host: Host, bin_dir: str) -> None:
        self.host = host
        self.log = f"{host.folder}/dockerd.log"
        root = programs()
        path = f"{bin_dir}:{root}/usr/bin:{root}/usr/sbin:{os.environ['PATH']}"
        self.environment = dict(os.environ, PATH=path, DOCKER_HOST=f"unix://{SOCKET}",
                                DOCKER_CONFIG=host.folder, WEFT_CONFIG="/nonexistent")
        self.run("sh", "-ec", OWN_ETC)

    def run(self, *argv: str, check: bool = True, seconds: int = 60,
            **variables: str) -> tuple[int, str, str]:
        """A command on the host: (exit code, stdout, stderr)."""
        done = subprocess.run(self.host.command(*argv), capture_output=True, text=True,
                              timeout=seconds, check=False, stdin=subprocess.DEVNULL,
                              env=dict(self.environment, **variables))
        if check and done.returncode != 0:
            raise LabError(f"{self.host.name}: {' '.join(argv)}: {done.stderr}{done.stdout}")
        return done.returncode, done.stdout, done.stderr

    def docker(self, *words: str, check: bool = True) -> str:
        return self.run("docker", *words, check=check)[1].strip()

    def weave(self, *words: str) -> tuple[int, str, str]:
        return self.run("weave", *words, check=False)

    def read(self, path: str) -> str:
        """With the line ends that it has; "" if there is no such file."""
        done = subprocess.run(self.host.command("cat", path), capture_output=True, timeout=10,
                              check=False)
        return done.stdout.decode()

    def write(self, path: str, text: str) -> None:
        self.run("sh", "-c", 'mkdir -p "$(dirname "$1")" && printf %s "$2" >"$1"', "sh", path, text)

    def launch(self) -> None:
        """dockerd, as its unit would start it."""
        with open(self.log, "a", encoding="utf-8") as log:
            subprocess.Popen(self.host.command("dockerd", "-H", f"unix://{SOCKET}",
                                               "--storage-driver", "vfs"),
                             env=self.environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def answers(self) -> bool:
        return self.run("docker", "version", check=False)[0] == 0

    def stop(self, signal: str = "TERM") -> None:
        """Its shims and what they hold live on after a KILL, as they do elsewhere."""
        self.run("sh", "-c", f'pid=$(cat /run/docker.pid) && kill -{signal} $pid && '
                             'while kill -0 $pid 2>/dev/null; do sleep 0.05; done')

    def drop_isolation(self) -> None:
        """Imitates Docker 29, which has no such chain, until Docker next creates a network."""
        self.run("iptables", "-F", "DOCKER-ISOLATION-STAGE-2", check=False)

    def serve(self, name: str, *options: str) -> None:
        """A container that lives until it is ended, and ends at once then."""
        self.docker("run", "-d", "--name", name, "--stop-signal", "KILL", *options, IMAGE, "sleep",
                    "1000")

    def make_image(self) -> None:
        directory = f"{self.host.folder}/image"
        os.makedirs(f"{directory}/bin", exist_ok=True)
        shutil.copy(BUSYBOX, f"{directory}/bin/busybox")
        for applet in APPLETS:
            if not os.path.lexists(f"{directory}/bin/{applet}"):
                os.symlink("busybox", f"{directory}/bin/{applet}")
        self.run("sh", "-c", f"tar -C {directory} -c . | docker import - {IMAGE}")

    def address(self, name: str, network: str = "weave") -> str:
        place = f'(index .NetworkSettings.Networks "{network}").IPAddress'
        return self.docker("inspect", "-f", f"{{{{{place}}}}}", name)
