#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The archive for every Linux: unpacked by an ordinary user, installed by root, on Debian 11 to 13
and on roots without glibc. Each time a container there reaches one on a host of another kind."""
import os
import re
import shutil
import subprocess
import sys
import time
import unittest

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, f"{HERE}/../netns")

from harness import PREFIX, ROOT, empty_lab, lab, netns, ping, state  # noqa: E402
import roots  # noqa: E402

BIN = os.environ.get("WEFT_BIN", f"{ROOT}/build/bin")
NAME_PASSWORD = """echo 'password-file = "/etc/weave/password"' >> /etc/weave/weaver.conf"""
SECRET = "a password for two kinds of hosts"
USER = "1000"


class Machine:
    """A root that is entered in the namespaces of a host of the lab."""

    def __init__(self, root, host):
        self.root = root
        self._enter = ["nsenter", "-t", str(host.record["holder"]), "-n", "-u", "-i", "-p", "--"]
        for directory in ("dev", "run/netns", "etc", "tmp", "proc"):
            os.makedirs(f"{root}/{directory}", exist_ok=True)
        self._outside("mount", "-t", "proc", "proc", f"{root}/proc")
        self._outside("mount", "--rbind", "/dev", f"{root}/dev")
        self._outside("mount", "-t", "tmpfs", "tmpfs", f"{root}/run")
        os.makedirs(f"{root}/run/netns")
        self._outside("mount", "--rbind", "/run/netns", f"{root}/run/netns")

    def _outside(self, *argv):
        subprocess.run([*self._enter, *argv], check=True)

    def sh(self, command):
        """(exit code, what it said) of a command line of root's there."""
        done = subprocess.run(
            [*self._enter, shutil.which("chroot"), self.root, self._shell(), "-c", command],
            env={"PATH": "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME": "/"},
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
            errors="replace", timeout=120, check=False)
        return done.returncode, done.stdout

    def _shell(self):
        for path in ("/bin/sh", "/usr/bin/sh"):
            if os.path.lexists(self.root + path):
                return path
        for path in ("/bin/busybox", "/usr/bin/busybox"):
            if os.path.exists(self.root + path):
                os.makedirs(f"{self.root}/bin", exist_ok=True)
                subprocess.run(["chroot", self.root, path, "--install", "-s", "/bin"], check=True)
                return "/bin/sh"
        raise AssertionError(f"no shell in {self.root}")


def archive():
    """The path of a fresh one."""
    done = subprocess.run([f"{ROOT}/scripts/package", "--tar", "--bin", BIN], check=True,
                          stdout=subprocess.PIPE, text=True)
    return done.stdout.split()[-1]


def owners(root):
    """Of all files below, as numbers."""
    return {os.lstat(f"{directory}/{name}").st_uid
            for directory, directories, files in os.walk(root) for name in [*directories, *files]}


def wait_for(what, seconds, condition):
    end = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > end:
            raise AssertionError(f"not within {seconds} s: {what}")
        time.sleep(0.2)


@unittest.skipUnless(os.geteuid() == 0, "needs root")
class Archive(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.packed = archive()
        cls.enterClassContext(empty_lab())
        state().prepare(2, SECRET, "full", [])
        state().start_host("h1", ["--ipalloc-init=consensus=1"])
        lab("pod", "add", "p1", "h1")

    def works_on(self, made):
        with roots.layer(made, proc=False) as root:
            machine = Machine(root, state().host("h2"))
            try:
                directory = self.install(machine)
                self.join(machine)
                self.reach(machine)
                self.upgrade_and_remove(machine, directory)
            finally:
                machine.sh("/opt/weft/bin/weave stop")

    def test_on_debian_12(self):
        self.works_on(roots.debian("bookworm"))

    def test_on_debian_11(self):
        self.works_on(roots.debian("bullseye"))

    def test_on_debian_13(self):
        self.works_on(roots.debian("trixie"))

    def test_with_another_libc(self):
        self.works_on(roots.musl())

    def test_without_any_libc(self):
        self.works_on(roots.busybox())

    def test_it_has_the_licenses_of_the_libraries_inside_the_programs(self):
        names = subprocess.check_output(["tar", "-tzf", self.packed], text=True)
        for library in ("gcc-runtime", "libnl"):
            self.assertIn(f"/share/licences/{library}\n", names)

    def test_it_refuses_beside_the_debian_package(self):
        with roots.layer(roots.debian("bookworm")) as root:
            with open(f"{root}/var/lib/dpkg/status", "a", encoding="utf-8") as file:
                file.write("\nPackage: weft\nStatus: install ok installed\nVersion: 0.1.0\n"
                           "Architecture: amd64\nMaintainer: Weft\nDescription: x\n\n")
            subprocess.run(["tar", "-xzf", self.packed, "-C", f"{root}/tmp"], check=True)
            name = os.path.basename(self.packed).removesuffix(".tar.gz")
            done = subprocess.run(["chroot", root, f"/tmp/{name}/install"], stdout=subprocess.PIPE,
                                  stderr=subprocess.STDOUT, text=True, check=False)
            self.assertNotEqual(done.returncode, 0)
            self.assertIn("apt remove weft", done.stdout)
            self.assertFalse(os.path.exists(f"{root}/opt/weft"))

    def done(self, machine, command):
        code, said = machine.sh(command)
        self.assertEqual(code, 0, said)
        return said

    def install(self, machine):
        """Unpacked by an ordinary user, beside Weave's own script."""
        home = f"{machine.root}/tmp/somebody"
        os.mkdir(home)
        os.chown(home, int(USER), int(USER))
        with open(self.packed, "rb") as file:  # by root, as only root may go to either directory
            subprocess.run(["setpriv", "--reuid", USER, "--regid", USER, "--clear-groups", "tar",
                            "-xz"], check=True, cwd=home, stdin=file)
        directory = f"/tmp/somebody/{os.listdir(home)[0]}"
        os.makedirs(f"{machine.root}/usr/local/bin", exist_ok=True)
        script = f"{machine.root}/usr/local/bin/weave"
        with open(script, "w", encoding="utf-8") as file:
            file.write("#!/bin/sh\necho Weave Net\n")
        os.chmod(script, 0o755)
        said = self.done(machine, f"{directory}/install")
        self.assertIn("/opt/weft", said)
        self.assertIn("weave init", said)
        self.assertEqual(owners(f"{machine.root}/opt/weft"), {0})
        return directory

    def join(self, machine):
        password = f"{machine.root}/etc/weave/password"
        with open(password, "w", encoding="utf-8") as file:
            file.write(f"{SECRET}\n")
        os.chmod(password, 0o600)
        with open(f"{machine.root}/etc/hosts", "w", encoding="utf-8") as file:
            file.write("127.0.0.1 localhost\n10.99.0.1 first.example\n")
        self.done(machine, f"{NAME_PASSWORD}; weave launch")
        self.done(machine, "weave connect first.example")
        wait_for("connected, encrypted", 60, lambda: "established encrypted" in self.done(
            machine, "weave status connections"))

    def reach(self, machine):
        pod = f"{PREFIX}c"
        netns.add(pod)
        try:
            address = re.search(r"\d+\.\d+\.\d+\.\d+", self.done(machine, f"weave attach {pod}"))
            self.assertIsNotNone(address)
            wait_for("a ping from another host", 20, lambda: ping("p1", address[0]) > 0)
            self.done(machine, f"weave detach {pod}")
        finally:
            netns.delete(pod)

    def upgrade_and_remove(self, machine, directory):
        self.assertIn("weave stop", self.done(machine, f"{directory}/install"))
        self.assertIn("established", self.done(machine, "weave status connections"))
        self.done(machine, "weave reset && /opt/weft/install --remove")
        left = [name for name in ("opt/weft", "opt/cni/bin/weave-net", "usr/local/bin/weaver")
                if os.path.lexists(f"{machine.root}/{name}")]
        self.assertEqual(left, [])
        self.assertEqual(self.done(machine, "weave"), "Weave Net\n")


if __name__ == "__main__":
    unittest.main()
