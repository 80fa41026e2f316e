"""Heals data after the pause, under the locks of the client. Each new write reaches both bricks, so one pass is enough.

GlusterFS's healer would read the parts of an image that were never written. It also takes a read that stops at a bad
sector for a complete one, and then clears the mark.
"""

import os
import stat
from contextlib import suppress
from datetime import datetime, timezone
from functools import partial

from ..gluster.brick import GONE, SET_TIMES
from . import contents, marks
from .crew import Crew
from .marks import Counters, Mark
from .replica import Replica
from .results import FILE_COST, Progress

# They mostly wait for locks and disks. More would take the processors from the service.
THREADS = 4


def log_heal(log: str, replica: Replica, mark: Mark) -> None:
    """`status --history` counts these lines, like those of GlusterFS's healer. A full disk must not stop the heal."""
    now = f"{datetime.now(timezone.utc):%Y-%m-%d %H:%M:%S.%f %z}"
    with suppress(OSError), open(log, "a", opener=partial(os.open, mode=0o600)) as file:
        file.write(f"[{now}] I 0-{replica.config.replicate.name}: Completed data selfheal on {mark.file}.\n")


def heal_file(replica: Replica, mark: Mark, progress: Progress, log: str) -> None:
    locked = partial(replica.data_locked, mark.file)
    contents.copy(replica, mark.file, progress, locked)
    if not replica.is_shard(mark.status):
        with locked():
            replica.peer.set_status(replica.own.get(mark.file), SET_TIMES)
    marks.blame(replica, mark.file, Counters(data=-mark.counters.data))
    progress.advance(FILE_COST)
    log_heal(log, replica, mark)


def heal(replica: Replica, log: str) -> None:
    marked = marks.listed(replica, marks.blame_key(replica))
    files = [mark for mark in marked if mark.counters.data > 0 and stat.S_ISREG(mark.status.st_mode)]
    progress = Progress("healing", sum(FILE_COST + mark.status.st_size for mark in files))
    outcomes = Crew(replica, THREADS).run(lambda own, mark: heal_file(own, mark, progress, log), files)
    # The service may have deleted a file.
    if failures := [error for _, error in outcomes if error and error.errno not in GONE]:
        raise failures[0]
