"""One brick of this node, as it is on the disk, and its counterpart on the other node.

A file has the same id on both bricks. Its handle is the path by which a brick finds it from that id: a symbolic link
for a directory, and otherwise a hard link, also to a user's symbolic link, which must never be followed.
"""

from __future__ import annotations

import errno
import os
import stat
from collections.abc import Iterator
from contextlib import AbstractContextManager, suppress
from functools import cache
from typing import NamedTuple
from uuid import UUID

from ..gluster.brick import ROOT, Brick, Name
from ..gluster.layout import FOLDER, SHARDS, handle_in
from ..gluster.volfile import ReplicaSet, is_on
from .flush import flush
from .results import Progress

PARKING_PREFIX = b".glusterfs-anonymous-inode"
# The handles are in a folder for each first byte of their ids.
GROUPS = 256
ID_LENGTH = len(str(ROOT))


class Inode(NamedTuple):
    """A file on this node's disk. The id is not a UUID, because making one takes longer than reading the status."""

    id: bytes
    path: str
    status: os.stat_result
    # The names of its extended attributes.
    keys: list[str]


def is_internal(name: Name) -> bool:
    return name.directory == ROOT and (name.text == b".glusterfs" or name.text.startswith(PARKING_PREFIX))


def read_attribute(path: str | bytes, key: str) -> bytes | None:
    try:
        return os.getxattr(path, key, follow_symlinks=False)
    except OSError as error:
        if error.errno in (errno.ENOENT, errno.ENODATA, errno.ENOTDIR):
            return None
        raise


def ids_in(folder: str) -> Iterator[UUID]:
    with os.scandir(folder) as entries:
        yield from (UUID(entry.name) for entry in entries if len(entry.name) == ID_LENGTH)


@cache
def shard_inodes(root: str) -> frozenset[int]:
    """A shard that is added later counts as an ordinary file, which only takes longer."""
    with suppress(FileNotFoundError), os.scandir(f"{root}/{SHARDS}") as shards:
        if os.path.isdir(f"{root}/{FOLDER}"):
            return frozenset(it.inode() for it in shards)
    return frozenset()


class Replica:
    def __init__(self, config: ReplicaSet) -> None:
        self.config = config
        self.own, self.peer = Brick(config.own), Brick(config.peer)
        self.root = config.own.options["remote-subvolume"]
        self.indices = f"{self.root}/.glusterfs/indices"
        self.lists_changed_names = is_on(config.replicate, "granular-entry-heal")
        # GlusterFS hides this directory from its clients, and keeps files there while they have no other name.
        volume = UUID(bytes=os.getxattr(self.root, "trusted.glusterfs.volume-id"))
        self.parking = UUID(int=volume.int ^ (1 << 120))
        self.parking_name = Name(ROOT, PARKING_PREFIX + f"-{volume}".encode())

    def handle(self, file: UUID | bytes) -> str:
        return handle_in(self.root, file)

    def is_shard(self, status: os.stat_result) -> bool:
        return status.st_ino in shard_inodes(self.root)

    def has_handle(self, file: bytes) -> bool:
        return os.path.lexists(self.handle(file))

    def inode(self, file: bytes) -> Inode | None:
        """Returns None if the file is gone."""
        try:
            path = self.handle(file)
            status = os.lstat(path)
            if stat.S_ISLNK(status.st_mode) and not read_attribute(path, "trusted.gfid"):
                # Each level of the tree is one more link, and the kernel follows only 40.
                path = f"{path}/." if os.path.isdir(path) else os.path.realpath(path)
                if read_attribute(path, "trusted.gfid") != file:
                    return None
                status = os.lstat(path)
            return Inode(file, path, status, os.listxattr(path, follow_symlinks=False))
        except (FileNotFoundError, NotADirectoryError):
            return None

    def locate(self, file: UUID) -> Inode | None:
        return self.inode(file.bytes)

    def all_files(self, progress: Progress) -> Iterator[bytes]:
        parking = str(self.parking)
        for group in range(GROUPS):
            folder, children = f"{self.root}/.glusterfs/{group:02x}", []
            with suppress(FileNotFoundError):
                children = os.listdir(folder)
            for child in children:
                for name in os.listdir(f"{folder}/{child}"):
                    if len(name) == ID_LENGTH and name != parking:
                        yield bytes.fromhex(name.replace("-", ""))
            progress.advance(1)

    def count_inodes(self) -> int:
        """Includes the folders of the handles, and whatever else is on the brick's file system."""
        usage = os.statvfs(self.root)
        return usage.f_files - usage.f_ffree

    def sync(self) -> None:
        flush(self.root, *os.environ["BRICK_PIDS"].split())

    def make_parking(self, brick: Brick) -> None:
        if not brick.find(self.parking_name):
            brick.make_directory(self.parking_name, self.parking)

    def locked(self, directory: UUID) -> AbstractContextManager[None]:
        return self.own.locked(directory, self.config.replicate.name)

    def data_locked(self, file: UUID) -> AbstractContextManager[None]:
        return self.own.data_locked(file, self.config.replicate.name)
