"""Repairs what this node's disk has failed to read or write. `disk.sh` describes the list of these defects.

Most disks replace a bad sector when it is written. So a block is written again, with the data from the kernel's cache,
from the disk, or else from the other replica. A stale replica is used only if the block cannot have changed since it
was current, or if the user has accepted older data.
"""

from __future__ import annotations

import errno
import os
import signal
import stat
import sys
from collections.abc import Iterator
from contextlib import closing, nullcontext, suppress
from pathlib import Path
from typing import NamedTuple
from uuid import UUID, uuid4

from ..gluster import key_blocks
from . import gaps, marks, refill, results, scans
from .contents import BLOCK, next_data
from .replica import Replica
from .sectors import DEAD, KEPT, SECTOR, DiskFile

DEFECTS = Path("defects")


class UndecidedError(OSError):
    """Only the user can choose between an I/O error and older data."""


class Sides(NamedTuple):
    # `current`, `stale`, `unclean` (stale, and not compared yet), `off` or `away` (unknown)
    peer: str
    # `current` or `stale`
    own: str
    # Whether this resync has marked each file in which the stale replica differs.
    is_compared: bool = False
    # Whether the user has accepted older data for this defect.
    accepts_older: bool = False


class FileRepair:
    def __init__(self, replica: Replica, file: UUID, disk: DiskFile, sides: Sides) -> None:
        self.replica, self.file, self.disk = replica, file, disk
        self.sides, self.peer, self.is_stale = sides, sides.peer, sides.own == "stale"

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

    def restore(self, block: key_blocks.KeyBlock) -> None:
        """The block has wrong contents. The damage can also have shortened its file."""
        is_complete = self.disk.size() >= block.offset + SECTOR
        with self.replica.data_locked(self.file), self.disk.unchanged() if is_complete else nullcontext():
            if not block.is_damaged():
                return
            copies = (self.disk.read(block.offset, SECTOR) or b"", header_of_service())
            if not (data := next(filter(block.is_valid, copies), None)):
                if not block.is_valid(data := self.fetch(block.offset, SECTOR)):
                    raise OSError(errno.EIO, f"the {block.name} of the image is damaged on the other replica too")
                self.use_spare(block.offset, data)
            if not self.write(block.offset, data):
                raise OSError(errno.EIO, "a sector takes no write")

    def is_spare_older(self) -> bool:
        """Raises unless the other replica's data may be used. A mark is about a whole file, and not about a block."""
        if self.peer == "current":
            return False
        path, copy = self.replica.handle(self.file), self.replica.peer.find(self.file)
        is_marked = any(marks.counters(path, key).data for key in (marks.DIRTY, marks.blame_key(self.replica)))
        if is_marked or not copy or copy.size != self.disk.size():
            if not self.sides.accepts_older:
                raise UndecidedError(errno.EIO, f"the other replica may have only an older version of {self.name()}")
            return True
        if not self.sides.is_compared:
            raise OSError(errno.EIO, "the replicas have not been compared yet")
        return False

    def fetch(self, offset: int, length: int) -> bytes:
        if self.peer in refill.UNREACHABLE:
            raise OSError(errno.EIO, "only the other replica can have the data of that sector")
        if self.is_spare_older() and not self.is_disk_working():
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
        if self.is_spare_older():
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


def header_of_service() -> bytes:
    """Only the node that has mounted the image changes its header, and that node keeps a copy."""
    run = Path.cwd().with_name(Path.cwd().name.replace("lockstep-", "image-", 1))
    with suppress(OSError):
        claim, header = (run / "claim").read_bytes(), (run / "header").read_bytes()
        if claim and claim in header and len(header) == SECTOR:
            return header
    return b""


def repair_file(replicas: list[Replica], file: UUID, sides: Sides, *, rewrites_all: bool) -> None:
    for replica in replicas:
        if (inode := replica.locate(file)) and stat.S_ISREG(inode.status.st_mode):
            with closing(DiskFile(inode.path)) as disk:
                FileRepair(replica, file, disk, sides).run(rewrites_all=rewrites_all)


def restore_key_blocks(replica: Replica, sides: Sides) -> None:
    for block in key_blocks.of_brick(replica.root):
        if block.is_damaged():
            with closing(DiskFile(block.path)) as disk:
                FileRepair(replica, UUID(bytes=os.getxattr(block.path, "trusted.gfid")), disk, sides).restore(block)
            # The daemon then lets Pacemaker try again a start that has failed for this reason.
            Path("disturbed").touch()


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
        elif kind == "damaged":
            restore_key_blocks(replica, sides)
        else:
            {"other": forget_cache, "dead": release_dead_blocks}[kind](replica)


def repair(replicas: list[Replica], peer: str, own: str, step: str) -> None:
    """The healer writes to a stale replica without locks, so its unreadable blocks wait until it is current."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    failures, names = [], {it.name.removesuffix("~") for it in DEFECTS.iterdir() if it.stat().st_size}
    accepted, undecided = results.read("accepted").partition(" ")[0].split(","), {}
    # Otherwise, the kernel would report the same error to the next sync, and so end the resync that follows.
    for replica in replicas if any(name.startswith(("write", "other")) for name in names) else ():
        with suppress(OSError):
            replica.sync()
    # The rest of the cache is dropped only after it has been written again.
    for name in sorted(names, key=lambda it: "." not in it):
        if own == "stale" and name.startswith(("read", "gaps", "damaged")):
            continue
        taken = DEFECTS / f"{name}~"
        with suppress(FileNotFoundError):
            if (DEFECTS / name).stat().st_size:
                (DEFECTS / name).replace(taken)
        try:
            repair_defect(replicas, name, Sides(peer, own, step != "start", name in accepted))
            taken.unlink()
        except UndecidedError as error:
            undecided[name] = error.strerror
        except OSError as error:
            failures.append(error.strerror or str(error))
    if any(accepted):
        Path("accepted").unlink(missing_ok=True)
    results.write("unrepaired", failures[0] if failures else "")
    results.write("undecided", f"{','.join(undecided)} {undecided[min(undecided)]}" if undecided else "")
