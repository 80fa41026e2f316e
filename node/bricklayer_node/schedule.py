"""Schedules, as the spec's `schedule` is stored on a node: a period and an offset, in seconds and in UTC."""

import time
from typing import NamedTuple

DAY = 86400
# This period stands for the months of the calendar.
MONTHLY = 31 * DAY


class Schedule(NamedTuple):
    period: int
    offset: int

    def last_time(self, now: int) -> int:
        """The last scheduled time that is not after `now`."""
        at = now - self.offset
        since = (time.gmtime(at).tm_mday - 1) * DAY + at % DAY if self.period == MONTHLY else at % self.period
        return now - since
