"""Gives the files of a share the flag `chattr +S`, which syncs each write.

`sync always` misses a copy that a client has the server make. New files inherit the flag of their folder. A folder gets
it after all its entries, so an interrupted run continues where it has stopped.
"""

from __future__ import annotations

import fcntl
import os
import struct
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path

from .. import units
from ..files import opened

# FS_IOC_GETFLAGS, FS_IOC_SETFLAGS and FS_SYNC_FL in linux/fs.h. The requests name a long, but take an int.
GET_FLAGS, SET_FLAGS = (high | struct.calcsize("l") << 16 for high in (0x80006601, 0x40006602))
SYNC = 8
UNIT = "bricklayer-samba-sync.service"
PROGRAM = "/usr/local/lib/bricklayer/prepare-samba"


def flags_of(file: int) -> int:
    return int(struct.unpack("i", fcntl.ioctl(file, GET_FLAGS, bytes(4)))[0])


def mark(file: int, is_folder: bool, is_synced: bool) -> None:
    if bool(flags_of(file) & SYNC) == is_synced:
        return
    if is_folder:
        mark_entries(file, is_synced)
    fcntl.ioctl(file, SET_FLAGS, struct.pack("i", flags_of(file) & ~SYNC | SYNC * is_synced))
    if is_folder:
        # Clients may have added some meanwhile.
        mark_entries(file, is_synced)


def mark_entries(folder: int, is_synced: bool) -> None:
    """Users can replace each entry with a link at any time."""
    with os.scandir(folder) as entries:
        # The file with the passwords always needs the flag.
        for entry in (it for it in entries if it.name != ".bricklayer-samba"):
            with suppress(OSError, RecursionError):
                is_folder = entry.is_dir(follow_symlinks=False)
                if is_folder or entry.is_file(follow_symlinks=False):
                    file = os.open(entry.name, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK, dir_fd=folder)
                    try:
                        mark(file, is_folder, is_synced)
                    finally:
                        os.close(file)


def mark_shares(shares: Mapping[str, bool], *, only_empty: bool = False) -> bool:
    """Returns whether all are done. An inner share comes last, because its value counts."""
    is_done = True
    for path, is_synced in sorted(shares.items()):
        with suppress(OSError), opened(Path(path), os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW) as folder:
            if bool(flags_of(folder) & SYNC) == is_synced:
                continue
            with os.scandir(folder) as entries:
                is_left = only_empty and next(entries, None) is not None
            if is_left:
                is_done = False
            else:
                mark(folder, True, is_synced)
    return is_done


def start(shares: Mapping[str, bool]) -> None:
    """A share with many files must not delay the start of Samba."""
    if not mark_shares(shares, only_empty=True):
        with suppress(OSError):
            units.stop(UNIT)
            units.start_transient(UNIT, [PROGRAM, "sync"], "PartOf=bricklayer-samba.service", "IOSchedulingClass=idle")
