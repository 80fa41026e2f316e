"""The marks on the bricks that give a resync its direction.

A brick blames the other one for a file in an extended attribute, and lists such files in an index. A file that is being
changed is dirty, which is a second attribute and a second index.
"""

from __future__ import annotations

import os
import stat
import time
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from struct import unpack
from typing import NamedTuple
from uuid import UUID

from ..gluster.layout import DISK, SHARDS
from .replica import Inode, Replica, ids_in, read_attribute

DIRTY = "trusted.afr.dirty"
# The client clears a dirty mark a second after the last write.
LEFTOVER_SECONDS = 30


class Counters(NamedTuple):
    # For a directory, this demands a comparison of all its names.
    data: int = 0
    metadata: int = 0
    names: int = 0

    def __neg__(self) -> Counters:
        return Counters(-self.data, -self.metadata, -self.names)


class Mark(NamedTuple):
    file: UUID
    path: str
    status: os.stat_result
    counters: Counters


def everything(mode: int) -> Counters:
    return Counters(int(stat.S_ISREG(mode) or stat.S_ISDIR(mode)), 1, int(stat.S_ISDIR(mode)))


def blame_key(replica: Replica) -> str:
    return f"trusted.afr.{replica.config.peer.name}"


def counters(path: str, key: str) -> Counters:
    return Counters(*unpack(">3i", read_attribute(path, key) or bytes(12)))


def read(replica: Replica, file: UUID, key: str) -> Mark | None:
    inode = replica.locate(file)
    return Mark(file, inode.path, inode.status, counters(inode.path, key)) if inode else None


def index(replica: Replica, key: str) -> str:
    return replica.indices + ("/dirty" if key == DIRTY else "/xattrop")


def listed(replica: Replica, key: str) -> Iterator[Mark]:
    """An index can also list files that are clean again, or gone."""
    marks = (read(replica, file, key) for file in ids_in(index(replica, key)))
    return (mark for mark in marks if mark and any(mark.counters))


def add_to_indices(replica: Replica, inode: Inode) -> None:
    """A brick stores a mark without listing it while its disk is full."""
    for key in (DIRTY, blame_key(replica)):
        is_marked = key in inode.keys and any(counters(inode.path, key))
        if is_marked and is_unlisted(replica, file := UUID(bytes=inode.id), key):
            replica.own.add(file, key, Counters())
            # The brick reports no failure to add the entry. This does.
            if is_unlisted(replica, file, key):
                Path(index(replica, key), str(file)).touch()


def is_unlisted(replica: Replica, file: UUID, key: str) -> bool:
    mark = read(replica, file, key)
    return bool(mark and any(mark.counters) and not os.path.exists(f"{index(replica, key)}/{file}"))


def blame(replica: Replica, file: UUID, counters: Counters) -> None:
    replica.own.add(file, blame_key(replica), counters)


def unsettled(replica: Replica, key: str) -> Iterator[Mark]:
    """A power cut can keep an entry and lose its counter. For a shard, no comparison would make up for that."""
    marks = filter(None, (read(replica, file, key) for file in ids_in(index(replica, key))))
    return (mark for mark in marks if any(mark.counters) or replica.is_shard(mark.status))


def restore_blame(replica: Replica) -> None:
    for mark in unsettled(replica, blame_key(replica)):
        if not any(mark.counters):
            blame(replica, mark.file, Counters(data=1))


def all_of(replica: Replica, status: os.stat_result) -> Counters:
    return Counters(data=1) if replica.is_shard(status) else everything(status.st_mode)


def blame_dirty(replica: Replica) -> None:
    """A file is only dirty, and not blamed, until a second after its last write, or for good if its client fails."""
    for mark in unsettled(replica, DIRTY):
        blame(replica, mark.file, all_of(replica, mark.status))


def clear_dirty(replica: Replica) -> None:
    """Only while no client changes the brick, because its counters would go below zero."""
    for mark in unsettled(replica, DIRTY):
        replica.own.add(mark.file, DIRTY, -mark.counters)


def hand_over(replica: Replica, key: str) -> None:
    """Turns marks of a stale replica into blame by the current one, which may never have seen the failed change."""
    for mark in unsettled(replica, key):
        if mark.file != replica.parking:
            replica.peer.add(mark.file, f"trusted.afr.{replica.config.own.name}", all_of(replica, mark.status))
        if replica.is_shard(mark.status) and replica.peer.find(mark.file):
            replica.peer.sync(mark.file)
        replica.own.add(mark.file, key, -mark.counters)


def hand_over_dirty(replica: Replica) -> None:
    hand_over(replica, DIRTY)


def hand_over_blame(replica: Replica) -> None:
    hand_over(replica, blame_key(replica))
    for file in ids_in(f"{replica.indices}/xattrop"):
        # The brick remembers its entries, and would never add one again that was deleted behind its back.
        blame(replica, file, Counters())
        mark = read(replica, file, blame_key(replica))
        if not mark or not any(mark.counters):
            with suppress(FileNotFoundError):
                os.unlink(f"{replica.indices}/xattrop/{file}")


def request_image(replica: Replica) -> None:
    """No mark shows why the image on a stale replica does not mount, so the current one blames it for each piece."""
    for path in (Path(replica.root, DISK), *Path(replica.root, SHARDS).glob("*")):
        if file := read_attribute(str(path), "trusted.gfid"):
            replica.peer.add(UUID(bytes=file), f"trusted.afr.{replica.config.own.name}", Counters(data=1))


def has_leftovers(replica: Replica) -> bool:
    """The status in a mark is older than its counters, and so can be from before a write that has just begun."""
    for mark in listed(replica, DIRTY):
        inode = replica.locate(mark.file)
        if inode and time.time() - inode.status.st_ctime > LEFTOVER_SECONDS:
            return True
    return False
