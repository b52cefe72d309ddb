#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""On a bare Debian each command of the README installs what it needs, and works. To run one class:
`tests/fresh/way_in_test.py Debian13`."""
import re
import unittest

from bare import bare

SILENCE_SECONDS = 30  # after that a command looks hung
IMAGE = "scripts/deploy/image; test -s build/image/weave-kube.tar"
ARCHIVE = "scripts/package --tar; test -s build/archive/weft-*.tar.gz"


class QuickBuild(unittest.TestCase):
    def test_debian_12_gets_what_building_needs(self):
        with bare("bookworm", "build") as host:
            host.sh("scripts/build router/host/process/libweft_process.a")


class Debian12(unittest.TestCase):
    release = "bookworm"
    skipped = set()
    other_formats = (IMAGE, ARCHIVE)

    def test_it_shows_itself_and_packs_itself(self):
        with bare(self.release) as host:
            self.assertIn("demo: success", host.sh("scripts/demo --down", silence=SILENCE_SECONDS))
            said = host.sh("scripts/package; apt-get install -y ./build/deb/weft_*.deb;"
                           "test -f /usr/lib/systemd/system/weaver.service; weave version")
            self.assertIn("built:", said)
            self.assertRegex(said, r"weave \d+\.\d+\.\d+")
            for command in self.other_formats:
                host.sh(command)

    def test_it_runs_its_tests(self):
        with bare(self.release) as host:
            output = host.sh("scripts/test", silence=SILENCE_SECONDS)
        self.assertRegex(output, r"\n\d+ passed, 0 failed.*\n$")
        skipped = set(re.findall(r"(\S+) +\d+ passed, \d+ skipped", output))
        # One cipher test needs VAES, which depends on the processor.
        self.assertEqual(skipped - {"crypto"}, self.skipped)


class Debian13(Debian12):
    release = "trixie"
    skipped = {"format", "bytecode"}  # the checks that need clang 14
    other_formats = (IMAGE,)


if __name__ == "__main__":
    unittest.main()
