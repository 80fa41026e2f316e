"""Marks what differs after a power cut. GlusterFS syncs neither its marks nor appended data, so they do not show that.

The stale replica has synced its disk. A file that changes on the current one meanwhile gets a mark from the client, and
one that the stale replica lacks is found through its directory.
"""

from __future__ import annotations

import stat
from collections.abc import Iterable, Iterator
from hashlib import sha256
from itertools import islice
from typing import NamedTuple
from uuid import UUID

from . import contents, listing, marks, results
from .crew import Crew
from .listing import Entry
from .marks import Counters
from .replica import GROUPS, Replica
from .results import FILE_COST, Progress

# More would take the processors from the service.
THREADS = 3
# An interrupted comparison repeats a few batches.
BATCH_COST = 1 << 25


class Batch(NamedTuple):
    entries: list[Entry]
    is_covered: bool


class Checkpoint:
    """See checkpoint.sh. Unless the peer has confirmed it, it covers only the entries that have been compared since.

    Those are the first ones of the listing. A digest of their ids shows whether a later listing begins with them too.
    """

    def __init__(self, replica: Replica, time: str, proof: str, entries: Iterable[Entry]) -> None:
        self.time, self.proof, self.file = int(time), proof, f"compared.{replica.config.own.name}"
        self.count, self.digest = 0, sha256()
        stored = results.read(self.file)
        self.is_complete = proof == "confirmed" or stored == f"{proof} all"
        if not self.is_complete and stored.startswith(f"{proof} "):
            self.add(islice(entries, int(stored.split()[1])))
            if self.line() != stored:
                self.count, self.digest = 0, sha256()

    def add(self, entries: Iterable[Entry]) -> None:
        for entry in entries:
            self.count += 1
            self.digest.update(entry.id)

    def line(self) -> str:
        return f"{self.proof} {self.count} {self.digest.hexdigest()}"

    def divide(self, entries: Iterator[Entry]) -> Iterator[Batch]:
        yield from batches(islice(entries, None if self.is_complete else self.count), is_covered=True)
        yield from batches(entries, is_covered=False)

    def extend_over(self, batch: Batch) -> None:
        if not batch.is_covered:
            self.add(batch.entries)
            results.write(self.file, self.line())

    def complete(self) -> None:
        results.write(self.file, f"{self.proof} all")


def cost_of(entry: Entry, *, is_covered: bool) -> int:
    return FILE_COST + (0 if is_covered or entry.digest == listing.BLANK_SHARD else entry.size)


def batches(entries: Iterable[Entry], *, is_covered: bool) -> Iterator[Batch]:
    batch, cost = [], 0
    for entry in entries:
        batch.append(entry)
        if (cost := cost + cost_of(entry, is_covered=is_covered)) >= BATCH_COST:
            yield Batch(batch, is_covered)
            batch, cost = [], 0
    yield Batch(batch, is_covered)


def compare(replica: Replica, resync: str, time: str, proof: str, scope: str = "all") -> None:
    """With the scope `others`, the indices show which shards of an image differ."""
    marks.restore_blame(replica)
    if not (file := listing.find(replica, resync)):
        results.write("reason", "the other node has no space to list its files")
        blame_all(replica)
        return
    checkpoint, progress = Checkpoint(replica, time, proof, listing.read(replica, file)), Progress("comparing")
    unread = (listing.BLANK_SHARD, listing.USED_SHARD) if scope == "others" else (listing.BLANK_SHARD,)
    for batch in checkpoint.divide(listing.read(replica, file)):
        progress.total += sum(cost_of(entry, is_covered=batch.is_covered) for entry in batch.entries)
    doubtful = (
        (batch, list(compare_entries(replica, batch, checkpoint, unread, progress)))
        for batch in checkpoint.divide(listing.read(replica, file))
    )
    crew = Crew(replica, THREADS)
    for (batch, _), error in crew.run(lambda own, it: compare_contents(own, it[1], progress), doubtful):
        if error:
            raise error
        checkpoint.extend_over(batch)
    checkpoint.complete()


def compare_entries(
    replica: Replica, batch: Batch, checkpoint: Checkpoint, unread: tuple[bytes, ...], progress: Progress
) -> Iterator[Entry]:
    """Yields the files whose contents are left to compare. Those with a digest in `unread` need no comparison."""
    for stale in batch.entries:
        progress.advance(FILE_COST)
        if not (inode := replica.inode(stale.id)):
            # A directory cannot be found while it is being renamed.
            if replica.has_handle(stale.id):
                marks.blame(replica, UUID(bytes=stale.id), marks.everything(stat.S_IFDIR))
            continue
        own, is_shard = listing.describe(replica, inode), replica.is_shard(inode.status)
        if own.size != stale.size or ((is_shard or stat.S_ISDIR(inode.status.st_mode)) and not own.matches(stale)):
            marks.blame(replica, UUID(bytes=own.id), marks.all_of(replica, inode.status))
            continue
        if own.digest in unread:
            progress.advance(cost_of(own, is_covered=batch.is_covered) - FILE_COST)
            continue
        if not own.matches(stale):
            marks.blame(replica, UUID(bytes=own.id), Counters(metadata=1))
        if not batch.is_covered:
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
