"""Heals the marked files that are no directories, before the pause.

Their data could wait until after it. But that needs locks, and the pause would have to read all their marks.
"""

import math
import os
import stat
from collections.abc import Iterator
from contextlib import suppress
from uuid import UUID

from ..gluster import key_blocks
from . import contents, marks, metadata
from .marks import Counters, Mark
from .replica import Replica, ids_in
from .results import FILE_COST, Progress

# So many entries in the index do not lengthen the pause, and so many by a fraction of a second.
FEW, TOLERABLE = 200, 2000


class FileHealer:
    def __init__(self, replica: Replica, *, copies_data: bool) -> None:
        """The copy takes no locks, so no client may write to the stale replica meanwhile."""
        self.replica, self.key, self.copies_data = replica, marks.blame_key(replica), copies_data
        self.backlog = 0

    def marked(self) -> Iterator[Mark]:
        return (mark for mark in marks.listed(self.replica, self.key) if not stat.S_ISDIR(mark.status.st_mode))

    def plan(self, progress: Progress) -> Iterator[Mark]:
        """The marks for one pass. It leaves the data of a tolerable backlog that no longer shrinks."""
        if self.copies_data:
            self.drop_deleted()
            before, self.backlog = self.backlog, sum(1 for _ in self.marked())
            self.copies_data = self.backlog > TOLERABLE or 0 < self.backlog < 0.9 * (before or math.inf)
        # The index grows while it is read, so the pass needs a list. This form takes the least memory.
        files, progress.total = bytearray(), progress.done
        for mark in filter(self.needs_work, self.marked()):
            files += mark.file.bytes
            progress.total += self.cost(mark)
        ids = (UUID(bytes=bytes(files[at : at + 16])) for at in range(0, len(files), 16))
        return filter(None, (marks.read(self.replica, file, self.key) for file in ids))

    def needs_work(self, mark: Mark) -> bool:
        return mark.counters.metadata != 0 or self.takes_data(mark)

    def takes_data(self, mark: Mark) -> bool:
        if not self.copies_data or not mark.counters.data or not stat.S_ISREG(mark.status.st_mode):
            return False
        # The service can change all of an image again and again, so its data waits for `locked.py`.
        if self.replica.is_shard(mark.status) or mark.status.st_ino in key_blocks.by_inode(self.replica.root):
            return False
        is_in_use = any(marks.counters(mark.path, marks.DIRTY))
        return not is_in_use and (mark.status.st_size <= contents.BLOCK or self.backlog > FEW)

    def cost(self, mark: Mark) -> int:
        return FILE_COST + mark.status.st_size * self.takes_data(mark)

    def heal(self, replica: Replica, mark: Mark, progress: Progress) -> None:
        data = mark.counters.data if self.takes_data(mark) else 0
        found = contents.copy(replica, mark.file, progress) if data else replica.peer.get(mark.file)
        metadata.copy(replica.own, replica.peer, mark.file, found)
        marks.blame(replica, mark.file, Counters(-data, -mark.counters.metadata))
        # A late request of a killed healer can have lowered the counter too, and so have cancelled a newer blame.
        left = marks.counters(mark.path, self.key).data
        if left < 0 or (data and os.lstat(mark.path).st_mtime_ns != mark.status.st_mtime_ns):
            marks.blame(replica, mark.file, Counters(data=1 + abs(left)))
        progress.advance(FILE_COST)

    def drop_deleted(self) -> None:
        """A deleted file stays in the index. A directory that is being renamed lacks its handle only for a moment."""
        index = marks.index(self.replica, self.key)
        deleted = [file.bytes for file in ids_in(index) if not self.replica.has_handle(file.bytes)]
        for file in deleted if len(deleted) > FEW else ():
            if not self.replica.has_handle(file):
                with suppress(FileNotFoundError):
                    os.unlink(f"{index}/{UUID(bytes=file)}")
