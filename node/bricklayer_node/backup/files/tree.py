"""The files of a volume without its databases, which have backups of their own."""

from __future__ import annotations

import os
from pathlib import Path

from ...files import sync
from ..settings import STAGING, Backup
from ..system import BackupError, exists, remove
from .attributes import copy_access

# These are at the root of a volume, but belong to GlusterFS or to an image.
INTERNAL = (".bricklayer-image", ".shard", ".trashcan")


def is_internal(path: Path) -> bool:
    top = "".join(path.parts[:1])
    return top.startswith(STAGING) or top in INTERNAL


def database_paths(backup: Backup) -> set[Path]:
    """Relative to the volume. They include the targets of links, such as a tablespace or a moved data directory."""
    root = backup.root.resolve()
    paths = {root / it for it in backup.values["databases"].split("\t") if it}
    # The backup of a database keeps running if the spec omits it with its service.
    paths |= {root / os.path.relpath(it.values["data"], it.root) for it in backup.peers() if it.is_of_database()}
    paths |= {part for it in paths for part in (it / "pg_wal", *it.glob("pg_tblspc/*"))}
    links = {parent for it in paths for parent in it.parents if os.path.islink(parent)}
    paths |= links | {Path(os.path.realpath(it)) for it in paths}
    inside = {it.relative_to(root) for it in paths if root in it.parents}
    return {it for it in inside if inside.isdisjoint(it.parents)}


class Tree:
    """A folder that leads to a database stays in place, and only its other entries move."""

    def __init__(self, backup: Backup) -> None:
        self.backup, self.root, self.databases = backup, backup.root, database_paths(backup)
        # A parent comes before its children.
        self.folders = sorted({Path(), *(parent for it in self.databases for parent in it.parents)})

    def is_left_out(self, path: Path) -> bool:
        """Whether no backup has it, and no restore may write to it."""
        return is_internal(path) or not self.databases.isdisjoint([path, *path.parents])

    def add_folders(self, copy: Path) -> None:
        """Gives a copy the folders that it lacks, as the volume has them. A backup can be older than a database."""
        for folder in self.folders[1:]:
            if os.path.islink(copy / folder) or (exists(copy / folder) and not (copy / folder).is_dir()):
                reason = f"a database is below {self.root / folder}, which is not a folder in the backup"
                raise BackupError(f"{reason}; restore with `--beside`")
            (self.root / folder).mkdir(exist_ok=True)
            if not exists(copy / folder):
                remove(draft := self.backup.staging / "folder")
                draft.mkdir()
                copy_access(self.root / folder, draft)
                draft.rename(copy / folder)
                sync((copy / folder).parent)

    def erase(self) -> None:
        for folder in self.folders:
            for path in (folder / name for name in os.listdir(self.root / folder)):
                if path not in self.folders and not self.is_left_out(path):
                    remove(self.root / path)
            sync(self.root / folder)

    def move(self, source: Path, target: Path) -> None:
        """It can be repeated after an interruption."""
        for folder in self.folders:
            for path in (folder / name for name in os.listdir(source / folder)):
                if path not in self.folders and not self.is_left_out(path):
                    (source / path).rename(target / path)
            sync(target / folder)

    def copy_access(self, copy: Path) -> None:
        for folder in self.folders:
            copy_access(copy / folder, self.root / folder)
