#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A namespace test fails if one of Weft's programs crashes, although all its checks pass."""
import os
import pathlib
import sys
import tempfile
import unittest
from unittest import mock

from requirements import needs_namespaces

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, f"{ROOT}/scripts")

from levels import namespaces  # noqa: E402  (the path comes first)
from netlab import crashes, netns  # noqa: E402

BIN = os.environ.get("WEFT_BIN", f"{ROOT}/build/bin")
CASE = """import harness, os, signal
def case():
    with {}:
        harness.check("the lab is up", True)
        {}
harness.main(case)
"""
LAB = 'harness.running("--hosts=1", "--no-pods")'
HOST = 'harness.state().host("h1")'


@needs_namespaces
class Crashes(unittest.TestCase):
    def run_case(self, step, lab=LAB, weaver=""):
        """`weaver` is a shell script that runs in its place."""
        directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        program, script = directory / "sample_test.py", directory / "weaver"
        program.write_text(CASE.format(lab, step))
        script.write_text(f"#!/bin/sh\n{weaver}\n")
        script.chmod(0o755)
        with mock.patch.object(namespaces, "LOGS", str(directory)):
            outcome = namespaces.run_one(str(program), "release", BIN, env={
                "PYTHONPATH": f"{ROOT}/tests/netns",
                **({"WEFT_LAB_WEAVER_h1": str(script)} if weaver else {})})
        self.assertIn("PASS: the lab is up", outcome.log)
        return outcome

    def assert_fails(self, outcome, pattern):
        self.assertEqual(outcome.failed, 1, outcome.log)
        self.assertRegex(outcome.log, f"FAIL: .*{pattern}")

    def test_a_daemon_that_the_test_stops_or_kills_has_not_crashed(self):
        outcome = self.run_case('[harness.lab(verb, "h1") for verb in ("kill", "start", "stop")]')
        self.assertEqual(outcome.passed, 1, outcome.log)

    def test_a_crash_counts_although_the_daemon_runs_again(self):
        outcome = self.run_case(f"{HOST}.signal(signal.SIGSEGV); "
                                'harness.lab("stop", "h1"); harness.lab("start", "h1")')
        self.assert_fails(outcome, r"on h1, \w+ \(pid \d+\) crashed with SIGSEGV")

    def test_an_abort_at_exit_counts(self):
        outcome = self.run_case("pass", weaver=f"""{BIN}/weaver "$@" &
            trap 'kill $!; wait; ulimit -c 0; kill -ABRT $$' TERM; wait""")
        self.assert_fails(outcome, "crashed with SIGABRT")

    def test_a_crash_of_another_program_s_child_counts(self):
        outcome = self.run_case('harness.lab("exec", "h1", "pkill", "-SEGV", "-x", "weft-helper")')
        self.assert_fails(outcome, r"weft-helper \(pid \d+\) crashed with SIGSEGV")

    def test_a_sanitizer_report_counts_although_the_daemon_continues(self):
        for report in ("WARNING: ThreadSanitizer: data race", "a.cc:1:2: runtime error: overflow"):
            with self.subTest(report):
                outcome = self.run_case("pass", weaver=f'echo {report}; exec {BIN}/weaver "$@"')
                self.assert_fails(outcome, f"sanitizer report:\n +{report}")

    def test_a_crash_of_a_daemon_that_weave_launched_counts(self):
        outcome = self.run_case('lab["h1"].signal_weaver("ABRT"); lab["h1"].weave("stop")',
                                '__import__("sites").sites("site public h1") as lab')
        self.assert_fails(outcome, "crashed with SIGABRT")

    def test_a_crash_of_a_policy_agent_outside_the_hosts_counts(self):
        outcome = self.run_case('lab.npc["n1"].stop(signal.SIGBUS)',
                                '__import__("policy_lab").Lab() as lab')
        self.assert_fails(outcome, r"weave-npc \(pid \d+\) crashed with SIGBUS")


class Journal(unittest.TestCase):
    ABORT = "systemd[1]: weaver.service: Main process exited, code=killed, status=6/ABRT\n"
    WATCHDOG = "systemd[1]: weaver.service: Watchdog timeout (limit 4s)!\n" + ABORT

    def test_a_kill_by_the_watchdog_or_the_test_is_no_crash(self):
        crashes.require_none_in_journal(self.WATCHDOG + self.ABORT.replace("6/ABRT", "9/KILL"))

    def test_any_other_abort_is(self):
        with self.assertRaisesRegex(netns.LabError, "weaver crashed with SIGABRT"):
            crashes.require_none_in_journal(self.WATCHDOG + self.ABORT + self.WATCHDOG)


if __name__ == "__main__":
    unittest.main()
