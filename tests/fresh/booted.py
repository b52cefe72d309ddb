# SPDX-License-Identifier: Apache-2.0
"""Boots a root file system with systemd-nspawn."""
import contextlib
import os
import subprocess
import time

from netlab import crashes, netns  # The test program has set the path.

SECONDS = 60
NAME = "wf-booted"


class Booted:
    """systemd as process 1 of a container with a network of its own."""

    OPTIONS = ("--system-call-filter=bpf", "--capability=CAP_NET_ADMIN")

    def __init__(self, root, ns=None):
        self.root = root
        self.ns = ns

    def __enter__(self):
        self._nspawn = subprocess.Popen(
            [*self._boot_prefix(), "setpriv", "--pdeathsig", "TERM", "systemd-nspawn", "--quiet",
             "--boot", f"--directory={self.root}", f"--machine={self.ns or NAME}",
             f"--network-namespace-path={netns.path(self.ns)}" if self.ns else "--private-network",
             "--register=no", "--keep-unit", "--console=pipe", "--bind=/dev/net/tun",
             *self.OPTIONS],
            stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        try:
            self._init = self.until(self._child, "a process 1")
            self.until(lambda: self.sh("systemctl is-system-running", check=False).strip()
                       in ("running", "degraded"), "systemd")
        except BaseException:
            self._stop()
            raise
        return self

    def __exit__(self, *_):
        try:
            crashes.require_none_in_journal(self.sh("journalctl --no-pager -u weaver"))
        finally:
            self._stop()

    def _boot_prefix(self):
        return []

    def _command_prefix(self):
        return []

    def _stop(self):
        self._nspawn.terminate()
        try:
            self._nspawn.wait(SECONDS)
        except subprocess.TimeoutExpired:
            self._nspawn.kill()
            self._nspawn.wait()

    def _child(self):
        with open(f"/proc/{self._nspawn.pid}/task/{self._nspawn.pid}/children",
                  encoding="ascii") as file:
            pid = file.read().strip()
        # Before that it would be this machine that commands are run on.
        return pid if pid and os.stat(f"/proc/{pid}/root").st_ino != os.stat("/").st_ino else None

    def until(self, holds, what):
        end = time.monotonic() + SECONDS
        while not (result := holds()):
            if time.monotonic() > end or self._nspawn.poll() is not None:
                raise AssertionError(f"there was no {what}")
            time.sleep(0.2)
        return result

    def sh(self, script, check=True):
        done = subprocess.run(
            [*self._command_prefix(), "nsenter", "-t", self._init, "-m", "-p", "-n", "-u", "-i",
             "-C", f"--root=/proc/{self._init}/root", "--wdns=/root", "env", "-i", "HOME=/root",
             "PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "DEBIAN_FRONTEND=noninteractive",
             "sh", "-euc", script], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT, text=True, errors="replace", check=False)
        if check and done.returncode != 0:
            raise AssertionError(f"{script}: exit {done.returncode}\n{done.stdout}")
        return done.stdout


class BootedForRuntimes(Booted):
    """A host that can run containers. It has a cgroup v2 tree of its own, which current systemd
    needs, also on a machine that mounts both versions."""

    OPTIONS = (*Booted.OPTIONS, "--system-call-filter=@keyring", "--resolv-conf=off")

    def __init__(self, root, ns):
        super().__init__(root, ns)
        # The last is that of version 2.
        self._groups = [f"{at}/{ns}" for at in (
            "/sys/fs/cgroup", "/sys/fs/cgroup/systemd", "/sys/fs/cgroup/unified")
            if os.path.exists(f"{at}/cgroup.procs")]

    def __enter__(self):
        for group in self._groups:
            os.makedirs(group, exist_ok=True)
        return super().__enter__()

    def _boot_prefix(self):
        return [*_joining(self._groups), "env", "SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1",
                "SYSTEMD_NSPAWN_API_VFS_WRITABLE=network"]

    def _command_prefix(self):
        """Podman asks systemd to move its processes, so they must be in systemd's tree."""
        return _joining([f"{self._groups[-1]}/payload/init.scope"])

    def _stop(self):
        super()._stop()
        for group in self._groups:
            for directory, _, _ in os.walk(group, topdown=False):
                with contextlib.suppress(OSError):
                    os.rmdir(directory)


def _joining(groups):
    """The start of a command line that runs its rest in these control groups."""
    moves = "".join(f"echo $$ >{group}/cgroup.procs; " for group in groups)
    return ["sh", "-ec", moves + 'exec "$@"', "sh"]
