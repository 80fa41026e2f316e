"""Finds the shards that a brick has lost, as after `xfs_repair`, and damaged blocks of an image.

A client would read such a gap as zeros, and a resync would delete the shard from the other replica too.
"""

from __future__ import annotations

import errno
import os
from contextlib import suppress
from pathlib import Path
from uuid import UUID

from ..gluster.blanks import sync_each_write
from ..gluster.key_blocks import find_damage
from ..gluster.layout import DISK, FOLDER, SHARD_BYTES, SHARDS, Layout
from .replica import Replica
from .sectors import DEAD


def missing_shards(root: str, layout: Layout, *, is_thorough: bool) -> list[str]:
    """A thorough search also finds short shards, and sets the flag that a new file does not inherit on btrfs."""
    names = set(os.listdir(f"{root}/{SHARDS}") if os.path.isdir(f"{root}/{SHARDS}") else ())
    return [it for it in layout.shards() if it not in names or (is_thorough and not check_shard(root, it))]


def check_shard(root: str, name: str) -> bool:
    shard = os.open(f"{root}/{SHARDS}/{name}", os.O_RDONLY | os.O_NOFOLLOW)
    try:
        # `status` reports a file system without this flag.
        with suppress(OSError):
            sync_each_write(shard)
        return os.fstat(shard).st_size >= SHARD_BYTES
    finally:
        os.close(shard)


def has_lost_header(root: str) -> bool:
    """The header is the first file of an image, and the last one to go."""
    with suppress(FileNotFoundError), os.scandir(f"{root}/{SHARDS}") as shards:
        return os.path.isdir(f"{root}/{FOLDER}") and not os.path.exists(f"{root}/{DISK}") and any(shards)
    return False


def has_gaps(root: str, *, is_thorough: bool) -> bool:
    layout = Layout.of_brick(root)
    is_incomplete = layout and missing_shards(root, layout, is_thorough=is_thorough)
    # The removal of an image may have begun meanwhile.
    return bool(is_incomplete and Layout.of_brick(root)) or has_lost_header(root)


def inspect(replica: Replica, depth: str) -> None:
    try:
        Layout.of_brick(replica.root)
    except OSError:
        Path(f"defects/other.{UUID(bytes=os.getxattr(f'{replica.root}/{DISK}', 'trusted.gfid'))}").touch()
    else:
        if has_gaps(replica.root, is_thorough=depth == "thorough"):
            Path("defects/gaps").touch()
    if any(Path(replica.root, DEAD).glob("*")):
        Path("defects/dead").touch()


def check_key_blocks(replica: Replica) -> None:
    if find_damage(replica.root):
        Path("defects/damaged").touch()


def require_none(replica: Replica) -> None:
    if has_gaps(replica.root, is_thorough=True):
        Path("doubt").touch()
        raise OSError(errno.ENOENT, "the resync has left a gap in the image")
    for name in ("gaps", "gaps~"):
        Path("defects", name).unlink(missing_ok=True)
