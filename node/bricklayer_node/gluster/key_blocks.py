"""The blocks of an image that each mount needs, and whose damage shows without a second copy.

They are the header, and those blocks of XFS that never move: its superblock, its root inode and the headers of its
allocation groups. XFS gives each of them a checksum, and writes each as a whole. See xfs_format.h in Linux.
"""

from __future__ import annotations

import errno
import json
import mmap
import os
from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import cache, partial
from itertools import islice
from struct import unpack_from
from typing import NamedTuple
from uuid import UUID

from ..files import opened
from .layout import DISK, HEADER_BYTES, SHARD_BYTES, SHARDS

# The sector size of the loop device.
BLOCK_BYTES = 4096
# A regular check reads only so many blocks, because an image can have thousands of allocation groups.
REGULAR_BLOCKS = 50
HEADER_FORMAT = 1
HEADER_TYPES = {
    "format": int,
    "serial": int,
    "state": str,
    "size": int,
    "has_copy": bool,
    "equal_at": str,
    "claim": str,
    "needs_check": bool,
}
# The magic number and the place of the checksum, for each sector after the first one of an allocation group.
GROUP_HEADERS = ((b"XAGF", 216), (b"XAGI", 312), (b"XAFL", 32))


class KeyBlock(NamedTuple):
    name: str
    path: str
    offset: int
    is_valid: Callable[[bytes], bool]

    def read(self) -> bytes | None:
        """`None` if it is damaged or unreadable. The kernel's cache would hide both until the next boot."""
        with opened(self.path) as file, mmap.mmap(-1, BLOCK_BYTES) as memory, suppress(OSError):
            try:
                with opened(self.path, os.O_RDONLY | os.O_DIRECT) as direct:
                    data = memory[: os.preadv(direct, [memory], self.offset)]
            except OSError as error:
                if error.errno != errno.EINVAL:
                    raise
                data = os.pread(file, BLOCK_BYTES, self.offset)
            return data if self.is_valid(data) else None
        return None

    def is_damaged(self) -> bool:
        """A read can overlap a write of the service."""
        return all(self.read() is None for _ in range(3))


@cache
def crc_table() -> list[int]:
    table = list(range(256))
    for _ in range(8):
        table = [it >> 1 ^ 0x82F63B78 * (it & 1) for it in table]
    return table


def crc32c(data: bytes) -> int:
    table, crc = crc_table(), 0xFFFFFFFF
    for byte in data:
        crc = table[(crc ^ byte) & 0xFF] ^ crc >> 8
    return crc ^ 0xFFFFFFFF


def has_checksum(magic: bytes, at: int, data: bytes, start: int = 0, length: int = BLOCK_BYTES) -> bool:
    data = data[start : start + length]
    checksum = crc32c(data[:at] + bytes(4) + data[at + 4 :])
    return data.startswith(magic) and data[at : at + 4] == checksum.to_bytes(4, "little")


def is_header(data: bytes) -> bool:
    """Only a newer bricklayer can judge the header of a later format."""
    with suppress(ValueError, TypeError, KeyError):
        values = json.loads(data[:HEADER_BYTES])
        return bool(values["format"] > HEADER_FORMAT) or (
            {key: type(value) for key, value in {"needs_check": False, **values}.items()} == HEADER_TYPES
            and values["format"] == HEADER_FORMAT
            and values["state"] in ("new", "live", "spare")
            and len(values["claim"].split(" ")) == (3 if values["claim"] else 1)
        )
    return False


def of_brick(root: str) -> Iterator[KeyBlock]:
    """Ends at a block that is needed to find the others, unless the caller has repaired it meanwhile."""
    try:
        shards = f"{root}/{SHARDS}/{UUID(bytes=os.getxattr(f'{root}/{DISK}', 'trusted.gfid'))}"
    except OSError:
        return
    # Missing shards are gaps. An image that is being created or removed has none either.
    if os.path.exists(f"{shards}.1"):
        yield from (it for it in of_image(f"{root}/{DISK}", shards) if os.path.exists(it.path))


def of_image(disk: str, shards: str) -> Iterator[KeyBlock]:
    def block(name: str, at: int, is_valid: Callable[[bytes], bool]) -> KeyBlock:
        return KeyBlock(name, f"{shards}.{at // SHARD_BYTES + 1}", at % SHARD_BYTES, is_valid)

    yield (header := KeyBlock("header", disk, 0, is_header))
    if not (data := header.read()) or json.loads(data[:HEADER_BYTES]).get("state") not in ("live", "spare"):
        return
    yield (superblock := block("superblock", 0, partial(has_checksum, b"XFSB", 224)))
    if not (data := superblock.read()):
        return
    block_bytes, root, group_blocks, groups, inode_bytes = unpack_from(">4xI48xQ20xII12xH", data)
    start = root * inode_bytes % BLOCK_BYTES
    is_inode = partial(has_checksum, b"IN", 100, start=start, length=inode_bytes)
    yield block("root inode", root * inode_bytes - start, is_inode)
    for group in range(groups):
        for sector, (magic, at) in enumerate(GROUP_HEADERS, 1):
            offset = group * group_blocks * block_bytes + sector * BLOCK_BYTES
            yield block(f"header of allocation group {group}", offset, partial(has_checksum, magic, at))


def find_damage(root: str) -> KeyBlock | None:
    return next((it for it in islice(of_brick(root), REGULAR_BLOCKS) if it.is_damaged()), None)


@cache
def by_inode(root: str) -> dict[int, list[KeyBlock]]:
    blocks: dict[int, list[KeyBlock]] = {}
    for block in of_brick(root):
        blocks.setdefault(os.stat(block.path).st_ino, []).append(block)
    return blocks
