"""Compares and copies the contents of a file. It reads this node's disk, and asks the other brick for checksums."""

import os
from collections.abc import Iterator
from uuid import UUID

from .replica import Replica
from .results import Progress

BLOCK = 1 << 20


def blocks(replica: Replica, file: UUID, size: int, progress: Progress) -> Iterator[tuple[int, bytes]]:
    descriptor = os.open(replica.handle(file), os.O_RDONLY | os.O_NOFOLLOW | os.O_NOATIME)
    try:
        for offset in range(0, size, BLOCK):
            data = os.pread(descriptor, min(BLOCK, size - offset), offset)
            progress.advance(len(data))
            yield offset, data
    finally:
        os.close(descriptor)


def are_equal(replica: Replica, file: UUID, size: int, progress: Progress) -> bool:
    try:
        return all(replica.peer.has_data(file, *block) for block in blocks(replica, file, size, progress))
    except OSError:
        return False
