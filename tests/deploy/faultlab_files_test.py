#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The files that scripts/chaos reads, and the errors that it reports in them."""
import random
import re
import sys
import unittest

from faultlab_test import MESH, ROOT

sys.path.insert(0, f"{ROOT}/scripts")
from faultlab import deployment, generate, transitions  # noqa: E402
from faultlab.findings import INVARIANTS  # noqa: E402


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
        with open(f"{ROOT}/docs/internals/chaos.md", encoding="utf-8") as file:
            page = file.read()
        self.assertEqual([name for name in (*deployment.SYNTAX, *deployment.SOFTWARE, *INVARIANTS)
                          if not re.search(rf"`{name}[` ]", page)], [])


if __name__ == "__main__":
    unittest.main()
