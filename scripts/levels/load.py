# SPDX-License-Identifier: Apache-2.0
"""Measures how much of the machine's CPU time another test could get."""
import collections
import time

WINDOW_SECONDS = 2.0


class Load:
    def __init__(self) -> None:
        self._samples: collections.deque[tuple[float, int, int]] = collections.deque()

    def free_share(self) -> float:
        """Over the calls of the last seconds. Work of low priority yields, so it counts as free."""
        with open("/proc/stat", encoding="ascii") as file:
            ticks = [int(word) for word in file.readline().split()[1:9]]
        _, nice, _, idle, iowait = ticks[:5]
        now, free, total = time.monotonic(), nice + idle + iowait, sum(ticks)
        self._samples.append((now, free, total))
        while self._samples[0][0] < now - WINDOW_SECONDS:
            self._samples.popleft()
        _, free_before, total_before = self._samples[0]
        return (free - free_before) / max(1, total - total_before)
