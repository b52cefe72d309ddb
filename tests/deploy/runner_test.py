#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The machinery behind scripts/test and scripts/demo: scheduling, failures, progress lines."""
import contextlib
import glob
import io
import os
import subprocess
import sys
import tempfile
import threading
import tomllib
import unittest
from unittest import mock

from requirements import needs_namespaces

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, f"{ROOT}/scripts")

from levels import namespaces  # noqa: E402  (the path comes first)
from levels.jobs import CORES, Job, Mode, Runner, after, next_job  # noqa: E402
from levels.tally import Outcome, Tally  # noqa: E402

BIN = os.environ.get("WEFT_BIN", f"{ROOT}/build/bin")


class Jobs(unittest.TestCase):
    def setUp(self):
        self.enterContext(contextlib.redirect_stdout(io.StringIO()))
        self.ran = []

    def job(self, name, failed=0, mode=Mode.SHARED):
        def work():
            self.ran.append(name)
            return Outcome("unit", "asan", name, passed=3, failed=failed)
        return Job("unit", "asan", name, work, mode)

    def run_all(self, jobs):
        tally = Tally()
        Runner(tally).run(jobs)
        return tally.closing_line()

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
        runner.run([self.job("a"), self.job("b", mode=Mode.ALONE)])
        runner.run([self.job("a"), self.job("c")])
        self.assertEqual(self.ran, ["b", "a", "c"])

    def test_a_job_that_runs_alone_shares_the_machine_with_nothing(self):
        shared, alone, background = (self.job(mode.name, mode=mode) for mode in Mode)
        self.assertIsNone(next_job([shared, alone, background], [alone], 12))
        for other in (shared, background):
            self.assertIsNone(next_job([alone], [other], 12))

    def test_background_jobs_have_their_own_limit(self):
        shared, background = self.job("a"), self.job("b", mode=Mode.BACKGROUND)
        self.assertIs(next_job([shared, background], [shared] * 3, 3), background)
        self.assertIs(next_job([background, shared], [background] * CORES, 1), shared)

    def test_more_jobs_than_cores_run_only_while_cpu_time_is_free(self):
        for free_share, seconds, failed in ((1.0, 120, 0), (0.1, 3, CORES + 1)):
            meeting, tally = threading.Barrier(CORES + 1, timeout=seconds), Tally()
            jobs = [Job("unit", "", str(n), lambda: Outcome("unit", "", str(meeting.wait())))
                    for n in range(CORES + 1)]
            with mock.patch("levels.load.Load.free_share", return_value=free_share):
                Runner(tally).run(jobs, CORES + 1)
            self.assertEqual(tally.failed, failed)

    def test_a_job_runs_only_after_the_one_that_it_needs_has_passed(self):
        jobs = [*after(self.job("good"), [self.job("a")]),
                *after(self.job("bad", failed=1), [self.job("b")])]
        self.assertEqual(self.run_all(jobs[::-1]), "9 passed, 1 failed")
        self.assertEqual(self.ran, ["bad", "good", "a"])

    def test_a_job_that_needs_an_unknown_one_is_an_error(self):
        with self.assertRaises(ValueError):
            self.run_all(after(self.job("absent"), [self.job("a")])[1:])


@needs_namespaces
class Cases(unittest.TestCase):
    SAMPLE = ("import harness\ndef plain(): harness.check('x', True)\n"
              "@harness.slow\ndef long(): pass\n@harness.alone\ndef timed(): pass\n"
              "harness.main(plain, long, timed)\n")

    def jobs(self, text, **options):
        self.root = self.enterContext(tempfile.TemporaryDirectory())
        os.makedirs(f"{self.root}/tests/netns")
        with open(f"{self.root}/tests/netns/sample_test.py", "w", encoding="utf-8") as file:
            file.write(text)
        self.enterContext(mock.patch.multiple(namespaces, ROOT=self.root, LOGS=self.root))
        self.enterContext(mock.patch.dict(os.environ, PYTHONPATH=f"{ROOT}/tests/netns"))
        return namespaces.jobs("release", BIN, **options)

    def test_marks_select_and_schedule_cases(self):
        jobs = self.jobs(self.SAMPLE, accepts=lambda marks: "slow" not in marks)
        self.assertEqual([(job.name, job.mode) for job in jobs],
                         [("sample.plain", Mode.SHARED), ("sample.timed", Mode.ALONE)])

    def test_a_case_counts_once_however_many_checks_it_has(self):
        jobs = self.jobs("import harness\ndef good(): [harness.check('x', True) for _ in 'abc']\n"
                         "def bad(): good(); harness.check('y', False); harness.check('z', False)\n"
                         "def partly(): good(); print('SKIP: the rest')\n"
                         "harness.main(good, bad, partly)\n")
        outcomes = [job.work() for job in jobs]
        self.assertEqual([(one.passed, one.failed, one.skipped) for one in outcomes],
                         [(1, 0, 0), (0, 1, 0), (0, 0, 1)])
        self.assertEqual(outcomes[2].skips, ["the rest"])

    def test_only_cases_that_may_run_the_last_release_wait_for_its_build(self):
        chaos = {job.name: job.after
                 for job in namespaces.jobs("release", BIN, ["chaos"], release_job="build")}
        self.assertEqual((chaos["chaos.mixed-versions"], chaos["chaos.broadcasts"]), ("build", ""))
        for start, expected in (("", ""), ("import released\n", "build")):
            jobs = self.jobs(start + self.SAMPLE, release_job="build")
            self.assertEqual({job.after for job in jobs}, {expected})

    def test_a_case_that_checks_nothing_fails(self):
        jobs = self.jobs(self.SAMPLE, wanted=["sample.plain", "sample.long"])
        self.assertEqual([job.work().failed for job in jobs], [0, 1])

    def test_a_program_that_cannot_list_its_cases_fails(self):
        job, = self.jobs("import missing_module")
        outcome = job.work()
        self.assertEqual(outcome.failed, 1)
        self.assertIn("missing_module", outcome.log)

    def test_no_process_or_namespace_outlives_a_case(self):
        job, = self.jobs("import fcntl, harness, subprocess\ndef case():\n"
                         " harness.netns.add('wf-left-over')\n"
                         " file = open(__file__)\n fcntl.flock(file, fcntl.LOCK_EX)\n"
                         " subprocess.Popen(['sleep', '60'], stdin=file, start_new_session=True)\n"
                         " harness.check('x', True)\nharness.main(case)\n")
        self.assertEqual(job.work().passed, 1)
        self.assertFalse(os.path.exists("/run/netns/wf-left-over"))
        subprocess.run(["flock", "-n", f"{self.root}/tests/netns/sample_test.py", "true"],
                       check=True)


class WithoutPrivileges(unittest.TestCase):
    """Like root in an ordinary container."""

    def run_unprivileged(self, *argv):
        drop = ["setpriv", "--bounding-set=-net_admin,-sys_admin", "--inh-caps=-all"]
        return subprocess.run([*([] if namespaces.obstacle() else drop), *argv], text=True,
                              cwd=f"{ROOT}/scripts", capture_output=True, timeout=120)

    def test_ci_fails_before_it_runs_anything(self):
        done = self.run_unprivileged("./test", "--ci", "--only", "style", "page")
        self.assertEqual((done.returncode, done.stdout), (1, ""))
        self.assertRegex(done.stderr, "cannot create network namespaces: .*\n.*--privileged")

    def test_ci_also_fails_if_only_the_runner_finds_the_obstacle(self):
        done = self.run_unprivileged(sys.executable, *"-m levels --ci --only style page".split())
        self.assertEqual((done.returncode, done.stdout), (1, ""))
        self.assertIn("cannot create network namespaces", done.stderr)

    def test_a_namespace_case_is_counted_as_skipped(self):
        done = self.run_unprivileged(sys.executable, "-c", "from levels.namespaces import jobs\n"
                                     "print(jobs('', '', ['relay.line'])[0].work())")
        self.assertIn("passed=0, failed=0, skipped=1", done.stdout, done.stderr)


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
