"""Describes a path in many copies of a volume, so that bricklayer can recognise equal versions. It changes nothing."""

from __future__ import annotations

import hashlib
import json
import os
import stat
import time
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from pathlib import Path

from ...files import opened
from ..restic import Restic
from ..settings import Backup
from ..system import now
from .search import kind_of, mounted_snapshots, newest_first, stored_path, top_of
from .tree import is_internal

# After this time, further folders get no size and no fingerprint.
MOST_SECONDS = 30
# The bytes at each end of a file that count. Some programs keep the size and the time of a file that they change.
SAMPLE = 256 << 10


def digest(*parts: object) -> str:
    return hashlib.sha256(ascii(parts).encode()).hexdigest()[:32]


def outline(path: Path, status: os.stat_result) -> tuple[object, ...]:
    """The metadata that a snapshot and a mount of restic report alike."""
    if stat.S_ISREG(status.st_mode):
        return status.st_size, status.st_mtime_ns
    return kind_of(status), os.readlink(path) if stat.S_ISLNK(status.st_mode) else ""


class Scanner:
    def __init__(self, paths: Sequence[str]) -> None:
        self.paths, self.deadline = paths, time.monotonic() + MOST_SECONDS
        self.samples: dict[tuple[object, ...], str] = {}

    def scan(self, name: str, top: Path) -> dict[str, object]:
        """A damaged copy must neither hide the others, nor look as if it lacked the path."""
        try:
            return {"name": name, "found": [self.describe(top, Path(it)) for it in self.paths]}
        except OSError as error:
            return {"name": name, "found": [], "error": error.strerror or str(error)}

    def describe(self, top: Path, typed: Path) -> dict[str, object] | None:
        if (path := stored_path(top, typed)) is None or is_internal(path):
            return None
        status = (top / path).lstat()
        found = {"path": "/".join(path.parts), "kind": kind_of(status), "modified": int(status.st_mtime)}
        if stat.S_ISDIR(status.st_mode):
            with suppress(TimeoutError):
                found.update(self.measure(top, path, status))
        elif stat.S_ISREG(status.st_mode):
            sample = self.sample(top, path, status)
            found.update(size=status.st_size, fingerprint=digest(*outline(top / path, status), sample))
        else:
            found.update(fingerprint=digest(*outline(top / path, status)))
        return found

    def sample(self, top: Path, path: Path, status: os.stat_result) -> str:
        """No program can keep the ctime, so this reads each version only once."""
        key = (path, status.st_size, status.st_mtime_ns, status.st_ctime_ns)
        if key not in self.samples:
            with opened(top / path, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK) as file:
                ends = (os.pread(file, SAMPLE, at) for at in (0, max(status.st_size - SAMPLE, 0)))
                self.samples[key] = hashlib.sha256(b"".join(ends)).hexdigest()
        return self.samples[key]

    def measure(self, top: Path, folder: Path, own: os.stat_result) -> dict[str, object]:
        size, files, modified, total = 0, 0, own.st_mtime, 0
        for path, status, facts in self.walk(top, folder):
            # A sum does not depend on the order of the entries.
            total += int(digest(path.parts[len(folder.parts) :], *facts), 16)
            size += status.st_size if stat.S_ISREG(status.st_mode) else 0
            files += not stat.S_ISDIR(status.st_mode)
            modified = max(modified, status.st_mtime)
        return {"size": size, "files": files, "modified": int(modified), "fingerprint": digest("folder", total)}

    def walk(self, top: Path, start: Path) -> Iterator[tuple[Path, os.stat_result, tuple[object, ...]]]:
        """Skips the entries that a user deletes meanwhile, and sockets, which no backup has."""
        folders = [start]
        while folders:
            folder, names = folders.pop(), []
            with suppress(FileNotFoundError, NotADirectoryError):
                names = os.listdir(top / folder)
            for path in (folder / it for it in names):
                if time.monotonic() > self.deadline:
                    raise TimeoutError
                with suppress(FileNotFoundError, NotADirectoryError):
                    status = (top / path).lstat()
                    if not is_internal(path) and not stat.S_ISSOCK(status.st_mode):
                        yield path, status, outline(top / path, status)
                        folders += [path] if stat.S_ISDIR(status.st_mode) else []


def print_copies(copies: Iterable[dict[str, object]]) -> None:
    print(json.dumps({"now": now(), "copies": list(copies)}))


def print_current(backup: Backup, *paths: str) -> None:
    backup.need_mount()
    print_copies([Scanner(paths).scan("", backup.root.resolve())])


def print_stored(restic: Restic, *paths: str) -> None:
    snapshots = newest_first(restic)
    with mounted_snapshots(restic) as folder:
        scanner = Scanner(paths)
        print_copies(scanner.scan(it["short_id"], top_of(folder, it)) for it in snapshots)
