#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The suites of scripts/test: what they cover, when a pass is recorded, and which skips fail."""
import contextlib
import glob
import io
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

import yaml

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, f"{ROOT}/scripts")

from levels import __main__ as command  # noqa: E402  (the path comes first)
from levels import (builds, deploy, history, kernel_guest, namespaces, parts,  # noqa: E402
                    record, selection, skips, suites)
from levels.jobs import Job  # noqa: E402
from levels.tally import Outcome  # noqa: E402

ALLOWED = '[[skip]]\nsuites = ["a"]\nmessage = "^no (x|y)"\nreason = "There is none."\n'


class Table(unittest.TestCase):
    def names(self, level, chosen=suites.SUITES):
        """Of the jobs, but without the C++ tests, which only a configured build can list."""
        with mock.patch.object(builds, "configure"), mock.patch.object(
                builds, "introspect", return_value=[]):
            return {job.name for suite in chosen for part in suite.parts
                    for job in part({level: []}) if job.level == level}

    def test_every_namespace_case_runs_somewhere(self):
        in_guests = {name for program in kernel_guest.PROGRAMS
                     for name in namespaces.case_names([program.name])
                     if name.partition(".")[2] in program.tests or not program.tests}
        self.assertEqual({*namespaces.case_names(namespaces.names())},
                         self.names("netns") | in_guests)

    def test_every_namespace_test_that_a_list_names_exists(self):
        named = {*suites.QUICK_NETNS, *suites.THREADED_NETNS, *suites.SANITIZED_NETNS,
                 *suites.SCALABLE, *suites.MIXED, *suites.LARGE, *suites.SCALE}
        self.assertEqual(named - {*namespaces.names(), *namespaces.case_names(named)}, set())

    def test_every_unit_test_that_a_list_names_exists(self):
        found = {name for path in pathlib.Path(ROOT, "tests/unit").rglob("meson.build")
                 for name in re.findall(r"\btest\('(.+?)'", path.read_text())}
        self.assertEqual({*suites.QUICK_UNIT, *suites.THREADED_UNIT} - found, set())

    def test_the_lists_have_every_program_that_has_a_full_size_or_runs_a_release(self):
        for listed, pattern in ((suites.SCALABLE, r"FULL_SIZE|WEFT_(NAT|NODES|POLICY_CASES)\b"),
                                (suites.MIXED, r"(?m)^import released|netlab import release")):
            found = {name for name in namespaces.names() if re.search(
                pattern, pathlib.Path(ROOT, f"tests/netns/{name}_test.py").read_text())}
            # The first two run other tests, and the third compares only with the last release.
            self.assertEqual(found - {"chaos", "fastdp_product", "map"},
                             {name.partition(".")[0] for name in listed})

    def test_every_test_on_a_bare_system_runs_somewhere(self):
        for level in ("fresh", "machines"):
            names = self.names(level)
            for program in {*deploy.names(level)} - names:
                text = pathlib.Path(ROOT, f"tests/{level}/{program}_test.py").read_text()
                for name in re.findall(r"^class (\w+)", text, re.MULTILINE):
                    self.assertIn(f"{program}.{name}", names)

    def test_a_class_is_selected_by_name_and_runs_once(self):
        for own, names, expected in (
                ((), ["newest.Runtimes", "archive"], ["archive", "newest.Runtimes"]),
                ((), ["newest.Runtimes", "newest"], ["newest"]),
                (("way_in.Debian12",), ["way_in.Debian12", "way_in.Debian13"],
                 ["way_in.Debian12"])):
            jobs = parts.python_tests("fresh", *own)(selection.by_level(["fresh"], names))
            self.assertEqual([job.name for job in jobs], expected)
        with self.assertRaisesRegex(selection.UnknownName, "newest.Toolchain"):
            selection.by_level(["fresh"], ["newest.Misspelled"])

    def test_every_cluster_test_runs_somewhere(self):
        self.assertEqual({number for name in self.names("cluster") for number in name.split()},
                         {name[:2] for name in glob.glob("*_test.py",
                                                         root_dir=f"{ROOT}/tests/cluster")})

    def test_the_allowed_skips_and_the_record_name_only_suites_that_exist(self):
        named = {*record.read(), *(name for one in skips.read() for name in one.suites)}
        self.assertLessEqual(named, command.SUITES.keys())

    def test_the_schedule_has_every_suite_that_needs_no_cgroup_v1(self):
        workflow = yaml.safe_load(pathlib.Path(ROOT, ".github/workflows/suites.yml").read_text())
        self.assertEqual(workflow["jobs"]["suite"]["strategy"]["matrix"]["suite"],
                         [suite.name for suite in suites.SUITES[1:]
                          if not self.names("cluster", [suite])])

    def test_the_reference_describes_every_suite(self):
        text = pathlib.Path(ROOT, "docs/reference/testing.md").read_text()
        self.assertEqual([name for name in command.SUITES if f"\n| `{name}` |" not in text], [])


class Command(unittest.TestCase):
    """In a repository of its own, with the suites a, b and c."""

    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.root / "tests").mkdir()
        (self.root / skips.FILE).write_text(ALLOWED)
        self.git("init", "-q")
        self.commit()
        for module in (history, record, skips):
            self.enterContext(mock.patch.object(module, "ROOT", str(self.root)))
        self.ran, self.results, self.obstacles = [], {}, {}
        table = {name: suites.Suite(name, "", [lambda levels, name=name: self.jobs(name, levels)],
                                    obstacle=lambda name=name: self.obstacles.get(name, ""))
                 for name in "abc"}
        self.enterContext(mock.patch.multiple(command, SUITES=table, report_times=mock.Mock()))
        self.enterContext(mock.patch.multiple(suites, QUICK=table["c"], CI=table["b"]))
        self.enterContext(mock.patch.object(namespaces, "obstacle", return_value=""))
        self.enterContext(mock.patch("levels.progress.start"))
        self.enterContext(mock.patch.dict(os.environ, {"PATH": os.environ["PATH"]}, clear=True))

    def git(self, *words):
        return subprocess.check_output(["git", "-c", "user.name=t", "-c", "user.email=t@localhost",
                                        *words], cwd=self.root, text=True).strip()

    def commit(self):
        self.git("add", "-A")
        self.git("commit", "-qm", "text")

    def jobs(self, name, levels):
        def work():
            self.ran.append(name)
            return self.results.get(name, lambda: Outcome("sim", "", name, passed=1))()
        return [Job("sim", "", name, work)] if "sim" in levels else []

    def call(self, line):
        """Returns the exit status."""
        self.ran.clear()
        with mock.patch.object(sys, "argv", ["test", *line.split()]), contextlib.redirect_stdout(
                io.StringIO()) as output:
            status = command.main()
        self.output = output.getvalue()
        return status

    def test_a_pass_is_recorded_and_listed_with_its_commit(self):
        self.assertEqual(self.call("--suite b"), 0)
        head = self.git("rev-parse", "HEAD")
        self.assertEqual({name: one.commit for name, one in record.read().items()}, {"b": head})
        self.commit()
        (self.root / "source").touch()
        self.commit()
        self.call("--suites")
        self.assertRegex(self.output, rf"\na +never *\nb +20\S+ +{head[:8]} +1 +1 *\n")

    def test_a_failure_keeps_the_earlier_pass(self):
        record.write("a", earlier := record.Pass("1234", "2026-01-01T00:00:00Z", 5))
        self.results["a"] = lambda: Outcome("sim", "", "a", passed=1, failed=1)
        self.assertEqual((self.call("--suite a"), record.read()), (1, {"a": earlier}))

    def test_a_suite_that_tested_nothing_has_failed(self):
        for outcomes in ([], [Outcome.of_skip("sim", "", "a", "no x")]):
            self.results["a"] = lambda: outcomes
            self.assertEqual((self.call("--suite a"), record.read()), (1, {}))

    def test_nothing_is_recorded_if_the_sources_are_not_one_clean_commit(self):
        def edit_and_commit():
            (self.root / "source").write_text("edited")
            self.commit()
            return Outcome("sim", "", "a", passed=1)

        (self.root / "source").touch()
        self.assertEqual((self.call("--suite a"), record.read()), (0, {}))
        self.commit()
        self.results["a"] = edit_and_commit
        self.assertEqual((self.call("--suite a"), record.read()), (0, {}))
        self.assertIn("not recorded", self.output)

    def test_nothing_is_recorded_if_a_variable_may_have_narrowed_the_suite(self):
        for name, recorded in (("WEFT_CNI_CYCLES", []), ("WEFT_JOBS", ["a"])):
            with mock.patch.dict(os.environ, {name: "1"}):
                self.assertEqual((self.call("--suite a"), [*record.read()]), (0, recorded))

    def test_nothing_is_recorded_for_a_part_of_a_suite_or_for_ci(self):
        for line in ("--suite a --only sim", "--all --only sim", "--ci"):
            self.assertEqual((self.call(line), record.read()), (0, {}))

    def test_a_selection_without_tests_fails(self):
        self.assertEqual(self.call("--suite a --only fuzz"), 1)

    def test_next_runs_what_never_passed_and_then_the_oldest_pass(self):
        record.write("a", record.Pass("1234", "2026-02-01T00:00:00Z", 5))
        record.write("c", record.Pass("1234", "2026-01-01T00:00:00Z", 5))
        for expected in "bca":
            self.call("--next")
            self.assertEqual(self.ran, [expected])

    def test_a_suite_that_cannot_run_here_fails_by_name_and_is_passed_over_by_next(self):
        self.obstacles["a"] = "it needs another kernel"
        for line, status, ran in (("--suite a", 1, []), ("--next", 0, ["b"])):
            self.assertEqual((self.call(line), self.ran), (status, ran))
            self.assertIn("it needs another kernel", self.output)

    def test_resume_runs_what_has_not_passed_on_the_same_sources(self):
        self.results["b"] = lambda: Outcome("sim", "", "b", failed=1)
        self.assertEqual((self.call("--all"), self.ran), (1, ["a", "b", "c"]))
        self.commit()  # of the record, which is no source
        self.results.clear()
        for expected in (["b"], []):
            self.assertEqual((self.call("--all --resume"), self.ran), (0, expected))
        (self.root / "source").touch()
        self.commit()
        self.assertEqual((self.call("--all --resume"), self.ran), (0, ["a", "b", "c"]))

    def test_a_skip_fails_in_ci_and_in_a_suite_unless_it_is_listed_for_that_suite(self):
        for line, messages, status in (("--suite a", ["no x", "no y"], 0), ("", ["no z"], 0),
                                       ("--only sim", ["no z"], 0), ("--suite b", ["no x"], 1),
                                       ("--suite a", ["no x", "no z"], 1), ("--suite a", [], 1),
                                       ("--ci", ["no z"], 1), ("--ci --only sim", ["no z"], 1)):
            outcome = Outcome("sim", "", "case", passed=1, skipped=2, skips=messages)
            self.results = dict.fromkeys("abc", lambda: outcome)
            with self.subTest(line=line, messages=messages):
                self.assertEqual(self.call(line), status)
                self.assertTrue(self.output.endswith(
                    "1 passed, 2 failed\n" if status else "1 passed, 0 failed, 2 skipped\n"))


class Files(unittest.TestCase):
    def test_of_two_lines_for_one_suite_the_later_pass_counts(self):
        self.assertEqual(record.parse("a\tnew\t2027\t1\r\n\na old 2026 2 # merged\n"),
                         {"a": record.Pass("new", "2027", 1)})

    def test_a_damaged_line_of_the_record_is_named(self):
        with self.assertRaisesRegex(record.Damaged, "suites.tsv:2: "):
            record.parse("a 1 2027 1\n<<<<<<< HEAD\n")

    def test_a_mistake_in_the_allowed_skips_is_an_error(self):
        for old, new in (("There is none.", ""), ("[[skip]]", "[skip]"), ("skip", "skips"),
                         ('["a"]', '"a"'), ("(x|y)", "(x"), ("reason", "why"), ('"T', "T")):
            with self.subTest(new), self.assertRaisesRegex(skips.Invalid, "allowed_skips.toml: "):
                skips.parse(ALLOWED.replace(old, new))

    def test_the_reasons_of_a_unittest_program_s_skips_are_found(self):
        root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (root / "tests/deploy").mkdir(parents=True)
        (root / "tests/deploy/sample_test.py").write_text(
            "import unittest\nclass A(unittest.TestCase):\n"
            " def test_a(self): 'A docstring.'; self.skipTest(\"it's absent\")\n"
            " def test_b(self): pass\n"
            "class B(A):\n @classmethod\n def setUpClass(cls): raise unittest.SkipTest('no root')\n"
            "unittest.main()\n")
        with mock.patch.object(deploy, "ROOT", str(root)):
            outcome = deploy.jobs("deploy", "")[0].work()
        self.assertEqual((outcome.skipped, outcome.skips), (2, ["it's absent", "no root"]))


if __name__ == "__main__":
    unittest.main()
