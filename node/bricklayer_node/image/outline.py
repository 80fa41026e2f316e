"""Keeps copies of a few small files beside the image, such as the version and the identifier of a database.

bricklayer reads them from the bricks, so it knows the database also while no node has the image mounted.
"""

from __future__ import annotations

import os
import stat
from contextlib import suppress
from pathlib import Path

from ..files import locked, opened
from ..gluster.layout import FOLDER
from .header import read_header
from .system import Places

MOST_OUTLINE_BYTES = 1 << 16


def update_outline(places: Places, files: Path) -> None:
    copies = places.sharded / FOLDER / "outline"
    with locked(places.run / "outline.lock"):
        for pattern in read_header(places).outline:
            names = {path.relative_to(files) for path in files.glob(pattern)}
            for name in names:
                update_copy(files / name, copies / name)
            for copy in [path for path in copies.glob(pattern) if path.relative_to(copies) not in names]:
                copy.unlink()


def update_copy(original: Path, copy: Path) -> None:
    """The copy gets the owner and the mode of what was read, because the service can redirect the path with a link."""
    with opened(original, os.O_RDONLY | os.O_NONBLOCK | os.O_NOCTTY) as source:
        status = os.fstat(source)
        if not stat.S_ISREG(status.st_mode):
            return
        data = os.read(source, MOST_OUTLINE_BYTES)
    with suppress(FileNotFoundError):
        if copy.read_bytes() == data:
            return
    copy.parent.mkdir(parents=True, exist_ok=True)
    with opened(copy, os.O_WRONLY | os.O_CREAT) as target:
        os.fchown(target, status.st_uid, status.st_gid)
        os.fchmod(target, status.st_mode & 0o600)
        os.write(target, data)
        os.ftruncate(target, len(data))
        os.fsync(target)
