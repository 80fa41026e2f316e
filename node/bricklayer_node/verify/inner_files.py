"""Relates the shards of an image to the files inside it, and saves each replica's version of such a file."""

import os
import re
import stat
from collections.abc import Sequence
from pathlib import Path
from typing import Optional

from ..gluster.layout import FOLDER, SHARD_BYTES, SHARDS
from ..image.extents import MappedFile, Range, mapped_files
from .comparison import Comparison, Mismatch
from .contents import read_block
from .pace import BLOCK
from .repair import require_room
from .tree import Tree


def image_ranges(comparison: Comparison, difference: Mismatch) -> list[Range]:
    """The places in the image's file system, which begins with shard 1."""
    shard = re.fullmatch(rb"\.shard/[-0-9a-f]+\.(\d+)", b"/".join(difference.path))
    if not shard or not any(tree.status((FOLDER.encode(),)) for tree in comparison.trees):
        return []
    base = (int(shard[1]) - 1) * SHARD_BYTES
    return [(base + start, base + end) for start, end in difference.ranges]


def read_image(tree: Tree, image: bytes, place: int, length: int) -> Optional[bytes]:
    """Reads within one shard. Returns `None` if the replica lacks it, or cannot read it."""
    shard, offset = (SHARDS.encode(), b"%s.%d" % (image, place // SHARD_BYTES + 1)), place % SHARD_BYTES
    if not tree.status(shard):
        return None
    with open(tree.open(shard), "rb", buffering=0) as file:
        return read_block(file.fileno(), offset, length)


def save_inner_files(comparison: Comparison, root: str, folder: Path) -> None:
    """`root` is where this node has the image mounted."""
    shards = [it for it in comparison.differences if image_ranges(comparison, it)]
    ranges = [place for it in shards for place in image_ranges(comparison, it)]
    for file in mapped_files(root) if ranges else ():
        if stat.S_ISREG(file.status.st_mode) and file.overlaps(ranges):
            trees = [tree for tree in comparison.trees if tree.has_data]
            copies = [folder / tree.host / file.path.lstrip("/") for tree in trees]
            save_file(comparison, shards[0].path[1].rpartition(b".")[0], file, list(zip(trees, copies)))


def save_file(comparison: Comparison, image: bytes, file: MappedFile, copies: Sequence[tuple[Tree, Path]]) -> None:
    """Reads each block from all replicas in turn, so that later writes of the service hardly add differences."""
    for _, copy in copies:
        copy.parent.mkdir(parents=True, exist_ok=True)
        copy.touch(0o600)
    for offset, place, length in file.extents:
        done = 0
        while done < length:
            size = min(BLOCK, length - done, SHARD_BYTES - (place + done) % SHARD_BYTES)
            comparison.pace.spend(size)
            for tree, copy in (it for it in copies if it[1].exists()):
                if (block := read_image(tree, image, place + done, size)) is None:
                    copy.unlink()
                    continue
                require_room(copy)
                with copy.open("r+b") as output:
                    output.seek(offset + done)
                    output.write(block)
            done += size
    for copy in (copy for _, copy in copies if copy.exists()):
        os.truncate(copy, file.status.st_size)
