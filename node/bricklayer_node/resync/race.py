"""Notices that the service makes work faster than the healer does it. The daemon then slows the service down."""

import math
import threading
import time

from . import results
from .replica import Replica
from .results import FILE_COST, Progress

# If a pass is shorter, the next one is expected to fit into the pause of the service.
SHORT_PASS_SECONDS = 2
# The service may create so many files before it has to keep to half the healer's rate.
HEAD_START = 200


class Race:
    def __init__(self, replicas: list[Replica], progress: Progress) -> None:
        self.replicas, self.progress = replicas, progress
        self.inodes_before, self.pass_is_due, self.has_been_late = self.count_inodes(), math.inf, False
        threading.Thread(target=self.watch, daemon=True).start()

    def count_inodes(self) -> int:
        return sum(replica.count_inodes() for replica in self.replicas)

    def end_pass(self, seconds: float, *, is_stuck: bool) -> None:
        """Each pass must take half as long as the one before. A slower service does not help a healer that is stuck."""
        self.pass_is_due = time.monotonic() + max(seconds / 2, SHORT_PASS_SECONDS)
        if is_stuck:
            self.inodes_before, self.pass_is_due, self.has_been_late = self.count_inodes(), math.inf, False

    def watch(self) -> None:
        while True:
            time.sleep(1)
            self.has_been_late |= time.monotonic() > self.pass_is_due
            # A new file counts twice: for its name, and for the rest.
            healed = self.progress.done / FILE_COST / 2
            is_outrun = self.count_inodes() - self.inodes_before > HEAD_START + healed / 2
            results.write("behind", "true" if is_outrun or self.has_been_late else "false")
