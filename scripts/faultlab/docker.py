# SPDX-License-Identifier: Apache-2.0
"""Docker on one host, with a container that restarts by itself, and the faults done to it."""
import contextlib
import threading
import time

from netlab.dockerd import Dockerd
from netlab.host import Host
from netlab.netns import LabError

NAME = "docked"
SETUP = "run: weave setup docker"


class DockerHost:
    """A thread does what systemd and an operator would: the operator runs what the status says."""

    def __init__(self, host: Host, bin_dir: str) -> None:
        self._docker = Dockerd(host, bin_dir)
        self._lock = threading.Lock()
        self._over = threading.Event()
        self._running = False
        self.address = ""  # of the container, while it runs
        self._docker.write("/etc/resolv.conf", "nameserver 127.0.0.2\n")
        self.start()
        self._docker.make_image()
        self._set_up()
        self._thread = threading.Thread(target=self._keep, daemon=True)
        self._thread.start()

    def close(self) -> None:
        self._over.set()
        self._thread.join(30)
        self.stop()

    def start(self) -> None:
        with self._lock:
            self._docker.launch()
            end = time.monotonic() + 30
            while not self._docker.answers():
                if time.monotonic() > end:
                    raise LabError(f"Docker does not start; see {self._docker.log}")
                time.sleep(0.1)
            self._running = True

    def stop(self) -> None:
        with self._lock:
            self.address = ""
            if self._running:
                self._docker.stop()
            self._running = False

    def prune(self) -> None:
        """At a moment when the container does not run, so the network goes too."""
        with self._lock:
            self.address = ""
            self._docker.docker("stop", NAME, check=False)
            self._docker.docker("system", "prune", "-f")

    def _set_up(self) -> None:
        self._docker.run("weave", "setup", "docker", "--fallback-dns", "10.99.0.53")

    def _keep(self) -> None:
        while not self._over.wait(1):
            with self._lock, contextlib.suppress(LabError):
                if self._running and not self.address:
                    self._bring_up()

    def _bring_up(self) -> None:
        docker = self._docker
        if SETUP in docker.weave("status", "--check")[2]:
            self._set_up()
        if not docker.docker("ps", "-aq"):
            docker.docker("network", "inspect", "weave")
            docker.serve(NAME, "--network", "weave", "--restart", "always")
        self.address = docker.address(NAME)
