"""Copies the files of a service between its volume and its image. No copy changes the side that the service uses.

Most is copied while the service runs, and the rest while it is stopped. rsync alone would skip a file that has changed
but kept its size and its time. So a listing records each file's ctime before a pass, and the next pass first deletes
the copies of the files for which that differs. Any pass can be interrupted.
"""

from __future__ import annotations

import os
import re
import shutil
import stat
import subprocess
import time
from array import array
from collections.abc import Iterator
from contextlib import suppress
from hashlib import blake2b
from pathlib import Path

from ..gluster.layout import DISK, FOLDER, SHARDS
from .claim import lock_disk
from .create import INTERNAL, user_files
from .header import changed_header, read_header
from .jobs import report
from .session import image_files, plain_volume, sharded_volume
from .system import ImageError, Places, RefusedError, sync_file_system

# The passes while the service runs end with one that is this short.
SHORT_PASS_SECONDS, MOST_PASSES = 5, 3
# Some files have changed or vanished while rsync read them.
RSYNC_INCOMPLETE = (23, 24)
# These attributes belong to the file system, and not to the file.
OWN_ATTRIBUTES = (
    "system.*",
    "security.selinux",
    "trusted.afr.*",
    "trusted.gfid*",
    "trusted.glusterfs.*",
    "trusted.SGI_*",
)


def regular_files(root: Path) -> Iterator[tuple[bytes, os.stat_result]]:
    """Yields relative paths."""
    top, internal, pending = os.fsencode(root), [os.fsencode(name) for name in INTERNAL], [b""]
    while pending:
        folder = pending.pop()
        with suppress(FileNotFoundError, NotADirectoryError), os.scandir(os.path.join(top, folder)) as entries:
            for entry in (it for it in entries if folder or it.name not in internal):
                with suppress(FileNotFoundError):
                    status = entry.stat(follow_symlinks=False)
                    if stat.S_ISDIR(status.st_mode):
                        pending.append(os.path.join(folder, entry.name))
                    elif stat.S_ISREG(status.st_mode):
                        yield os.path.join(folder, entry.name), status


def remove_copy(root: Path, path: bytes) -> None:
    """An earlier pass can have copied a symbolic link where the path now has a directory."""
    copy = os.path.join(os.fsencode(root), path)
    with suppress(FileNotFoundError, NotADirectoryError, IsADirectoryError):
        os.lstat(copy)
        if os.path.realpath(os.path.dirname(copy)) == os.path.dirname(copy):
            os.unlink(copy)


class Copy:
    def __init__(self, volume: str, source: Path, target: Path, listing: Path, *, syncs_each_file: bool) -> None:
        self.volume, self.source, self.target, self.listing = volume, source, target, listing
        self.syncs_each_file = syncs_each_file

    def drop_outdated(self) -> int:
        """Returns how many bytes have changed since the last pass."""
        before, now, changed = array("Q"), array("Q"), 0
        with suppress(FileNotFoundError, ValueError):
            before.frombytes(self.listing.read_bytes())
        known = set(before)
        for path, status in regular_files(self.source):
            version = b"%s %d %d" % (path, status.st_ino, status.st_ctime_ns)
            now.append(int.from_bytes(blake2b(version, digest_size=8).digest(), "big"))
            if now[-1] not in known:
                changed += status.st_size
                remove_copy(self.target, path)
        sync_file_system(self.target)
        with self.listing.open("wb") as listing:
            now.tofile(listing)
            listing.flush()
            os.fsync(listing)
        # A write to a mapped page changes the ctime only if the page is clean.
        sync_file_system(self.source)
        # A write in the same tick of the clock keeps the ctime. It has ended before rsync reads the file.
        time.sleep(0.1)
        return changed

    def run_pass(self, *, is_last: bool) -> None:
        report(self.volume, "listing the files")
        total = self.drop_outdated()
        command = ["rsync", "-aS", "--numeric-ids", "--delete", "--modify-window=-1", "--info=progress2", "--no-h"]
        command += [f"--exclude=/{name}" for name in INTERNAL] + [f"--filter=-x {name}" for name in OWN_ATTRIBUTES]
        # With hard links and attributes, rsync can hang or give up if files vanish while it runs.
        command += ["-HAX"] * is_last + ["--fsync"] * self.syncs_each_file + [f"{self.source}/", f"{self.target}/"]
        error = ""
        with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, errors="replace") as rsync:
            for line in rsync.stdout or ():
                if copied := re.match(r" *(\d+) +\d+%", line):
                    report(self.volume, "copying", min(int(copied[1]), total), total)
                else:
                    error = error or line.strip()
        if rsync.returncode != 0 and (is_last or rsync.returncode not in RSYNC_INCOMPLETE):
            raise ImageError(error)


def move(volume: str, direction: str, equal_at: str) -> None:
    """`equal_at` is `-` while the service runs. Otherwise, it is the version of the CIB that keeps it stopped."""
    is_in, is_last = direction == "in", equal_at != "-"
    with plain_volume(Places.of_job(volume)) as plain, image_files(volume) as (places, files):
        if is_last and places != Places.of_job(volume):
            raise ImageError("the service still has the image mounted")
        with changed_header(places) as header:
            if is_in and header.state != "spare":
                raise RefusedError(f"the image on volume {volume} has the newer files")
            if not is_in and header.state != "live" and not header.equal_at:
                raise RefusedError(f"the image on volume {volume} does not have the files of the service")
            if not is_in and not header.has_copy and (files_there := user_files(plain)):
                raise RefusedError(f"volume {volume} has {files_there[0].name} beside its image")
            header.state, header.has_copy, header.equal_at = "spare" if is_in else "live", True, ""
        (plain / FOLDER / ("listing-out" if is_in else "listing-in")).unlink(missing_ok=True)
        source, target = (plain, files) if is_in else (files, plain)
        copy = Copy(volume, source, target, plain / FOLDER / f"listing-{direction}", syncs_each_file=not is_in)
        for _ in range(1 if is_last else MOST_PASSES):
            began = time.monotonic()
            copy.run_pass(is_last=is_last)
            if time.monotonic() - began < SHORT_PASS_SECONDS:
                break
        if is_last:
            sync_file_system(files)
            with changed_header(places) as header:
                header.state, header.equal_at = "spare", equal_at


def remove_plain_copy(volume: str) -> None:
    """Runs on the node of the service, which shows that the image has its files."""
    with plain_volume(Places.of_job(volume)) as plain, image_files(volume) as (places, _):
        header = read_header(places)
        if places != Places.of_service(volume) or header.state != "live" or not header.has_copy:
            raise RefusedError("the service does not use its image on this node")
        report(volume, "removing the files")
        for path in (*(plain / FOLDER).glob("listing-*"), *user_files(plain)):
            shutil.rmtree(path) if stat.S_ISDIR(path.lstat().st_mode) else path.unlink()
        with changed_header(places) as header:
            header.has_copy = False


def remove_image(volume: str) -> None:
    """The header goes last, and says `new` meanwhile. So an interrupted removal leaves nothing that looks usable."""
    places = Places.of_job(volume)
    with plain_volume(places) as plain:
        if (plain / DISK).exists() and (plain / DISK).stat().st_size:
            with sharded_volume(places):
                lock = lock_disk(places, 5)
                with changed_header(places) as header:
                    if header.state == "live":
                        raise RefusedError(f"the image on volume {volume} has the files of the service")
                    header.state, header.equal_at = "new", ""
                os.close(lock)
        shards = list((plain / SHARDS).glob("*"))
        for done, shard in enumerate(shards):
            report(volume, "removing the image", done, len(shards))
            shard.unlink()
        for folder in (SHARDS, FOLDER):
            with suppress(FileNotFoundError):
                shutil.rmtree(plain / folder)
