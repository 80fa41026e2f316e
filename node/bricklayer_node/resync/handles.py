"""Mends the handles of a brick, on which a resync relies.

A brick needs several steps to change a name, its id and its handle, so a crash can leave that half done. It also loses
the handle of a directory whose rename fails.
"""

from __future__ import annotations

import os
import stat
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from uuid import UUID

from ..gluster.brick import GONE, ROOT, Name
from .marks import Mark
from .replica import Inode, Replica

# The number of links of a file with one name.
NAME_AND_HANDLE = 2


def target_for(name: Name) -> bytes:
    parent = str(name.directory)
    return f"../../{parent[:2]}/{parent[2:4]}/{parent}/".encode() + name.text


def name_of(replica: Replica, directory: UUID) -> Name:
    *_, parent, text = os.readlink(os.fsencode(replica.handle(directory))).split(b"/")
    return Name(UUID(parent.decode()), text)


def is_intact(replica: Replica, name: Name, inode: Inode) -> bool:
    with suppress(OSError):
        if stat.S_ISDIR(inode.status.st_mode):
            return os.readlink(os.fsencode(replica.handle(inode.id))) == target_for(name)
        # A file gets no second name without a handle. Looking at each handle would mean seeking all over the disk.
        is_usual = inode.status.st_nlink == NAME_AND_HANDLE
        return is_usual or os.path.samestat(os.lstat(replica.handle(inode.id)), inode.status)
    return False


def complete(replica: Replica, name: Name) -> None:
    try:
        # Without the lock, this could give another id to a file that a client is creating.
        with replica.locked(name.directory):
            # This adds an id and a handle, but only if the brick has not cached the name.
            file, parent = replica.own.find(name), replica.locate(name.directory)
            if not file or not file.id.int or not parent:
                return
            remove_if_nameless(replica.locate(file.id))
            handle = replica.handle(file.id)
            os.makedirs(os.path.dirname(handle), exist_ok=True)
            if file.is_directory:
                if os.path.lexists(handle) and name_of(replica, file.id) != name:
                    os.unlink(handle)
                os.symlink(target_for(name), handle)
            else:
                os.link(os.fsencode(parent.path) + b"/" + name.text, handle, follow_symlinks=False)
    except FileExistsError:
        pass
    except OSError as error:
        if error.errno not in GONE:
            raise


@contextmanager
def kept(replica: Replica, directory: UUID) -> Iterator[None]:
    """A brick deletes the handle of a directory that is looked up by its id while a client renames its parent."""
    name = None if directory == ROOT else name_of(replica, directory)
    try:
        yield
    except OSError:
        if name:
            complete(replica, name)
        raise


def remove_if_nameless(inode: Inode | Mark | None) -> bool:
    """Such a file would never appear on the other brick, so its heal would never end."""
    if not inode or inode.status.st_nlink > 1 or stat.S_ISDIR(inode.status.st_mode):
        return False
    with suppress(FileNotFoundError):
        os.unlink(inode.path)
    return True
