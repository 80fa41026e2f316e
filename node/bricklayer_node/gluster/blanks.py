"""Creates empty shards of an image directly on a brick. A client needs dozens of requests for each one."""

from __future__ import annotations

import fcntl
import os
import sys
from collections import deque
from collections.abc import Iterable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import suppress
from typing import NamedTuple
from uuid import UUID

from .layout import SHARD_BYTES, SHARDS, SHARDS_ID, handle_in

FS_IOC_GETFLAGS, FS_IOC_SETFLAGS, FS_SYNC_FL = 0x80086601, 0x40086602, 0x8
# With `dirsync`, each new name waits for the disk. Those in different folders share that wait.
LINKING_THREADS, MOST_UNLINKED = 4, 64
# GlusterFS ends this key with a hash of the value, but reads any key with the prefix.
NAME_KEY = "trusted.gfid2path.0000000000000000"


class Blank(NamedTuple):
    name: str
    id: UUID


def flags_of(descriptor: int) -> int:
    return int.from_bytes(fcntl.ioctl(descriptor, FS_IOC_GETFLAGS, bytes(4)), sys.byteorder)


def sync_each_write(descriptor: int) -> None:
    if not (flags := flags_of(descriptor)) & FS_SYNC_FL:
        fcntl.ioctl(descriptor, FS_IOC_SETFLAGS, (flags | FS_SYNC_FL).to_bytes(4, sys.byteorder))


def add_blanks(root: str, blanks: Iterable[Blank]) -> Iterator[Blank]:
    """Yields each shard once it exists. A shard gets its name only when it is complete, so this can be interrupted."""
    folder, pending = os.open(f"{root}/{SHARDS}", os.O_RDONLY), deque[Future[Blank]]()

    def publish(blank: Blank, file: int) -> Blank:
        try:
            # The brick adds a missing handle by itself.
            with suppress(FileExistsError):
                os.link(f"/proc/self/fd/{file}", blank.name, dst_dir_fd=folder)
                handle = handle_in(root, blank.id)
                os.makedirs(os.path.dirname(handle), exist_ok=True)
                with suppress(FileNotFoundError):
                    os.unlink(handle)
                os.link(blank.name, handle, src_dir_fd=folder)
        finally:
            os.close(file)
        return blank

    with ThreadPoolExecutor(LINKING_THREADS) as pool:
        for blank in blanks:
            file = os.open(f"{root}/.glusterfs", os.O_TMPFILE | os.O_WRONLY, 0o600)
            os.setxattr(file, "trusted.gfid", blank.id.bytes)
            os.setxattr(file, NAME_KEY, f"{SHARDS_ID}/{blank.name}".encode())
            os.posix_fallocate(file, 0, SHARD_BYTES)
            sync_each_write(file)
            pending.append(pool.submit(publish, blank, file))
            if len(pending) > MOST_UNLINKED:
                yield pending.popleft().result()
        yield from (future.result() for future in pending)
    os.close(folder)
