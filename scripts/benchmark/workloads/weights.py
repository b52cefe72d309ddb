# SPDX-License-Identifier: Apache-2.0
"""CPU weights, as on a real host: each container and each tunnel's daemon has its own cgroup."""
import contextlib
import os
import re
import time
from collections.abc import Iterator, Sequence
from pathlib import Path

from netlab import netns

DEFAULT = 100  # of containers and services
MAXIMUM = 10_000
_UNIT = Path(__file__).parents[2] / "deploy/systemd/weaver.service"
_V1, _V2 = Path("/sys/fs/cgroup/cpu"), Path("/sys/fs/cgroup")
_IS_V1 = (_V1 / "cpu.shares").exists()
_PARENT = (_V1 if _IS_V1 else _V2) / f"weft-bench-{os.getpid()}"
_REMOVAL_SECONDS = 5


def of_unit() -> int:
    return int(re.findall(r"^CPUWeight=(\d+)", _UNIT.read_text(), re.MULTILINE)[0])


@contextlib.contextmanager
def enabled() -> Iterator[str]:
    """Gives the reason if weights are unavailable. The other functions then change nothing."""
    problem = ""
    try:
        # The highest weight keeps the machine's other work out of the measurements.
        _create(_PARENT, MAXIMUM)
    except OSError as error:
        problem = str(error)
        _remove(_PARENT)
    try:
        yield problem
    finally:
        for group in [*_PARENT.glob("*/"), _PARENT]:
            _remove(group)


def assign(host: str, weight: int) -> None:
    """Moves the processes of a host's network namespace into a group with this weight."""
    if _PARENT.exists():
        members = _create(_PARENT / f"tunnel-{host}", weight)
        for pid in netns.pids(host):
            with contextlib.suppress(ProcessLookupError):
                members.write_text(str(pid))


def in_container(name: str, argv: Sequence[str]) -> list[str]:
    """An argv that runs a command in a container's group."""
    if not _PARENT.exists():
        return [*argv]
    return ["sh", "-c", 'echo $$ >"$0" && exec "$@"', str(_create(_PARENT / name, DEFAULT)), *argv]


def _create(group: Path, weight: int) -> Path:
    """Returns the file that lists the group's processes."""
    if not _IS_V1:
        # The mode r+ creates no file where this directory is not a cgroup.
        with open(group.parent / "cgroup.subtree_control", "r+", encoding="ascii") as control:
            control.write("+cpu")
    group.mkdir(exist_ok=True)
    if _IS_V1:
        (group / "cpu.shares").write_text(str(weight * 1024 // DEFAULT))
    else:
        (group / "cpu.weight").write_text(str(weight))
    return group / "cgroup.procs"


def _remove(group: Path) -> None:
    """A group stays busy until its last killed process is gone."""
    end = time.monotonic() + _REMOVAL_SECONDS
    while group.exists() and time.monotonic() < end:
        try:
            group.rmdir()
        except OSError:
            time.sleep(0.05)
