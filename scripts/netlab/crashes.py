# SPDX-License-Identifier: Apache-2.0
"""Finds the crashes and sanitizer reports of Weft's programs in a lab.

Most daemons are not the lab's children, so it cannot wait for them. Instead, each host's PID
namespace has process accounting (acct(2)) turned on, and the kernel records how each process ends.
Tests stop programs with SIGTERM or SIGKILL, which are not crashes."""
import dataclasses
import pathlib
import re
import signal
import struct
from collections.abc import Iterator

from .netns import EXITS, LabError

SIGNALS = (signal.SIGABRT, signal.SIGBUS, signal.SIGFPE, signal.SIGILL, signal.SIGSEGV,
           signal.SIGSYS, signal.SIGTRAP)
# The kernel records the name of the thread that ends last, which may be a packet worker.
PROGRAMS = re.compile(r"weave|weft|swift")
# Of struct acct_v3: the wait status, the pid, and the name.
RECORD = struct.Struct("=4xI8xI28x16s")
REPORT = re.compile(r"^.*(\b[A-Z]\w+Sanitizer\b|:\d+:\d+: runtime error: )", re.MULTILINE)
REPORT_LINES, TAIL_LINES = 120, 15


@dataclasses.dataclass(frozen=True)
class Crash:
    host: str
    text: str


def find(lab_directory: str) -> list[Crash]:
    """Each host has a subdirectory there, with its logs."""
    lab = pathlib.Path(lab_directory)
    return [*(Crash(path.parent.name, text + _tail(path.with_name("weaver.log")))
              for path in sorted(lab.glob(f"*/{EXITS}")) for text in killed(path)),
            *(Crash(path.parent.name, text) for path in sorted(lab.glob("*/*.log"))
              if (text := _report(path)))]


def require_none(found: list[Crash]) -> None:
    if found:
        raise LabError("\n".join(f"on {crash.host}, {crash.text}" for crash in found))


def require_none_in_journal(journal: str) -> None:
    """For weaver's unit under systemd. Its watchdog stops a paused daemon with SIGABRT."""
    text = re.sub(r"(?s)Watchdog timeout.*?Main process exited", "", journal)
    for found in re.finditer(r"Main process exited, code=(?:killed|dumped), status=(\d+)", text):
        if int(found[1]) in SIGNALS:
            raise LabError(_crashed("weaver", int(found[1]))
                           + _indented(text[:found.start()].splitlines()[-TAIL_LINES:]))


def killed(exits: pathlib.Path) -> Iterator[str]:
    """The crashes in a file of process accounting."""
    records = exits.read_bytes()
    whole = records[:len(records) - len(records) % RECORD.size]
    for status, pid, padded in RECORD.iter_unpack(whole):
        name = padded.partition(b"\0")[0].decode(errors="replace")
        if status & 0x7f in SIGNALS and PROGRAMS.match(name):
            yield _crashed(f"{name} (pid {pid})", status & 0x7f)


def _crashed(name: str, number: int) -> str:
    return f"{name} crashed with {signal.Signals(number).name}"


def _report(log: pathlib.Path) -> str:
    text = _read(log)
    found = REPORT.search(text) if "Sanitizer" in text or "runtime error" in text else None
    if not found:
        return ""
    return f"{log.name} has a sanitizer report:" + _indented(
        text[found.start():].splitlines()[:REPORT_LINES])


def _tail(log: pathlib.Path) -> str:
    lines = _read(log).splitlines()[-TAIL_LINES:]
    return f"; {log.name} ends with:{_indented(lines)}" if lines else ""


def _read(log: pathlib.Path) -> str:
    return log.read_text(errors="replace") if log.is_file() else ""


def _indented(lines: list[str]) -> str:
    return "".join(f"\n    {line}" for line in lines)
