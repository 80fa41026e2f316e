"""A list of the files on the stale replica, with a digest of all but their contents. The current node compares with it.

A change of a name or of metadata has no mark while it is on its way. So a node that has lost power can have one that
the other node has never seen, and no checkpoint helps to find it.
"""

from __future__ import annotations

import errno
import os
import stat
from collections.abc import Iterable, Iterator
from hashlib import sha256
from struct import Struct
from typing import NamedTuple
from uuid import uuid4

from ..gluster.brick import ROOT, File, Name
from .contents import next_data
from .metadata import is_shared
from .replica import Inode, Replica, is_internal, read_attribute

RECORD = Struct(">16s16sQd")
RECORDS_PER_READ = 2048
PREFIX = b"listing-3-"
# With `features.ctime`, this attribute has the times. Otherwise, each brick takes them from its own clock.
TIMES, MODIFIED = "trusted.glusterfs.mdata", slice(25, 41)
MOST_SKEW_SECONDS = 1
BLANK_SHARD, USED_SHARD = b"blank shard".ljust(16), b"used shard".ljust(16)


class Entry(NamedTuple):
    id: bytes
    digest: bytes
    size: int
    modified: float

    def matches(self, other: Entry) -> bool:
        return self.digest == other.digest and abs(self.modified - other.modified) <= MOST_SKEW_SECONDS


def describe_shard(inode: Inode) -> Entry:
    """Only its contents matter. The digest shows whether it has any, so no checkpoint can cover a new, empty copy."""
    descriptor = os.open(inode.path, os.O_RDONLY | os.O_NOFOLLOW | os.O_NOATIME)
    is_blank = next_data(descriptor, 0) >= inode.status.st_size
    os.close(descriptor)
    return Entry(inode.id, BLANK_SHARD if is_blank else USED_SHARD, inode.status.st_size, 0)


def describe(replica: Replica, inode: Inode) -> Entry:
    """A file that cannot be read gets a digest that matches no other."""
    status = inode.status
    if replica.is_shard(status):
        return describe_shard(inode)
    try:
        digest = digest_of(inode)
    except OSError:
        digest = os.urandom(16)
    size = status.st_size if stat.S_ISREG(status.st_mode) else 0
    return Entry(inode.id, digest, size, 0 if TIMES in inode.keys else status.st_mtime)


def digest_of(inode: Inode) -> bytes:
    parts: list[object] = [inode.status.st_mode, inode.status.st_uid, inode.status.st_gid]
    for key in sorted(inode.keys):
        if not key.startswith("trusted.gfid") and is_shared(name := os.fsencode(key)):
            value = os.getxattr(inode.path, key, follow_symlinks=False)
            parts += [name, value[MODIFIED] if key == TIMES else value]
    if stat.S_ISDIR(inode.status.st_mode):
        parts.append(sum_of_names(inode))
    return sha256(repr(parts).encode()).digest()[:16]


def sum_of_names(directory: Inode) -> int:
    """A sum needs no order, and so no memory."""
    is_root = directory.id == ROOT.bytes
    with os.scandir(os.fsencode(directory.path)) as entries:
        visible = (it for it in entries if not (is_root and is_internal(Name(ROOT, it.name))))
        named = (it.name + b"/" + (read_attribute(it.path, "trusted.gfid") or b"") for it in visible)
        return sum(int.from_bytes(sha256(text).digest(), "big") for text in named)


def name_of(replica: Replica, resync: str) -> Name:
    return Name(replica.parking, PREFIX + resync.encode())


def write(replica: Replica, resync: str, inodes: Iterable[Inode]) -> None:
    """The listing is a hidden file of the brick, until the resync ends. A full brick gets none."""
    draft, file = name_of(replica, "draft"), uuid4()
    try:
        replica.make_parking(replica.own)
        remove(replica)
        replica.own.make_file(draft, file)
        with open(replica.handle(file), "r+b") as output:
            output.writelines(RECORD.pack(*describe(replica, it)) for it in inodes if it.id != file.bytes)
        replica.own.rename(draft, name_of(replica, resync))
    except OSError as error:
        if error.errno not in (errno.ENOSPC, errno.EDQUOT):
            raise


def remove(replica: Replica) -> None:
    if replica.own.find(replica.parking_name):
        for name in [name for name, _ in replica.own.entries(replica.parking) if name.text.startswith(PREFIX)]:
            replica.own.unlink(name)


def find(replica: Replica, resync: str) -> File | None:
    return replica.peer.find(replica.parking_name) and replica.peer.find(name_of(replica, resync))


def read(replica: Replica, listing: File) -> Iterator[Entry]:
    length = RECORD.size * RECORDS_PER_READ
    for offset in range(0, listing.size, length):
        data = replica.peer.read(listing.id, offset, length)
        if len(data) != min(length, listing.size - offset):
            raise OSError(errno.EIO, "the listing of the stale replica is incomplete")
        yield from map(Entry._make, RECORD.iter_unpack(data))
