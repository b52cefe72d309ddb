#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The files that scripts/chaos reads, and the errors that it reports in them."""
import glob
import random
import re
import sys
import unittest

from faultlab_test import MESH, ROOT, violation

sys.path.insert(0, f"{ROOT}/scripts")
from faultlab import deployment, generate, known, selection, transitions  # noqa: E402
from faultlab.findings import INVARIANTS, TRAITS  # noqa: E402


def read(path):
    with open(path, encoding="utf-8") as file:
        return file.read()


class Deployments(unittest.TestCase):
    def assert_refused(self, text, message):
        with self.subTest(text), self.assertRaisesRegex(deployment.Invalid, re.escape(message)):
            transitions.check(deployment.parse(text, "f"), "f")

    def test_an_error_names_file_line_and_cause(self):
        for text, message in (("sight public h1", "f:1: unknown line 'sight'"),
                              ("\n# one\nsite public h8", "f:3: 'public h8' is not valid"),
                              (MESH + "repair kill h2", "f:11: repair kill h2: there is no such"),
                              (MESH + "kill h5", "f:11: kill h5: no site has h5"),
                              ("site public h1", "f: there is no line 'init h1'")):
            self.assert_refused(text, message)

    def test_a_syntax_error_shows_the_expected_form(self):
        for text, message in (
                ("site private h1", "Write 'site KIND HOST...'. KIND is public, nat, "
                                    "symmetric-nat, no-udp or proxy. HOST is h1 to h7"),
                ("wait 1.5", "SECONDS is a whole number"),
                ("wait", "'wait' is incomplete. Write 'wait SECONDS'"),
                ("crowd 81", "COUNT is 1 to 80"),
                ("conn-limit 1", "LIMIT is 2 or 3"),
                ("unexit h1", "Write 'unexit'."),
                ("container c1 web1 h1 cni", "NAME is 2 to 21 lowercase letters or hyphens"),
                ("container c1 udp h1 cni", "is not the name of a protocol"),
                ("rules enforce web -> db; db -> web", "with spaces around ';'"),
                ("repair restart h1", "the line of a fault: kill, "),
                ("repair", "the line of a fault: kill, "),
                ("repair unplug h1", "Write 'unplug HOST N'")):
            self.assert_refused(text, message)

    def test_an_impossible_line_names_what_it_lacks(self):
        for text, message in (
                ("site public h1 h2\njoin h2 h1\ninit h1", "it must come after 'init h1'"),
                ("site public h1\nsoftware h1 docker-first", "add the line 'software h1 docker'"),
                (MESH + "container c5 web h2 docker", "add the line 'software h2 docker'"),
                (MESH + "docker-prune h3", "add the line 'software h3 docker'"),
                (f"conn-limit 2\n{MESH}crowd 1", "crowd 1: with a connection limit"),
                (MESH + "rollback h2\nrollback h2", "it runs the release already"),
                ("site public h1\nsoftware h1 tproxy\nsoftware h1 connmark", "packet marks"),
                (f"conn-limit 2\n{MESH}kill h2\nrules audit", "the mesh may be split"),
                (MESH + "unexit", "unexit: there is no exit host")):
            self.assert_refused(text, message)

    def test_a_rule_must_be_within_the_limits_of_the_product(self):
        deployment.line(f"rules audit {','.join(['web'] * 64)} -> udp-db tcp/1,65535 udp/7-7 tcp")
        for ports in ("80000", "0", "80,65536", "90-80", "1-65536"):
            self.assert_refused(f"rules audit * -> * ; * -> db udp tcp/{ports}", "from 1 to 65535")
        self.assert_refused(f"rules audit * -> * tcp/{'9' * 5000}", "is not valid")
        for rule in (f"{','.join(['web'] * 65)} -> *", "* -> *" + " tcp/1,2" * 33):
            self.assert_refused(f"rules audit {rule}", "at most 64")

    def test_encodings_and_line_ends_do_not_matter(self):
        text = "# café\r\n" + MESH.replace("\n", " \r\n").replace(" h1", "\th1")
        for encoding in ("utf-8", "utf-8-sig", "utf-16", "latin-1"):
            self.assertEqual(deployment.parse(deployment.decode(text.encode(encoding), "f")),
                             deployment.parse(MESH))

    def test_damaged_files_raise_nothing_but_an_error_message(self):
        dice, accepted = random.Random(1), 0
        for seed in range(300):
            rows = [str(one).split() for one in generate.make(seed % 10, 30)]
            row, other = dice.choice(rows), dice.choice(rows)
            row[dice.randrange(len(row))] = dice.choice([*other, "", "h7"])
            if seed % 2:
                rows.insert(dice.randrange(len(rows)), rows.pop(dice.randrange(len(rows))))
            try:
                transitions.check(deployment.parse("\n".join(map(" ".join, rows))))
                accepted += 1
            except deployment.Invalid:
                pass
        self.assertIn(accepted, range(1, 299))

    def test_the_page_describes_every_line_and_invariant(self):
        page = read(f"{ROOT}/docs/internals/chaos.md")
        self.assertEqual([name for name in (*deployment.SYNTAX, *deployment.SOFTWARE, *INVARIANTS)
                          if not re.search(rf"`{name}[` ]", page)], [])


class KnownFailures(unittest.TestCase):
    ENTRY = ('[[chaos]]\nname = "a"\nbug = "b"\ninvariant = "leak"\n'
             f'needs = "exit vpn|reboot !docker"\ndeployment = """{MESH}"""')

    def assert_refused(self, text, message):
        with self.subTest(message), self.assertRaisesRegex(deployment.Invalid, re.escape(message)):
            known.parse(text, "f")

    def test_an_entry_needs_its_invariant_and_all_its_options(self):
        (entry,) = known.parse(self.ENTRY, "f")
        self.assertTrue(entry.matches(violation("leak", ["exit", "reboot", "nat"])))
        for other in (violation("reach", ["exit", "vpn"]), violation("leak", ["exit"]),
                      violation("leak", ["exit", "vpn", "docker"])):
            self.assertFalse(entry.matches(other))

    def test_a_bug_of_the_release_explains_nothing_between_current_hosts(self):
        text = self.ENTRY.replace("chaos", "released").partition("deployment")[0]
        (entry,) = known.bugs_of_release(text, "f")
        self.assertTrue(entry.matches(violation("leak", ["exit", "vpn", "version:released"])))
        self.assertFalse(entry.matches(violation("leak", ["exit", "vpn", "release"])))

    def test_a_misspelled_word_is_an_error_that_lists_the_valid_ones(self):
        for old, new, message in (
                ("exit", "exot", "f: a: needs: unknown option 'exot'. There are: attach, audit, "),
                ("exit", "to:lann", "'to:lann'. There are: to:container, to:host, to:lan, "),
                ("vpn", "!probe:tpc", "'probe:tpc'. There are: probe:tcp, "),
                ("exit", "too:lan", "probe:..., from:..., to:..."),
                ("exit", "to:...", "unknown option 'to:...'"),
                ("!docker", "!!docker", "unknown option '!docker'"),
                ("vpn|", "vpn | ", "write a|b and !a without spaces"),
                ("leak", "leak|lek", "f: a: unknown invariant 'lek'. There are: reach, "),
                ("bug =", "bugs =", "f: a: unknown key 'bugs'. There are: name, bug, "),
                ("[[chaos]]", "[[choas]]", "f: unknown table 'choas'. There are: test, chaos")):
            self.assert_refused(self.ENTRY.replace(old, new), message)

    def test_an_error_names_the_entry_and_its_key(self):
        needs = '"exit vpn|reboot !docker"'
        for old, new, message in (
                (needs, '["exit"]', "f: a: 'needs' must be one string"),
                (needs, '" "', "f: a: 'needs' must not be empty"),
                ('bug = "b"', "", "f: a: the key 'bug' is missing"),
                ('name = "a"', "", "f: [[chaos]] entry 1: the key 'name' is missing"),
                ('"a"', "7", "f: [[chaos]] entry 1: 'name' must be one string"),
                ('"a"', '"a/b"', "f: a/b: a name has only"),
                ("[[chaos]]", "[chaos]", "must start with the line [[chaos]]")):
            self.assert_refused(self.ENTRY.replace(old, new), message)
        self.assert_refused("chaos = [1]", "must start with the line [[chaos]]")

    def test_names_are_unique(self):
        self.assert_refused(f"{self.ENTRY}\n{self.ENTRY}", "f: a: two [[chaos]] entries")
        with self.assertRaisesRegex(deployment.Invalid, r"f: a.b: two \[\[test\]\] entries"):
            known.bugs_of_tests('[[test]]\nname = "a.b"\nbug = "c"\n' * 2, "f")

    def test_the_file_of_this_repository_is_valid(self):
        text = read(f"{ROOT}/tests/known_failures.toml")
        known.parse(text, "f")
        known.bugs_of_tests(text, "f")

    def test_every_trait_that_the_judge_reports_can_be_needed(self):
        code = "".join(map(read, glob.glob(f"{ROOT}/scripts/faultlab/*.py")))
        traits = {*re.findall(r'"([a-z]+):([a-z][\w-]*)"', code)}
        self.assertIn(("after", "reset"), traits)
        traits |= {("probe", probe.kind) for seed in range(5)
                   for probe in selection.probes(transitions.check(generate.make(seed, 1)))}
        self.assertEqual([(key, value) for key, value in traits
                          if key in TRAITS and value not in TRAITS[key]], [])


if __name__ == "__main__":
    unittest.main()
