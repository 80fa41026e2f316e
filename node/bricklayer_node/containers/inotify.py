"""Reports the entries of folders that are new, or have other permissions."""

from __future__ import annotations

import ctypes
import os
import select
import struct
from collections.abc import Iterator

# From linux/inotify.h.
ATTRIB, MOVED_TO, CREATE, OVERFLOW, IGNORED = 0x4, 0x80, 0x100, 0x4000, 0x8000
EVENT = struct.Struct("iIII")
LIBC = ctypes.CDLL(None, use_errno=True)


class Inotify:
    def __init__(self) -> None:
        self.descriptor: int = LIBC.inotify_init1(os.O_CLOEXEC)

    def watch(self, folder: str) -> int | None:
        """Returns the number that its events have, or `None` at a limit of the kernel."""
        number: int = LIBC.inotify_add_watch(self.descriptor, os.fsencode(folder), ATTRIB | MOVED_TO | CREATE)
        return number if number >= 0 else None

    def events(self, seconds: float) -> Iterator[tuple[int, int, str]]:
        """The number of the folder, the kind, and the name of the entry, which is empty for the folder itself."""
        is_ready = select.select([self.descriptor] if self.descriptor >= 0 else [], [], [], seconds)[0]
        data, start = os.read(self.descriptor, 1 << 16) if is_ready else b"", 0
        while start < len(data):
            number, kind, _, length = EVENT.unpack_from(data, start)
            start += EVENT.size + length
            yield number, kind, os.fsdecode(data[start - length : start].rstrip(b"\0"))
