"""Tests how damage in an image is found, and when a stale replica may repair a block."""

import json
import os
import tempfile
import unittest
from pathlib import Path
from unittest.mock import MagicMock, patch
from uuid import uuid4

from bricklayer_node.gluster.key_blocks import BLOCK_BYTES, crc32c, has_checksum, is_header
from bricklayer_node.resync.marks import DIRTY, Counters
from bricklayer_node.resync.repair import FileRepair, Sides, UndecidedError

HEADER = {"format": 1, "serial": 3, "state": "live", "size": 9, "has_copy": False, "equal_at": "", "claim": "job a 1"}


def sector(values: object) -> bytes:
    return json.dumps(values).encode().ljust(511) + b"\n"


class KeyBlocks(unittest.TestCase):
    def test_a_header_of_any_release_is_valid(self) -> None:
        for values in (HEADER, {**HEADER, "needs_check": True, "claim": ""}, {"format": 2}):
            self.assertTrue(is_header(sector(values)), values)

    def test_zeros_garbage_and_changed_words_are_no_header(self) -> None:
        good = sector(HEADER)
        words = [(b"live", b"lixe"), (b"serial", b"sxrial"), (b"job a", b"job_a"), (b"  \n", b"x \n"), (b"9", b"[]")]
        for data in (b"", bytes(512), b"\xfe" * 512, sector(5), sector([]), *(good.replace(*it) for it in words)):
            self.assertFalse(is_header(data), data[:150])

    def test_a_checksum_notices_one_bit(self) -> None:
        self.assertEqual(crc32c(b"123456789"), 0xE3069283)
        block = bytearray(b"XFSB".ljust(BLOCK_BYTES, b"\0"))
        block[224:228] = crc32c(bytes(block)).to_bytes(4, "little")
        self.assertTrue(has_checksum(b"XFSB", 224, bytes(block)))
        block[-1] ^= 1
        self.assertFalse(has_checksum(b"XFSB", 224, bytes(block)) or has_checksum(b"XFSB", 224, b""))


class StaleReplica(unittest.TestCase):
    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.addCleanup(os.chdir, Path.cwd())
        os.chdir(folder.name)

    def spare(self, sides: Sides, marked: str = "", size: int = BLOCK_BYTES) -> bytes:
        """Fills the only block of a file. The stale replica has this size, and the current one has this mark."""
        replica, disk = MagicMock(), MagicMock()
        replica.config.peer.name = "peer"
        replica.own.virtual_attribute.return_value = b"/file"
        replica.peer.find.return_value.size, disk.size.return_value = size, BLOCK_BYTES
        replica.peer.read.return_value = b"old"
        repair = FileRepair(replica, uuid4(), disk, sides)
        marks = patch("bricklayer_node.resync.marks.counters", lambda _, key: Counters(data=int(key == marked)))
        with marks, patch.object(repair, "is_disk_working"), patch("sys.stderr"):
            return repair.use_spare(0, repair.fetch(0, 3))

    def test_an_unchanged_file_is_repaired_without_a_loss_after_the_comparison(self) -> None:
        with self.assertRaisesRegex(OSError, "not been compared"):
            self.spare(Sides("unclean", "current"))
        self.assertEqual(self.spare(Sides("unclean", "current", is_compared=True)), b"old")
        self.assertFalse(Path("loss").exists())

    def test_a_file_that_may_have_changed_waits_for_the_user(self) -> None:
        for marked, size in ((DIRTY, BLOCK_BYTES), ("trusted.afr.peer", BLOCK_BYTES), ("", 0)):
            with self.assertRaises(UndecidedError):
                self.spare(Sides("stale", "current", is_compared=True), marked, size)
        self.assertEqual(self.spare(Sides("stale", "current", accepts_older=True), DIRTY), b"old")
        self.assertIn("/file", Path("loss").read_text())
