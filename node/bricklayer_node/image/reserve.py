"""Reserves the space for a large growth directly on this node's brick. All bricks do that at the same time.

They need no agreement, because the id of each shard follows from that of the image.
"""

from __future__ import annotations

import os
from uuid import UUID, uuid5

from ..files import opened
from ..gluster.blanks import Blank, add_blanks
from ..gluster.layout import SHARD_BYTES, SHARDS, Layout, handle_in
from .jobs import report
from .system import ImageError, sync_file_system

# A brick has a folder of handles for the first two bytes of an id. So many shards share one, which saves creating it.
SHARDS_PER_FOLDER = 1024


def blank_for(image: UUID, name: str) -> Blank:
    group = uuid5(image, str(int(name.rpartition(".")[2]) // SHARDS_PER_FOLDER))
    return Blank(name, UUID(bytes=group.bytes[:2] + uuid5(image, name).bytes[2:]))


def complete_shard(root: str, blank: Blank) -> None:
    """An interrupted job can have left it short, or without its handle."""
    path = f"{root}/{SHARDS}/{blank.name}"
    with opened(path, os.O_WRONLY) as shard:
        if (status := os.fstat(shard)).st_size < SHARD_BYTES:
            os.posix_fallocate(shard, 0, SHARD_BYTES)
    if status.st_nlink == 1:
        handle = handle_in(root, os.getxattr(path, "trusted.gfid"))
        os.makedirs(os.path.dirname(handle), exist_ok=True)
        os.link(path, handle)


def reserve(volume: str, root: str, size: int) -> None:
    """Never adds a shard that the file system has used. The last shard comes last, and so shows that all exist."""
    if not (image := Layout.of_brick(root)):
        raise ImageError(f"brick {root} has no image")
    blanks = [blank_for(image.id, name) for name in Layout(image.id, size).shards()[image.size // SHARD_BYTES :]]
    present, done = set(os.listdir(f"{root}/{SHARDS}")), 0
    for part in (blanks[:-1], blanks[-1:]):
        for blank in (it for it in part if it.name in present):
            complete_shard(root, blank)
            done += 1
        for _ in add_blanks(root, (it for it in part if it.name not in present)):
            if (done := done + 1) % 256 == 0:
                report(volume, "reserving", done, len(blanks))
        sync_file_system(root)
