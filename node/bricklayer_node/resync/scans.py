"""The tasks that look at each file of this node's brick. None of them reads contents."""

import time
from collections.abc import Iterator
from contextlib import suppress
from uuid import UUID

from . import handles, listing, marks, tree
from .replica import GROUPS, Inode, Replica, read_attribute
from .results import Progress
from .sectors import CAPABILITIES

# Two changes within one tick of the kernel can get the same ctime.
LONGEST_TICK_SECONDS = 0.02


def by_handles(replica: Replica) -> Iterator[Inode]:
    """This is slower than a walk by names, but no rename can hide a file."""
    inodes = map(replica.inode, replica.all_files(Progress("checking", GROUPS)))
    return (inode for inode in inodes if inode and not handles.remove_if_nameless(inode))


def all_inodes(replica: Replica) -> Iterator[Inode]:
    """Repeats the files if a directory changes meanwhile."""
    before = tree.mend_directories(replica)
    time.sleep(LONGEST_TICK_SECONDS)
    yield from tree.walk(replica)
    if tree.mend_directories(replica) != before:
        yield from by_handles(replica)


def indexed_inodes(replica: Replica) -> Iterator[Inode]:
    for inode in all_inodes(replica):
        marks.add_to_indices(replica, inode)
        yield inode


def mend(replica: Replica, resync: str = "") -> None:
    """For the stale replica of a resync, this also writes the listing."""
    inodes = indexed_inodes(replica)
    if resync:
        # The folder of the listing may lack its handle too.
        tree.mend_directories(replica)
        listing.write(replica, resync, inodes)
    for _ in inodes:
        pass


def recheck(replica: Replica) -> None:
    """Finds marks that are in no index, and the capabilities that the kernel removes when a healer writes data."""
    tree.mend_directories(replica)
    for inode in by_handles(replica):
        marks.add_to_indices(replica, inode)
        if CAPABILITIES in inode.keys:
            with suppress(OSError):
                file = UUID(bytes=inode.id)
                if replica.peer.attributes(file).get(CAPABILITIES.encode()) != read_attribute(inode.path, CAPABILITIES):
                    marks.blame(replica, file, marks.Counters(metadata=1))
