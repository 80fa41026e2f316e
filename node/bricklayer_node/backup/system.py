"""The errors of a backup, and the handling of files that all its parts use."""

import os
import time
from collections.abc import Iterable
from pathlib import Path

from ..commands import run
from ..files import replace_file

MIB = 1 << 20


class BackupError(Exception):
    """Its text is for the user."""


class NoRoomError(BackupError):
    """A restore does not fit."""


class TooLargeError(BackupError):
    """A test does not restore a backup of this size."""

    def __init__(self, reason: str, size: int) -> None:
        super().__init__(reason)
        self.size = size


# The failures of a node or a repository, as opposed to those of this program.
EXPECTED = (BackupError, OSError)
# `Path.exists` would raise an error on a mount that has lost its bricks.
exists = os.path.exists


def now() -> int:
    return int(time.time())


def as_line(row: Iterable[object]) -> str:
    return "\t".join(map(str, row)) + "\n"


def record(file: Path, *fields: object) -> None:
    """Stores one row. A reader treats an empty file as a missing one."""
    replace_file(file, as_line(fields))


def lines_of(text: str) -> list[str]:
    """Unlike `splitlines`, this keeps the name of a file in one line, if it has no line feed."""
    return [line for line in text.split("\n") if line]


def last_line(text: str) -> str:
    return "".join(lines_of(text)[-1:]).replace("\t", " ")


def names_in(folder: Path) -> list[str]:
    """Sorted by their bytes. Empty if the folder does not exist."""
    return sorted(os.listdir(folder), key=os.fsencode) if exists(folder) else []


def remove(*paths: Path) -> None:
    run("rm", "-rf", "--", *paths)


def install_folder(folder: Path, mode: int, owner: str = "") -> None:
    run("install", "-d", f"--mode={mode:04o}", *(["-o", owner, "-g", owner] if owner else []), "--", folder)


def free_bytes(folder: Path) -> int:
    room = os.statvfs(folder)
    return room.f_bavail * room.f_frsize


def need_space(folder: Path, size: int) -> None:
    """Fails unless it fits, with a tenth and 128 MiB to spare."""
    needed, free = (size + size // 10) // MIB + 128, free_bytes(folder) // MIB
    if free < needed:
        raise NoRoomError(f"the restore needs {needed} MiB in {folder.resolve()}, but only {free} MiB are free")
