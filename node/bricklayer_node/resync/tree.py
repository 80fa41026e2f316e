"""Walks through a brick by its names, which is about the order on the disk, and mends missing handles on its way."""

from __future__ import annotations

import errno
import os
import stat
from collections.abc import Iterator
from contextlib import suppress
from uuid import UUID

from ..gluster.brick import ROOT, Name
from . import handles
from .replica import Inode, Replica, is_internal, read_attribute
from .results import Progress


def read(replica: Replica, name: Name, path: str) -> Inode | None:
    """Returns None if the name is gone, or has no id."""
    try:
        file = read_attribute(path, "trusted.gfid")
        return Inode(file, path, os.lstat(path), os.listxattr(path, follow_symlinks=False)) if file else None
    except (FileNotFoundError, NotADirectoryError):
        return None
    except OSError as error:
        if error.errno != errno.ENAMETOOLONG:
            raise
        return replica.locate(found.id) if (found := replica.own.find(name)) else None


def children(replica: Replica, directory: Inode, *, only_directories: bool) -> Iterator[Inode]:
    parent = UUID(bytes=directory.id)
    with suppress(FileNotFoundError, NotADirectoryError), os.scandir(directory.path) as entries:
        for entry in entries:
            is_directory = entry.is_dir(follow_symlinks=False)
            if only_directories and not is_directory:
                continue
            name = Name(parent, os.fsencode(entry.name))
            if is_directory and is_internal(name) and name != replica.parking_name:
                continue
            if not (inode := read(replica, name, entry.path)) or not handles.is_intact(replica, name, inode):
                handles.complete(replica, name)
                inode = read(replica, name, entry.path)
            if inode:
                yield inode


def walk(replica: Replica, *, only_directories: bool = False) -> Iterator[Inode]:
    """Yields each file once. It can miss one that is renamed meanwhile."""
    pending = [Inode(ROOT.bytes, f"{replica.root}/.", os.stat(replica.root), os.listxattr(replica.root))]
    progress, linked = Progress("checking", 0 if only_directories else replica.count_inodes()), set()
    while pending:
        directory = pending.pop()
        if directory.id != replica.parking.bytes:
            yield directory
        for inode in children(replica, directory, only_directories=only_directories):
            progress.advance(1)
            if stat.S_ISDIR(inode.status.st_mode):
                pending.append(inode)
            elif inode.id not in linked:
                if inode.status.st_nlink > handles.NAME_AND_HANDLE:
                    linked.add(inode.id)
                yield inode


def mend_directories(replica: Replica) -> int:
    """Returns a number that changes with each directory."""
    return sum(hash((it.id, it.status.st_ctime_ns)) for it in walk(replica, only_directories=True))
