"""The tasks that look at each file of this node's brick. None of them reads contents."""

from collections.abc import Iterator
from contextlib import suppress
from uuid import UUID

from . import handles, listing, marks
from .replica import GROUPS, Inode, Replica, read_attribute
from .results import Progress

CAPABILITIES = "security.capability"


def mended_inodes(replica: Replica) -> Iterator[Inode]:
    for file in replica.all_files(Progress("checking", GROUPS)):
        if (inode := replica.inode(file)) and not handles.remove_if_nameless(inode):
            marks.add_to_indices(replica, inode)
            yield inode


def mend(replica: Replica, resync: str = "") -> None:
    """For the stale replica of a resync, this also writes the listing."""
    handles.add_missing(replica)
    inodes = mended_inodes(replica)
    if resync:
        listing.write(replica, resync, inodes)
    for _ in inodes:
        pass


def recheck(replica: Replica) -> None:
    """Finds marks that are in no index, and the capabilities that the kernel removes when a healer writes data."""
    handles.add_missing(replica, only_directories=True)
    for inode in mended_inodes(replica):
        if CAPABILITIES in inode.keys:
            with suppress(OSError):
                file = UUID(bytes=inode.id)
                if replica.peer.attributes(file).get(CAPABILITIES.encode()) != read_attribute(inode.path, CAPABILITIES):
                    marks.blame(replica, file, marks.Counters(metadata=1))
