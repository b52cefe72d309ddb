#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The machinery behind scripts/test and scripts/demo: resuming, failures, progress lines."""
import contextlib
import glob
import io
import os
import subprocess
import sys
import tempfile
import tomllib
import unittest

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, f"{ROOT}/scripts")

from levels import journal, lint, namespaces, tiers  # noqa: E402  (the path comes first)
from levels.jobs import Job, Runner  # noqa: E402
from levels.tally import Outcome, Tally  # noqa: E402

BIN = os.environ.get("WEFT_BIN", f"{ROOT}/build/bin")


class Jobs(unittest.TestCase):
    def setUp(self):
        self.directory = self.enterContext(tempfile.TemporaryDirectory())
        self.enterContext(contextlib.redirect_stdout(io.StringIO()))
        self.ran = []

    def job(self, name, failed=0, alone=False):
        def work():
            self.ran.append(name)
            return Outcome("unit", "asan", name, passed=3, failed=failed)
        return Job("unit", "asan", name, work, alone)

    def run_all(self, jobs, sources="first", resume=True):
        self.ran.clear()
        tally = Tally()
        Runner(tally, journal.Journal(f"{self.directory}/journal", sources, resume)).run(jobs)
        return tally.closing_line()

    def test_resume_runs_what_failed_or_never_ran_and_counts_the_rest(self):
        self.run_all([self.job("a"), self.job("b", failed=1)])
        line = self.run_all([self.job("a"), self.job("b"), self.job("c")])
        self.assertEqual((self.ran, line), (["b", "c"], "9 passed, 0 failed"))

    def test_results_of_other_sources_do_not_count(self):
        self.run_all([self.job("a")])
        self.run_all([self.job("a")], sources="second")
        self.assertEqual(self.ran, ["a"])

    def test_a_later_failure_replaces_a_pass(self):
        self.run_all([self.job("a")])
        self.assertEqual(self.run_all([self.job("a", failed=1)], resume=False),
                         "3 passed, 1 failed")
        self.run_all([self.job("a")])
        self.assertEqual(self.ran, ["a"])

    def test_a_journal_that_was_cut_off_is_still_used(self):
        self.run_all([self.job("a"), self.job("b")])
        path = f"{self.directory}/journal"
        os.truncate(path, os.path.getsize(path) - 10)
        for expected in (["b"], []):
            self.run_all([self.job("a"), self.job("b")])
            self.assertEqual(self.ran, expected)

    def test_the_fingerprint_follows_contents_and_variables(self):
        found = set()
        for text, variables in (("1", {}), ("2", {}), ("2", {"WEFT_NAT": "all"})):
            with open(f"{self.directory}/file", "w", encoding="utf-8") as file:
                file.write(text)
            found.add(journal.fingerprint(self.directory, ["file"], variables))
        self.assertEqual(len(found), 3)

    def test_a_job_that_raises_fails_and_the_next_one_runs(self):
        line = self.run_all([Job("unit", "asan", "broken", lambda: 1 / 0), self.job("a")])
        self.assertEqual(line, "3 passed, 1 failed")

    def test_the_summary_of_a_failure_has_the_end_of_its_details(self):
        log = ("PASS: one\nFAIL: weaver has ended; its log ends with\n"
               + "".join(f"    line {n}\n" for n in range(1, 6)) + ")\n    unrelated\n")
        tally = Tally()
        tally.add(Outcome("netns", "release", "a", failed=1, log=log))
        self.assertEqual([line.strip() for line in tally.failures().splitlines()],
                         ["FAILED: netns release a", "FAIL: weaver has ended; its log ends with",
                          "line 3", "line 4", "line 5"])

    def test_a_job_runs_once_and_those_that_run_alone_come_first(self):
        runner = Runner(Tally())
        runner.run([self.job("a"), self.job("b", alone=True)])
        runner.run([self.job("a"), self.job("c")])
        self.assertEqual(self.ran, ["b", "a", "c"])

    def test_clang_tidy_is_charged_its_cpu_time_and_not_its_waiting(self):
        work = "import time\ntime.sleep(1)\nwhile time.process_time() < 0.3: pass\nexit(3)"
        status, _, seconds = lint.timed(sys.executable, "-c", work)
        self.assertEqual(status, 3)
        self.assertTrue(0.29 < seconds < 1, seconds)

    def test_every_program_that_a_tier_names_exists(self):
        named = {*tiers.QUICK_NETNS, *tiers.SANITIZED_NETNS, *tiers.THREADED_NETNS,
                 *namespaces.ALONE, *namespaces.LARGE, *namespaces.LONG}
        self.assertEqual(len(namespaces.programs(named)), len(named))


class KnownFailures(unittest.TestCase):
    def run_case(self, body, listed="sample.case"):
        """The exit status and the marks of a namespace test program with one case."""
        directory = self.enterContext(tempfile.TemporaryDirectory())
        with open(f"{directory}/known.toml", "w", encoding="utf-8") as file:
            file.write(f'[[test]]\nname = "{listed}"\nbug = "A bug."\n[[chaos]]\nother = 1\n')
        with open(f"{directory}/sample_test.py", "w", encoding="utf-8") as file:
            file.write(f"import harness\nharness.KNOWN_FAILURES = '{directory}/known.toml'\n"
                       f"def case(): {body}\nharness.main(case)\n")
        done = subprocess.run([sys.executable, file.name], capture_output=True, text=True,
                              env=dict(os.environ, PYTHONPATH=f"{ROOT}/tests/netns"), timeout=60)
        return done.returncode, namespaces.MARK.findall(done.stdout)

    def test_a_listed_case_passes_while_its_check_fails(self):
        self.assertEqual(self.run_case("harness.check('x', False)"), (0, ["KNOWN", "PASS"]))

    def test_it_fails_once_its_checks_pass(self):
        self.assertEqual(self.run_case("harness.check('x', True)"), (1, ["PASS", "FAIL"]))

    def test_it_fails_if_a_precondition_does_not_hold(self):
        self.assertEqual(self.run_case("harness.check('x', False); harness.require('y', False)"),
                         (1, ["KNOWN", "FAIL"]))

    def test_an_entry_for_another_program_excuses_nothing(self):
        self.assertEqual(self.run_case("harness.check('x', False)", "other.case"), (1, ["FAIL"]))

    def test_every_listed_case_exists(self):
        with open(f"{ROOT}/tests/known_failures.toml", "rb") as file:
            entries = tomllib.load(file).get("test", [])
        for entry in entries:
            program, case = entry["name"].split(".")
            with open(f"{ROOT}/tests/netns/{program}_test.py", encoding="utf-8") as file:
                self.assertRegex(file.read(), rf"\bmain\([^)]*\b{case}\b")


class Progress(unittest.TestCase):
    def progress(self, script):
        return subprocess.run([f"{ROOT}/scripts/progress", "working", "sh", "-c", script],
                              capture_output=True, text=True, timeout=60)

    def test_a_quick_command_prints_nothing(self):
        done = self.progress("echo noise")
        self.assertEqual((done.returncode, done.stdout, done.stderr), (0, "", ""))

    def test_a_failure_keeps_its_status_and_output(self):
        done = self.progress("echo why >&2; exit 7")
        self.assertEqual((done.returncode, done.stderr), (7, "why\n"))

    def test_a_slow_command_shows_its_last_line(self):
        self.assertRegex(self.progress("echo '[1/2] 50%s'; sleep 13").stdout,
                         r"^working, 0:1\d  \[1/2\] 50%s\nworking: done in 0:1\d\n$")


class Binaries(unittest.TestCase):
    def test_they_do_not_name_the_build_directory(self):
        paths = glob.glob(f"{BIN}/weave*")
        self.assertGreaterEqual(len(paths), 5)
        for path in paths:
            with open(path, "rb") as file:
                self.assertFalse(b"/build/release/" in file.read(), path)


if __name__ == "__main__":
    unittest.main()
