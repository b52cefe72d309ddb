#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The developers' scripts: --help, the build lock, and selecting tests by name."""
import glob
import os
import shutil
import subprocess
import sys
import tempfile
import unittest

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
NOBODY = 65534


def write_script(path, body):
    with open(path, "w", encoding="utf-8") as file:
        file.write(f"#!/bin/sh\n{body}\n")
    os.chmod(path, 0o755)


class CopyOfScripts(unittest.TestCase):
    """A tree with only the scripts, and a directory for the programs that they find."""

    def setUp(self):
        self.tree = self.enterContext(tempfile.TemporaryDirectory())
        os.chmod(self.tree, 0o755)
        for directory in ("scripts", "tests/netns"):
            shutil.copytree(f"{ROOT}/{directory}", f"{self.tree}/{directory}",
                            ignore=shutil.ignore_patterns("__pycache__"))
        self.tools = f"{self.tree}/tools"
        os.mkdir(self.tools)


class Help(CopyOfScripts):
    """Without root, a package manager, a compiler or Python libraries: using any of them fails."""

    def setUp(self):
        super().setUp()
        for name in ("bash", "dirname", "readlink", "sed"):
            os.symlink(shutil.which(name), f"{self.tools}/{name}")
        python = shutil.which("python3", path=os.defpath) or sys.executable
        write_script(f"{self.tools}/python3", f'exec {python} -B -S "$@"')

    def scripts(self):
        """All executables, except dpkg's makefile and the modules of Python packages."""
        paths = glob.glob("scripts/**", root_dir=self.tree, recursive=True)
        return [path for path in sorted(paths)
                if os.path.isfile(f"{self.tree}/{path}")
                and os.access(f"{self.tree}/{path}", os.X_OK)
                and path != "scripts/deploy/debian/rules"
                and not os.path.exists(f"{self.tree}/{os.path.dirname(path)}/__init__.py")]

    def assert_helps(self, *argv):
        user = {"user": NOBODY, "group": NOBODY, "extra_groups": []} if os.geteuid() == 0 else {}
        done = subprocess.run(argv, cwd=self.tree, env={"PATH": self.tools}, capture_output=True,
                              text=True, stdin=subprocess.DEVNULL, timeout=600, **user)
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        self.assertIn("usage: ", done.stdout)

    def test_every_script_answers(self):
        self.assertIn("scripts/deploy/archive/install", self.scripts())
        for script in self.scripts():
            with self.subTest(script):
                self.assert_helps(script, "--help")

    def test_help_may_follow_other_arguments(self):
        for words in ("build --arch arm64 -h", "test --only unit --help", "cluster up --help"):
            with self.subTest(words):
                self.assert_helps(*f"scripts/{words}".split())

    def test_a_machine_without_python_gets_the_usage(self):
        os.remove(f"{self.tools}/python3")
        self.assert_helps("scripts/test", "--help")


class Toolchain(CopyOfScripts):
    """On a machine whose g++ is GCC 12."""

    def setUp(self):
        super().setUp()
        for name in ("bash", "dirname", "readlink", "mkdir", "flock", "rm", "touch", "cut"):
            os.symlink(shutil.which(name), f"{self.tools}/{name}")
        write_script(f"{self.tools}/g++", "echo 12")

    def select(self, **variables):
        return subprocess.run(["scripts/toolchain", "gcc"], cwd=self.tree, capture_output=True,
                              env={"PATH": self.tools, "HOME": self.tree, **variables}, text=True,
                              timeout=600)

    def test_the_error_says_how_to_get_a_newer_compiler(self):
        done = self.select()
        self.assertEqual((done.returncode, done.stdout), (1, ""))
        self.assertRegex(done.stderr, "needs GCC 16.*micromamba")

    def test_an_installed_gcc_16_is_found(self):
        write_script(f"{self.tools}/g++-16", "echo 16")
        self.assertEqual(self.select().stdout, f"{self.tools}/g++-16\n")

    def test_a_failed_download_is_repeated_and_a_complete_one_is_kept(self):
        prefix = f"{self.tree}/.cache/weft-toolchain/gcc"
        write_script(f"{self.tools}/micromamba", f"mkdir {prefix}; echo no network; exit 1")
        failed = self.select()
        self.assertEqual(failed.returncode, 1)
        self.assertRegex(failed.stderr, "no network\n.*cannot install GCC 16")
        write_script(f"{self.tools}/micromamba", f"mkdir {prefix}")
        self.assertIn(f"{prefix}/bin/", self.select().stdout)
        os.remove(f"{self.tools}/micromamba")
        self.assertIn(f"{prefix}/bin/", self.select().stdout)

    def test_sudo_uses_the_compiler_that_the_user_has_downloaded(self):
        write_script(f"{self.tools}/micromamba", f"mkdir {self.tree}/.cache/weft-toolchain/gcc")
        users = self.select().stdout
        os.remove(f"{self.tools}/micromamba")
        write_script(f"{self.tools}/getent", f"echo user:x:1000:1000::{self.tree}:/bin/sh")
        roots = self.select(HOME=f"{self.tree}/root", SUDO_USER="user")
        self.assertEqual((roots.returncode, roots.stdout), (0, users))

    def test_a_cache_path_with_a_space_is_refused_before_the_download(self):
        write_script(f"{self.tools}/micromamba", "echo downloading; exit 1")
        done = self.select(HOME=f"{self.tree}/two words")
        self.assertEqual(done.returncode, 1)
        self.assertRegex(done.stderr, "^toolchain: .*Set XDG_CACHE_HOME")


class BuildLock(CopyOfScripts):
    """The fake ninja prints its directory, and then runs until its input is closed."""

    def setUp(self):
        super().setUp()
        write_script(f"{self.tree}/scripts/install-deps", "")
        write_script(f"{self.tools}/meson", "")
        write_script(f"{self.tools}/ninja", f'echo "${{2##*/}}" >>{self.tree}/started; echo; cat')

    def start(self, *argv):
        env = dict(os.environ, PATH=f"{self.tools}:{os.environ['PATH']}", PYTHONPATH="scripts")
        # The timeout ends a build that neither waits nor prints, and so unblocks readline().
        return self.enterContext(subprocess.Popen(
            ["timeout", "600", *argv], cwd=self.tree, env=env, text=True, stdin=subprocess.PIPE,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT))

    def started(self):
        with open(f"{self.tree}/started", encoding="utf-8") as file:
            return file.read().split()

    def assert_waits(self, directory, *argv):
        first = self.start("scripts/build", "target")
        self.assertEqual(first.stdout.readline(), "\n")
        second = self.start(*argv)
        self.assertIn("waiting for another build", second.stdout.readline())
        second.stdin.close()
        with self.assertRaises(subprocess.TimeoutExpired):
            second.wait(1)
        self.assertEqual(self.started(), ["release"])
        first.stdin.close()
        self.assertEqual((first.wait(), second.wait()), (0, 0))
        self.assertEqual(self.started(), ["release", directory])

    def test_a_second_build_waits_for_the_first(self):
        self.assert_waits("asan", "scripts/build", "--debug", "target")

    def test_so_does_a_build_of_the_tests(self):
        self.assert_waits("tsan", sys.executable, "-c",
                          "from levels import builds; builds.build(builds.TSAN)")


class Names(CopyOfScripts):
    """In a project of two unit tests, which only print the totals of doctest."""

    def setUp(self):
        super().setUp()
        write_script(f"{self.tree}/scripts/install-deps", "")
        with open(f"{self.tree}/passes.cc", "w", encoding="utf-8") as file:
            file.write("""#include <cstdio>
                int main() {
                  puts("[doctest] test cases: 3 | 3 passed | 0 failed | 0 skipped");
                }""")
        with open(f"{self.tree}/meson.build", "w", encoding="utf-8") as file:
            file.write("""project('weft', 'cpp')
                foreach name : ['first', 'second']
                  test(name, executable(name, 'passes.cc'), suite: 'unit')
                endforeach""")

    def only(self, *words):
        return subprocess.run(["scripts/test", "--only", *words], cwd=self.tree, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=600)

    def test_only_the_named_unit_test_is_built_and_run(self):
        self.assertRegex(self.only("unit", "second").stdout, r"\n3 passed, 0 failed\n$")
        self.assertEqual([os.path.exists(f"{self.tree}/build/asan/{name}")
                          for name in ("first", "second")], [False, True])
        self.assertRegex(self.only("unit").stdout, r"\n6 passed, 0 failed\n$")

    def test_an_unknown_name_is_an_error_that_lists_the_names(self):
        for level in ("deploy", "fresh"):
            os.mkdir(f"{self.tree}/tests/{level}")
            write_script(f"{self.tree}/tests/{level}/of_{level}_test.py", "")
        for level, listed in (("unit", "first second"), ("style", "clang-tidy"), ("netns", "relay"),
                              ("deploy", "of_deploy"), ("fresh", "of_fresh"), ("kernels", "5.10"),
                              ("golden", "takes no names")):
            with self.subTest(level):
                done = self.only(level, "misspelled")
                self.assertEqual(done.returncode, 2, done.stdout)
                self.assertRegex(done.stdout, rf"no test is named misspelled\n{level}:.* {listed}")


if __name__ == "__main__":
    unittest.main()
