"""Tests the comparison and the saving of versions on plain directories."""

import os
import tempfile
import time
import tracemalloc
import unittest
from pathlib import Path
from typing import Callable
from unittest.mock import patch

from verifier.__main__ import is_due
from verifier.comparison import Comparison
from verifier.pace import BLOCK, Pace
from verifier.repair import remove_names, repairable, save_versions
from verifier.tree import Names, NoVerdict, Tree, printable


class PlainTree(Tree):
    def identify(self, path: Names, status: os.stat_result) -> int:
        try:
            return int(os.getxattr(self.locate(path), "user.id", follow_symlinks=False))
        except OSError:
            return 0


class Replicas(unittest.TestCase):
    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.root = Path(folder.name).resolve()
        self.a, self.b, self.c = self.all = [self.root / name for name in "abc"]
        self.trees = [PlainTree(it.name, str(it)) for it in self.all]
        self.last_id = 0
        self.write("directory/equal")

    def write(self, name: str, data: bytes = b"data") -> None:
        self.last_id += 1
        for path in (replica / name for replica in self.all):
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(data)
            os.setxattr(path, "user.id", b"%d" % self.last_id)

    def compare(self, contents: bool = True, meanwhile: Callable[[], object] = lambda: None) -> dict[str, str]:
        self.comparison = Comparison(self.trees, contents, Pace(1 << 50, lambda: None))
        with patch.object(Pace, "pause", lambda *_: meanwhile()):
            self.comparison.run(lambda: None)
        return {printable(it.path): it.kind for it in self.comparison.differences}

    def test_each_kind_of_difference_is_found(self) -> None:
        kinds = ["missing", "type", "id", "mode", "attributes", "size", "contents"]
        for name in kinds:
            self.write(name, bytes(BLOCK + 1))
        (self.a / "missing").unlink()
        (self.b / "type").unlink()
        os.mkfifo(self.b / "type")
        os.setxattr(self.b / "id", "user.id", b"99")
        (self.b / "mode").chmod(0o700)
        os.setxattr(self.c / "attributes", "user.colour", b"red")
        (self.c / "size").write_bytes(b"")
        (self.c / "contents").write_bytes(bytes(BLOCK) + b"x")
        os.link(self.b / "directory/equal", self.b / "extraLink")
        for replica in self.all:
            (replica / "target").symlink_to(replica)
        expected = {f"/{kind}": kind for kind in [*kinds, "extraLink", "target"]}
        self.assertEqual(self.compare(), expected)
        del expected["/contents"]
        self.assertEqual(self.compare(contents=False), expected)

    def test_an_arbiter_has_names_but_no_data(self) -> None:
        self.trees[2].has_data = False
        (self.c / "directory/equal").write_bytes(b"")
        (self.c / "more").touch()
        self.assertEqual(self.compare(), {"/more": "missing"})

    def test_only_the_hidden_directories_at_the_root_are_ignored(self) -> None:
        for name in (".glusterfs-anonymous-inode-1", ".glusterfs", "directory/.glusterfs"):
            (self.a / name).mkdir()
            os.link(self.a / "directory/equal", self.a / name / "link")
        self.assertEqual(self.compare(), {"/directory/.glusterfs": "missing"})

    def test_a_change_on_its_way_is_no_difference_and_hides_none(self) -> None:
        (self.a / "directory/equal").write_bytes(b"date")
        (self.a / "directory").rename(self.a / "new")
        late = [self.b, self.c]
        found = self.compare(meanwhile=lambda: late and (late[0] / "directory").rename(late.pop(0) / "new"))
        self.assertEqual(found, {"/new/equal": "contents"})

    def test_a_file_that_keeps_changing_is_counted_as_busy(self) -> None:
        def change() -> None:
            (self.a / "directory/equal").write_bytes(os.urandom(4))

        change()
        self.assertEqual((self.compare(meanwhile=change), self.comparison.busy), ({}, 1))
        os.link(self.a / "directory/equal", self.a / "old")
        self.assertEqual(self.compare(meanwhile=change), {"/old": "extraLink"})

    def test_a_replica_that_cannot_be_read_gives_no_verdict(self) -> None:
        with patch("os.pread", side_effect=OSError(5, "I/O error")), self.assertRaisesRegex(NoVerdict, "/equal"):
            self.compare()

    def test_every_version_is_saved_whatever_its_name(self) -> None:
        odd = os.fsdecode(b"-a\n\xff\\ \xc3\xa9")
        self.write(odd)
        (self.b / odd).write_bytes(b"x" + bytes(2 * BLOCK))
        (self.b / "only/below").mkdir(parents=True, mode=0o710)
        (self.b / "only/below/link").symlink_to("nowhere")
        self.assertEqual(self.compare(), {"/-a\\x0a\\xff\\x5c é": "size", "/only": "missing"})
        saved = self.root / "saved"
        save_versions(self.comparison, saved)
        for replica in self.all:
            self.assertEqual((saved / replica.name / odd).read_bytes(), (replica / odd).read_bytes())
        self.assertEqual(os.readlink(saved / "b/only/below/link"), "nowhere")
        self.assertEqual((saved / "b/only/below").stat().st_mode, (self.b / "only/below").stat().st_mode)
        with patch("shutil.disk_usage") as usage, self.assertRaisesRegex(NoVerdict, "nearly full"):
            usage.return_value.total, usage.return_value.free = 100, 9
            save_versions(self.comparison, self.root / "full")

    def test_a_repair_removes_an_extra_link_of_the_source_and_never_overrules_a_majority(self) -> None:
        os.link(self.a / "directory/equal", self.a / "old")
        self.write("lost")
        (self.a / "lost").unlink()
        (self.b / "beside").touch()
        self.compare()
        differences = repairable(self.comparison.differences, 0)
        self.assertEqual([it.path for it in differences], [(b"old",)])
        remove_names(self.comparison, differences, 0)
        self.assertEqual(self.compare(), {"/lost": "missing", "/beside": "missing"})
        self.assertEqual(len(repairable(self.comparison.differences, 2)), 2)

    def test_an_extra_link_stays_if_it_has_become_the_last_name(self) -> None:
        os.link(self.a / "directory/equal", self.a / "old")
        self.compare()
        for replica in self.all:
            (replica / "directory/equal").unlink()
        remove_names(self.comparison, self.comparison.differences, 0)
        self.assertTrue((self.a / "old").exists())

    def test_a_directory_is_not_repaired_while_a_busy_name_in_it_differs(self) -> None:
        (self.b / "directory/more").touch()
        os.setxattr(self.b / "directory/equal", "user.id", b"99")
        times = iter(range(9))
        found = self.compare(meanwhile=lambda: os.utime(self.b / "directory/equal", (0, next(times))))
        self.assertEqual(found, {"/directory/more": "missing"})
        self.assertEqual(repairable(self.comparison.differences, 0, self.comparison.unsettled), [])

    def test_memory_does_not_grow_with_the_number_of_differences(self) -> None:
        for number in range(1000):
            (self.b / f"{number:0200}").touch()
        tracemalloc.start()
        self.addCleanup(tracemalloc.stop)
        with patch("verifier.comparison.MOST_DIFFERENCES", 10):
            self.assertEqual((len(self.compare()), self.comparison.different), (10, 1000))
        self.assertLess(tracemalloc.get_traced_memory()[1], 200_000)

    def test_reading_is_throttled(self) -> None:
        self.write("large", bytes(3 * BLOCK))
        began = time.monotonic()
        Comparison(self.trees, True, Pace(10 * BLOCK, lambda: None)).run(lambda: None)
        self.assertGreater(time.monotonic() - began, 0.3)

    def test_a_comparison_is_due_once_in_each_period(self) -> None:
        self.assertEqual([is_due(100, 30, 140, now) for now in (229, 230, 900)], [False, True, True])


if __name__ == "__main__":
    unittest.main()
