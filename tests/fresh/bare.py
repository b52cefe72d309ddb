# SPDX-License-Identifier: Apache-2.0
"""A bare Debian with this project's sources in /root/weft, as somebody has it who has just cloned
them: root's login, a disk layer that is thrown away, and mounts and processes of its own."""
import contextlib
import os
import select
import subprocess
import sys
import time
import unittest

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, f"{ROOT}/scripts")

import roots  # noqa: E402  (the path comes first)
from roots import inside  # noqa: E402

SECONDS = 3600  # for one command; a whole build takes 20 minutes of two idle cores


class Bare:
    def __init__(self, root, release):
        self.root = root
        self._release = release

    def sh(self, command, seconds=SECONDS, silence=None):
        """What a command line says, both streams. What apt and ccache keep serves it. It fails if
        it prints nothing for `silence` seconds."""
        argv, environment = inside.command(self.root, self._release, ["sh", "-euc", command],
                                           "/root/weft")
        end, said, problem = time.monotonic() + seconds, b"", ""
        with subprocess.Popen(argv, env=environment, stdin=subprocess.DEVNULL, bufsize=0,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as process:
            while True:
                left = end - time.monotonic()
                patience = min(left, silence or left)
                if patience <= 0 or not select.select([process.stdout], [], [], patience)[0]:
                    problem = f"silent for {silence} s" if patience < left else f"over {seconds} s"
                    process.kill()
                    break
                chunk = process.stdout.read(1 << 16)
                if not chunk:
                    break
                said += chunk
        text = said.decode(errors="replace")
        if process.returncode != 0:
            problem = problem or f"exit {process.returncode}"
            raise AssertionError(f"{command}: {problem}\n{text[-6000:]}")
        return text


@contextlib.contextmanager
def bare(release, group=None):
    """With git, which it was cloned by, and GCC 16 in the cache of scripts/toolchain. If a group of
    scripts/install-deps is named, that has been run."""
    try:
        base = roots.debian(release, ["git", "ca-certificates"])
        inside.provide_toolchain("cached")
    except RuntimeError as why:
        raise unittest.SkipTest(f"no bare Debian here: {why}") from why
    if group:
        base = inside.with_packages(f"{release}-{group}", base, release, [group])
    with roots.layer(base, proc=False) as root:
        _clone_to(f"{root}/root/weft")
        yield Bare(root, release)


def _clone_to(directory):
    """As a clone has them, but with what is changed and not committed."""
    os.makedirs(directory)
    git = ("git", "-c", "safe.directory=*", "-c", "user.name=t", "-c", "user.email=t@localhost")
    names = subprocess.check_output([f"{ROOT}/scripts/source-files"])
    packed = subprocess.run(["tar", "-C", ROOT, "--null", "-cT", "-"], input=names,
                            capture_output=True, check=True).stdout
    subprocess.run(["tar", "-C", directory, "-x"], input=packed, check=True)
    for command in (("init", "-q"), ("add", "-A"), ("commit", "-qm", "All of it")):
        subprocess.run([*git, "-C", directory, *command], check=True)
