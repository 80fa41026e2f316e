"""Makes an image safe to use after a crash or an I/O error."""

from __future__ import annotations

import errno
import mmap
import os
import subprocess
from collections.abc import Iterator
from contextlib import suppress
from struct import pack
from uuid import UUID

from .brick import GONE, ROOT, Brick, Op, decode
from .client import brick_clients
from .rpc import opaque
from .system import SHARD_BYTES, SHARDS, ImageError, Places, RefusedError, run


def virtual_attribute(brick: Brick, file: UUID, key: bytes) -> bytes:
    return decode(brick.call(Op.GETXATTR, file, pack(">I", 1) + opaque(key)))[key]


def dirty_shards(brick: Brick) -> Iterator[int]:
    index = brick.get(UUID(bytes=virtual_attribute(brick, ROOT, b"glusterfs.xattrop_dirty_gfid")))
    for text in [text for text in brick.names(index.id) if not text.startswith(b"dirty-")]:
        try:
            file = brick.get(UUID(text.decode()))
            path = b"" if file.is_directory else virtual_attribute(brick, file.id, b"glusterfs.gfidtopath")
        except OSError as error:
            if error.errno not in GONE:
                raise
        else:
            if path.startswith(f"/{SHARDS}/".encode()):
                yield int(path.rstrip(b"\0").rpartition(b".")[2])


def settle_replicas(places: Places, disk: int) -> None:
    """Writes each shard again that the last holder was changing.

    Its last writes can be on only some bricks. A later heal may choose either version, also after the file system has
    replayed its log from the other one. One of two replicas needs nothing, because lockstep copies only from it.
    """
    clients = list(brick_clients(places))
    connected = [Brick(client) for client, is_connected in clients if is_connected]
    if (len(clients), len(connected)) == (2, 1):
        return
    # Direct I/O needs aligned memory.
    with mmap.mmap(-1, SHARD_BYTES) as data:
        for offset in sorted({number * SHARD_BYTES for brick in connected for number in dirty_shards(brick)}):
            # A growth that was interrupted can leave shards beyond the end.
            if os.preadv(disk, [data], offset) == SHARD_BYTES and os.pwrite(disk, data, offset) != SHARD_BYTES:
                raise OSError(errno.EIO, os.strerror(errno.EIO))
    os.fsync(disk)


def failure_attribute(places: Places) -> list[str]:
    return ["attrd_updater", "--name", f"bricklayer-image-{places.volume}"]


def announce_failure(places: Places, token: str) -> None:
    """After an I/O error, the header may not be writable. Pacemaker then carries the request for a check."""
    with suppress(ImageError):
        run(*failure_attribute(places), "--private", "--update", token)


def has_announced_failure(places: Places, claim: str) -> bool:
    # With this variable of an agent, Pacemaker 2.1.5 answers only for the local node (ClusterLabs/pacemaker#3027).
    query = ["env", "--unset=OCF_RESKEY_CRM_meta_on_node", *failure_attribute(places), "--query", "--all"]
    with suppress(ImageError):
        return f'value="{claim.split(" ")[-1]}"' in run(*query)
    return False


def check_file_system(places: Places) -> None:
    """Its log must have been replayed. A repair can discard files, so that is left to a person."""
    result = subprocess.run(["xfs_repair", "-n", places.device], capture_output=True, text=True, check=False)
    (places.run / "check.log").write_text(result.stdout + result.stderr)
    if result.returncode != 0:
        raise RefusedError(
            f"the file system in the image is damaged ({places.run}/check.log): disable the service, and run "
            f"`/usr/local/lib/bricklayer/image repair {places.volume}`"
        )
