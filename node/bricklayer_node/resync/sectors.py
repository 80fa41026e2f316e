"""Reads and writes the blocks of a file on this node's disk itself, and not in the kernel's cache."""

from __future__ import annotations

import fcntl
import mmap
import os
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from struct import pack

SECTOR = 4096
FICLONERANGE = 0x4020940D
CAPABILITIES = "security.capability"
# These folders keep blocks out of use: those that take no write, and those whose data the other replica may lack.
DEAD, KEPT = ".glusterfs/bricklayer-dead", ".glusterfs/bricklayer-kept"


def whole(length: int) -> int:
    return length + -length % SECTOR


class DiskFile:
    def __init__(self, path: str) -> None:
        self.cached = os.open(path, os.O_RDWR | os.O_NOFOLLOW | os.O_NOATIME)
        self.direct = os.open(f"/proc/self/fd/{self.cached}", os.O_RDWR | os.O_NOATIME | os.O_DIRECT | os.O_DSYNC)
        os.posix_fadvise(self.cached, 0, 0, os.POSIX_FADV_RANDOM)

    def close(self) -> None:
        os.close(self.direct)
        os.close(self.cached)

    def size(self) -> int:
        return os.fstat(self.cached).st_size

    def read_disk(self, offset: int, length: int) -> bytes | None:
        # Direct I/O needs aligned memory.
        with mmap.mmap(-1, whole(length)) as memory, suppress(OSError):
            return memory[: min(os.preadv(self.direct, [memory], offset), length)]
        return None

    def read(self, offset: int, length: int) -> bytes | None:
        """The cache comes first, because only it has the data of a write that the disk has lost."""
        with suppress(OSError):
            if len(data := os.pread(self.cached, length, offset)) == length:
                return data
        return self.read_disk(offset, length)

    def write(self, offset: int, data: bytes) -> bool:
        """Returns whether the disk has the data now. The first attempt can get the error of an earlier write."""
        with mmap.mmap(-1, whole(len(data))) as memory:
            memory.write(data)
            for _ in range(2):
                with suppress(OSError):
                    os.pwrite(self.direct, memory, offset)
                    if self.read_disk(offset, len(data)) == data:
                        return True
        return False

    def set_aside(self, offset: int, path: str) -> bool:
        """Lets a new file share a block, so that the next write goes to another one. XFS and btrfs can do that."""
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "wb") as keeper, suppress(OSError):
            length = min(SECTOR, self.size() - offset)
            fcntl.ioctl(keeper, FICLONERANGE, pack("qQQQ", self.cached, offset, length, 0))
            os.fsync(keeper)
            # A block that was never written cannot be shared.
            if os.fstat(keeper.fileno()).st_blocks:
                return True
        os.unlink(path)
        return False

    @contextmanager
    def unchanged(self) -> Iterator[None]:
        """Undoes what a write does to the status of the file. That of its last block can also make it longer."""
        status, keys = os.fstat(self.cached), os.listxattr(self.cached)
        capabilities = os.getxattr(self.cached, CAPABILITIES) if CAPABILITIES in keys else None
        try:
            yield
        finally:
            if self.size() != status.st_size:
                os.ftruncate(self.cached, status.st_size)
            if capabilities:
                os.setxattr(self.cached, CAPABILITIES, capabilities)
            os.utime(self.cached, ns=(status.st_atime_ns, status.st_mtime_ns))
