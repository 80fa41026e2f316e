"""Gives a brick the shards that it lacks."""

from __future__ import annotations

import errno
import os
from contextlib import suppress
from pathlib import Path
from uuid import uuid4

from ..gluster.blanks import Blank, add_blanks, sync_each_write
from ..gluster.brick import ROOT, Name
from ..gluster.layout import DISK, FOLDER, SHARDS, SHARDS_ID, Layout
from . import marks, metadata, results
from .contents import BLOCK, is_zero
from .gaps import has_gaps, has_lost_header, missing_shards
from .replica import Replica

UNREACHABLE = ("off", "away")


class LostError(OSError):
    """No wait brings the shard back."""


def fill(replica: Replica, peer: str) -> None:
    """Only after `lockstep recover` does it use a shard that is known to be outdated, or zeros."""
    is_forced = Path("accept-gaps").exists()
    if has_lost_header(replica.root):
        folder = replica.own.get(Name(ROOT, FOLDER.encode())).id
        fetch(replica, Name(folder, os.path.basename(DISK).encode()), peer, is_forced=is_forced)
    layout, loss = Layout.of_brick(replica.root), None
    for name in missing_shards(replica.root, layout, is_thorough=True) if layout else ():
        add_folder(replica)
        try:
            fetch(replica, Name(SHARDS_ID, name.encode()), peer, is_forced=is_forced)
        except LostError as error:
            if not is_forced:
                loss = error
                continue
            results.record_loss(f"the shard {name} of the image")
            remove(replica, Name(SHARDS_ID, name.encode()))
            list(add_blanks(replica.root, [Blank(name, uuid4())]))
    if loss:
        raise loss
    Path("accept-gaps").unlink(missing_ok=True)


def fetch(replica: Replica, name: Name, peer: str, *, is_forced: bool) -> None:
    """The copy gets its name only when it is complete."""
    if peer in UNREACHABLE:
        raise (LostError if peer == "off" else OSError)(errno.ENOENT, "only the other replica can have them")
    if not (original := replica.peer.find(name.directory) and replica.peer.find(name)):
        raise LostError(errno.ENOENT, "the other replica lacks them too")
    indices = (marks.index(replica, key) for key in (marks.DIRTY, marks.blame_key(replica)))
    is_changed = any(os.path.exists(f"{index}/{original.id}") for index in indices)
    # A replica that is being filled has empty copies.
    is_empty = not original.size or (peer == "unclean" and replica.peer.next_data(original.id, 0) >= original.size)
    if peer != "current" and (is_changed or is_empty):
        if not is_forced:
            raise LostError(errno.ENOENT, "the other replica has only an older version of them")
        results.record_loss(f"the shard {name.text.decode()} of the image")
    draft = Name(replica.parking, str(original.id).encode())
    replica.make_parking(replica.own)
    remove(replica, draft)
    remove(replica, name)
    # `xfs_repair` can remove the name alone.
    with suppress(FileNotFoundError):
        os.unlink(replica.handle(original.id))
    replica.own.make_file(draft, original.id)
    with open(replica.handle(original.id), "r+b") as copy:
        os.posix_fallocate(copy.fileno(), 0, original.size)
        for offset in range(0, original.size, BLOCK):
            # A read stops short at a bad sector.
            if len(data := replica.peer.read(original.id, offset, BLOCK)) < min(BLOCK, original.size - offset):
                raise OSError(errno.EIO, "the other replica cannot read them")
            if not is_zero(data):
                os.pwrite(copy.fileno(), data, offset)
        os.fsync(copy)
        sync_each_write(copy.fileno())
    metadata.copy(replica.peer, replica.own, original.id, replica.own.get(original.id))
    replica.own.rename(draft, name)


def remove(replica: Replica, name: Name) -> None:
    if replica.own.find(name):
        replica.own.unlink(name)


def add_folder(replica: Replica) -> None:
    if not replica.own.find(name := Name(ROOT, SHARDS.encode())):
        replica.own.make_directory(name, SHARDS_ID)


def add_as_blanks(replica: Replica) -> None:
    """Gives a stale replica the shards that it lacks, but not their data. A comparison must follow."""
    is_new = not os.path.exists(f"{replica.root}/{DISK}")
    if not (is_new or has_gaps(replica.root, is_thorough=False)):
        return
    if not all(replica.peer.find(Name(ROOT, it.encode())) for it in (FOLDER, SHARDS)):
        return
    Path("untouched").unlink(missing_ok=True)
    add_folder(replica)
    # With this folder, the listing knows that the files are shards.
    if not replica.own.find(folder := Name(ROOT, FOLDER.encode())):
        replica.own.make_directory(folder, replica.peer.get(folder).id)
    present = set(os.listdir(os.fsencode(f"{replica.root}/{SHARDS}")))
    files = ((name.text, file) for name, file in replica.peer.entries(SHARDS_ID) if name.text not in present)
    blanks = [Blank(text.decode(), file.id) for text, file in files if file.id.int]
    progress = results.Progress("reserving", len(blanks))
    for _ in add_blanks(replica.root, blanks):
        progress.advance(1)
