#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs the protocol models in tests/models with ProVerif 2.05, which PROVERIF names."""
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest

MODELS = pathlib.Path(__file__).resolve().parent.parent / "models"
PROVERIF = os.environ.get("PROVERIF") or shutil.which("proverif")
LETTERS = {"is true": "T", "is false": "F", "cannot be proved": "?"}
# A result in parentheses only comments on the previous one.
RESULT = re.compile(rf"^RESULT (?!\().* ({'|'.join(LETTERS)})\.$", re.MULTILINE)


def prove(model, switches):
    with tempfile.NamedTemporaryFile(suffix=".pv") as file:
        subprocess.run(["cpp", "-P", "-w", "-x", "c", *(f"-D{one}" for one in switches.split()),
                        MODELS / f"{model}.pvm"], stdout=file, check=True)
        return subprocess.run([PROVERIF, file.name], capture_output=True, text=True,
                              timeout=300).stdout


@unittest.skipUnless(PROVERIF, "ProVerif is not installed; set PROVERIF to its path")
class Models(unittest.TestCase):
    def test_each_query_has_the_expected_result(self):
        for row in (MODELS / "expected.txt").read_text().splitlines():
            if row.startswith("#"):
                continue
            model, switches, expected, meaning = map(str.strip, row.split("|"))
            with self.subTest(meaning, model=model, switches=switches):
                output = prove(model, switches)
                found = "".join(LETTERS[result] for result in RESULT.findall(output))
                self.assertEqual(found, expected, output[-500:])


if __name__ == "__main__":
    unittest.main(verbosity=2)
