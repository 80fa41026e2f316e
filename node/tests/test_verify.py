"""Tests the comparison and the saving of versions on plain directories."""

import errno
import json
import os
import tempfile
import time
import tracemalloc
import unittest
from contextlib import nullcontext
from pathlib import Path
from typing import Any, Callable
from unittest.mock import patch

from bricklayer_node.files import read_json
from bricklayer_node.gluster.layout import SHARD_BYTES
from bricklayer_node.image.extents import Extent, MappedFile
from bricklayer_node.verify import cli
from bricklayer_node.verify.bricks import Brick
from bricklayer_node.verify.comparison import Comparison
from bricklayer_node.verify.job import Job, store
from bricklayer_node.verify.pace import BLOCK, Pace
from bricklayer_node.verify.repair import outdated, remove_names, repairable, save_versions
from bricklayer_node.verify.tree import Names, NoVerdict, Tree, from_printable, printable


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

    def damage(self, sectors: dict[Path, list[int]], code: int = errno.EIO) -> list[int]:
        """Makes a read end before a bad sector, and fail at it. Returns the offsets of the reads that fail."""
        pread, failed = os.pread, []

        def read(file: int, length: int, offset: int) -> bytes:
            bad = sectors.get(Path(os.readlink(f"/proc/self/fd/{file}")), [])
            if offset in bad:
                failed.append(offset)
                raise OSError(code, os.strerror(code))
            return pread(file, min([length, *(it - offset for it in bad if it > offset)]), offset)

        patcher = patch("os.pread", read)
        patcher.start()
        self.addCleanup(patcher.stop)
        return failed

    def run_job(self, source: str = "", action: str = "overwrite") -> dict[str, Any]:
        """Compares, or repairs from `source`. Returns the job's state and result, and the replicas that it blames."""
        bricks = [Brick(tree.host, tree.host, tree.root, True, "") for tree in self.trees]
        folder, blamed = self.root / "job", {}
        with patch.multiple(
            "bricklayer_node.verify.job",
            read_sets=lambda _: [bricks],
            mounted=lambda brick, *_: nullcontext(self.trees[bricks.index(brick)]),
            require_settled=lambda *_: None,
            is_settled=lambda *_: True,
            stored_folder=lambda _: folder,
            volatile_folder=lambda _: folder,
            blame=lambda _, found, at: blamed.update({printable(it.path): outdated(it, at) for it in found}),
        ):
            with patch.object(Pace, "pause"), patch("bricklayer_node.verify.job.run"), patch("builtins.print"):
                Job("v", ["full", str(1 << 50), *([action, str(self.root / "saved"), source] if source else [])]).run()
        return {**read_json(folder / "result"), **read_json(folder / "job"), "blamed": blamed}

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

    def test_a_damaged_page_is_found_while_the_rest_of_its_file_changes(self) -> None:
        def change() -> None:
            for replica in self.all:
                with (replica / "shard").open("r+b") as file:
                    file.write(os.urandom(4))

        self.write("shard", b"x" * BLOCK)
        self.assertEqual(self.compare(meanwhile=change), {})
        self.spoil(self.b / "shard", 8192)
        self.assertEqual((self.compare(meanwhile=change), self.comparison.busy), ({"/shard": "contents"}, 0))

    def test_a_brick_that_does_not_answer_gives_no_verdict(self) -> None:
        self.damage({self.b / "directory/equal": [0]}, errno.ENOTCONN)
        with self.assertRaisesRegex(NoVerdict, "/equal"):
            self.compare()

    def test_a_read_error_names_the_node(self) -> None:
        expected = [{"path": "/directory/equal", "kind": "unreadable", "nodes": [["b"], ["a", "c"]]}]
        expected = [{**expected[0], "intact": ["a", "c"], "imageRanges": []}]
        for code in (errno.EIO, errno.ENODATA, errno.EREMOTEIO, errno.EILSEQ, errno.ETIMEDOUT):
            self.damage({self.b / "directory/equal": [0]}, code)
            result = self.run_job()
            self.assertEqual((result["differences"], result["different"], result["unreadable"]), (expected, 1, ["b"]))

    def test_all_bad_sectors_are_read_and_are_reported_after_they_were_rewritten(self) -> None:
        self.write("image", b"x" * (4 * BLOCK))
        bad = [4096, BLOCK // 2, 3 * BLOCK + 512]
        sectors = {self.b / "image": bad}
        failed = self.damage(sectors)
        self.assertEqual(self.compare(meanwhile=sectors.clear), {})
        self.assertEqual((failed, self.comparison.unreadable, self.comparison.busy), (bad, {"b"}, 0))
        self.assertEqual(self.comparison.pace.bytes, 4 * BLOCK + 4)

    def test_a_rewritten_sector_hides_no_difference(self) -> None:
        self.write("image", b"x" * (3 * BLOCK))
        (self.b / "image").write_bytes(b"x" * BLOCK + b"y" * (2 * BLOCK))
        sectors = {self.b / "image": [0, 2 * BLOCK]}
        failed = self.damage(sectors)
        self.assertEqual((self.compare(meanwhile=sectors.clear), failed), ({"/image": "contents"}, [0, 2 * BLOCK]))

    def test_a_busy_file_does_not_hide_a_bad_sector(self) -> None:
        self.damage({self.b / "directory/equal": [0]})
        times = iter(range(9))
        found = self.compare(meanwhile=lambda: os.utime(self.b / "directory/equal", (0, next(times))))
        self.assertEqual(found, {"/directory/equal": "unreadable"})

    def test_a_repair_blames_the_unreadable_replicas_and_saves_the_others(self) -> None:
        self.damage({self.b / "directory/equal": [2], self.c / "directory/equal": [0]})
        job = self.run_job("a")
        self.assertEqual((job["blamed"], job["unreadable"]), ({"/directory/equal": [1, 2]}, ["b", "c"]))
        saved = Path(job["saved"])
        self.assertEqual(list(saved.rglob("equal")), [saved / "set1/a/directory/equal"])
        job = self.run_job("b")
        self.assertEqual((job["blamed"], job["skipped"]), ({}, {"path": "/directory/equal", "readers": ["a"]}))

    def spoil(self, file: Path, offset: int) -> None:
        with file.open("r+b") as stream:
            stream.seek(offset)
            stream.write(b"garbage")

    def test_two_readable_versions_are_repaired_only_from_a_chosen_node(self) -> None:
        del self.trees[2]
        for name in ("contents", "mode", "missing"):
            self.write(name)
        self.spoil(self.a / "contents", 0)
        (self.a / "mode").chmod(0o700)
        (self.a / "missing").unlink()
        os.link(self.b / "directory/equal", self.b / "link")
        self.assertEqual([it["intact"] for it in self.run_job()["differences"]], [[]] * 4)
        self.assertEqual([self.run_job(source, "repair")["blamed"] for source in "ab"], [{}, {}])
        self.assertTrue((self.b / "link").exists())
        self.assertEqual(self.run_job("b")["blamed"]["/contents"], [0])

    def test_a_read_error_is_evidence_only_if_the_rest_of_the_file_is_equal(self) -> None:
        del self.trees[2]
        for name in ("equal", "other"):
            self.write(name, b"x" * (2 * BLOCK))
        self.spoil(self.a / "other", BLOCK)
        self.damage({self.b / "equal": [0], self.b / "other": [0]})
        self.assertEqual(self.run_job("a", "repair")["blamed"], {"/equal": [1]})

    def test_a_majority_must_hold_for_every_block(self) -> None:
        self.write("image", b"x" * (3 * BLOCK))
        self.spoil(self.b / "image", 0)
        self.spoil(self.a / "image", 2 * BLOCK)
        self.assertEqual(self.run_job()["differences"][0]["intact"], ["c"])
        for action in ("repair", "overwrite"):
            self.assertEqual([self.run_job(source, action)["blamed"] for source in "ac"], [{}, {"/image": [0, 1]}])
        self.spoil(self.c / "image", BLOCK)
        self.assertEqual([self.run_job(source, "repair")["blamed"] for source in "abc"], [{}] * 3)

    def test_an_arbiter_is_evidence_for_names_but_not_for_contents(self) -> None:
        self.write("name")
        self.trees[2].has_data = False
        (self.b / "name").unlink()
        self.spoil(self.b / "directory/equal", 0)
        self.assertEqual(self.run_job("a", "repair")["blamed"], {"/name": [1]})

    def test_each_version_of_a_file_inside_an_image_is_saved(self) -> None:
        self.write(".bricklayer-image/disk")
        for number in (1, 2):
            self.write(f".shard/0a.{number}", b"%d" % number * SHARD_BYTES)
        self.spoil(self.b / ".shard/0a.2", 4096)
        ranges = self.run_job()["differences"][0]["imageRanges"]
        self.assertEqual(ranges, [[SHARD_BYTES + 4096, SHARD_BYTES + 8192]])
        status = os.stat_result((0o100600, 0, 0, 0, 0, 0, 12000, 0, 0, 0))
        files = [
            MappedFile("/srv/table", status, [Extent(0, SHARD_BYTES - 4096, 12288)]),
            MappedFile("/srv/other", status, [Extent(0, SHARD_BYTES + 8192, 12288)]),
        ]
        with patch("bricklayer_node.verify.job.mounted_root", return_value="/srv"):
            with patch("bricklayer_node.verify.inner_files.mapped_files", return_value=files):
                job = self.run_job("/.shard/0a.2", "save")
        saved, good = Path(job["saved"], "image"), b"1" * 4096 + b"2" * 7904
        versions = [(saved / host / "srv/table").read_bytes() for host in "ab"]
        self.assertEqual(versions, [good, good[:8192] + b"garbage" + good[8199:]])
        self.assertEqual((job["blamed"], list(saved.rglob("other"))), ({}, []))

    def test_a_read_error_does_not_let_the_source_overrule_a_majority(self) -> None:
        self.write("image", b"x" * (2 * BLOCK))
        (self.a / "image").write_bytes(b"y" * (2 * BLOCK))
        self.damage({self.b / "image": [0]})
        self.assertEqual([self.run_job(source)["blamed"] for source in "ac"], [{}, {"/image": [0, 1]}])

    def test_a_source_with_a_read_error_overwrites_nothing_whatever_the_difference(self) -> None:
        self.write("size")
        self.write("directory/id")
        self.write("fine")
        for name in ("size", "fine", "directory/more"):
            (self.b / name).write_bytes(b"longer")
        os.setxattr(self.b / "directory/id", "user.id", b"99")
        self.damage({self.a / "size": [2], self.a / "directory/id": [2]})
        job = self.run_job("a")
        self.assertEqual((job["blamed"], job["skipped"]["readers"]), ({"/fine": [1]}, ["b", "c"]))

    def test_the_only_version_of_a_file_stays_if_it_cannot_be_saved(self) -> None:
        (self.b / "only").mkdir()
        (self.b / "only/file").write_bytes(b"data")
        self.damage({self.b / "only/file": [2]})
        job = self.run_job("a")
        self.assertEqual((job["blamed"], job["skipped"]), ({}, {"path": "/only/file", "readers": []}))

    def test_only_ranges_that_no_replica_has_written_are_skipped(self) -> None:
        def write_at(replica: Path, offset: int) -> None:
            with (replica / "image").open("r+b") as file:
                file.seek(offset)
                file.write(b"xx")

        self.write("image", b"")
        for replica in self.all:
            os.truncate(replica / "image", 64 * BLOCK + 5)
            with (replica / "image").open("r+b") as file:
                os.posix_fallocate(file.fileno(), 0, 16 * BLOCK)
            write_at(replica, 9 * BLOCK - 1)
        with patch.object(Pace, "spend") as spend:
            self.assertEqual((self.compare(), self.comparison.pace.bytes), ({}, 2 * BLOCK + 4))
        self.assertLess(sum(call.args[0] for call in spend.call_args_list), 3 * BLOCK)
        with patch("os.lseek", side_effect=OSError(errno.EINVAL, "no SEEK_DATA")):
            self.assertEqual((self.compare(), self.comparison.pace.bytes), ({}, 64 * BLOCK + 9))
        write_at(self.c, 64 * BLOCK + 1)
        self.assertEqual(self.compare(), {"/image": "contents"})

    def test_every_version_is_saved_whatever_its_name(self) -> None:
        odd = os.fsdecode(b"-a\n\xff\\ \xc3\xa9")
        self.write(odd)
        (self.b / odd).write_bytes(b"x" + bytes(2 * BLOCK))
        (self.b / "only/below").mkdir(parents=True, mode=0o710)
        (self.b / "only/below/link").symlink_to("nowhere")
        self.assertEqual(self.compare(), {"/-a\\x0a\\xff\\x5c é": "size", "/only": "missing"})
        self.assertEqual(from_printable("/-a\\x0a\\xff\\x5c é"), (os.fsencode(odd),))
        saved = self.root / "saved"
        save_versions(self.comparison, saved, 0)
        for replica in self.all:
            self.assertEqual((saved / replica.name / odd).read_bytes(), (replica / odd).read_bytes())
        self.assertEqual(os.readlink(saved / "b/only/below/link"), "nowhere")
        self.assertEqual((saved / "b/only/below").stat().st_mode, (self.b / "only/below").stat().st_mode)
        with patch("shutil.disk_usage") as usage, self.assertRaisesRegex(NoVerdict, "nearly full"):
            usage.return_value.total, usage.return_value.free = 100, 9
            save_versions(self.comparison, self.root / "full", 0)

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
        with patch("bricklayer_node.verify.comparison.MOST_DIFFERENCES", 10):
            self.assertEqual((len(self.compare()), self.comparison.different), (10, 1000))
        self.assertLess(tracemalloc.get_traced_memory()[1], 200_000)

    def test_reading_is_throttled(self) -> None:
        self.write("large", b"x" * (3 * BLOCK))
        began = time.monotonic()
        Comparison(self.trees, True, Pace(10 * BLOCK, lambda: None)).run(lambda: None)
        self.assertGreater(time.monotonic() - began, 0.3)


class Timer(unittest.TestCase):
    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.root = Path(folder.name)
        for volume in "ab":
            store(self.root / "stored" / volume / "schedule", "604800 259200 1000")

    def started(self, running: str = "") -> list[str]:
        started: list[str] = []
        with patch.multiple(
            cli,
            stored_folder=lambda volume: self.root / "stored" / volume,
            volatile_folder=lambda volume: self.root / f"verify-{volume}",
            systemctl=lambda *_: running,
            start=lambda volume, _: started.append(volume),
        ):
            cli.tick()
        return started

    def fail_job(self, volume: str, seconds: int, ago: int) -> None:
        file = self.root / f"verify-{volume}/job"
        store(file, json.dumps({"phase": "comparing", "seconds": seconds}))
        os.utime(file, (0, time.time() - ago))

    def test_a_node_compares_one_volume_at_a_time(self) -> None:
        self.assertEqual(self.started("bricklayer-compare-c.service loaded active running\n"), [])
        for volume in "ab":
            self.assertEqual(self.started(), [volume])
            store(self.root / "stored" / volume / "last-full", json.dumps({"began": int(time.time())}))
        self.assertEqual(self.started(), [])

    def test_a_comparison_that_keeps_failing_pauses_and_lets_others_run(self) -> None:
        self.fail_job("a", seconds=1, ago=300)
        self.assertEqual(self.started(), ["b"])
        (self.root / "stored/b/schedule").write_text("0 0 1000")
        self.fail_job("a", seconds=3600, ago=3 * 3600)
        self.assertEqual(self.started(), [])
        self.fail_job("a", seconds=3600, ago=5 * 3600)
        self.assertEqual(self.started(), ["a"])
