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

from .brick import GONE, ROOT, Name
from .replica import Inode, Replica, is_internal, read_attribute
from .results import Progress


def add_missing(replica: Replica, *, only_directories: bool = False) -> None:
    pending, progress = [(ROOT, os.fsencode(replica.root))], Progress("checking")
    while pending:
        directory, path = pending.pop()
        with suppress(FileNotFoundError, NotADirectoryError), os.scandir(path) as entries:
            for entry in entries:
                is_directory = entry.is_dir(follow_symlinks=False)
                if only_directories and not is_directory:
                    continue
                progress.advance(1)
                name = Name(directory, entry.name)
                if is_directory and is_internal(name) and name != replica.parking_name:
                    continue
                if not has_handle(replica, name, entry):
                    complete(replica, name)
                if is_directory and (found := read_attribute(entry.path, "trusted.gfid")):
                    pending.append((UUID(bytes=found), entry.path))


def target_for(name: Name) -> bytes:
    parent = str(name.directory)
    return f"../../{parent[:2]}/{parent[2:4]}/{parent}/".encode() + name.text


def name_of(replica: Replica, directory: UUID) -> Name:
    *_, parent, text = os.readlink(os.fsencode(replica.handle(directory))).split(b"/")
    return Name(UUID(parent.decode()), text)


def has_handle(replica: Replica, name: Name, entry: os.DirEntry[bytes]) -> bool:
    with suppress(OSError):
        handle = replica.handle(os.getxattr(entry.path, "trusted.gfid", follow_symlinks=False))
        if entry.is_dir(follow_symlinks=False):
            return os.readlink(os.fsencode(handle)) == target_for(name)
        return os.lstat(handle).st_ino == entry.inode()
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


def remove_if_nameless(inode: Inode | None) -> bool:
    """Such a file would never appear on the other brick, so its heal would never end."""
    if not inode or inode.status.st_nlink > 1 or stat.S_ISDIR(inode.status.st_mode):
        return False
    with suppress(FileNotFoundError):
        os.unlink(inode.path)
    return True
