"""Makes an image safe to use after a crash or an I/O error."""

from __future__ import annotations

import errno
import mmap
import os
from collections.abc import Iterator
from contextlib import suppress
from uuid import UUID

from ..commands import CommandError, run
from ..gluster.brick import GONE, ROOT, Brick
from ..gluster.layout import SHARD_BYTES, SHARDS
from .claim import FOR_ALL_NODES
from .client import brick_clients, connected_bricks
from .system import Places

# The size of an image is a multiple of this.
SETTLED_BYTES = 1 << 20


def dirty_shards(brick: Brick) -> Iterator[tuple[int, UUID]]:
    index = brick.get(UUID(bytes=brick.virtual_attribute(ROOT, b"glusterfs.xattrop_dirty_gfid")))
    for text in [text for text in brick.names(index.id) if not text.startswith(b"dirty-")]:
        try:
            file = brick.get(UUID(text.decode()))
            path = b"" if file.is_directory else brick.virtual_attribute(file.id, b"glusterfs.gfidtopath")
        except OSError as error:
            if error.errno not in GONE:
                raise
        else:
            if path.startswith(f"/{SHARDS}/".encode()):
                yield int(path.rstrip(b"\0").rpartition(b".")[2]), file.id


def written_pieces(bricks: list[Brick], shard: UUID) -> Iterator[int]:
    offset = 0
    while offset < SHARD_BYTES and (offset := min(brick.next_data(shard, offset) for brick in bricks)) < SHARD_BYTES:
        yield (offset := offset - offset % SETTLED_BYTES)
        offset += SETTLED_BYTES


def settle_replicas(places: Places, disk: int) -> None:
    """Writes the data of each shard again that the last holder was changing.

    Its last writes can be on only some bricks. A later heal may choose either version, also after the file system has
    replayed its log from the other one. One of two replicas needs nothing, because lockstep copies only from it.
    """
    connected = connected_bricks(places)
    if (len(list(brick_clients(places))), len(connected)) == (2, 1):
        return
    # Direct I/O needs aligned memory.
    with mmap.mmap(-1, SETTLED_BYTES) as data:
        for number, shard in sorted({it for brick in connected for it in dirty_shards(brick)}):
            for offset in [number * SHARD_BYTES + it for it in written_pieces(connected, shard)]:
                # A growth that was interrupted can leave shards beyond the end.
                if os.preadv(disk, [data], offset) == len(data) and os.pwrite(disk, data, offset) != len(data):
                    raise OSError(errno.EIO, os.strerror(errno.EIO))
    os.fsync(disk)


def failure_attribute(places: Places) -> list[str]:
    return ["attrd_updater", "--name", f"bricklayer-image-{places.volume}"]


def announce_failure(places: Places, token: str) -> None:
    """After an I/O error, the header may not be writable. Pacemaker then carries the request for a check."""
    with suppress(CommandError):
        run(*failure_attribute(places), "--private", "--update", token)


def has_announced_failure(places: Places, claim: str) -> bool:
    with suppress(CommandError):
        return f'value="{claim.split(" ")[-1]}"' in run(*FOR_ALL_NODES, *failure_attribute(places), "--query", "--all")
    return False
