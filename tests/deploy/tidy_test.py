#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Which files clang-tidy checks, and that a group of files hides no finding."""
import os
import shutil
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, f"{ROOT}/scripts")

from levels import history, record, tidy  # noqa: E402  (the path comes first)


class Sources(unittest.TestCase):
    def sources_for(self, *wanted):
        texts = {"inner.h": "", "unused.h": "", "outer.h": '#include "inner.h"',
                 "a.cc": '#include "outer.h"', "b.cc": '#include "outer.h"', "unused.cc": "",
                 "tests/a.cc": '#include "inner.h"\n#include "beside.h"', "tests/beside.h": ""}
        return tidy.sources_for(wanted, texts, ["a.cc", "b.cc", "tests/a.cc"])

    def test_a_header_gets_one_user_in_the_product(self):
        self.assertEqual(self.sources_for("inner.h", "outer.h"), (["a.cc"], []))
        self.assertEqual(self.sources_for("inner.h", "b.cc"), (["b.cc"], []))
        self.assertEqual(self.sources_for("inner.h", "tests/a.cc"), (["tests/a.cc", "a.cc"], []))

    def test_a_header_may_be_included_from_its_own_directory(self):
        self.assertEqual(self.sources_for("tests/beside.h"), (["tests/a.cc"], []))

    def test_files_that_nothing_compiles_are_reported(self):
        self.assertEqual(self.sources_for("unused.h", "unused.cc"), ([], ["unused.cc", "unused.h"]))


@unittest.skipUnless(shutil.which("clang-tidy-22"), "needs clang-tidy-22")
class Groups(unittest.TestCase):
    def places(self, texts):
        return [":".join(finding.split(":")[:2])
                for finding in tidy.check_group((), texts, exempt={"old.cc"})]

    def test_a_finding_names_its_file_and_line(self):
        self.assertEqual(self.places({"old.cc": "#include <cstddef>\nint BadName();\n",
                                      "new.cc": "#include <cstddef>\n\nint OtherName();\n"}),
                         ["new.cc:3"])

    def test_an_exempt_file_only_has_to_compile(self):
        self.assertEqual(self.places({"old.cc": "int BadName();\n"}), [])
        self.assertEqual(self.places({"old.cc": "\nunknown name();\n"}), ["old.cc:2"])

    def test_only_an_include_that_one_file_repeats_is_a_duplicate(self):
        self.assertEqual(self.places({"a.cc": "#include <cstddef>\n" * 2,
                                      "b.cc": "#include <cstddef>\n"}), ["a.cc:2"])


class History(unittest.TestCase):
    def setUp(self):
        self.root = self.enterContext(tempfile.TemporaryDirectory())
        self.enterContext(mock.patch.multiple(history, ROOT=self.root,
                                              CACHE=f"{self.root}/cache"))
        subprocess.run(["sh", "-ec", """git init -q; touch same committed edited; git add .
            commit() { git -c user.name=test -c user.email=test@example.org commit -qam text; }
            commit; echo >committed; commit; echo >edited; touch new
            echo /scripts >>.git/info/exclude; mkdir scripts
            cp "$0"/scripts/help "$0"/scripts/source-files scripts""", ROOT],
                       cwd=self.root, check=True)

    def test_changes_count_whether_they_are_committed_or_not(self):
        self.assertEqual(history.changed_files("HEAD~"), {"committed", "edited", "new"})

    def test_changes_count_from_the_last_pass_of_all_files_if_this_history_has_it(self):
        for commit, expected in (("HEAD~", "HEAD~"), ("1" * 40, history.LAST_RELEASE)):
            with mock.patch.object(record, "read",
                                   return_value={"tidy": record.Pass(commit, "2027", 1)}):
                self.assertEqual(history.tidy_commit(), expected)

    def test_without_the_history_all_files_are_checked_and_there_is_no_release(self):
        self.assertEqual(history.changed_files(history.tidy_commit()),
                         {"same", "committed", "edited", "new"})
        self.assertEqual(history.build_release(history.LAST_RELEASE), "")

    def test_a_source_archive_checks_all_files_and_uses_a_cached_release(self):
        subprocess.run(["sh", "-ec", "rm -r .git; echo /scripts >.gitignore"], cwd=self.root,
                       check=True)
        self.assertEqual(history.changed_files(history.tidy_commit()),
                         {".gitignore", "same", "committed", "edited", "new"})
        os.makedirs(f"{history.CACHE}/{history.LAST_RELEASE}/bin")
        self.assertEqual(history.build_release(history.LAST_RELEASE),
                         f"{history.CACHE}/{history.LAST_RELEASE}")


if __name__ == "__main__":
    unittest.main()
