"""Counts only the seconds in which storage works. A service that waits for a slow fencing does not hang."""

from __future__ import annotations

import glob
import subprocess
import sys
import time
from collections.abc import Callable

# The lockstep daemon has stopped the programs of a volume for the pause of a resync.
PAUSES = "/run/bricklayer/lockstep-*/stopped"
# GlusterFS handles an fsync like a write: it needs every connected brick, and a quorum. But it changes no file.
SYNC = "import os, sys; [os.fsync(os.open(path, os.O_RDONLY)) for path in sys.argv[1:]]"
# A sync that takes longer shows a stall.
SLOWEST_SYNC = 5.0


class StorageClock:
    """Syncs files of a service, one request at a time. It sends nothing unless `tick` is called."""

    def __init__(self, paths: Callable[[], list[str]], user: int, group: int) -> None:
        self.paths, self.user, self.group = paths, user, group
        self.seconds = 0.0
        self.sync: subprocess.Popen[bytes] | None = None
        self.sync_began = 0.0

    def reset(self) -> None:
        self.seconds = 0.0

    def tick(self) -> float:
        """Returns for how long storage has worked since the last stall or reset. Call it about once a second."""
        now = time.monotonic()
        took = now - self.sync_began
        status = self.sync.poll() if self.sync else None
        is_paused = bool(glob.glob(PAUSES))
        if is_paused or status or took > SLOWEST_SYNC:
            self.reset()
        elif status == 0:
            self.seconds += took
        if status is not None:
            self.sync = None
        if not self.sync and not is_paused:
            # Only a child may wait for the volume, or be stopped for having a file open on it.
            command = [sys.executable, "-ISc", SYNC, *self.paths()]
            self.sync = subprocess.Popen(command, user=self.user, group=self.group, stderr=subprocess.DEVNULL)
            self.sync_began = now
        return self.seconds
