"""The snapshots of an image, as backups and restores use them. Only an image with btrfs has them."""

from __future__ import annotations

import fcntl
import json
import os
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

from .. import snapshots
from ..commands import PROGRAMS, run
from ..files import locked, opened
from ..mounts import mounts
from .settings import Backup
from .system import BackupError

ATTEMPTS = 20


class Image:
    def __init__(self, root: Path, volume: str) -> None:
        self.root, self.volume = root, volume
        self.run = snapshots.RUN / f"image-{volume}"
        self.folder = self.run / "snapshots"

    @classmethod
    def of(cls, backup: Backup) -> Image | None:
        root = backup.root.resolve()
        return cls(root, volume) if (volume := snapshots.volume_at(root)) else None

    def ask(self, *arguments: str) -> str:
        return run(PROGRAMS / "image", "snapshots", self.volume, *arguments).strip()

    def has_all_files(self) -> bool:
        """A snapshot has an empty folder in place of another mount or subvolume."""
        has_mounts = any(it.path.startswith(f"{self.root}/") for it in mounts())
        return not has_mounts and not run("btrfs", "subvolume", "list", "-o", self.root)

    @contextmanager
    def new_snapshot(self) -> Iterator[Path]:
        """The lock keeps the snapshot from being removed. It also lets an unmount find this process, and end it."""
        for _ in range(ATTEMPTS):
            path = self.folder / self.ask("take", "backup")
            with ExitStack() as stack:
                try:
                    folder = stack.enter_context(opened(path))
                    fcntl.flock(folder, fcntl.LOCK_SH)
                    is_there = os.path.samestat(os.fstat(folder), path.stat())
                except FileNotFoundError:
                    continue
                if is_there:
                    yield path
                    return
        raise BackupError("each new snapshot was removed before the backup could lock it")

    def has_held_snapshot(self) -> bool:
        """This first searches the latest changes for a flood."""
        return any(it["held"] for it in json.loads(self.ask("list"))["snapshots"])

    @contextmanager
    def paused(self, is_unwanted: Callable[[Path], bool]) -> Iterator[None]:
        """Removes the unwanted snapshots, and lets no program take another one.

        The agent's `remove` would not do, because the keeper replaces a scheduled snapshot at once.
        """
        with locked(self.run / "snapshots.lock"):
            if not any(map(is_unwanted, self.folder.iterdir())):
                yield
                return
        # The keeper has this lock while it compares snapshots, which can take long.
        with locked(self.run / "upkeep.lock"), locked(self.run / "snapshots.lock"):
            for path in sorted(filter(is_unwanted, self.folder.iterdir())):
                with opened(path) as folder:
                    fcntl.flock(folder, fcntl.LOCK_EX)
                    run("btrfs", "subvolume", "delete", "--commit-after", self.run / "top/snapshots" / path.name)
                # A snapshot can lack its note.
                with suppress(OSError):
                    os.removexattr(self.run / "top", f"trusted.bricklayer.{path.name}")
            yield

    def await_space(self) -> None:
        """btrfs frees the space of deleted files and snapshots in the background."""
        for command in ("filesystem", "subvolume", "filesystem"):
            run("btrfs", command, "sync", self.root)


@contextmanager
def no_flood(backup: Backup) -> Iterator[None]:
    """The keeper would take the files that a restore deletes for a flood. After a real flood, its hold stays."""
    image, is_calm = Image.of(backup), False
    # A false alarm is no reason to fail a restore.
    with suppress(OSError):
        is_calm = image is not None and not image.has_held_snapshot()
    yield
    if image and is_calm:
        with suppress(OSError):
            image.ask("release")
