"""Restores files that do not fit next to the current ones. The repository keeps those until the restore has ended."""

from __future__ import annotations

import os
import shutil
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager, nullcontext
from pathlib import Path
from typing import TYPE_CHECKING

from ...commands import run, within
from ...files import opened, read_text
from ..catalog import Catalog, Target
from ..image import Image
from ..phases import enter, phase
from ..restic import REPLACED
from ..retention import Entry
from ..system import MIB, BackupError, free_bytes, last_line, record, remove
from .attributes import mark_exchange
from .extract import Extraction, sync_tree
from .tree import Tree

if TYPE_CHECKING:
    from .backup import Files

# The rest of its last block, and its metadata.
BYTES_PER_FILE = 4096


def bytes_in(*paths: Path) -> int:
    found = [it for it in paths if os.path.lexists(it)]
    return int(run("du", "-scB1", "--", *found).splitlines()[-1].split()[0]) if found else 0


class Overwrite:
    """The files `restored` and `replaced` in the folder of the restore each name a snapshot of restic."""

    def __init__(self, source: Files) -> None:
        self.source, self.backup, self.restic = source, source.backup, source.restic
        self.root, self.staging, self.image = self.backup.root, self.backup.staging, Image.of(self.backup)

    def prepare(self, target: Target) -> None:
        """Does all that can fail for a lasting reason, while the service still runs."""
        # An earlier attempt can have left a copy.
        remove(self.staging / "new")
        extraction = Extraction(self.restic, self.staging / "new", target)
        self.need_room(extraction)
        self.need_no_hold()
        self.try_reading(extraction.label)
        if Tree(self.backup).databases:
            self.try_folders(extraction)
        self.note("restored", extraction.entry)
        self.save_current_files()

    def try_reading(self, label: str) -> None:
        """restic checks the hash of all that it dumps. tar is faster, but refuses some extended attributes."""
        self.backup.step(f"reading backup {label}")
        for archive in ("tar", "zip"):
            command = ["dump", "--no-lock", "--archive", archive, label, "/"]
            with self.restic.log.open("wb") as log:
                if self.restic.start(*command, stdout=subprocess.DEVNULL, stderr=log).wait() == 0:
                    return
        reason = self.restic.error() or last_line(read_text(self.restic.log))
        raise BackupError(f"backup {label} cannot be read: {reason}")

    def try_folders(self, extraction: Extraction) -> None:
        saved, folders = extraction.saved_root(), Tree(self.backup).folders[1:]
        places = {f"{saved}/{it}" for it in folders}
        for node in extraction.nodes(saved):
            if node["path"] in places and node["type"] != "dir":
                reason = f"a database is below {node['path']}, which is not a folder in the backup"
                raise BackupError(f"{reason}; restore with `--beside`")

    def need_room(self, extraction: Extraction) -> None:
        self.backup.step("checking the space")
        size = extraction.measure(extraction.saved_root())
        needed = size.bytes + size.bytes // 50 + size.files * BYTES_PER_FILE + 16 * MIB
        kept = bytes_in(*(self.root / it for it in Tree(self.backup).databases))
        if self.image:
            # Without its snapshots, an image has nothing else.
            freed = shutil.disk_usage(self.root).used - kept - bytes_in(self.image.run / "top/reserve")
        else:
            freed = bytes_in(self.root.resolve()) - kept
        if needed > (room := free_bytes(self.root) + freed):
            sizes = f"needs {needed // MIB} MiB, but {self.root} has only {room // MIB} MiB without the current files"
            raise BackupError(f"the restore {sizes}; enlarge the storage, or restore with `--beside`")

    def need_no_hold(self) -> None:
        """A held snapshot can be the only copy of the work since the last backup."""
        if self.image and self.image.has_held_snapshot():
            reason = "the restore would remove a held snapshot, which has the files from before a flood of changes"
            raise BackupError(f"{reason}; `bricklayer status` shows how to roll back to it, or to release it")

    def note(self, name: str, entry: Entry) -> None:
        record(self.staging / name, entry.label, entry.used)

    def save_current_files(self) -> None:
        self.backup.step("saving the current files to the repository")
        self.restic.need_room()
        self.restic.remove_stale_locks()
        snapshot = self.source.save_live("--tag", REPLACED)
        snapshot.need_all_files()
        self.note("replaced", Entry(snapshot.id, "snapshot", 0, 0, used=str(shutil.disk_usage(self.root).used)))

    def forward(self) -> None:
        """Ends in the phase `filling`. The programs of the service are stopped."""
        with self.in_charge():
            if phase(self.backup) == "staged":
                self.need_no_hold()
                self.save_current_files()
                mark_exchange(self.root)
                enter(self.backup, "erasing")
            if phase(self.backup) == "erasing":
                self.replace_files("restored", self.staging / "new")
                enter(self.backup, "filling")

    def back(self) -> None:
        """Ends in the phase `unclearing`."""
        with self.in_charge():
            if phase(self.backup) in ("erasing", "filling", "swapped"):
                # The restored files are better than none.
                self.extraction("replaced", self.staging / "old").saved_root()
                enter(self.backup, "unerasing")
            if phase(self.backup) == "unerasing":
                self.replace_files("replaced", self.staging / "old")
                enter(self.backup, "unclearing")

    @contextmanager
    def in_charge(self) -> Iterator[None]:
        """The descriptor lets an unmount end this process, which would otherwise write to the empty mount point."""
        with opened(self.root):
            self.backup.need_mount()
            if (owner := read_text(self.staging / "backup").strip()) != self.backup.name:
                raise BackupError(f"backup {owner} has begun this restore; use that name in the command")
            yield

    def extraction(self, name: str, folder: Path) -> Extraction:
        label, used = (self.staging / name).read_text().split()
        entry = Entry(label, "snapshot", 0, 0, used=used)
        return Extraction(self.restic, folder, Target(label, 0, Catalog.of(self.backup), [entry]))

    def replace_files(self, name: str, folder: Path) -> None:
        """It begins again after an interruption."""
        extraction, tree = self.extraction(name, folder), Tree(self.backup)
        size = extraction.measure(extraction.saved_root())
        self.backup.step("deleting the current files")
        # restic allocates a file before it writes it, so a snapshot in between would double its size.
        with self.image.paused(lambda _: True) if self.image else nullcontext():
            remove(self.staging / "new", self.staging / "old")
            tree.erase()
            if self.image:
                self.image.await_space()
            else:
                # A brick deletes large files in the background.
                within(60, lambda: free_bytes(self.root) > size.bytes, pause=0.5)
            extraction.run(needs_spare_room=False)
            tree.add_folders(folder / "data")
            self.backup.step("syncing the files")
            sync_tree(self.backup, folder / "data")
