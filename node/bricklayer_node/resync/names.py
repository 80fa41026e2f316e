"""Makes one name on the stale replica the same as on the current one. The caller holds the lock of its directory."""

from __future__ import annotations

import errno
import os
import stat
import threading
from uuid import uuid4

from ..gluster.brick import ROOT, Brick, File, Name
from . import marks
from .replica import Replica, is_internal

# Two names can belong to one file, and one directory can be in another.
FILE_LOCKS, DIRECTORY_LOCK = [threading.Lock() for _ in range(256)], threading.Lock()
PARKING_LOCK = threading.Lock()


def lock_of(file: File) -> threading.Lock:
    return DIRECTORY_LOCK if file.is_directory else FILE_LOCKS[file.id.int % len(FILE_LOCKS)]


def heal(replica: Replica, name: Name) -> File | None:
    """Returns the file that has got the name."""
    if is_internal(name):
        return None
    wanted, found = replica.own.find(name), replica.peer.find(name)
    if wanted and found and wanted.id == found.id:
        return None
    if found:
        with lock_of(found):
            # Another thread may have moved it, or removed one of its links.
            if found := replica.peer.find(name):
                remove(replica, name, found)
    if wanted:
        with lock_of(wanted):
            add(replica, name, wanted)
    return wanted


def remove(replica: Replica, name: Name, file: File) -> None:
    """Parks what may have moved, so that its contents need not be copied again."""
    if not file.is_directory and (file.links > 1 or not replica.locate(file.id)):
        replica.peer.unlink(name)
        return
    with PARKING_LOCK:
        replica.make_parking(replica.peer)
    replica.peer.rename(name, parked(replica, file))


def add(replica: Replica, name: Name, file: File) -> None:
    if not (found := replica.peer.find(file.id)):
        marks.blame(replica, file.id, marks.everything(file.mode))
        create(replica, name, file)
    elif file.is_directory:
        # A listing of all files can miss a directory that is being renamed.
        marks.blame(replica, file.id, marks.everything(file.mode))
        # A rename that fails would cost the directory its handle.
        if name.directory != ROOT and any(it.directory == file.id for it in replica.peer.path_of(name.directory)):
            raise OSError(errno.EAGAIN, "it has not left its former parent yet")
        replica.peer.rename(replica.peer.path_of(file.id)[-1], name)
    elif replica.peer.find(replica.parking) and replica.peer.find(parked(replica, file)):
        replica.peer.rename(parked(replica, file), name)
    else:
        # A crash can leave a handle without a name. Such a file is in no listing, so nothing has compared it.
        if not found.links:
            marks.blame(replica, file.id, marks.everything(file.mode))
        link(replica, name, file)


def link(replica: Replica, name: Name, file: File) -> None:
    """A crash can leave the attribute `gfid2path` of a lost name. A link to that name then fails, but not a rename."""
    with PARKING_LOCK:
        replica.make_parking(replica.peer)
    unused = Name(replica.parking, str(uuid4()).encode())
    replica.peer.link(file.id, unused)
    replica.peer.rename(unused, name)


def create(replica: Replica, name: Name, file: File) -> None:
    if file.is_directory:
        replica.peer.make_directory(name, file.id)
    elif stat.S_ISLNK(file.mode):
        replica.peer.make_symlink(name, file.id, os.readlink(os.fsencode(replica.handle(file.id))))
    else:
        replica.peer.make_node(name, file)


def parked(replica: Replica, file: File) -> Name:
    return Name(replica.parking, str(file.id).encode())


def empty_parking(replica: Replica, brick: Brick, *, keep_live: bool) -> None:
    if brick.find(replica.parking_name):
        for name, file in list(brick.entries(replica.parking)):
            if not (keep_live and replica.locate(file.id)):
                brick.remove_tree(name)
