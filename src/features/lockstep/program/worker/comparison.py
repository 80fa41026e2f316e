"""Marks what differs after a power cut. GlusterFS syncs neither its marks nor appended data, so they do not show that.

The stale replica has synced its disk. A file that changes on the current one meanwhile gets a mark from the client, and
one that the stale replica lacks is found through its directory.
"""

from __future__ import annotations

import stat
from collections.abc import Iterable, Iterator
from itertools import groupby
from uuid import UUID

from . import contents, listing, marks, results
from .crew import Crew
from .listing import Entry
from .marks import Counters
from .replica import GROUPS, Replica
from .results import FILE_COST, Progress

# More would take the processors from the service.
THREADS = 3


class Checkpoint:
    """See checkpoint.sh. Unless the peer has confirmed it, it covers only the groups that have been compared since."""

    def __init__(self, replica: Replica, time: str, proof: str) -> None:
        self.time, self.proof, self.file = int(time), proof, f"compared.{replica.config.own.name}"
        stored_proof, _, groups = results.read(self.file).partition(" ")
        self.groups = GROUPS if proof == "confirmed" else int(groups) if stored_proof == proof else 0

    def covers(self, entry: Entry) -> bool:
        return entry.id[0] < self.groups

    def extend_over(self, group: int) -> None:
        if group >= self.groups:
            results.write(self.file, f"{self.proof} {group + 1}")


def compare(replica: Replica, resync: str, time: str, proof: str) -> None:
    if not (file := listing.find(replica, resync)):
        results.write("reason", "the other node has an earlier release, or no space to list its files")
        blame_all(replica)
        return
    checkpoint = Checkpoint(replica, time, proof)
    costs = (FILE_COST + (0 if checkpoint.covers(it) else it.size) for it in listing.read(replica, file))
    progress = Progress("comparing", sum(costs))
    groups = groupby(listing.read(replica, file), key=lambda entry: entry.id[0])
    doubtful = ((group, list(compare_entries(replica, entries, checkpoint, progress))) for group, entries in groups)
    crew = Crew(replica, THREADS)
    for (group, _), error in crew.run(lambda own, it: compare_contents(own, it[1], progress), doubtful):
        if error:
            raise error
        checkpoint.extend_over(group)


def compare_entries(
    replica: Replica, entries: Iterable[Entry], checkpoint: Checkpoint, progress: Progress
) -> Iterator[Entry]:
    """Yields the files whose contents are left to compare."""
    for stale in entries:
        progress.advance(FILE_COST)
        if not (inode := replica.inode(stale.id)):
            # A directory cannot be found while it is being renamed.
            if replica.has_handle(stale.id):
                marks.blame(replica, UUID(bytes=stale.id), marks.everything(stat.S_IFDIR))
            continue
        own = listing.describe(inode)
        if own.size != stale.size or (stat.S_ISDIR(inode.status.st_mode) and not own.matches(stale)):
            marks.blame(replica, UUID(bytes=own.id), marks.everything(inode.status.st_mode))
            continue
        if not own.matches(stale):
            marks.blame(replica, UUID(bytes=own.id), Counters(metadata=1))
        if not checkpoint.covers(own):
            yield own
        elif inode.status.st_ctime >= checkpoint.time:
            progress.total += own.size
            yield own


def compare_contents(replica: Replica, entries: list[Entry], progress: Progress) -> None:
    for entry in entries:
        file = UUID(bytes=entry.id)
        if not entry.size or marks.counters(replica.handle(file), marks.blame_key(replica)).data:
            progress.advance(entry.size)
        elif not contents.are_equal(replica, file, entry.size, progress):
            marks.blame(replica, file, Counters(data=1))


def blame_all(replica: Replica, *, only_directories: bool = False) -> None:
    for file in replica.all_files(Progress("comparing", GROUPS)):
        inode = replica.inode(file)
        mode = inode.status.st_mode if inode else stat.S_IFDIR
        if stat.S_ISDIR(mode) or not only_directories:
            marks.blame(replica, UUID(bytes=file), marks.everything(mode))
