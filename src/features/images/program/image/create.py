"""Creates an image, and grows it."""

from __future__ import annotations

import os
from pathlib import Path

from .claim import lock_disk
from .filesystem import release_image
from .header import Header, changed_header, read_header, write_header
from .jobs import report
from .loop import follow_size
from .session import attached_image, image_files, sharded_volume
from .system import DISK, FOLDER, SHARD_BYTES, SHARDS, ImageError, Places, RefusedError, opened, run, sync_file_system

# The service's writes wait while a piece is allocated.
PIECE_BYTES = 4 * SHARD_BYTES
# These are at the root of a volume, but belong to GlusterFS or to the image.
INTERNAL = (FOLDER, SHARDS, ".trashcan")


def user_files(root: Path) -> list[Path]:
    return [path for path in root.iterdir() if path.name not in INTERNAL]


def allocate(places: Places, start: int, end: int) -> None:
    """Reserves the space on the bricks, so that no write of the service can find them full."""
    with opened(places.sharded / DISK, os.O_WRONLY) as disk:
        for offset in range(start, end, PIECE_BYTES):
            report(places.volume, "allocating", offset - start, end - start)
            os.posix_fallocate(disk, SHARD_BYTES + offset, min(PIECE_BYTES, end - offset))
            os.fsync(disk)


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
    # Newer features would keep an older node from mounting it.
    run("mkfs.xfs", "-q", "-f", "-K", "-d", f"size={size}", "-p", layout, *common_features(places), places.device)
    with changed_header(places) as header:
        header.state, header.size = "live" if is_live else "spare", size


def common_features(places: Places) -> list[str]:
    """xfsprogs has a file with the features of each long-term kernel. Debian 12 cannot read its own, and needs none."""
    options = ["-c", "options=/usr/share/xfsprogs/mkfs/lts_5.15.conf"]
    try:
        run("mkfs.xfs", "-N", "-f", *options, places.device)
    except ImageError:
        return []
    return options


def adjust(volume: str, size: int, outline: list[str]) -> None:
    with image_files(volume) as (places, files):
        if (old_size := read_header(places).size) < size:
            allocate(places, old_size, size)
            follow_size(places)
            run("xfs_growfs", "-d", files)
            sync_file_system(files)
        with changed_header(places) as header:
            header.size, header.outline = max(header.size, size), outline
