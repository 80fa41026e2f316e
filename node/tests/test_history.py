"""Recognises the versions of a file, and puts one back from a snapshot."""

import fcntl
import json
import os
import shutil

from backup_node import BackupTest, entry

from bricklayer_node.backup.files.changes import measurements
from bricklayer_node.backup.files.versions import Scanner
from bricklayer_node.backup.phases import enter
from bricklayer_node.backup.system import BackupError
from bricklayer_node.files import opened
from bricklayer_node.history import cli
from bricklayer_node.history.storage import Storage
from bricklayer_node.mounts import Mount

NAME = "2030-01-31T14.00.00Z"


class Versions(BackupTest):
    def setUp(self):
        self.node("files")
        self.write("old/d/sub/f", "first")
        (self.top / "old/d/link").symlink_to("/")

    def describe(self, copy, path):
        return Scanner([path]).scan(copy, self.top / copy)["found"][0]

    def test_a_copy_is_the_same_version_until_it_changes(self):
        def overwrite_and_keep_the_time(file):
            status = file.stat()
            file.write_text("other")
            os.utime(file, ns=(status.st_atime_ns, status.st_mtime_ns))

        for change, path, is_same in [
            (lambda file: None, "D/SUB/F", True),
            (lambda file: None, "d", True),
            (lambda file: self.write("new/.bricklayer-restore-snapshot/x"), "", True),
            (overwrite_and_keep_the_time, "d/sub/f", False),
            (lambda file: file.write_text("longer"), "d", False),
            (lambda file: file.rename(f"{file}.locked"), "d", False),
            (lambda file: file.unlink(), "d", False),
        ]:
            shutil.rmtree(self.top / "new", ignore_errors=True)
            shutil.copytree(self.top / "old", self.top / "new", symlinks=True)
            change(self.top / "new/d/sub/f")
            scanner = Scanner([path])
            old, new = (scanner.scan(it, self.top / it)["found"][0]["fingerprint"] for it in ("old", "new"))
            self.assertEqual(old == new, is_same, path)

    def test_no_link_is_followed(self):
        self.assertEqual("{kind} {files} {size}".format_map(self.describe("old", "d")), "folder 2 5")
        self.assertEqual(self.describe("old", "d/link")["kind"], "link")
        self.assertIsNone(self.describe("old", "d/link/etc"))

    def test_a_slow_or_unreadable_copy_is_unknown(self):
        self.patch("backup.files.versions.MOST_SECONDS", -1)
        self.assertEqual(sorted(self.describe("old", "d")), ["kind", "modified", "path"])
        self.assertIn("fingerprint", self.describe("old", "d/sub/f"))
        self.patch("os.listdir", side_effect=OSError(5, "Input/output error"))
        report = Scanner(["d"]).scan("old", self.top / "old")
        self.assertEqual(report, {"name": "old", "found": [], "error": "Input/output error"})
        self.doCleanups()


class FromSnapshot(BackupTest):
    def setUp(self):
        self.node("files")
        self.patch("history.storage.RUN", self.top)
        self.patch("history.cli.RESULTS", self.top / "results")
        self.volume_at = self.patch("history.storage.volume_at", return_value="v")
        self.patch("history.storage.mounts", lambda: [Mount("", "", str(self.root), "", "", "/bricklayer-files.2")])
        self.write(f"image-v/top/snapshots/{NAME}/s/p/f.txt", "old")
        self.write("image-v/top/bricklayer-files.2/s/other")
        self.storage = Storage("v", self.root)
        self.files, self.snapshot = self.storage.files, self.storage.snapshots / NAME

    def put_back(self, request, path="s/p/f.txt", name=NAME):
        cli.put_back_once(self.storage, request, name, path, "then", "path")
        return json.loads((self.top / "results" / request).read_text())

    def test_a_file_comes_back_with_its_folders_and_once_for_each_request(self):
        def state(top):
            return [(it.stat().st_mode, it.stat().st_mtime) for it in (top / "s/p", top / "s/p/f.txt")]

        for path, mode in [("s/p/f.txt", 0o604), ("s/p", 0o710)]:
            (self.snapshot / path).chmod(mode)
            os.utime(self.snapshot / path, (5, 5))
        self.assertEqual([self.put_back("1"), self.put_back("1")], ["s/p/f.txt"] * 2)
        self.assertEqual(state(self.files), state(self.snapshot))
        self.assertEqual(self.put_back("2"), "s/p/f (then).txt")
        self.assertEqual(os.listdir(self.files), ["s"])

    def test_a_wrong_request_is_refused(self):
        (self.snapshot / "link").symlink_to("/etc")
        for path, name, reason in [
            ("link/passwd", NAME, "does not contain"),
            ("s/missing", NAME, "does not contain"),
            ("s/../..", NAME, "not among the files"),
            ("s", "2029-01-31T14.00.00Z", "no longer exists"),
            ("s", "../bricklayer-files.2", "no longer exists"),
        ]:
            self.assertRaisesRegex(BackupError, reason, self.put_back, "1", path, name)
        self.staging.mkdir()
        enter(self.backup, "filling", "latest", "1")
        self.assertRaisesRegex(BackupError, "only a part", self.put_back, "1")
        self.volume_at.return_value = None
        self.assertRaisesRegex(BackupError, "no service has mounted volume v", Storage, "v", self.root)

    def test_full_storage_is_named_and_keeps_no_part_of_the_copy(self):
        self.program("cp", "echo 'cp: error writing: No space left on device' >&2; exit 1")
        self.assertRaisesRegex(BackupError, "volume is full", self.put_back, "1")
        self.assertEqual([str(it.relative_to(self.files)) for it in self.files.rglob("*")], ["s", "s/other"])

    def test_a_snapshot_cannot_be_removed_while_it_is_read(self):
        with self.storage.kept(NAME), opened(self.snapshot) as folder:
            self.assertRaises(BlockingIOError, fcntl.flock, folder, fcntl.LOCK_EX | fcntl.LOCK_NB)

    def test_the_files_in_use_come_before_the_snapshots(self):
        self.write("image-v/snapshots.json", json.dumps({"snapshots": [{"name": NAME, "reason": "probe", "held": 0}]}))
        found = [(it["name"], bool(it["found"][0]), it.get("temporary")) for it in cli.copies(self.storage, "s/p")]
        self.assertEqual(found, [("", False, None), (NAME, True, True)])


class Changes(BackupTest):
    def test_a_backup_records_only_what_restic_has_measured(self):
        summary = json.dumps({"added": {"files": 1}, "changed_files": 2, "removed": {"files": 3}})
        for previous, path, diff, expected in [
            (entry(1), "/v", f"echo '{{}}'; echo '{summary}'", ",size=9,changes=1/2/3"),
            (entry(1), "/v", f"echo '{summary}'; exit 1", ",size=9"),
            (entry(1), "/moved", f"echo '{summary}'", ",size=9"),
            (None, "/v", f"echo '{summary}'", ",size=9"),
        ]:
            source = self.node("files")
            stats, snapshots = json.dumps({"total_size": 9}), json.dumps([{"paths": ["/v"]}, {"paths": [path]}])
            self.program("restic", f"case $1 in stats) echo '{stats}';; diff) {diff};; *) echo '{snapshots}';; esac")
            self.assertEqual(measurements(source.restic, "new", previous), expected)
