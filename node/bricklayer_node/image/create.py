"""Creates an image, and grows it."""

from __future__ import annotations

import os
from pathlib import Path

from ..commands import run, succeeds
from ..files import opened
from ..gluster.brick import Brick, Name
from ..gluster.layout import DISK, FOLDER, SHARD_BYTES, SHARDS, SHARDS_ID, Layout
from .claim import lock_disk
from .client import brick_clients, image_id, sync_first_shard
from .filesystem import release_image
from .header import Header, changed_header, read_header, write_header
from .jobs import report
from .loop import follow_size
from .session import attached_image, image_files, sharded_volume
from .system import Places, RefusedError, sync_file_system

# The service's writes wait while a piece is allocated.
PIECE_BYTES = 4 * SHARD_BYTES
# XFS needs two groups of at least this size.
LEAST_GROUP_BYTES = 16 << 20
# These are at the root of a volume, but belong to GlusterFS or to the image.
INTERNAL = (FOLDER, SHARDS, ".trashcan")


def user_files(root: Path) -> list[Path]:
    return [path for path in root.iterdir() if path.name not in INTERNAL]


def has_reserved(brick: Brick, size: int) -> bool:
    """Whether `reserve` has ended on this brick."""
    name = Layout(image_id(brick), size).shards()[-1]
    last = brick.find(SHARDS_ID) and brick.find(Name(SHARDS_ID, name.encode()))
    return bool(last and last.size == SHARD_BYTES)


def allocate(places: Places, start: int, end: int) -> None:
    """Reserves the space on the bricks, so that no write of the service can find them full."""
    is_reserved = all(has_reserved(Brick(client), end) for client, _ in brick_clients(places))
    with opened(places.sharded / DISK, os.O_WRONLY) as disk:
        if is_reserved and os.fstat(disk).st_size < SHARD_BYTES + end:
            os.ftruncate(disk, SHARD_BYTES + end)
        for offset in range(start, end, PIECE_BYTES) if not is_reserved else ():
            report(places.volume, "allocating", offset - start, end - start)
            os.posix_fallocate(disk, SHARD_BYTES + offset, min(PIECE_BYTES, end - offset))
        sync_first_shard(places, disk)


def create(volume: str, size: int, *, is_live: bool) -> None:
    """Formats only an image whose header says that it is new. Any earlier attempt may have been interrupted."""
    places = Places.of_job(volume)
    with sharded_volume(places):
        disk = places.sharded / DISK
        if is_live and user_files(places.sharded):
            raise RefusedError(f"volume {volume} has files, which an empty image would hide")
        disk.parent.mkdir(exist_ok=True)
        disk.touch(0o600)
        lock = lock_disk(places, 0)
        try:
            if disk.stat().st_size == 0:
                write_header(places, Header())
            if read_header(places).state != "new":
                return
            allocate(places, 0, size)
        finally:
            os.close(lock)
        with attached_image(places):
            if read_header(places).state == "new":
                make_file_system(places, size, is_live=is_live)
            release_image(places)


def make_file_system(places: Places, size: int, *, is_live: bool) -> None:
    report(places.volume, "formatting")
    root, layout = places.sharded.stat(), places.run / "root.proto"
    # The root directory gets the owner and the mode that the volume's has.
    layout.write_text(f"-\n0 0\nd--{root.st_mode & 0o777:03o} {root.st_uid} {root.st_gid}\n$\n")
    # XFS keeps the size of its groups when it grows, and a mount reads each one. So the first is as large as it can be.
    geometry = ["-d", f"size={size},agsize={min(size - LEAST_GROUP_BYTES, 1 << 39)}", "-l", "agnum=0"]
    # Newer features would keep an older node from mounting it.
    run("mkfs.xfs", "-q", "-f", "-K", *geometry, "-p", layout, *common_features(places), places.device)
    with changed_header(places) as header:
        header.state, header.size = "live" if is_live else "spare", size


def common_features(places: Places) -> list[str]:
    """xfsprogs has a file with the features of each long-term kernel. Debian 12 cannot read its own, and needs none."""
    options = ["-c", "options=/usr/share/xfsprogs/mkfs/lts_5.15.conf"]
    return options if succeeds("mkfs.xfs", "-N", "-f", *options, places.device) else []


def adjust(volume: str, size: int, outline: list[str]) -> None:
    with image_files(volume) as (places, files):
        if (old_size := read_header(places).size) < size:
            allocate(places, old_size, size)
            follow_size(places)
            run("xfs_growfs", "-d", files)
            sync_file_system(files)
        with changed_header(places) as header:
            header.size, header.outline = max(header.size, size), outline
