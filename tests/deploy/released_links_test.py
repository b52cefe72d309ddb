#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Links to the last release's pages and headings still resolve.

Bookmarks, alerts and installed programs hold such links. When a section moves or is renamed, leave
<a id="old-anchor"></a> at its new heading, or at the sentence that links to its new page."""
import os
import re
import subprocess
import sys
import unittest

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, f"{ROOT}/scripts")
from levels import prose  # noqa: E402  (the path comes first)
from levels.history import LAST_RELEASE  # noqa: E402


def git(*words):
    return subprocess.run(["git", "-c", "safe.directory=*", "-C", ROOT, *words],
                          capture_output=True, text=True, check=True).stdout


def anchors(page):
    return prose.anchors(page) | set(re.findall(r'<a id="([^"]+)"></a>', page))


def lost_links(path):
    if not os.path.exists(f"{ROOT}/{path}"):
        return [path]
    with open(f"{ROOT}/{path}", encoding="utf-8") as page:
        lost = anchors(git("show", f"{LAST_RELEASE}:{path}")) - anchors(page.read())
    return [f"{path}#{anchor}" for anchor in sorted(lost)]


class ReleasedLinks(unittest.TestCase):
    maxDiff = None

    def test_every_released_page_and_anchor_exists(self):
        try:
            paths = git("ls-tree", "-r", "--name-only", LAST_RELEASE, "README.md", "SECURITY.md",
                        "docs").split()
        except (FileNotFoundError, subprocess.CalledProcessError):
            self.skipTest("this tree lacks the last release's commit")
        pages = [path for path in paths if path.endswith(".md")]
        self.assertIn("docs/install.md", pages)
        self.assertEqual([link for path in pages for link in lost_links(path)], [])


if __name__ == "__main__":
    unittest.main()
