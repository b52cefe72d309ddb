# SPDX-License-Identifier: Apache-2.0
"""Output of a test run. After a silence it prints what is running, so a run never looks hung."""
import contextlib
import dataclasses
import threading
import time
from collections.abc import Iterator

SILENCE_SECONDS = 15


@dataclasses.dataclass(eq=False)
class Activity:
    name: str
    since: float
    detail: str = ""  # such as ninja's "[12/300]"


_lock = threading.RLock()
_running: list[Activity] = []
_last_output = time.monotonic()


def say(text: str) -> None:
    global _last_output
    with _lock:
        print(text, flush=True)
        _last_output = time.monotonic()


@contextlib.contextmanager
def activity(name: str) -> Iterator[Activity]:
    """Names the work of the block in progress lines."""
    current = Activity(name, time.monotonic())
    with _lock:
        _running.append(current)
    try:
        yield current
    finally:
        with _lock:
            _running.remove(current)


def start() -> None:
    threading.Thread(target=_report_silences, daemon=True).start()


def clock(seconds: float) -> str:
    return f"{int(seconds) // 60}:{int(seconds) % 60:02}"


def _report_silences() -> None:
    while True:
        time.sleep(1)
        with _lock:
            now = time.monotonic()
            if _running and now - _last_output >= SILENCE_SECONDS:
                say("...    " + ", ".join(
                    " ".join(filter(None, (one.name, one.detail, f"({clock(now - one.since)})")))
                    for one in _running))
