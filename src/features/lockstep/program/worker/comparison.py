"""Finds what may differ after a power cut. GlusterFS syncs neither its marks nor appended data, so that is any file.

The stale replica has synced its disk, and no client writes to it. A file that changes on the current one gets a mark.
"""

import stat
from contextlib import suppress
from uuid import UUID

from . import marks, metadata
from .marks import Counters
from .replica import Replica, read_attribute

# GlusterFS's healer compares larger files. It sends only checksums, but needs dozens of requests for each file.
LARGEST_READ = 1 << 20


def blame_all(replica: Replica) -> None:
    for file in replica.all_files():
        # A directory cannot be found while it is being renamed.
        found = replica.locate(file)
        counters = marks.everything(found[1].st_mode if found else stat.S_IFDIR)
        if found and stat.S_ISREG(found[1].st_mode):
            counters = compare(replica, file)
        if any(counters):
            marks.blame(replica, file, counters)


def blame_capabilities(replica: Replica) -> None:
    """The kernel removes the capabilities of a file when the healer writes its data."""
    for file in replica.all_files():
        if wanted := read_attribute(replica.handle(file), "security.capability"):
            with suppress(OSError):
                if replica.peer.attributes(file).get(b"security.capability") != wanted:
                    marks.blame(replica, file, Counters(metadata=1))


def compare(replica: Replica, file: UUID) -> Counters:
    try:
        own, peer = replica.own.get(file), replica.peer.get(file)
        is_equal = own.size == peer.size <= LARGEST_READ and replica.own.read(own) == replica.peer.read(peer)
        return Counters(data=not is_equal, metadata=metadata.of(replica.own, own) != metadata.of(replica.peer, peer))
    except OSError:
        return marks.everything(stat.S_IFREG)
