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
from uuid import UUID

from .brick import ROOT, Brick, Name
from .volfile import ReplicaSet, is_on

PARKING_PREFIX = b".glusterfs-anonymous-inode"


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
        yield from (UUID(entry.name) for entry in entries if len(entry.name) == len(str(ROOT)))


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

    def handle(self, file: UUID) -> str:
        text = str(file)
        return f"{self.root}/.glusterfs/{text[:2]}/{text[2:4]}/{text}"

    def locate(self, file: UUID) -> tuple[str, os.stat_result] | None:
        """Returns a path and the status of a file, or None if it is gone."""
        try:
            path = self.handle(file)
            status = os.lstat(path)
            if stat.S_ISLNK(status.st_mode) and not read_attribute(path, "trusted.gfid"):
                # Each level of the tree is one more link, and the kernel follows only 40.
                path = os.path.realpath(path)
                return (path, os.lstat(path)) if read_attribute(path, "trusted.gfid") == file.bytes else None
        except (FileNotFoundError, NotADirectoryError):
            return None
        return path, status

    def all_files(self) -> Iterator[UUID]:
        for number in range(256):
            folder, children = f"{self.root}/.glusterfs/{number:02x}", []
            with suppress(FileNotFoundError):
                children = os.listdir(folder)
            for child in children:
                yield from (file for file in ids_in(f"{folder}/{child}") if file != self.parking)

    def locked(self, directory: UUID) -> AbstractContextManager[None]:
        return self.own.locked(directory, self.config.replicate.name)
