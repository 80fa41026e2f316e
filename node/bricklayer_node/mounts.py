"""Reads the table of mounts. Unlike a `stat`, that works while the storage stalls or fails."""

from __future__ import annotations

import os
import re
from pathlib import Path
from typing import NamedTuple


class Mount(NamedTuple):
    id: str
    device: str
    path: str
    type: str
    source: str
    # The folder of the file system that is mounted.
    root: str = "/"

    def is_image(self) -> bool:
        """btrfs can have another name for the device."""
        return self.source.startswith("/dev/bricklayer/") or self.root.startswith("/bricklayer-files.")


def mounts(process: str = "self") -> list[Mount]:
    def unescape(text: str) -> str:
        return re.sub(r"\\([0-7]{3})", lambda match: chr(int(match[1], 8)), text)

    lines = [line.split(" ") for line in os.fsdecode(Path(f"/proc/{process}/mountinfo").read_bytes()).split("\n")[:-1]]
    return [Mount(it[0], it[2], unescape(it[4]), it[-3], unescape(it[-2]), unescape(it[3])) for it in lines]


def is_mounted(path: Path) -> bool:
    return any(mount.path == str(path) for mount in mounts())
