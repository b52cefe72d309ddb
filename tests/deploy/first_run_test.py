#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The scripts on a user's machine: without git, apt, root or privileges. Installing and building
are replaced by stubs that record that they were called."""
import glob
import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

from requirements import needs_namespaces

ROOT = Path(__file__).resolve().parents[2]
AS_USER = {"user": 65534, "group": 65534, "extra_groups": []} if os.geteuid() == 0 else {}
COMMIT = "git add -A; git -c user.name=t -c user.email=t@example.org commit -qm all"
UNPRIVILEGED = "setpriv --bounding-set=-net_admin,-sys_admin"
needs_apt = unittest.skipUnless(shutil.which("apt-get"), "needs apt")


class Archive(unittest.TestCase):
    """An unpacked source archive that contains only the scripts."""

    def setUp(self):
        self.top = Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        self.tree, self.tools = self.top / "weft", self.top / "tools"
        shutil.copytree(ROOT / "scripts", self.tree / "scripts",
                        ignore=shutil.ignore_patterns("__pycache__"))
        for name in (".gitignore", "LICENSE", "meson.build"):
            shutil.copy(ROOT / name, self.tree)
        self.tools.mkdir()
        self.path = f"{self.tools}:/usr/bin:/bin:/usr/sbin:/sbin"
        self.calls = self.top / "calls"
        self.calls.touch()
        self.sh("chmod -R a+rX ..; chmod a+w ../calls; mkdir -m 777 build")
        self.stub("weft/scripts/build", f"echo build >>{self.calls}; exit 1")
        self.stub("tools/apt-get", f"echo apt >>{self.calls}; exit 100")

    def stub(self, name, body=""):
        (self.top / name).unlink(missing_ok=True)
        (self.top / name).write_text(f"#!/bin/sh\n{body}\n")
        (self.top / name).chmod(0o755)

    def sh(self, command, status=0, **user):
        done = subprocess.run(["sh", "-ec", command], cwd=self.tree, env={"PATH": self.path},
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              timeout=300, **user)
        self.assertEqual(done.returncode, status, done.stdout)
        return done.stdout

    def assert_stops(self, command, message, calls=(), **user):
        output = self.sh(command, 1, **user)
        self.assertRegex(output, message)
        self.assertNotRegex(output, "Traceback|command not found")
        self.assertEqual(set(self.calls.read_text().split()), set(calls), output)
        return output


class SourceFiles(Archive):
    def listed(self):
        return self.sh("scripts/source-files").split("\0")[:-1]

    def test_an_archive_lists_the_same_files_as_a_checkout(self):
        self.sh("""mkdir -p build-x .cache a/build a/__pycache__; ln -s a link
                   touch build-x/f .cache/f a/build/f a/__pycache__/f a/.f.swp 'a/b c' builder""")
        archive = self.listed()
        self.assertLessEqual({"a/build/f", "a/b c", "builder", "link"}, set(archive))
        self.sh(f"git init -q; touch deleted; {COMMIT}; rm deleted")
        self.assertEqual(archive, self.listed())

    def test_gitignore_has_only_patterns_that_work_without_git(self):
        for line in (ROOT / ".gitignore").read_text().splitlines():
            self.assertRegex(line, r"^(#.*|/?[\w.*-]*/?)$")

    def test_a_meson_build_directory_of_any_name_is_left_out(self):
        before = self.listed()
        self.sh("mkdir -p out/x/meson-private; touch out/x/build.ninja")
        self.assertEqual(self.listed(), before)

    def test_a_surrounding_repository_is_ignored(self):
        before = self.listed()
        self.sh("touch -d @4000000000 LICENSE; cd ..; git init -q; echo weft >.gitignore;" + COMMIT)
        self.assertEqual(self.listed(), before)
        self.assertEqual(self.sh("scripts/source-files --time"), "4000000000\n")

    def test_packaging_needs_no_git(self):
        for name in ("weaver", "weave", "weave-net", "weave-npc"):
            self.stub(f"tools/{name}", "echo weave 1.2.3")
        self.stub("weft/scripts/install-deps")
        self.stub("tools/dpkg-buildpackage", "cp LICENSE ../weft.deb")
        self.assertIn("weft.deb", self.sh("scripts/package --bin ../tools"))


@needs_apt
class Preconditions(Archive):
    def setUp(self):
        super().setUp()
        self.stub("tools/dpkg-query")  # No package is installed.

    @needs_namespaces
    def test_the_demo_names_missing_capabilities(self):
        self.assert_stops(f"{UNPRIVILEGED} scripts/demo", "CAP_SYS_ADMIN\n.*--privileged")

    @needs_namespaces
    def test_capabilities_alone_do_not_pass_the_probe(self):
        self.stub("tools/ip", "echo Unknown device type; echo more; exit 2")
        self.assert_stops("scripts/can-make-namespaces", r"\A.*Unknown device type\n\Z")

    def test_the_demo_suggests_sudo_where_user_namespaces_are_forbidden(self):
        self.stub("tools/unshare", "echo Operation not permitted; exit 1")
        self.assert_stops("scripts/demo", "not permitted\n.*with sudo", **AS_USER)

    def test_a_user_gets_one_command_for_the_missing_packages(self):
        self.stub("tools/unshare")
        for script, groups in (("demo", "build lab"), ("package", "build package")):
            output = self.assert_stops(
                f"scripts/{script}", f"sudo {self.tree}/scripts/install-deps {groups}\n", **AS_USER)
            self.assertEqual(output.count("sudo"), 1)

    def test_a_build_directory_that_cannot_be_written(self):
        self.stub("tools/unshare")
        self.sh("chmod 555 build")
        for script in ("demo", "package", "test"):
            self.assert_stops(f"scripts/{script}", "Cannot write to .*/build", **AS_USER)

    def test_missing_programs(self):
        self.stub("tools/unshare")
        for command in ("WEFT_BIN=none scripts/demo", "scripts/package --bin none",
                        "scripts/deploy/image --bin none"):
            self.assert_stops(command, "no program weaver in", **AS_USER)

    def test_the_image_needs_root(self):
        self.assert_stops("scripts/deploy/image", "needs root.*sudo", **AS_USER)

    @needs_namespaces
    def test_the_image_tries_buildah_and_its_downloads_first(self):
        self.stub("weft/scripts/install-deps")
        self.stub("weft/scripts/toolchain")  # the real one depends on this user's cache
        self.stub("tools/buildah", "exit 1")
        self.assert_stops("scripts/deploy/image", "buildah does not work")
        self.stub("tools/buildah")
        self.assert_stops("scripts/deploy/image", "cannot download", ["apt"])

    def test_the_archive_downloads_first(self):
        self.stub("weft/scripts/install-deps")
        self.stub("tools/dpkg", "echo amd64")
        self.assert_stops("scripts/package --tar", "debian-archive-keyring", ["apt"])

    def test_a_release_needs_a_checkout_and_its_cross_compiler(self):
        self.stub("weft/scripts/install-deps")
        self.stub("tools/dpkg", "echo amd64")
        self.assert_stops("scripts/release", "not a git checkout")
        self.sh(f"git init -q; {COMMIT}; chmod -R a+rX .git")
        self.assert_stops("scripts/release", "cross: .*privileged", **AS_USER)

    @needs_namespaces
    def test_ubuntu_gets_debians_keyring_and_no_snap(self):
        names = self.sh("""echo ID=ubuntu >os; unshare --mount sh -ec '
            mount --bind os /etc/os-release; scripts/install-deps --names image browser'""").split()
        self.assertIn("debian-archive-keyring", names)
        self.assertNotIn("chromium", names)


class WithoutApt(Archive):
    def setUp(self):
        super().setUp()
        (self.tools / "apt-get").unlink()
        for name in glob.glob("*", root_dir="/usr/bin"):
            if not name.startswith(("apt", "dpkg")):
                (self.tools / name).symlink_to(f"/usr/bin/{name}")
        self.path = str(self.tools)
        self.stub("tools/unshare")

    def test_the_demo_lists_the_libraries_and_goes_on_to_the_build(self):
        self.assert_stops("scripts/demo", "libsodium", ["build"], **AS_USER)

    def test_a_missing_tool_stops_it(self):
        (self.tools / "iperf3").unlink()
        self.assert_stops("scripts/demo", "these programs: iperf3", **AS_USER)

    def test_packaging_says_that_it_needs_debian(self):
        self.assert_stops("scripts/package", "Debian 12 or 13 container")
        self.assert_stops("scripts/release", "Debian 12")


if __name__ == "__main__":
    unittest.main()
