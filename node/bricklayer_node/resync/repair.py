"""Repairs what this node's disk has failed to read or write. `disk.sh` describes the list of these defects.

Most disks replace a bad sector when it is written. So a block is written again, with the data from the kernel's cache,
from the disk, or else from the other replica.
"""

from __future__ import annotations

import errno
import os
import signal
import stat
import sys
import time
from collections.abc import Iterator
from contextlib import closing, suppress
from pathlib import Path
from typing import NamedTuple
from uuid import UUID, uuid4

from . import gaps, refill, results, scans
from .contents import BLOCK, next_data
from .replica import Replica
from .sectors import DEAD, KEPT, SECTOR, DiskFile

DEFECTS = Path("defects")
# The seconds between the reads of a block before stale data may replace it. An error of a cable passes meanwhile.
RETRY_PAUSES = (1, 3, 6)


class Sides(NamedTuple):
    # `current`, `stale`, `unclean` (stale, and not compared yet), `off` or `away` (unknown)
    peer: str
    # `current` or `stale`
    own: str


class FileRepair:
    def __init__(self, replica: Replica, file: UUID, disk: DiskFile, sides: Sides) -> None:
        self.replica, self.file, self.disk = replica, file, disk
        self.peer, self.is_stale = sides.peer, sides.own == "stale"
        self.has_retried = False

    def pieces(self) -> Iterator[int]:
        """A write can also have failed in space that is only reserved, but not in a hole."""
        status = os.fstat(self.disk.cached)
        is_sparse, offset = status.st_blocks * 512 < status.st_size, 0
        while (offset := next_data(self.disk.cached, offset) if is_sparse else offset) < status.st_size:
            offset -= offset % BLOCK
            yield offset
            offset += BLOCK

    def sectors(self, offset: int) -> dict[int, int]:
        end = min(offset + BLOCK, self.disk.size())
        return {at: min(SECTOR, end - at) for at in range(offset, end, SECTOR)}

    def run(self, *, rewrites_all: bool) -> None:
        failure = None
        for offset in self.pieces():
            try:
                if rewrites_all or self.disk.read_disk(offset, BLOCK) is None:
                    self.mend(offset, rewrites_all=rewrites_all)
            except OSError as error:
                failure = error
        if failure:
            raise failure

    def mend(self, offset: int, *, rewrites_all: bool) -> None:
        """The service waits for the lock, so the other replica is read before. A write meanwhile mends its block."""
        is_readable = self.disk.read_disk(offset, BLOCK) is not None
        sectors = {} if is_readable else self.sectors(offset)
        bad = [at for at, length in sectors.items() if self.disk.read_disk(at, length) is None]
        spares = {at: self.fetch(at, sectors[at]) for at in bad if self.disk.read(at, sectors[at]) is None}
        with self.replica.data_locked(self.file), self.disk.unchanged():
            sectors, data = self.sectors(offset), {}
            for at in sectors if rewrites_all else (it for it in bad if it in sectors):
                if (own := self.disk.read(at, sectors[at])) is None and at not in spares:
                    raise OSError(errno.EIO, "another sector has failed meanwhile")
                data[at] = own if own is not None else self.use_spare(at, spares[at][: sectors[at]])
            if not (rewrites_all and data and self.disk.write(offset, b"".join(data.values()))):
                # A write empties the cache, so each block gets its chance before the first failure counts.
                if not all([self.write(at, sector) for at, sector in data.items()]):
                    raise OSError(errno.EIO, "a sector takes no write")

    def fetch(self, offset: int, length: int) -> bytes:
        if self.peer in refill.UNREACHABLE:
            raise OSError(errno.EIO, "only the other replica can have the data of an unreadable sector")
        if self.peer != "current" and not self.has_retried:
            for seconds in RETRY_PAUSES:
                time.sleep(seconds)
                self.disk.read(offset, length)
            self.has_retried = True
        if self.peer != "current" and not self.is_disk_working():
            raise OSError(errno.EIO, "it reads nothing")
        # The service has deleted it there.
        if not self.replica.peer.find(self.file) and self.is_stale:
            return bytes(length)
        try:
            # The kernel's cache reads larger pieces, which can have a bad sector of that disk.
            return self.replica.peer.read(self.file, offset, SECTOR, os.O_DIRECT)[:length].ljust(length, b"\0")
        except OSError as error:
            raise OSError(errno.EIO, f"the other replica cannot read {self.name()} either") from error

    def is_disk_working(self) -> bool:
        with closing(DiskFile(f"{self.replica.root}/.glusterfs/bricklayer-generation")) as other:
            return other.read_disk(0, SECTOR) is not None

    def use_spare(self, offset: int, data: bytes) -> bytes:
        if self.peer != "current":
            results.record_loss(f"the 4 KiB at byte {offset} of {self.name()}")
            self.disk.set_aside(offset, f"{self.replica.root}/{KEPT}/{self.file}.{offset}.{uuid4().hex[:8]}")
        return data

    def write(self, offset: int, data: bytes) -> bool:
        if self.disk.write(offset, data):
            return True
        if not self.disk.set_aside(offset, f"{self.replica.root}/{DEAD}/{uuid4()}"):
            return False
        (DEFECTS / "dead").touch()
        return self.disk.write(offset, data)

    def name(self) -> str:
        with suppress(OSError, KeyError):
            return ascii(os.fsdecode(self.replica.own.virtual_attribute(self.file, b"glusterfs.gfidtopath")[:200]))
        return f"the file with the id {self.file}"


def repair_file(replicas: list[Replica], file: UUID, sides: Sides, *, rewrites_all: bool) -> None:
    for replica in replicas:
        if (inode := replica.locate(file)) and stat.S_ISREG(inode.status.st_mode):
            with closing(DiskFile(inode.path)) as disk:
                FileRepair(replica, file, disk, sides).run(rewrites_all=rewrites_all)


def forget_cache(replica: Replica) -> None:
    """A lost write stays in the cache, where a comparison would find it. This also reads the status of each file."""
    for inode in scans.indexed_inodes(replica):
        if stat.S_ISREG(inode.status.st_mode):
            with suppress(FileNotFoundError), open(replica.handle(inode.id), "rb", buffering=0) as file:
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def release_dead_blocks(replica: Replica) -> None:
    for path in Path(replica.root, DEAD).glob("*"):
        with closing(DiskFile(str(path))) as disk:
            if not disk.write(0, bytes(SECTOR)):
                raise OSError(errno.EIO, "it has dead sectors, which are no longer used")
        path.unlink()


def repair_defect(replicas: list[Replica], name: str, sides: Sides) -> None:
    kind, _, file = name.partition(".")
    if file:
        repair_file(replicas, UUID(file), sides, rewrites_all=kind == "write")
        # The inspection had to wait for the header.
        for replica in replicas if kind == "other" else ():
            gaps.inspect(replica, "thorough")
    for replica in replicas if not file else ():
        if kind == "gaps":
            refill.fill(replica, sides.peer)
        else:
            {"other": forget_cache, "dead": release_dead_blocks}[kind](replica)


def repair(replicas: list[Replica], peer: str, own: str) -> None:
    """The healer writes to a stale replica without locks, so its unreadable blocks wait until it is current."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    failures, names = [], {it.name.removesuffix("~") for it in DEFECTS.iterdir() if it.stat().st_size}
    # Otherwise, the kernel would report the same error to the next sync, and so end the resync that follows.
    for replica in replicas if any(name.startswith(("write", "other")) for name in names) else ():
        with suppress(OSError):
            replica.sync()
    # The rest of the cache is dropped only after it has been written again.
    for name in sorted(names, key=lambda it: "." not in it):
        if own == "stale" and name.startswith(("read", "gaps")):
            continue
        taken = DEFECTS / f"{name}~"
        with suppress(FileNotFoundError):
            if (DEFECTS / name).stat().st_size:
                (DEFECTS / name).replace(taken)
        try:
            repair_defect(replicas, name, Sides(peer, own))
            taken.unlink()
        except OSError as error:
            failures.append(error.strerror or str(error))
    results.write("unrepaired", failures[0] if failures else "")
