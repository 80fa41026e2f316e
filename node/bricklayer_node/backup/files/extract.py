"""Restores the files of a snapshot."""

from __future__ import annotations

import json
import os
import re
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any, NamedTuple

from ... import units
from ...commands import CommandError, Stage, run, run_pipeline, try_run
from ...files import read_text
from ..catalog import Target, UnusableError
from ..restic import Restic, as_pattern
from ..settings import PROGRAM, Backup
from ..system import BackupError, exists, install_folder, last_line, remove
from .attributes import attributes_of, clear_attributes

# Only the holes of files with at least this many bytes count for the space that a restore needs.
LARGE = 16 << 20
MOST_THIN_FILES = 1000


class Size(NamedTuple):
    bytes: int
    files: int
    # The large files had more holes than the volume had room for.
    is_thin: bool


def snapshots_folder(backup: Backup) -> Path:
    return Path(f"{backup.run}.snapshots")


def make_tree(folder: Path) -> Path:
    """Makes a folder in which new files do not inherit the default ACL of the volume.

    GlusterFS applies a removed ACL until it looks up the folder again, which its cache can delay for ten minutes.
    """
    remove(folder)
    install_folder(folder, 0o700)
    clear_attributes(folder)
    for _ in range(660):
        (tree := folder / "tree").mkdir()
        if not attributes_of(tree):
            return tree
        tree.rmdir()
        time.sleep(1)
    raise BackupError(f"the default ACL of {folder} cannot be removed")


def find(*arguments: str | Path) -> list[str]:
    listing = subprocess.run(["find", *arguments], capture_output=True)
    if listing.returncode:
        raise CommandError(f"the files in {arguments[0]} cannot be listed: {last_line(os.fsdecode(listing.stderr))}")
    return os.fsdecode(listing.stdout).split("\0")[:-1]


def sync_tree(backup: Backup, folder: Path) -> None:
    """A GlusterFS mount does not forward `syncfs` to the bricks."""
    with backup.log.open("wb") as log:
        listing = Stage(["find", folder, "(", "-type", "f", "-o", "-type", "d", ")", "-print0"], log)
        results = run_pipeline(listing, Stage(["xargs", "-0", "-P", "8", "-n", "64", "--", "sync", "--"], log))
    if not all(results):
        hint = f"check the bricks with `gluster volume status {backup.volume} detail` on this node, and restore again"
        raise BackupError(f"the restored files cannot be synced: {last_line(read_text(backup.log))}; {hint}")


class Extraction:
    """Restores to `data` in a folder."""

    def __init__(self, restic: Restic, folder: Path, target: Target, *, is_test: bool = False) -> None:
        self.restic, self.backup, self.folder, self.is_test = restic, restic.backup, folder, is_test
        self.entry = target.candidates[0]
        self.label, self.tree = self.entry.label, folder / "tree"

    def run(self, path: str = "", *, needs_spare_room: bool = True) -> None:
        """With a path, it restores only the files below that."""
        self.backup.step(f"restoring backup {self.label}")
        make_tree(self.folder)
        saved = self.saved_root()
        only = path if path.startswith(f"{saved}/") else f"{saved}/{path.removeprefix(f'{self.backup.root}/')}"
        only = re.sub("/+", "/", only).removesuffix("/")
        size = self.measure(only)
        if needs_spare_room:
            self.restic.need_restore_room(self.folder, size.bytes, is_test=self.is_test)
        if "--sparse" in self.restic.output("restore", "--help")[1]:
            self.restore(only, "--sparse")
        elif size.is_thin:
            self.restore_thin_files(only)
        else:
            self.restore(only)
            self.dig_holes()
        Path(f"{self.tree}{saved}").rename(self.folder / "data")

    def saved_root(self) -> str:
        """The volume may have had another path when it was saved."""
        has_succeeded, text = self.restic.output("snapshots", "--no-lock", "--json", self.label)
        if not has_succeeded or not (found := json.loads(last_line(text))):
            raise UnusableError(f"backup {self.label} cannot be read: {last_line(text)}", self.entry)
        return str(found[0]["paths"][0])

    def nodes(self, only: str) -> Iterator[Any]:
        command = ["ls", "--no-lock", "--json", "--recursive", self.label, only]
        with self.backup.log.open("wb") as log, self.restic.start(*command, stdout=subprocess.PIPE, stderr=log) as ls:
            yield from (json.loads(it) for it in ls.stdout or () if b'"struct_type":"node"' in it)
        if ls.returncode:
            reason = last_line(read_text(self.backup.log))
            raise UnusableError(f"backup {self.label} cannot be read: {reason}", self.entry)

    def measure(self, only: str) -> Size:
        sizes, files = [0, 0], 0
        for size in (it.get("size") or 0 for it in self.nodes(only)):
            sizes[size >= LARGE] += size
            files += 1
        if not files:
            raise BackupError(f"backup {self.label} does not contain {only}")
        small, large = sizes
        is_thin = self.entry.used != "-" and large > int(self.entry.used)
        return Size(small + (int(self.entry.used) if is_thin else large), files, is_thin)

    def restore(self, only: str, *options: str) -> None:
        """A lock would only keep others from removing the backup, and a stale one would block this."""
        arguments = ["--no-lock", "--target", str(self.tree), "--include", as_pattern(only), *options, self.label]
        try:
            self.restic.logged(f"backup {self.label} cannot be restored", "restore", *arguments)
        except BackupError as error:
            raise UnusableError(str(error), self.entry) from None

    def dig_holes(self) -> None:
        """restic 0.14 fills holes with zeros.

        A program would lose its capabilities, and a volume with shards refuses this.
        """
        if self.is_test:
            return
        self.backup.step("making holes in sparse files")
        for file in find(self.tree, "-type", "f", "-size", "+512k", "!", "-perm", "/111", "-print0"):
            status = os.stat(file)
            try_run("fallocate", "--dig-holes", file)
            os.utime(file, ns=(status.st_atime_ns, status.st_mtime_ns))

    def mount_snapshot(self) -> Path:
        folder, unit = snapshots_folder(self.backup), self.backup.copy_unit("snapshots")
        folder.mkdir(exist_ok=True)
        cleanup = [f"ExecStopPost=-/bin/umount --lazy {folder}", f"ExecStopPost=-/bin/rmdir {folder}"]
        units.start_transient(unit, [PROGRAM, self.backup.name, "mount-snapshots"], *cleanup)
        while not exists(snapshot := folder / "ids" / self.label):
            if not units.is_active(unit):
                raise BackupError(f"restic cannot mount backup {self.label}")
            time.sleep(0.2)
        return snapshot

    def restore_thin_files(self, only: str) -> None:
        """If the zeros might not even fit, the largest files are copied from a mount. That has no hard links."""
        snapshot, draft = self.mount_snapshot(), self.folder / "thin/file"
        draft.parent.mkdir(exist_ok=True)
        tests = ["-type", "f", "-size", f"+{LARGE - 1}c", "-links", "1", "!", "-path", "*[[:cntrl:]]*"]
        largest = sorted(find(f"{snapshot}{only}", *tests, "-print0"), key=os.path.getsize, reverse=True)
        files = [it.removeprefix(str(snapshot)) for it in largest[:MOST_THIN_FILES]]
        self.restore(only, *(word for file in files for word in ("--include", f"!{as_pattern(file)}")))
        self.dig_holes()
        self.backup.step("restoring sparse files")
        for original, copy in ((Path(f"{snapshot}{it}"), Path(f"{self.tree}{it}")) for it in files):
            try:
                run("cp", "-a", "--sparse=always", "--", original, draft)
            except CommandError as error:
                raise UnusableError(f"backup {self.label} cannot be restored: {error}", self.entry) from None
            copy.parent.mkdir(parents=True, exist_ok=True)
            draft.rename(copy)
            status = original.parent.stat()
            os.utime(copy.parent, ns=(status.st_atime_ns, status.st_mtime_ns))
