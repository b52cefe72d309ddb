#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Weft builds with Debian testing's toolchain, and works with its Docker, Compose and Podman.

WEFT_BIN names the programs for the runtime tests."""
import concurrent.futures
import os
import re
import subprocess
import unittest

import way_in_test
from bare import ROOT, bare  # sets the path by which the next ones are found

import roots
from levels import builds, namespaces, programs

REPORTED_PACKAGES = ("g++", "libboost-dev", "meson", "python3", "docker.io", "docker-compose",
                     "podman", "netavark")
# The test `podman` is missing because it needs the CNI backend, which Podman 5 dropped.
RUNTIME_TESTS = ("docker", "docker_boundary", "docker_dns", "docker_firewalls", "docker_networks",
                 "docker_state", "netavark",
                 "access_runtimes.runtimes", "access_runtimes.real_causes", "fence.docker_block",
                 "fence.forced_reset", "routes_others.docker", "tutorial")
AT_ONCE = 2


def setUpModule():
    """Reports what is tested, because a mirror can lag. Also drops superseded downloads."""
    with bare(roots.TESTING) as host:
        print(host.sh("apt-get -qq update; apt-get -qq autoclean;"
                      "grep -h ^Date: /var/lib/apt/lists/*InRelease;"
                      f"apt-cache show --no-all-versions {' '.join(REPORTED_PACKAGES)} |"
                      "sed -n 's/^Package: //p; s/^Version: //p' | paste - -"), flush=True)


class Toolchain(way_in_test.Debian13):
    release = roots.TESTING
    other_formats = ()  # Releases build the image and the archive on a stable Debian.

    def test_the_other_cpp_tests_pass_too(self):
        """A plain scripts/test leaves out the code that uses Asio, OpenSSL, SQLite and netlink."""
        with bare(self.release) as host:
            host.sh("scripts/install-deps build test")
            # This is the directory of a plain scripts/test, so they share the compiler cache.
            host.sh("bash -ec '. scripts/compiler-cache; set_up_build gcc build/quick;"
                    f"ninja -C build/quick -j {builds.JOBS}'")
            said = host.sh(f"meson test -C build/quick -j {builds.JOBS} --print-errorlogs "
                           f"-t {programs.TIMEOUT_FACTOR} --suite unit --suite netns")
            log = host.sh("cat build/quick/meson-logs/testlog.txt")
        self.assertRegex(said, r"\nOk: +[1-9]")
        skips = set(re.findall(r"MESSAGE: skipped: (.*)", log))
        self.assertEqual(skips - {"this processor lacks one of the providers"}, set())


class Runtimes(unittest.TestCase):
    def test_the_docker_and_podman_tests_pass(self):
        subprocess.run([f"{ROOT}/scripts/install-deps", "runtimes", "test"], check=True)
        bin_dir = os.path.abspath(os.environ.get("WEFT_BIN", f"{ROOT}/build/bin"))
        versions = {"WEFT_DOCKER": roots.TESTING, "WEFT_PODMAN": roots.TESTING}
        jobs = []
        for name in RUNTIME_TESTS:
            cases = namespaces.jobs("newest", bin_dir, [name], env=versions)
            self.assertTrue(cases, f"no namespace test is named {name}")
            jobs += cases
        with concurrent.futures.ThreadPoolExecutor(AT_ONCE) as pool:
            for outcome in pool.map(lambda job: job.work(), jobs):
                print(f"{outcome.name}: {outcome.seconds:.0f} s", flush=True)
                with self.subTest(outcome.name):
                    if not outcome.passed:  # A case that skips any part counts as a failure.
                        lines = [line for line in outcome.log.splitlines()
                                 if line.startswith(("FAIL", "SKIP"))]
                        self.fail("\n".join([outcome.note, *lines]).strip() or outcome.log[-2000:])


if __name__ == "__main__":
    unittest.main()
