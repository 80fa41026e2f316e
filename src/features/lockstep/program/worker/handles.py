"""Mends the handles and indices of a brick, on which a resync relies.

A brick needs several steps to change a name, its id and its handle, so a crash can leave that half done. It also loses
the handle of a directory whose rename fails, and stores a mark without listing it while its disk is full.
"""

import os
import stat
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from uuid import UUID

from . import marks
from .brick import GONE, ROOT, Name
from .replica import Replica, is_internal, read_attribute


def mend(replica: Replica) -> None:
    add_missing(replica)
    for file in replica.all_files():
        remove_if_nameless(replica, file)
        marks.add_to_indices(replica, file)


def add_missing(replica: Replica) -> None:
    pending = [(ROOT, os.fsencode(replica.root))]
    while pending:
        directory, path = pending.pop()
        with suppress(FileNotFoundError, NotADirectoryError), os.scandir(path) as entries:
            for entry in entries:
                name = Name(directory, entry.name)
                if is_internal(name) and name != replica.parking_name:
                    continue
                if not has_handle(replica, name, entry.path):
                    complete(replica, name)
                if entry.is_dir(follow_symlinks=False) and (found := read_attribute(entry.path, "trusted.gfid")):
                    pending.append((UUID(bytes=found), entry.path))


def target_for(name: Name) -> bytes:
    parent = str(name.directory)
    return f"../../{parent[:2]}/{parent[2:4]}/{parent}/".encode() + name.text


def name_of(replica: Replica, directory: UUID) -> Name:
    *_, parent, text = os.readlink(os.fsencode(replica.handle(directory))).split(b"/")
    return Name(UUID(parent.decode()), text)


def has_handle(replica: Replica, name: Name, path: bytes) -> bool:
    with suppress(OSError):
        handle = os.fsencode(replica.handle(UUID(bytes=os.getxattr(path, "trusted.gfid", follow_symlinks=False))))
        if stat.S_ISDIR((status := os.lstat(path)).st_mode):
            return os.readlink(handle) == target_for(name)
        return os.path.samestat(status, os.lstat(handle))
    return False


def complete(replica: Replica, name: Name) -> None:
    try:
        # Without the lock, this could give another id to a file that a client is creating.
        with replica.locked(name.directory):
            # This adds an id and a handle, but only if the brick has not cached the name.
            file, parent = replica.own.find(name), replica.locate(name.directory)
            if not file or not file.id.int or not parent:
                return
            remove_if_nameless(replica, file.id)
            handle = replica.handle(file.id)
            os.makedirs(os.path.dirname(handle), exist_ok=True)
            if file.is_directory:
                if os.path.lexists(handle) and name_of(replica, file.id) != name:
                    os.unlink(handle)
                os.symlink(target_for(name), handle)
            else:
                os.link(os.fsencode(parent[0]) + b"/" + name.text, handle, follow_symlinks=False)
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


def remove_if_nameless(replica: Replica, file: UUID) -> None:
    """Such a file would never appear on the other brick, so its heal would never end."""
    found = replica.locate(file)
    if found and found[1].st_nlink == 1 and not stat.S_ISDIR(found[1].st_mode):
        with suppress(FileNotFoundError):
            os.unlink(found[0])
