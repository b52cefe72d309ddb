#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The developers' scripts: --help, the build lock, and selecting tests by name."""
import glob
import os
import shutil
import subprocess
import sys
import tempfile
import unittest

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
NOBODY = 65534


def write_script(path, body):
    with open(path, "w", encoding="utf-8") as file:
        file.write(f"#!/bin/sh\n{body}\n")
    os.chmod(path, 0o755)


class CopyOfScripts(unittest.TestCase):
    """A tree with only the scripts, and a directory for the programs that they find."""

    def setUp(self):
        self.tree = self.enterContext(tempfile.TemporaryDirectory())
        os.chmod(self.tree, 0o755)
        for directory in ("scripts", "tests/netns"):
            shutil.copytree(f"{ROOT}/{directory}", f"{self.tree}/{directory}",
                            ignore=shutil.ignore_patterns("__pycache__"))
        self.tools = f"{self.tree}/tools"
        os.mkdir(self.tools)


class Help(CopyOfScripts):
    """Without root, a package manager, a compiler or Python libraries: using any of them fails."""

    def setUp(self):
        super().setUp()
        for name in ("bash", "dirname", "readlink", "sed"):
            os.symlink(shutil.which(name), f"{self.tools}/{name}")
        python = shutil.which("python3", path=os.defpath) or sys.executable
        write_script(f"{self.tools}/python3", f'exec {python} -B -S "$@"')

    def scripts(self):
        """All executables, except dpkg's makefile and the modules of Python packages."""
        paths = glob.glob("scripts/**", root_dir=self.tree, recursive=True)
        return [path for path in sorted(paths)
                if os.path.isfile(f"{self.tree}/{path}")
                and os.access(f"{self.tree}/{path}", os.X_OK)
                and path != "scripts/deploy/debian/rules"
                and not os.path.exists(f"{self.tree}/{os.path.dirname(path)}/__init__.py")]

    def assert_helps(self, *argv):
        user = {"user": NOBODY, "group": NOBODY, "extra_groups": []} if os.geteuid() == 0 else {}
        done = subprocess.run(argv, cwd=self.tree, env={"PATH": self.tools}, capture_output=True,
                              text=True, stdin=subprocess.DEVNULL, timeout=60, **user)
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        self.assertIn("usage: ", done.stdout)

    def test_every_script_answers(self):
        self.assertIn("scripts/deploy/archive/install", self.scripts())
        for script in self.scripts():
            with self.subTest(script):
                self.assert_helps(script, "--help")

    def test_help_may_follow_other_arguments(self):
        for words in ("build --arch arm64 -h", "test --only unit --help", "cluster up --help"):
            with self.subTest(words):
                self.assert_helps(*f"scripts/{words}".split())

    def test_a_machine_without_python_gets_the_usage(self):
        os.remove(f"{self.tools}/python3")
        self.assert_helps("scripts/test", "--help")


if __name__ == "__main__":
    unittest.main()
