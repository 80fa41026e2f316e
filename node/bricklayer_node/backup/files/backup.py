"""The files of a volume, as the source of a backup."""

from __future__ import annotations

import calendar
import os
import time
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any

from ...files import read_pairs, read_text
from ..catalog import Catalog, Listing, Target, UnusableError, refresh_catalog, run_limited
from ..image import Image
from ..phases import need_whole, remove_unused
from ..restic import Restic, tags_of
from ..retention import Entry
from ..settings import Backup, all_backups
from ..source import Activity, Source
from ..system import EXPECTED, BackupError, now
from . import changes, quiesce, versions
from .attributes import copy_access, last_exchange, mark_exchange
from .extract import Extraction, snapshots_folder, sync_tree
from .overwrite import Overwrite
from .put_back import put_back, remove_leftovers
from .search import search
from .snapshot import Snapshot
from .tree import Tree


class Files(Source):
    def __init__(self, backup: Backup) -> None:
        super().__init__(backup)
        self.repository = self.restic = Restic(backup)
        self.root = backup.root

    def commands(self) -> dict[str, Callable[..., None]]:
        def replace_process(*arguments: str | Path) -> None:
            stage = self.restic.stage(*arguments)
            os.execvpe("restic", [*map(str, stage.command)], stage.environment or {})

        return {
            "probe": lambda: replace_process("cat", "config", "--no-lock", "--no-cache"),
            "mount-snapshots": lambda: replace_process("mount", "--no-lock", snapshots_folder(self.backup)),
            "find": partial(search, self.restic),
            "list": partial(search, self.restic, lists=True),
            "versions": partial(versions.print_stored, self.restic),
            "current": partial(versions.print_current, self.backup),
        }

    def list_repository(self) -> Listing | None:
        if (snapshots := self.restic.snapshots("complete")) is None:
            return None
        snapshots.sort(key=lambda it: it["time"])
        return Listing(tags_of(snapshots[-1]).get("volume", "") if snapshots else "", [*map(self.entry, snapshots)])

    def entry(self, snapshot: Any) -> Entry:
        tags = tags_of(snapshot)
        # All snapshots are made in UTC.
        began = calendar.timegm(time.strptime(snapshot["time"][:19], "%Y-%m-%dT%H:%M:%S"))
        is_consistent = tags.get("service") == "stopped" or tags.get("read") == "snapshot"
        is_live = self.backup.values["has_database"] and not is_consistent
        untested, tested = ("live", "restored") if is_live else ("-", "verified")
        check = "failed" if "failed" in tags else tested if "verified" in tags else untested
        ended = int(tags.get("ended", began))
        measured = {key: tags.get(key, "-") for key in ("size", "used", "changes")}
        return Entry(snapshot["short_id"], "snapshot", began, ended, check=check, **measured)

    def volume_id(self) -> str:
        with suppress(FileNotFoundError):
            return read_pairs(Path("/var/lib/glusterd/vols", self.backup.volume, "info")).get("volume-id", "")
        return ""

    def activity(self) -> Activity | None:
        return Activity(self.volume_id()) if self.backup.is_mounted() else None

    def release_service(self, holder: Backup) -> None:
        quiesce.release_hold(holder)

    def is_catalog_enough(self, catalog: Catalog) -> bool:
        """The cost of a listing grows with the number of snapshots."""
        backup, last = self.backup, catalog.last
        if not last or catalog.good or read_text(backup.state / "failed-repository"):
            return False
        is_current = catalog.source == self.volume_id() and last.began >= backup.schedule.last_time(now())
        return is_current and run_limited(backup, "probe", 60).returncode == 0

    def is_taken(self) -> bool:
        # The backup itself reports a failure.
        with suppress(*EXPECTED):
            self.restic.remove_stale_locks()
            return bool(self.restic.locks())
        return False

    def back_up(self, *, is_full: bool) -> None:
        """A full backup also reads the files whose size and times have not changed."""
        backup, restic, last = self.backup, self.restic, Catalog.of(self.backup).last
        quiesce.run_before(backup)
        backup.step("backing up the files")
        restic.need_room()
        restic.remove_stale_locks()
        # Another node may be restoring the volume.
        exchange = last_exchange(self.root)
        need_whole(backup)
        # Release f8dbaf4b recorded no size, and could keep old contents.
        options = ["--force"] if is_full or (last and last.used == "-") else []
        if (image := Image.of(backup)) and image.has_all_files():
            snapshot, tags = self.save_frozen(image, *options), "complete,read=snapshot"
        elif backup.first_program:
            snapshot, tags = self.save_last_changes(self.save_live(*options)), "complete,service=stopped"
        else:
            snapshot, tags = self.save_live(*options), "complete"
        need_whole(backup)
        if last_exchange(self.root) != exchange:
            raise BackupError("a restore has changed the volume during the backup")
        snapshot.need_all_files()
        # restic also saves an incomplete snapshot, so only one with a tag counts. It records only when a backup began,
        # and does not know which files have holes.
        room = os.statvfs(self.root)
        tags += f",ended={now()},used={(room.f_blocks - room.f_bfree) * room.f_frsize}"
        tags += changes.measurements(restic, snapshot.id, last)
        restic.locking("the snapshot cannot be tagged", "tag", "--add", tags, snapshot.id)

    def save_frozen(self, image: Image, *options: str) -> Snapshot:
        """With `stop: true`, the service is down only while the image gets its snapshot."""
        stops = bool(self.backup.values["stop"])
        if stops:
            quiesce.stop_programs(self.backup)
        with image.new_snapshot() as frozen:
            if stops:
                quiesce.start_programs(self.backup)
            self.backup.step("backing up a snapshot of the files")
            return Snapshot(self.restic, self.volume_id(), *options, frozen=frozen)

    def save_live(self, *options: str) -> Snapshot:
        snapshot = Snapshot(self.restic, self.volume_id(), *options)
        # A file that was replaced just then still exists, and belongs in the backup.
        for _ in range(2):
            if snapshot.lacks_replaced_files():
                others = (it for it in options if it != "--force")
                snapshot = Snapshot(self.restic, self.volume_id(), *others, "--parent", snapshot.id)
        return snapshot

    def save_last_changes(self, draft: Snapshot) -> Snapshot:
        """The service is down only for the files that have changed since the first pass."""
        quiesce.stop_programs(self.backup)
        self.backup.step("backing up the last changes")
        with quiesce.released_if_stalled(self.backup):
            snapshot = Snapshot(self.restic, self.volume_id(), "--parent", draft.id)
        quiesce.start_programs(self.backup)
        self.restic.locking("the first pass cannot be removed", "forget", draft.id)
        return snapshot

    def mark(self, entry: Entry, verdict: str) -> None:
        """A new tag changes the ID of a snapshot, so only a failure and the next success get one."""
        if self.backup.is_mounted():
            self.restic.remove_stale_locks()
            removal = ["--remove", "failed"] if verdict == "verified" else []
            self.restic.locking("the result cannot be recorded", "tag", *removal, "--add", verdict, entry.label)

    def expire(self, catalog: Catalog, fates: dict[str, list[Entry]], *, makes_room: bool) -> None:
        self.restic.expire([it.label for it in fates["expired"]], makes_room=makes_room)

    def verify(self, folder: Path, target: Target) -> str:
        """restic checks the hash of everything that it reads."""
        extraction = Extraction(self.restic, folder, target, is_test=True)
        extraction.run()
        self.backup.step("checking the repository")
        entry = extraction.entry
        try:
            self.restic.logged("the repository is damaged", "check", "--no-lock")
        except BackupError as error:
            raise UnusableError(str(error), entry) from None
        if Catalog.of(self.backup).good:
            self.mark(entry, "verified")
            entry = refresh_catalog(self.backup).last or entry
        return f"backup {entry.label} restores, and the repository is consistent"

    def restore_beside(self, folder: Path, target: Target, path: str) -> Path:
        Extraction(self.restic, folder, target).run(path)
        return folder / "data"

    def put_back(self, label: str, path: str, note: str, kind: str) -> Path:
        return put_back(self.restic, label, Path(path), note, is_share=kind == "share")

    def remove_leftovers(self) -> None:
        remove_leftovers(self.backup)
        if Image.of(self.backup):
            remove_unused(self.backup)

    def need_no_repository(self) -> None:
        # A backup keeps running if its lines are deleted, so the planner does not know all repositories.
        for values in (it.values for it in all_backups() if it.values["type"] == "directory"):
            if (place := values["base"] + values["below"]).startswith(f"{self.root}/"):
                raise BackupError(f"the restore would delete the repository {place}; restore with `--beside`")

    def stage_overwrite(self, target: Target) -> None:
        self.need_no_repository()
        Overwrite(self).prepare(target)

    def overwrite(self, *, goes_back: bool) -> None:
        Overwrite(self).back() if goes_back else Overwrite(self).forward()

    def stage(self, folder: Path, target: Target) -> None:
        self.need_no_repository()
        Extraction(self.restic, folder, target).run()
        Tree(self.backup).add_folders(folder / "data")
        self.backup.step("syncing the files")
        sync_tree(self.backup, folder / "data")

    def prepare_exchange(self) -> None:
        (old := self.backup.staging / "old/data").mkdir(parents=True, exist_ok=True)
        copy_access(self.root, old)
        for copy in (self.backup.staging / "new/data", old):
            Tree(self.backup).add_folders(copy)

    def take_out(self, folder: Path) -> None:
        mark_exchange(self.root)
        Tree(self.backup).move(self.root, folder / "data")

    def put_in(self, folder: Path) -> None:
        tree = Tree(self.backup)
        tree.move(folder / "data", self.root)
        tree.copy_access(folder / "data")
        mark_exchange(self.root)

    def take_over(self) -> None:
        """Gives the last backup of a lost volume the ID of this one. The lost nodes can have left locks."""
        if Catalog.of(self.backup).source == self.volume_id():
            return
        catalog = refresh_catalog(self.backup)
        if catalog.last and catalog.source != self.volume_id():
            self.restic.locking("the repository cannot be unlocked", "unlock", "--remove-all")
            change = ["--remove", f"volume={catalog.source}", "--add", f"volume={self.volume_id()}"]
            self.restic.locking("the snapshot cannot be tagged", "tag", *change, catalog.last.label)
            refresh_catalog(self.backup)
