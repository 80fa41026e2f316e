"""Backs up and restores an image with snapshots, and overwrites storage that is nearly full."""

import fcntl
import itertools
import shutil
from pathlib import Path
from unittest.mock import patch

from backup_node import BackupTest, entry

from bricklayer_node.backup import tasks
from bricklayer_node.backup.files.extract import Size
from bricklayer_node.backup.files.snapshot import Snapshot
from bricklayer_node.backup.image import Image
from bricklayer_node.backup.phases import enter, phase
from bricklayer_node.backup.restore import exchange, finish, stage
from bricklayer_node.backup.system import MIB, BackupError
from bricklayer_node.commands import run
from bricklayer_node.files import locked

AGENT = """case $3 in
  take) name=$(grep -c take {top}/calls); [ $name -le {vanishing} ] || mkdir {folder}/$name; echo $name ;;
  list) echo '{{"snapshots": [{{"held": {held}}}]}}' ;;
esac"""


class ImageTest(BackupTest):
    def add_snapshots(self, *, vanishing=0, held="false"):
        self.patch("snapshots.RUN", self.top / "run")
        self.patch("snapshots.volume_at", return_value="web")
        self.patch("backup.image.PROGRAMS", self.top / "bin")
        self.image = Image.of(self.backup)
        self.image.folder.mkdir(parents=True)
        (self.image.run / "top").symlink_to(self.image.run)
        self.program("image", AGENT.format(top=self.top, folder=self.image.folder, vanishing=vanishing, held=held))
        self.program("btrfs", 'if [ "$2" = delete ]; then rm -r "$4"; fi')

    def snapshots(self):
        return sorted(it.name for it in self.image.folder.iterdir())


class Backups(ImageTest):
    def backed_up(self, *, subvolumes="", restic=":", vanishing=0, **settings):
        """Returns the stops, the snapshots of the image and the passes of restic, in their order."""
        source = self.node("files", **settings)
        self.add_snapshots(vanishing=vanishing)
        self.program("btrfs", f"echo {subvolumes} | grep .; true")
        self.program("unshare", f'flock --nonblock "$7" true && exit 1; echo snapshot 0123abcd saved; {restic}')
        self.program("restic", "if [ $1 = backup ]; then echo snapshot 0123abcd saved; fi")
        for name in ("stop", "start"):
            self.program(name)
            self.patch(f"backup.files.quiesce.{name}_programs", lambda _, name=name: run(name))
        source.back_up(is_full=False)
        words = {"stop": "stop", "start": "start", "image": "take", "unshare": "frozen", "restic backup": "live"}
        lines = self.calls().splitlines()
        return " ".join(word for line in lines for start, word in words.items() if line.startswith(start))

    def test_the_service_stops_only_on_request_and_only_for_the_snapshot(self):
        self.assertEqual(self.backed_up(fallback_stop="app"), "take frozen")
        self.assertIn("tag --add complete,read=snapshot,", self.calls())
        self.assertEqual(self.backed_up(stop="app"), "stop take start frozen")

    def test_a_snapshot_that_vanishes_is_replaced(self):
        self.assertEqual(self.backed_up(vanishing=2), "take take take frozen")
        self.assertIn(f"{self.image.folder}/3 {self.root} restic backup", self.calls())

    def test_a_snapshot_that_is_removed_while_the_backup_waits_for_its_lock_is_replaced(self):
        self.node("files")
        self.add_snapshots()
        first = self.image.folder / "1"
        with patch.object(fcntl, "flock", lambda *_: first.exists() and first.rmdir()), self.image.new_snapshot() as it:
            self.assertEqual(it.name, "2")

    def test_files_that_no_snapshot_has_are_read_in_place(self):
        self.assertEqual(self.backed_up(subvolumes="ID 300", fallback_stop="app"), "live stop live start")
        self.assertEqual(self.backed_up(subvolumes="ID 300"), "live")
        self.assertIn("tag --add complete,ended", self.calls())

    def test_no_file_can_vanish_from_a_snapshot(self):
        with self.assertRaisesRegex(BackupError, "restic has failed: lstat a"):
            self.backed_up(restic="echo 'error: lstat a: no such file or directory' >&2; exit 3")
        self.assertNotIn("restic tag", self.calls())

    def test_a_database_in_a_snapshot_can_be_verified(self):
        source = self.node("files", has_database="yes")
        for tag, check in [("read=snapshot", "verified"), ("service=stopped", "verified"), ("complete", "restored")]:
            snapshot = {"time": "2030-01-31T14:00:00Z", "short_id": "a", "tags": [tag, "verified"]}
            self.assertEqual(source.entry(snapshot).check, check)


class Restores(ImageTest):
    def test_no_snapshot_with_a_part_of_the_data_outlasts_an_exchange(self):
        for goes_back in (False, True):
            source = self.staged("files")
            source.prepare_exchange()
            enter(self.backup, "clearing")
            self.add_snapshots()
            self.write("run/image-web/snapshots/plain/file")
            for name in ("staged", "clearing", "filling", "swapped", "unclearing"):
                self.write(f"run/image-web/snapshots/{name}/.bricklayer-restore/phase", f"{name}\tlatest\t1\n")
            exchange(source, goes_back=goes_back)
            self.assertEqual(self.snapshots(), ["plain", "staged", "swapped"])

    def test_no_snapshot_is_taken_during_an_exchange(self):
        source = self.staged("files")
        self.add_snapshots()

        def take(_):
            with locked(self.image.run / "snapshots.lock", waits=False):
                pass

        source.put_in = take
        self.assertRaises(BlockingIOError, exchange, source, goes_back=False)

    def test_a_restore_is_no_flood_but_does_not_end_the_hold_of_one(self):
        for held, releases in [("false", True), ("true", False)]:
            exchange(source := self.staged("files"), goes_back=False)
            self.add_snapshots(held=held)
            finish(source)
            self.assertEqual("web release" in self.calls(), releases)
            self.assertEqual(list(self.root.glob(".bricklayer*")), [])

    def test_the_unused_data_that_a_rollback_brings_back_is_removed(self):
        source = self.node("files")
        self.add_snapshots()
        self.write("volume/.bricklayer-restore.old/old/data/file")
        source.remove_leftovers()
        self.assertEqual(list(self.root.glob(".bricklayer*")), [])


class Overwrites(ImageTest):
    OLD, NEW = "755 db/old db/pg/base old", "750 db/pg/base new"

    def ready(self, size=0):
        """The repository is a folder with a copy of each snapshot."""
        source = self.node("files", entry(1), databases="db/pg")
        for path in ("volume/old", "volume/db/old", "volume/db/pg/base", "repository/label/new"):
            self.write(path)
        self.root.chmod(0o755)
        (self.top / "repository/label").chmod(0o750)
        self.program("restic")

        def save(*_):
            snapshot = Snapshot.__new__(Snapshot)
            snapshot.id, snapshot.errors = str(len(list((self.top / "repository").iterdir()))), []
            left_out = shutil.ignore_patterns("pg", ".bricklayer*")
            shutil.copytree(self.root, self.top / "repository" / snapshot.id, ignore=left_out)
            return snapshot

        def restore(extraction, *_):
            shutil.copytree(self.top / "repository" / extraction.label, extraction.tree / "saved")

        source.save_live = save
        extraction = "backup.files.extract.Extraction"
        self.patch(f"{extraction}.restore", restore)
        self.patch(f"{extraction}.saved_root", return_value="/saved")
        self.patch(f"{extraction}.measure", return_value=Size(size, 1, is_thin=False))
        self.patch("backup.files.overwrite.sync_tree")
        return source

    def interrupt(self, source, renames, *, goes_back):
        """Only so many renames succeed. Returns whether that has completed the exchange."""
        count, original = itertools.count(), Path.rename

        def rename(path, target):
            if next(count) >= renames:
                raise InterruptedError
            original(path, target)

        try:
            with patch.multiple(Path, rename=rename, replace=rename):
                exchange(source, goes_back=goes_back)
        except InterruptedError:
            return False
        return True

    def test_an_overwrite_that_stops_at_any_rename_can_be_continued_or_cancelled(self):
        for was_going_back, goes_back in [(False, False), (False, True), (True, True)]:
            for renames in itertools.count():
                stage(source := self.ready(), "latest", "1", "overwrite")
                self.assertEqual(self.in_use(), self.OLD)
                self.write("volume/later")
                if was_going_back:
                    exchange(source, goes_back=False)
                is_complete = self.interrupt(source, renames, goes_back=was_going_back)
                exchange(source, goes_back=goes_back)
                self.assertEqual(self.in_use(), self.OLD.replace("base", "base later") if goes_back else self.NEW)
                if is_complete:
                    break
            self.assertGreater(renames, 4)

    def test_an_overwrite_is_refused_before_it_deletes_anything(self):
        for size, held, restic, reason in [
            (1 << 60, "false", "", "without the current files; enlarge"),
            (0, "true", "", "would remove a held snapshot"),
            (0, "false", "if [ $1 = dump ]; then echo Fatal: no blob; exit 1; fi >&2", "cannot be read: no blob"),
        ]:
            source = self.ready(size)
            self.add_snapshots(held=held)
            self.write("run/image-web/snapshots/1/old")
            self.program("restic", restic)
            self.assertRaisesRegex(BackupError, reason, stage, source, "latest", "1", "overwrite")
            self.assertEqual((self.in_use(), self.snapshots(), phase(self.backup)), (self.OLD, ["1"], "staging"))

    def test_an_overwrite_removes_the_snapshots_unless_one_is_held_by_then(self):
        stage(source := self.ready(), "latest", "1", "overwrite")
        self.add_snapshots(held="true")
        self.write("run/image-web/snapshots/1/old")
        self.assertRaisesRegex(BackupError, "held snapshot", exchange, source, goes_back=False)
        self.assertEqual((self.in_use(), self.snapshots()), (self.OLD, ["1"]))
        self.program("image", """echo '{"snapshots": []}'""")
        exchange(source, goes_back=False)
        self.assertEqual((self.in_use(), self.snapshots()), (self.NEW, []))

    def test_nothing_expires_while_the_repository_has_the_only_copy(self):
        stage(source := self.ready(), "latest", "1", "overwrite")
        self.write("state/nightly/checksums", self.backup.checksums())
        exchange(source, goes_back=False)
        tasks.expire(source, makes_room=False)
        self.assertNotIn("forget", self.calls())
        finish(source)
        tasks.expire(source, makes_room=False)
        self.assertIn("forget", self.calls())

    def test_a_restore_without_room_names_the_option_and_does_not_continue_an_overwrite(self):
        stage(source := self.ready(200 * MIB), "2030-01-31", "1", "overwrite")
        self.patch("backup.system.free_bytes", return_value=100 * MIB)
        self.assertRaisesRegex(BackupError, "are free; add `--overwrite`", stage, source, "2030-01-31", "2")
