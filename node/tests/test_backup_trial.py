"""Tests how a backup is tested, and the refusal of a local repository."""

from types import SimpleNamespace

from backup_node import NOW, BackupTest, entry

from bricklayer_node.backup import setup, trial
from bricklayer_node.backup.retention import DAY
from bricklayer_node.backup.source import Source
from bricklayer_node.backup.system import BackupError
from bricklayer_node.backup.tick import tick
from bricklayer_node.files import locked

GIB = 1 << 30


class Trials(BackupTest):
    def source(self, size: int, free: int, **settings: object) -> Source:
        source: Source = self.node("files", entry(0), verify_period=DAY, **settings)
        self.patch("os.nice")
        self.patch("backup.repository.shutil.disk_usage", return_value=SimpleNamespace(used=free, free=free))
        self.program("restic")

        def restore(folder: object, _: object) -> str:
            source.repository.need_restore_room(folder, size, is_test=True)
            return "it restores"

        source.verify = restore
        return source

    def test_without_room_the_repository_is_read_and_nothing_counts_as_verified(self) -> None:
        self.assertEqual(trial.verify(self.source(60 * GIB, 100 * GIB), is_scheduled=True), "it restores")
        # It would fit, but fill the disk.
        source = self.source(80 * GIB, 100 * GIB)
        self.assertIn("nothing was restored", trial.verify(source, is_scheduled=True))
        self.assertIn("restic --limit-download=51200 check --no-lock --read-data-subset=1/1", self.calls())
        kinds = [row.split("\t")[0] for row in self.query(source)]
        self.assertEqual(("partly-tested" in kinds, "verified" in kinds), (True, False))

    def test_a_large_backup_is_read_in_parts_and_a_damaged_part_again(self) -> None:
        source = self.source(1000 * GIB, 9000 * GIB, period=3600)
        self.assertIn("part 1 of 12", trial.verify(source, is_scheduled=True))
        self.program("restic", "echo Fatal: repository contains errors; exit 1")
        for _ in range(2):
            self.assertRaisesRegex(BackupError, "damaged", trial.verify, source, is_scheduled=True)
        self.assertEqual(self.calls().count("subset=2/12"), 2)

    def test_a_node_runs_one_test_at_a_time_and_pauses_after_a_long_failure(self) -> None:
        source = self.source(0, GIB)
        attempt = self.patch("backup.tick.attempt", return_value=(True, ""))
        self.patch("backup.files.backup.run_limited", side_effect=self.list_again)
        with locked(self.top / "run/:test"):
            tick(source)
        self.write("state/nightly/failed-verify", f"{NOW - 3 * 3600}\tdamaged\n")
        self.write("state/nightly/test-seconds", "3600\n")
        tick(source)
        attempt.assert_not_called()
        self.write("state/nightly/test-seconds", "60\n")
        tick(source)
        attempt.assert_called_once()

    def test_a_directory_on_a_local_disk_gets_no_repository_and_no_backup(self) -> None:
        source = self.node("files", type="directory", base="/", remote="yes")
        self.program("df")
        for action in (setup.create_repository, setup.read_repository):
            self.assertRaisesRegex(BackupError, "on a disk of this node", action, source)
        self.assertNotIn("restic", self.calls())
