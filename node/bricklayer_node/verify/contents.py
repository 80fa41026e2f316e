"""Reads the contents of files, which can have holes and bad sectors."""

import errno
import os
from collections.abc import Iterable, Iterator
from typing import Optional

from .pace import BLOCK

# Direct I/O passes on the disk's own error instead of EIO.
DISK_ERRORS = (errno.EIO, errno.ENODATA, errno.EREMOTEIO, errno.EILSEQ, errno.ETIMEDOUT)
ERROR_STEP = 64 << 10
"""Less than a FUSE request, so each bad sector is part of a failed read in the brick's log."""


def read_block(file: int, offset: int, length: int) -> Optional[bytes]:
    """Returns `None` after a disk error, but still reads the rest of the block."""
    parts, end, has_failed = [], offset + length, False
    while offset < end:
        try:
            # A read that reaches a bad sector can be short. Only the next read fails.
            part = os.pread(file, end - offset, offset)
        except OSError as error:
            if error.errno not in DISK_ERRORS:
                raise
            has_failed = True
            offset += ERROR_STEP - offset % ERROR_STEP
            continue
        if not part:
            break
        parts.append(part)
        offset += len(part)
    return None if has_failed else b"".join(parts)


def data_ranges(file: int, start: int, size: int) -> Iterator[tuple[int, int]]:
    """The ranges that have been written, rounded to whole blocks."""
    while start < size:
        try:
            begin = os.lseek(file, start, os.SEEK_DATA)
            end = os.lseek(file, begin, os.SEEK_HOLE)
        except OSError as error:
            # ENXIO means that only a hole is left. After any other error, the rest is read.
            if error.errno != errno.ENXIO:
                yield start, size
            return
        start = max(end + -end % BLOCK, start + BLOCK)
        yield begin - begin % BLOCK, min(start, size)


def data_blocks(files: Iterable[int], start: int, size: int) -> Iterator[int]:
    """The offsets of the blocks that have data in any of the files."""
    # Find all ranges before the first read: readahead fills the page cache, and makes unwritten extents look like data.
    for begin, end in sorted(it for file in files for it in data_ranges(file, start, size)):
        yield from range(max(begin, start), end, BLOCK)
        start = max(start, end)
