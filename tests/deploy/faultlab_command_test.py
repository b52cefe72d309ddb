#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The command line of scripts/chaos: its options, output and exit status, with made-up results in
place of a lab."""
import contextlib
import dataclasses
import io
import multiprocessing
import os
import re
import signal
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

from faultlab_test import MESH, ROOT, violation

sys.path.insert(0, f"{ROOT}/scripts")
from faultlab import __main__ as command  # noqa: E402
from faultlab import campaign, deployment, generate, pool, run  # noqa: E402
from faultlab.findings import Result  # noqa: E402
from faultlab.mesh import Programs  # noqa: E402
from netlab import release  # noqa: E402


def entry(name, needs, lines=MESH):
    return (f'[[chaos]]\nname = "{name}"\nbug = "b"\ninvariant = "reach"\nneeds = "{needs}"\n'
            f'deployment = """{lines}"""\n')


class Command(unittest.TestCase):
    def setUp(self):
        self.directory = self.enterContext(tempfile.TemporaryDirectory())
        self.addCleanup(signal.signal, signal.SIGTERM, signal.getsignal(signal.SIGTERM))
        self.jobs = []
        self.result_of = lambda job: Result(is_complete=True)
        for module, name, value in (
                (command, "KNOWN_FAILURES", self.file("", "known.toml")),
                (command, "prepare", lambda _: Programs("new", release.DIRECTORY or "new")),
                (command, "build", lambda: None),
                (campaign, "LOGS", self.directory), (release, "DIRECTORY", ""),
                (pool, "results", self.results), (os, "geteuid", lambda: 0)):
            self.enterContext(mock.patch.object(module, name, value))

    def file(self, text, name="a.deployment"):
        with open(f"{self.directory}/{name}", "w", encoding="utf-8") as file:
            file.write(text)
        return file.name

    def results(self, jobs, _):
        for job in jobs:
            self.jobs.append(job)
            yield self.result_of(job)

    def chaos(self, status, *arguments):
        """Returns its output."""
        output = io.StringIO()
        with mock.patch.object(sys, "argv", ["chaos", *arguments]), \
                contextlib.redirect_stdout(output), contextlib.redirect_stderr(output):
            try:
                actual = command.main()
            except SystemExit as ending:
                actual = ending.code
        self.assertEqual(actual, status, output.getvalue())
        return output.getvalue()


class Options(Command):
    def test_an_option_cannot_be_demanded_and_left_out(self):
        for flag, word in (("--rules", "rules"), ("--rules", "enforce"), ("--docker", "docker")):
            self.assertIn(f"{flag} contradicts --without {word}",
                          self.chaos(2, flag, "--without", f"exit,{word}"))
        self.chaos(0, "--rules", "--docker", "--without", "audit,docker-first", "--dry-run")

    def test_the_help_has_lists_of_seeds_exit_statuses_and_all_options(self):
        self.assertLessEqual({"3,7,9", "130", "143", *deployment.OPTIONS},
                             {*re.split(r",?\s", self.chaos(0, "--help"))})


class Interruptions(Command):
    def test_a_signal_is_reported(self):
        # A shell starts background jobs with SIGINT ignored.
        self.addCleanup(signal.signal, signal.SIGINT,
                        signal.signal(signal.SIGINT, signal.default_int_handler))
        for number, status in ((signal.SIGINT, 130), (signal.SIGTERM, 143)):
            self.result_of = lambda _: signal.raise_signal(number)
            self.assertIn(f"chaos: interrupted by {number.name}",
                          self.chaos(status, "--replay", self.file(MESH)))

    def test_a_worker_handles_sigterm_only_while_it_has_a_lab(self):
        with mock.patch.object(pool, "_run", lambda _: signal.getsignal(signal.SIGTERM)):
            self.assertTrue(callable(pool._work(None)))
        self.assertEqual(signal.getsignal(signal.SIGTERM), signal.SIG_DFL)

    def test_a_signal_for_the_process_group_does_not_reach_the_workers(self):
        with multiprocessing.Pool(1, pool._leave_signals_to_the_parent) as workers:
            self.assertNotEqual(workers.apply(os.getpgrp), os.getpgrp())

    def test_a_closed_pipe_prints_nothing(self):
        reader, writer = os.pipe()
        os.close(reader)
        self.addCleanup(os.close, writer)
        for arguments in (["--help"], ["--dry-run"], ["--dry-run", "--seeds", "1..20"]):
            done = subprocess.run([f"{ROOT}/scripts/chaos", *arguments], stdout=writer,
                                  stderr=subprocess.PIPE, env=dict(os.environ, PYTHONUNBUFFERED=""))
            self.assertEqual((done.returncode, done.stderr), (141, b""))


class Stalls(unittest.TestCase):
    def is_repeated(self, *waits):
        first = Result([dataclasses.replace(violation(), waited=one) for one in waits],
                       longest_stall=2, stalls=[(10, 12.5)])
        with mock.patch.object(run, "run", side_effect=[first, Result()]), \
                contextlib.redirect_stdout(io.StringIO()):
            return pool._run(run.Job("a", [], Programs("", ""))) is not first

    def test_a_run_is_repeated_if_all_violations_are_timeouts_during_a_stall(self):
        self.assertTrue(self.is_repeated((5, 11), (12, 20)))

    def test_any_other_violation_is_final(self):
        for other in (None, (2, 9), (13, 20)):
            self.assertFalse(self.is_repeated((5, 11), other))

    def test_a_run_that_has_passed_is_not_repeated(self):
        self.assertFalse(self.is_repeated())


class Results(Command):
    def test_a_wrong_file_of_known_failures_is_an_error(self):
        self.file(entry("a", "nat").replace('"nat"', '["nat"]'), "known.toml")
        self.assertIn("a: 'needs' must be one string", self.chaos(2, "--dry-run"))

    def test_a_known_failure_that_is_not_reproduced_says_why(self):
        self.file(entry("wide", "vpn") + entry("a", "nat to:lan|to:host !exit"), "known.toml")
        for violations, is_complete, text in (
                ([], True, "no longer fails"),
                ([], False, "was not checked"),
                ([violation("dns")], True, "no longer violates reach, but violates dns"),
                ([violation("reach", ["exit"]), violation("reach", ["nat", "exit"])], True,
                 "violates reach, but these needs are not met: to:lan|to:host !exit\n"),
                ([violation("reach", ["nat", "to:lan", "vpn"])], True,
                 "still fails, but the earlier entry wide")):
            self.result_of = lambda _: Result(violations, is_complete=is_complete)
            self.assertIn(f"FAIL: known failure a {text}", self.chaos(1, "--known", "a"))

    def test_a_run_without_verdicts_prints_no_shares(self):
        output = self.chaos(0, "--replay", self.file(MESH))
        self.assertNotIn("either", output)
        self.assertNotIn("\n\n", output)

    def test_a_reduced_file_lists_the_options_that_are_left(self):
        def result_of(job):
            options = {name for one in job.lines for name in deployment.options_of(one)}
            found = [violation("reach", {*options, "to:host"})] * ("restart" in options)
            return Result(found, logs=self.directory)

        self.result_of = result_of
        self.chaos(1, "--replay", self.file(MESH + "vpn h2\nrestart h1"))
        with open(f"{self.directory}/reduced.deployment", encoding="utf-8") as file:
            self.assertEqual(file.read(), "# invariant: reach\n"
                             "# options for a known failure's needs: restart to:host\n"
                             "site public h1\ninit h1\nrestart h1\n")


class Releases(Command):
    UPGRADE = "site public h1\nrelease h1\ninit h1\nupgrade h1\n"

    def test_a_file_with_a_release_runs_only_if_there_is_one(self):
        path = self.file(self.UPGRADE)
        self.assertIn("WEFT_RELEASED is not set", self.chaos(2, "--replay", path))
        self.assertEqual(self.chaos(0, "--replay", path, "--dry-run"), self.UPGRADE)
        self.assertEqual(self.jobs, [])
        release.DIRECTORY = "old"
        self.chaos(0, "--replay", path)
        self.assertEqual(deployment.text_of(self.jobs[0].lines), self.UPGRADE)

    def test_a_known_failure_with_a_release_is_skipped_unless_it_is_named(self):
        self.file(entry("a", "upgrade", self.UPGRADE), "known.toml")
        self.assertIn("SKIP: known failure a", self.chaos(0, "--known"))
        self.assertIn("WEFT_RELEASED is not set", self.chaos(2, "--known", "a"))

    def test_a_seed_runs_without_its_release_so_that_its_file_can_be_replayed(self):
        with mock.patch.object(generate, "make", return_value=deployment.parse(self.UPGRADE)):
            self.assertIn("all hosts run one version", self.chaos(0, "--seed", "1"))
        self.assertEqual(deployment.text_of(self.jobs[0].lines),
                         "site public h1\ninit h1\nrestart h1\n")


if __name__ == "__main__":
    unittest.main()
