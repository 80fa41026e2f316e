"""Releases the locks that GlusterFS's client has leaked, which would keep the healer waiting for good.

If a write arrives while the same file is being closed, the client can take its lock twice, and release it once
(`afr_wakeup_same_fd_delayed_op`). A leaked lock looks like one in use, except in the pause, when none is in use.
"""

import sys
from uuid import UUID

from . import marks, results
from .replica import Replica, ids_in

LIST = "locks"


def locked_files(replica: Replica) -> list[UUID]:
    marked = {file for key in (marks.DIRTY, marks.blame_key(replica)) for file in ids_in(marks.index(replica, key))}
    domain = replica.config.replicate.name
    return [file for file in marked if replica.has_handle(file.bytes) and replica.own.is_locked(file, domain)]


def find(replicas: list[Replica]) -> None:
    """Runs before the pause, which has no time for a request about each marked file."""
    results.write(LIST, " ".join(str(file) for replica in replicas for file in locked_files(replica)))


def release(replica: Replica) -> None:
    """Only in the pause. The healer would overwrite the writes of a client that relies on its lock."""
    for file in map(UUID, results.read(LIST).split()):
        if replica.has_handle(file.bytes) and replica.own.break_lock(file):
            print(f"released a lock that the client has leaked on {replica.handle(file)}", file=sys.stderr)
