# SPDX-License-Identifier: Apache-2.0
"""The user namespace of an ordinary user's lab. A sleeping process holds it between commands, along
with a private /run and network.

The user keeps their ID there and has all capabilities. As user 0, weaver and tcpdump would try to
change to another user, and the namespace has no other.

The lab's processes are recognized by a variable in their environment. Unlike a stored process ID,
that cannot come to mean an unrelated process, and it outlasts the lab's directory."""
import contextlib
import ctypes
import os
import signal
import subprocess
from pathlib import Path

from . import netns

MARKER = "WEFT_LAB_ROOTLESS"
HOLDER = "weft-lab-holder"
CLONE_NEWUSER = 0x10000000
CAPABILITY_VERSION_3 = 0x20080522
PR_CAP_AMBIENT = 47
PR_CAP_AMBIENT_RAISE = 2

_libc = ctypes.CDLL(None, use_errno=True)


def start(directory: str) -> None:
    """Creates the namespaces of the lab in `directory`, unless they exist."""
    if _holder(directory):
        return
    # The output stays open in the background until the holder has its name, so run() waits for it.
    script = f"""mount -t tmpfs tmpfs /run
                 exec -a {HOLDER} bash -c 'exec &>/dev/null; sleep infinity; exit' &"""
    done = subprocess.run(
        ["unshare", "--map-current-user", "--keep-caps", "--mount", "--net", "bash", "-ec", script],
        env={**os.environ, MARKER: directory}, cwd="/", start_new_session=True, text=True,
        stdin=subprocess.DEVNULL, capture_output=True)
    if done.returncode != 0:
        raise netns.LabError(f"cannot create a user namespace: {done.stderr.strip()}")


def enter(directory: str) -> bool:
    """Moves this process into the namespaces. Returns whether they exist."""
    if os.environ.get(MARKER) == directory:
        return True
    holder = _holder(directory)
    if not holder:
        return False
    working_directory = os.getcwd()
    handle = os.pidfd_open(holder)
    _check(_libc.setns(handle, CLONE_NEWUSER | netns.CLONE_NEWNS | netns.CLONE_NEWNET))
    os.close(handle)
    with contextlib.suppress(OSError):
        os.chdir(working_directory)
    _pass_on_capabilities()
    os.environ[MARKER] = directory
    return True


def stop(directory: str) -> None:
    """Kills the lab's processes. The kernel then removes its namespaces."""
    for _ in range(3):  # one may have forked after it was listed
        members = _members(directory)
        for pid in members:
            netns.signal_pid(pid, signal.SIGKILL)
        for pid in members:
            netns.wait_gone(pid, 10)


def _members(directory: str) -> list[int]:
    marker = os.fsencode(f"{MARKER}={directory}")
    return [pid for pid in map(int, filter(str.isdigit, os.listdir("/proc")))
            if pid != os.getpid() and marker in _strings(pid, "environ")]


def _holder(directory: str) -> int | None:
    return next((pid for pid in _members(directory)
                 if _strings(pid, "cmdline")[:1] == [HOLDER.encode()]), None)


def _strings(pid: int, name: str) -> list[bytes]:
    try:
        return Path(f"/proc/{pid}/{name}").read_bytes().split(b"\0")
    except OSError:  # The process has exited, or belongs to another user.
        return []


def _pass_on_capabilities() -> None:
    """Only ambient capabilities survive execve(2) for a user other than 0. Debian 12's nsenter has
    no --keep-caps yet."""
    header = (ctypes.c_uint32 * 2)(CAPABILITY_VERSION_3, 0)
    halves = (ctypes.c_uint32 * 3 * 2)()
    permitted, inheritable = 1, 2
    _check(_libc.capget(header, halves))
    for half in halves:
        half[inheritable] = half[permitted]
    _check(_libc.capset(header, halves))
    for number in range(int(Path("/proc/sys/kernel/cap_last_cap").read_text()) + 1):
        _check(_libc.prctl(PR_CAP_AMBIENT,
                           *map(ctypes.c_ulong, (PR_CAP_AMBIENT_RAISE, number, 0, 0))))


def _check(result: int) -> None:
    if result != 0:
        raise netns.LabError(
            f"cannot enter the lab's user namespace: {os.strerror(ctypes.get_errno())}")
