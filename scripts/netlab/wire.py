# SPDX-License-Identifier: Apache-2.0
"""What a poor link does to packets: which it drops, and when the others arrive. No I/O."""
import collections
import dataclasses
import math
import random
import re

FULL_FRAME = 1514
DEFAULT_QUEUE_SECONDS = 0.1
SECONDS = {"ms": 1e-3, "s": 1.0}
BYTES = {"b": 1.0, "kb": 1e3, "mb": 1e6}
# For each word: the fields that it can set, with their units.
WORDS = {
    "rate": {"bytes_per_second": {"kbit": 1e3 / 8, "mbit": 1e6 / 8}},
    "queue": {"queue_seconds": SECONDS, "queue_bytes": BYTES, "queue_packets": {"p": 1.0}},
    "policer": {"burst_bytes": BYTES},
    "delay": {"delay_seconds": SECONDS},
    "loss": {"loss": {"%": 0.01}},
}
DIRECTIONS = ("up", "down")


@dataclasses.dataclass(frozen=True)
class Shape:
    """Zero means that a field is not set. `only` is "up" for what the host sends, or "down"."""
    only: str = ""
    bytes_per_second: float = 0
    queue_seconds: float = 0
    queue_bytes: float = 0
    queue_packets: float = 0
    burst_bytes: float = 0
    delay_seconds: float = 0
    loss: float = 0


def parse(text: str) -> Shape:
    """Reads words such as "rate=2mbit queue=50p delay=20ms loss=1% only=up"."""
    given: dict[str, str] = {}
    for key, _, value in (word.partition("=") for word in text.split()):
        if key not in (*WORDS, "only"):
            raise ValueError(f"unknown setting {key}; use {', '.join(WORDS)} or only")
        if key in given:
            raise ValueError(f"{key} is given twice")
        given[key] = value
    if given.get("only", "up") not in DIRECTIONS:
        raise ValueError("only must be up or down")
    if {"queue", "policer"} <= given.keys():
        raise ValueError("a link has a queue or a policer, not both")
    if {"queue", "policer"} & given.keys() and "rate" not in given:
        raise ValueError("a queue or a policer needs a rate")
    only = given.pop("only", "")
    shape = Shape(only, **dict(_field(key, value) for key, value in given.items()))
    if shape.loss > 1:
        raise ValueError("loss is at most 100%")
    if 0 < shape.burst_bytes < FULL_FRAME:
        raise ValueError(f"a policer needs a burst of at least one frame, {FULL_FRAME}b")
    return shape


def _field(key: str, value: str) -> tuple[str, float]:
    found = re.fullmatch(r"(\d{1,9}(?:\.\d+)?)(\D+)", value)
    for field, units in WORDS[key].items():
        if found and found[2] in units and (float(found[1]) or key in ("delay", "loss")):
            return field, float(found[1]) * units[found[2]]
    known = ", ".join(unit for units in WORDS[key].values() for unit in units)
    raise ValueError(f"{key}={value}: write a positive number and a unit ({known})")


class Wire:
    """One direction of a link. Its shape may change between packets."""

    def __init__(self, shape: Shape, dice: random.Random) -> None:
        self.shape = shape
        self._dice = dice
        self._departures: collections.deque[float] = collections.deque()
        self._bucket_full_at = -math.inf

    def arrival(self, now: float, size: int) -> float | None:
        """When a packet that enters now leaves the other end; None if it is dropped."""
        shape = self.shape
        departure: float | None = now
        if shape.bytes_per_second:
            limiter = self._police if shape.burst_bytes else self._enqueue
            departure = limiter(now, size / shape.bytes_per_second)
        if departure is None or self._dice.random() < shape.loss:
            return None
        return departure + shape.delay_seconds

    def _police(self, now: float, duration: float) -> float | None:
        full_at = max(self._bucket_full_at, now) + duration
        if full_at > now + self.shape.burst_bytes / self.shape.bytes_per_second:
            return None
        self._bucket_full_at = full_at
        return now

    def _enqueue(self, now: float, duration: float) -> float | None:
        shape, waiting = self.shape, self._departures
        while waiting and waiting[0] <= now:
            waiting.popleft()
        departure = (waiting[-1] if waiting else now) + duration
        if shape.queue_packets:
            full = len(waiting) >= shape.queue_packets
        else:
            full = departure - now > (shape.queue_bytes / shape.bytes_per_second
                                      or shape.queue_seconds or DEFAULT_QUEUE_SECONDS)
        if full and waiting:
            return None
        waiting.append(departure)
        return departure
