#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""On a bare Debian each command of the README installs what it needs, and works. To run one class:
`tests/fresh/way_in_test.py Debian13`."""
import unittest

from bare import bare


class QuickBuild(unittest.TestCase):
    def test_debian_12_gets_what_building_needs(self):
        with bare("bookworm", "build") as host:
            host.sh("scripts/build router/host/process/libweft_process.a")


class Debian12(unittest.TestCase):
    release = "bookworm"

    def test_it_shows_itself_and_packs_itself(self):
        with bare(self.release) as host:
            self.assertIn("demo: success", host.sh("scripts/demo --down"))
            said = host.sh("scripts/package; apt-get install -y ./build/deb/weft_*.deb;"
                           "test -f /usr/lib/systemd/system/weaver.service; weave version")
            self.assertIn("built:", said)
            self.assertRegex(said, r"weave \d+\.\d+\.\d+")
            host.sh("scripts/deploy/image; test -s build/image/weave-kube.tar")
            if self.release == "bookworm":
                host.sh("scripts/package --tar; test -s build/archive/weft-*.tar.gz")


class Debian13(Debian12):
    release = "trixie"


class Tests(unittest.TestCase):
    """Those of a change, as far as they need no kernel of their own."""

    def test_debian_12_runs_them(self):
        with bare("bookworm") as host:
            self.assertRegex(host.sh("scripts/test --only style --only unit --only golden"),
                             r"\d+ passed, 0 failed\n$")


if __name__ == "__main__":
    unittest.main()
