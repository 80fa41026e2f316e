"""Compares and copies the contents of a file. It reads this node's disk, and asks the other brick for checksums.

It skips what neither brick has ever written.
"""

from __future__ import annotations

import errno
import os
import sys
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, nullcontext
from pathlib import Path
from uuid import UUID

from ..gluster import key_blocks
from ..gluster.brick import File
from .replica import Replica
from .results import Progress

BLOCK = 1 << 20
# A copy fills the holes in each block that it writes.
SPARSE_BLOCK = 1 << 16
# A brick reads ahead, and then counts the zeros in its cache as data. So this much is mapped before any of it is read.
WINDOW = 1 << 24
Lock = Callable[[], AbstractContextManager[None]]


def next_data(descriptor: int, offset: int) -> int:
    try:
        return os.lseek(descriptor, offset, os.SEEK_DATA)
    except OSError as error:
        return sys.maxsize if error.errno == errno.ENXIO else offset


def written(replica: Replica, file: UUID, descriptor: int, window: range, step: int) -> Iterator[tuple[int, int]]:
    """Yields the start and the end of each block in which a brick may have data."""
    start, on_peer = window.start, -1
    while start < window.stop:
        if (found := next_data(descriptor, start)) >= start + SPARSE_BLOCK:
            on_peer = on_peer if on_peer >= start else replica.peer.next_data(file, start)
            found = min(found, on_peer)
        if found >= window.stop:
            return
        start = found - found % SPARSE_BLOCK
        end, limit = start + SPARSE_BLOCK, min(start + step, window.stop)
        while end < limit and next_data(descriptor, end) < end + SPARSE_BLOCK:
            end += SPARSE_BLOCK
        yield start, min(end, limit)
        start = end


def windows(size: int, progress: Progress) -> Iterator[range]:
    for start in range(0, size, WINDOW):
        yield (window := range(start, min(start + WINDOW, size)))
        progress.advance(len(window))


def blocks(replica: Replica, file: UUID, window: range, step: int) -> Iterator[tuple[int, bytes | None]]:
    """A block that the disk cannot read is `None`. The daemon then has it repaired."""
    descriptor = os.open(replica.handle(file), os.O_RDONLY | os.O_NOFOLLOW | os.O_NOATIME)
    try:
        ranges = list(written(replica, file, descriptor, window, step))
        if sum(end - start for start, end in ranges) < len(window):
            os.posix_fadvise(descriptor, 0, 0, os.POSIX_FADV_RANDOM)
        for start, end in ranges:
            if (data := read(file, descriptor, start, end)) != b"":
                yield start, data
    finally:
        os.close(descriptor)


def read(file: UUID, descriptor: int, start: int, end: int) -> bytes | None:
    """A read stops short at a bad sector, and also if the service has just shortened the file."""
    try:
        data = os.pread(descriptor, end - start, start)
        while len(data) < end - start and (more := os.pread(descriptor, end - start - len(data), start + len(data))):
            data += more
    except OSError:
        Path(f"defects/read.{file}").touch()
        return None
    return data


def are_equal(replica: Replica, file: UUID, size: int, progress: Progress) -> bool:
    try:
        all_blocks = (it for window in windows(size, progress) for it in blocks(replica, file, window, BLOCK))
        return all(data is not None and replica.peer.has_data(file, offset, data) for offset, data in all_blocks)
    except OSError:
        return False


def has(replica: Replica, file: UUID, offset: int, data: bytes) -> bool:
    """A write also mends a sector that the stale replica cannot read."""
    try:
        return replica.peer.has_data(file, offset, data)
    except OSError:
        return False


def end_of_blank(replica: Replica, file: UUID, window: range, old_size: int) -> int:
    """Where the first data of the stale replica is. Before that, it would only compute checksums of zeros."""
    is_worth_a_request = window.start + BLOCK < old_size
    return replica.peer.next_data(file, window.start) if is_worth_a_request else window.start


def copy(replica: Replica, file: UUID, progress: Progress, locked: Lock = nullcontext) -> File:
    """Writes the blocks that differ, and waits for the disk. Returns the status of the copy.

    While a client writes to both bricks, this needs its lock. It takes that for a moment at a time.
    """
    with locked():
        status, old_size = os.lstat(replica.handle(file)), replica.peer.get(file).size
        if any(it.is_damaged() for it in key_blocks.by_inode(replica.root).get(status.st_ino, ())):
            Path("defects/damaged").touch()
            raise OSError(errno.EIO, "this node's disk has damaged a block of the image")
        is_dense = status.st_blocks * 512 >= status.st_size
        # This saves a request for each small file of a new replica.
        is_one_write = locked is nullcontext and old_size == 0 and is_dense and status.st_size <= BLOCK
        if status.st_size != old_size and not is_one_write:
            replica.peer.truncate(file, status.st_size)
        # Zeros are not sent, but the space that a file has reserved must be reserved for its copy too.
        if is_dense and status.st_size - old_size > BLOCK:
            replica.peer.allocate(file, status.st_size)
    is_complete, end = True, 0
    for window in windows(status.st_size, progress):
        with locked():
            blank_end = end_of_blank(replica, file, window, old_size)
            for offset, data in blocks(replica, file, window, BLOCK if is_dense else SPARSE_BLOCK):
                if data is None:
                    is_complete = False
                    continue
                is_blank = offset >= old_size or offset + len(data) <= blank_end
                if is_one_write or not (is_zero(data) if is_blank else has(replica, file, offset, data)):
                    replica.peer.write(file, offset, data)
                    end = offset + len(data)
    if is_one_write and end < status.st_size:
        replica.peer.truncate(file, status.st_size)
    if not is_complete:
        raise OSError(errno.EIO, "this node's disk cannot read all of a file")
    return replica.peer.sync(file)


def is_zero(data: bytes) -> bool:
    return data == bytes(len(data))
