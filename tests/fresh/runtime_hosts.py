# SPDX-License-Identifier: Apache-2.0
"""Hosts that boot Debian testing with its Docker, Podman and NetworkManager, and install Weft from
the archive. Their switch is also their gateway, and has no route beyond them."""
import functools
import os
import pathlib
import re
import shlex
import subprocess
import tempfile
import unittest

from bare import ROOT  # sets the path by which the next ones are found

import roots
from booted import SECONDS, BootedForRuntimes
from netlab import netns, underlay

BIN = os.environ.get("WEFT_BIN", f"{ROOT}/build/bin")
PACKAGES = ("systemd", "systemd-sysv", "dbus", "udev", "iproute2", "iputils-ping", "procps",
            "iptables", "nftables", "ipset", "busybox-static", "docker.io", "docker-cli",
            "docker-compose", "podman", "netavark", "aardvark-dns", "crun", "catatonit",
            "containernetworking-plugins", "network-manager")
# Each test enables the services that it needs.
DISABLED = ("docker.service", "docker.socket", "containerd.service", "NetworkManager.service",
            "podman.service", "podman.socket", "podman-restart.service",
            "podman-auto-update.service")
PREFIX = f"wf-new{os.getpid()}"
SWITCH = f"{PREFIX}-sw"
GATEWAY = underlay.address(254)
# A web server that answers with its client's address. No runtime tries to pull this tag.
IMAGE = "localhost/server:1"
PAGE = '#!/bin/sh\nprintf "\\r\\n%s\\n" "$REMOTE_ADDR"\n'
SERVER = "#!/bin/sh\ntrap exit TERM\nhttpd -f -p 0.0.0.0:80 -h /srv &\nwait\n"
FETCH = "busybox wget -q -T 3 -O -"


@functools.cache
def archive():
    """The Debian package would need this machine's version of libsodium."""
    return subprocess.run([f"{ROOT}/scripts/package", "--tar", "--bin", BIN], check=True,
                          stdout=subprocess.PIPE, text=True).stdout.split()[-1]


class Host(BootedForRuntimes):
    def __init__(self, root, number, disabled):
        super().__init__(root, f"{PREFIX}-{number}")
        self.number = number
        self.address = underlay.address(number)
        self.write("/etc/hostname", f"host{number}\n")
        self.write("/etc/hosts", f"127.0.0.1 localhost host{number}\n")
        self.write("/etc/machine-id", f"{number:032x}\n")
        pathlib.Path(f"{root}/etc/resolv.conf").unlink(missing_ok=True)  # It may be a link.
        self.write("/etc/resolv.conf", f"nameserver {GATEWAY}\n")
        # The runtimes mount overlays, which cannot be on the root's. These go with its layer.
        for name in ("containerd", "containers", "docker"):
            storage = tempfile.mkdtemp(dir=f"{root}/../layer")
            netns.sh("mount", "--bind", "--mkdir", storage, f"{root}/var/lib/{name}")
        # The host's control groups may have no controllers.
        self.write("/etc/containers/containers.conf",
                   "[containers]\npids_limit = 0\ndefault_ulimits = []\n")
        netns.sh("systemctl", f"--root={root}", "disable", *disabled)
        netns.sh("systemctl", f"--root={root}", "mask", "timers.target")
        netns.sh("tar", "-xzf", archive(), "-C", f"{root}/root")

    def __enter__(self):
        underlay.connect(SWITCH, self.number, self.ns)
        netns.ip(self.ns, f"route add default via {GATEWAY}")
        return super().__enter__()

    def _stop(self):
        super()._stop()
        underlay.disconnect(SWITCH, self.number)
        netns.delete(self.ns)

    def reboot(self):
        self.__exit__()
        self.__enter__()

    def write(self, path, text):
        """A relative path starts in root's home directory, where commands run."""
        file = pathlib.Path(self.root + os.path.join("/root", path))
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text, encoding="utf-8")

    def eventually(self, command):
        """Repeats a command until it succeeds, and returns that attempt's output."""
        return self.sh(f"end=$(($(date +%s) + {SECONDS}));"
                       f"until said=$(sh -euc {shlex.quote(command)} 2>&1); do "
                       '[ "$(date +%s)" -lt $end ] || { echo "$said"; exit 1; }; sleep 0.3; done;'
                       'echo "$said"').strip()

    def install_weft(self):
        self.sh("weft-*/install")

    def import_image(self, runtime):
        self.write("image/srv/cgi-bin/index.cgi", PAGE)
        self.write("image/bin/server", SERVER)
        self.sh("cp /usr/bin/busybox image/bin; chmod -R 755 image;"
                "for name in sh httpd; do ln -sf busybox image/bin/$name; done;"
                f"""tar -cC image . | {runtime} import -c 'CMD ["/bin/server"]' - {IMAGE}""")

    def set_up_podman(self):
        self.sh("weave setup podman")
        self.import_image("podman")

    def follow(self, page, heading):
        """Runs the shell blocks of a guide's section, and saves each other block as the file that
        its first line names."""
        text = pathlib.Path(f"{ROOT}/docs/{page}").read_text(encoding="utf-8")
        text = text.replace("IMAGE", IMAGE).replace("/usr/share/doc/weft/examples",
                                                    "/opt/weft/share")
        section = re.search(rf"(?ms)^#+ {heading}\n(.*?)(?=^## |\Z)", text)[1]
        for language, block in re.findall(r"(?ms)^```(\w+)\n(.*?)^```", section):
            if language == "sh":
                self.sh(block)
            else:
                self.write(re.match(r"# (\S+)\n", block)[1], block)


class OnHosts(unittest.TestCase):
    """The tests of one class share their hosts."""

    RELEASE, PACKAGES, DISABLED = roots.TESTING, PACKAGES, DISABLED

    @classmethod
    def boot(cls, count):
        base = roots.debian(cls.RELEASE, cls.PACKAGES)
        cls.addClassCleanup(netns.delete, SWITCH)
        underlay.build(SWITCH, {})
        netns.ip(SWITCH, "link set br0 address 02:00:00:00:00:01", f"addr add {GATEWAY}/24 dev br0")
        layers = [cls.enterClassContext(roots.layer(base, proc=False)) for _ in range(count)]
        return [cls.enterClassContext(Host(root, number, cls.DISABLED))
                for number, root in enumerate(layers, 1)]


class InMesh(OnHosts):
    """`host` is under test. The other member, `remote`, runs the Podman container `far`."""

    @classmethod
    def setUpClass(cls):
        cls.remote, cls.host = cls.boot(2)
        for host in (cls.remote, cls.host):
            host.install_weft()
        cls.remote.sh(f"weave init; weave invite --address {cls.remote.address} >invited 2>&1 &")
        cls.host.sh(cls.remote.eventually("grep -om1 'weave join weft[^ ]*' invited"))
        cls.remote.set_up_podman()
        cls.remote.sh(f"podman run -d --name far {IMAGE}")
        cls.far = cls.remote.eventually("weave dns-lookup far | grep ^10")

    def assert_reached(self, name):
        self.assertEqual(self.remote.eventually(f"podman exec far {FETCH} {name}"), self.far)

    def assert_unregistered(self, name):
        self.remote.eventually(f"weave status dns >records; ! grep -w {name} records")
