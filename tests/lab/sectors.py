"""sectors.py DIRECTORY KIND FILE OFFSET: gives a file on a lab-disk a bad block, and empties its cache."""

import fcntl
import os
import struct
import sys
from pathlib import Path

BLOCK = 4096
FS_IOC_FIEMAP, FIEMAP_FLAG_SYNC = 0xC020660B, 1


def add(directory: str, kind: str, path: str, position: str) -> None:
    file, offset = os.open(path, os.O_RDONLY), int(position) // BLOCK * BLOCK
    request = struct.pack("QQIIII56x", offset, BLOCK, FIEMAP_FLAG_SYNC, 0, 1, 0)
    extents, logical, physical = struct.unpack_from("20xI8xQQ", fcntl.ioctl(file, FS_IOC_FIEMAP, request))
    if not extents:
        sys.exit(f"the file has no block at byte {position}")
    Path(directory, "bad", f"{kind}.{physical + offset - logical}").touch()
    os.posix_fadvise(file, 0, 0, os.POSIX_FADV_DONTNEED)


add(*sys.argv[1:])
