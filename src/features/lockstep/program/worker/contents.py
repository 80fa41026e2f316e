"""Compares and copies the contents of a file. It reads this node's disk, and asks the other brick for checksums."""

import os
from collections.abc import Iterator
from uuid import UUID

from .brick import File
from .replica import Replica
from .results import Progress

BLOCK = 1 << 20
# A copy fills the holes in each block that it writes.
SPARSE_BLOCK = 1 << 16


def blocks(replica: Replica, file: UUID, size: int, step: int, progress: Progress) -> Iterator[tuple[int, bytes]]:
    descriptor = os.open(replica.handle(file), os.O_RDONLY | os.O_NOFOLLOW | os.O_NOATIME)
    try:
        for offset in range(0, size, step):
            data = os.pread(descriptor, min(step, size - offset), offset)
            progress.advance(len(data))
            yield offset, data
    finally:
        os.close(descriptor)


def are_equal(replica: Replica, file: UUID, size: int, progress: Progress) -> bool:
    try:
        return all(replica.peer.has_data(file, *block) for block in blocks(replica, file, size, BLOCK, progress))
    except OSError:
        return False


def copy(replica: Replica, file: UUID, progress: Progress) -> File:
    """Writes the blocks that differ, and waits for the disk. Returns the status of the copy."""
    status, old_size = os.lstat(replica.handle(file)), replica.peer.get(file).size
    # This saves a request for each small file of a new replica.
    is_one_write = old_size == 0 and status.st_size <= min(BLOCK, status.st_blocks * 512)
    if status.st_size != old_size and not is_one_write:
        replica.peer.truncate(file, status.st_size)
    step = SPARSE_BLOCK if status.st_blocks * 512 < status.st_size else BLOCK
    # Zeros are not sent, but the space that a file has reserved must be reserved for its copy too.
    if step == BLOCK and status.st_size - old_size > BLOCK:
        replica.peer.allocate(file, status.st_size)
    for offset, data in blocks(replica, file, status.st_size, step, progress):
        is_equal = replica.peer.has_data(file, offset, data) if offset < old_size else data == bytes(len(data))
        if is_one_write or not is_equal:
            replica.peer.write(file, offset, data)
    return replica.peer.sync(file)
