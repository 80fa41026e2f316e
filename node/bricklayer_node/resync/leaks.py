"""Releases the locks that GlusterFS's client has leaked, which would keep the healer waiting for good.

If a write arrives while the same file is being closed, the client can take its lock twice, and release it once
(`afr_wakeup_same_fd_delayed_op`). A leaked lock looks like one in use, except in the pause, when none is in use.
"""

import stat
import sys
from contextlib import suppress
from uuid import UUID

from . import marks, results
from .replica import Replica

LIST = "locks"


def locked_files(replica: Replica) -> list[UUID]:
    """A request about a directory can cost it its handle: see `handles.kept`."""
    marked = (mark for key in (marks.DIRTY, marks.blame_key(replica)) for mark in marks.listed(replica, key))
    files = {mark.file for mark in marked if stat.S_ISREG(mark.status.st_mode)}
    return [file for file in files if replica.own.is_locked(file, replica.config.replicate.name)]


def find(replicas: list[Replica]) -> None:
    """Runs before the pause, which has no time for a request about each marked file."""
    results.write(LIST, " ".join(str(file) for replica in replicas for file in locked_files(replica)))


def release(replica: Replica) -> None:
    """Only in the pause. The healer would overwrite the writes of a client that relies on its lock."""
    for file in map(UUID, results.read(LIST).split()):
        # The service may have deleted it.
        with suppress(OSError):
            if replica.has_handle(file.bytes) and replica.own.break_lock(file):
                print(f"released a lock that the client has leaked on {replica.handle(file)}", file=sys.stderr)
