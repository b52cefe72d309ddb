#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The style checks of pages and program texts find what they should, and nothing else."""
import os
import sys
import unittest

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, f"{ROOT}/scripts")
from levels import prose  # noqa: E402  (the path comes first)


class Prose(unittest.TestCase):
    def test_a_retired_word_is_found_with_its_line(self):
        self.assertEqual(prose.retired_words("a.md", "Fine.\nThe Folder is there.\n"),
                         ['a.md:2: "Folder": write "directory"'])
        self.assertEqual(len(prose.retired_words("a.cc", 'say(\'"\', "start it anew");')), 1)

    def test_released_names_comments_and_longer_words_pass(self):
        self.assertEqual(prose.retired_words("a.md", "A secure `door` is recommended."), [])
        source = '// "a folder"\nbody["door"] = folder; run("DELETE FROM charter");'
        self.assertEqual(prose.retired_words("a.cc", source), [])

    def test_anchors_are_those_of_headings_outside_code(self):
        self.assertEqual(prose.anchors("# Use `weave`, too\n```\n# comment\n```\n## IPv6-only\n"),
                         {"use-weave-too", "ipv6-only"})


if __name__ == "__main__":
    unittest.main()
