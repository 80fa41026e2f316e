"""The files and the snapshots of an image that a service has mounted here."""

from __future__ import annotations

import fcntl
import os
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from ..backup.system import BackupError, exists
from ..files import opened, read_json
from ..mounts import mounts
from ..snapshots import RUN, volume_at


class Storage:
    """Both are below one mount, because Linux before 5.18 makes no reflink from one mount to another."""

    def __init__(self, volume: str, root: Path) -> None:
        self.root, self.run, point = root, RUN / f"image-{volume}", root.resolve()
        if volume_at(point) != volume:
            raise BackupError(f"no service has mounted volume {volume}")
        subvolume = [it.root for it in mounts() if it.path == str(point)][-1]
        self.files, self.snapshots = self.run / "top" / subvolume.lstrip("/"), self.run / "top/snapshots"

    def names(self) -> list[str]:
        """From the newest on."""
        return sorted(os.listdir(self.snapshots), reverse=True)

    def temporary_names(self) -> set[str]:
        """The snapshots that only serve a comparison or a backup."""
        listed = read_json(self.run / "snapshots.json").get("snapshots", [])
        return {it["name"] for it in listed if it["reason"] in ("probe", "backup") and not it["held"]}

    @contextmanager
    def kept(self, name: str) -> Iterator[Path | None]:
        """Keeps the agent from removing a snapshot. Yields `None` if it is gone."""
        folder = self.snapshots / name
        with ExitStack() as stack:
            try:
                fcntl.flock(stack.enter_context(opened(folder)), fcntl.LOCK_SH)
            except FileNotFoundError:
                yield None
            else:
                yield folder if exists(folder) else None
