# SPDX-License-Identifier: Apache-2.0
"""The lab's Docker, with checks that it and its containers come up."""
import os
import sys

from harness import wait_for  # sets the path by which the next one is found
from netlab.dockerd import IMAGE, SOCKET, Dockerd, programs
from runtimes import missing

__all__ = ["IMAGE", "SOCKET", "Docker", "programs", "require"]


def require(test, *more):
    """Ends a test on a machine that lacks what Docker or the test needs."""
    if "--list" in sys.argv:
        return
    if why := missing("busybox", "iptables", "curl", *more):
        print(f"{'FAIL' if os.environ.get('CI') else 'SKIP'}: {test}: {why}")
        sys.exit(0)


class Docker(Dockerd):
    def start(self, statement):
        self.launch()
        if not wait_for(f"{self.host.name}: {statement}", 30, self.answers):
            with open(self.log, encoding="utf-8", errors="replace") as file:
                print("".join(file.readlines()[-15:]))

    def restart(self, statement, signal="TERM"):
        self.stop(signal)
        self.start(statement)

    def wait_up(self, statement, name, seconds):
        return wait_for(statement, seconds, lambda: self.docker(
            "inspect", "-f", "{{.State.Running}}", name, check=False) == "true")
