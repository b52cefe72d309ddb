#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""scripts/version, in a tree of its own with a made-up history."""
import os
import shutil
import subprocess
import tempfile
import unittest

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))


class Version(unittest.TestCase):
    def setUp(self):
        self.tree = os.path.realpath(self.enterContext(tempfile.TemporaryDirectory()))
        os.mkdir(f"{self.tree}/scripts")
        for name in ("version", "help"):
            shutil.copy(f"{ROOT}/scripts/{name}", f"{self.tree}/scripts")
        with open(f"{self.tree}/meson.build", "w", encoding="utf-8") as file:
            file.write("project('weft', version: '1.2.3', meson_version: '>=1.0')\n")

    def said(self, *argv):
        return subprocess.run(argv, cwd=self.tree, check=True, capture_output=True,
                              text=True).stdout.strip()

    def commit(self):
        self.said("git", "init", "-q")
        self.said("git", "add", ".")
        self.said("git", "-c", "user.name=t", "-c", "user.email=t@example.org", "commit", "-q",
                  "--allow-empty", "-m", "more")
        return self.said("git", "rev-parse", "--short=7", "HEAD")

    def test_a_source_without_git_and_the_release_say_the_number_alone(self):
        self.assertEqual(self.said("scripts/version"), "1.2.3")
        self.commit()
        self.assertEqual(self.said("scripts/version"), "1.2.3")

    def test_later_builds_count_the_commits_since(self):
        last = [self.commit() for _ in range(3)][-1]
        self.assertEqual(self.said("scripts/version"), f"1.2.3+2.g{last}")
        self.assertEqual(self.said("scripts/version", "--tag"), f"1.2.3-2.g{last}")


if __name__ == "__main__":
    unittest.main()
