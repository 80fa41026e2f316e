"""Limits the load that a job puts on the bricks, and counts its work."""

import time
from typing import Callable

BLOCK = 1 << 20
PAGE = 4096
ENTRY_COST = 64 << 10
"""Looking up a name counts like reading this many bytes."""


class Pace:
    def __init__(self, rate: int, report: Callable[[], None]) -> None:
        self.rate, self.report = rate, report
        self.entries = self.bytes = 0
        self._due = self._reported = time.monotonic()

    def spend(self, cost: int) -> None:
        now = time.monotonic()
        # A slow period does not allow a burst afterwards.
        self._due = max(self._due, now - 0.1) + cost / self.rate
        if self._due > now:
            time.sleep(self._due - now)
        if now - self._reported >= 1:
            self._reported = now
            self.report()

    def pause(self, seconds: float) -> None:
        time.sleep(seconds)
