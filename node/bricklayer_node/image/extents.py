"""Finds the files that are at certain places of a mounted image."""

from __future__ import annotations

import fcntl
import json
import os
import stat
import struct
import time
from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import NamedTuple

from .filesystem import mount_points
from .system import Places

FS_IOC_FIEMAP, BATCH = 0xC020660B, 256
REQUEST, EXTENT = struct.Struct("=QQIIII"), struct.Struct("=QQQ16xI12x")
# The extent has no place yet, is part of the file system's own data, or was never written.
WITHOUT_DATA = 0x2 | 0x200 | 0x800
SEARCH_SECONDS = 90

Range = tuple[int, int]
"""The first byte and the end."""


class Extent(NamedTuple):
    offset: int
    place: int
    length: int


def extents(file: int) -> Iterator[Extent]:
    start = 0
    while True:
        buffer = bytearray(REQUEST.pack(start, (1 << 63) - 1 - start, 0, 0, BATCH, 0) + bytes(BATCH * EXTENT.size))
        fcntl.ioctl(file, FS_IOC_FIEMAP, buffer)
        count = REQUEST.unpack_from(buffer)[3]
        for offset, place, length, flags in EXTENT.iter_unpack(buffer[REQUEST.size :][: count * EXTENT.size]):
            start = offset + length
            if not flags & WITHOUT_DATA:
                yield Extent(offset, place, length)
        if count < BATCH:
            return


class MappedFile(NamedTuple):
    path: str
    status: os.stat_result
    extents: list[Extent]

    def overlaps(self, ranges: Sequence[Range]) -> bool:
        return any(start < it.place + it.length and it.place < end for it in self.extents for start, end in ranges)


def mapped_files(root: str) -> Iterator[MappedFile]:
    """All files and directories. It follows no link, enters no other mount, and skips what vanishes meanwhile."""
    device = os.stat(root).st_dev
    for folder, folders, files, descriptor in os.fwalk(root):
        if os.fstat(descriptor).st_dev != device:
            folders.clear()
            continue
        for name in (".", *files):
            with suppress(OSError):
                if stat.S_IFMT(os.lstat(name, dir_fd=descriptor).st_mode) in (stat.S_IFREG, stat.S_IFDIR):
                    file = os.open(name, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK, dir_fd=descriptor)
                    try:
                        yield MappedFile(os.path.normpath(f"{folder}/{name}"), os.fstat(file), list(extents(file)))
                    finally:
                        os.close(file)


def mounted_root(volume: str) -> str | None:
    return next(iter(mount_points(Places.of_service(volume))), None)


def print_files(volume: str, groups: Sequence[str]) -> None:
    """Each group is a JSON list of ranges. Prints the paths for each, or null if the image is not mounted here."""
    if not (root := mounted_root(volume)):
        return print("null")
    ranges, deadline = [json.loads(it) for it in groups], time.monotonic() + SEARCH_SECONDS
    found: list[list[str]] = [[] for _ in groups]
    is_complete = True
    for file in mapped_files(root):
        for own, paths in zip(ranges, found):
            if file.overlaps(own):
                paths.append(os.fsencode(file.path).decode(errors="backslashreplace"))
        if time.monotonic() > deadline:
            is_complete = False
            break
    return print(json.dumps([sorted(paths) if paths or is_complete else None for paths in found]))
