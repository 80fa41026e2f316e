"""Gives a disk of the lab bad sectors. The node's kernel gets real I/O errors from its loop device.

sectors.py serve DIRECTORY DISK            mounts over the file DISK, and fails the requests that hit a listed sector
sectors.py add DIRECTORY KIND FILE OFFSET  lists the block of a file on that disk, and empties the file's cache

The list is the folder `bad` in DIRECTORY. It has an empty file KIND.POSITION for each block of 4 KiB.
"""

import errno
import fcntl
import os
import struct
import sys
from pathlib import Path

from fusepy import FUSE, FuseOSError, Operations

BLOCK = 4096
FAILS_READS, FAILS_WRITES = ("unreadable", "dead"), ("unwritable", "unwritable-once", "dead")
FS_IOC_FIEMAP, FIEMAP_FLAG_SYNC = 0xC020660B, 1


class Disk(Operations):
    def __init__(self, faults: Path, path: str) -> None:
        self.faults, self.file = faults, os.open(path, os.O_RDWR)

    def hits(self, offset: int, size: int) -> list[tuple[str, int]]:
        listed = [(kind, int(at)) for kind, at in (name.split(".") for name in os.listdir(self.faults))]
        return [(kind, at) for kind, at in listed if offset - BLOCK < at < offset + size]

    def getattr(self, path: str, fh: object = None) -> dict[str, int]:
        status = os.fstat(self.file)
        # The lab recognises the loop device of a disk by this inode.
        return {"st_mode": status.st_mode, "st_nlink": 1, "st_size": status.st_size, "st_ino": status.st_ino}

    def read(self, path: str, size: int, offset: int, fh: int) -> bytes:
        if any(kind in FAILS_READS for kind, _ in self.hits(offset, size)):
            raise FuseOSError(errno.EIO)
        return os.pread(self.file, size, offset)

    def write(self, path: str, data: bytes, offset: int, fh: int) -> int:
        hits = self.hits(offset, len(data))
        fails = any(kind in FAILS_WRITES for kind, _ in hits)
        for kind, at in hits:
            is_remapped = kind == "unreadable" and not fails and offset <= at <= offset + len(data) - BLOCK
            if is_remapped or kind == "unwritable-once":
                (self.faults / f"{kind}.{at}").unlink(missing_ok=True)
        if fails:
            raise FuseOSError(errno.EIO)
        return os.pwrite(self.file, data, offset)


def serve(directory: str, disk: str) -> None:
    Path(directory, "pid").write_text(f"{os.getpid()}\n")
    options = dict.fromkeys(["foreground", "nothreads", "nonempty", "direct_io", "big_writes", "use_ino"], True)
    FUSE(Disk(Path(directory, "bad"), disk), disk, **options)


def add(directory: str, kind: str, path: str, position: str) -> None:
    file, offset = os.open(path, os.O_RDONLY), int(position) // BLOCK * BLOCK
    request = struct.pack("QQIIII56x", offset, BLOCK, FIEMAP_FLAG_SYNC, 0, 1, 0)
    extents, logical, physical = struct.unpack_from("20xI8xQQ", fcntl.ioctl(file, FS_IOC_FIEMAP, request))
    if not extents:
        sys.exit(f"the file has no block at byte {position}")
    Path(directory, "bad", f"{kind}.{physical + offset - logical}").touch()
    os.posix_fadvise(file, 0, 0, os.POSIX_FADV_DONTNEED)


{"serve": serve, "add": add}[sys.argv[1]](*sys.argv[2:])
