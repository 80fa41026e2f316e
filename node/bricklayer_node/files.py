"""Reads, replaces and locks files."""

from __future__ import annotations

import fcntl
import json
import os
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any


@contextmanager
def opened(path: Path | str, flags: int = os.O_RDONLY) -> Iterator[int]:
    descriptor = os.open(path, flags, 0o600)
    try:
        yield descriptor
    finally:
        os.close(descriptor)


@contextmanager
def locked(path: Path, *, waits: bool = True) -> Iterator[None]:
    """Raises `BlockingIOError` if it does not wait. No child inherits the lock."""
    path.parent.mkdir(parents=True, exist_ok=True)
    with opened(path, os.O_RDWR | os.O_CREAT) as lock:
        fcntl.flock(lock, fcntl.LOCK_EX if waits else fcntl.LOCK_EX | fcntl.LOCK_NB)
        yield


def sync(*paths: Path | str) -> None:
    for path in paths:
        with opened(path, os.O_RDONLY | os.O_NONBLOCK) as descriptor:
            os.fsync(descriptor)


def make_folder(folder: Path) -> Path:
    """Creates it so that it outlasts a power cut."""
    if not folder.is_dir():
        make_folder(folder.parent)
        folder.mkdir(exist_ok=True)
        sync(folder.parent)
    return folder


def replace_file(file: Path, text: str, mode: int = 0o644, group: int = -1) -> None:
    """A reader, and a power cut, leave the old or the new text. A secret never has another mode."""
    draft = file.with_name(f".{file.name}.{os.urandom(5).hex()}")
    try:
        with open(os.open(draft, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600), "wb") as stream:
            if group >= 0:
                os.fchown(stream.fileno(), -1, group)
            os.fchmod(stream.fileno(), mode)
            stream.write(text.encode(errors="surrogateescape"))
            stream.flush()
            os.fsync(stream)
        draft.replace(file)
    except BaseException:
        draft.unlink(missing_ok=True)
        raise
    sync(file.parent)


def read_text(file: Path) -> str:
    """Empty if the file cannot be read. A power cut can also have emptied a file of an earlier release."""
    with suppress(OSError):
        return file.read_bytes().decode(errors="surrogateescape")
    return ""


def read_json(file: Path) -> Any:
    with suppress(ValueError):
        return json.loads(read_text(file))
    return {}


def read_pairs(file: Path) -> dict[str, str]:
    """Reads lines of the form `KEY=VALUE`."""
    lines = file.read_bytes().decode(errors="surrogateescape").split("\n")
    return dict(line.split("=", 1) for line in lines if "=" in line)


def age_of(file: Path) -> float:
    with suppress(OSError):
        return abs(time.time() - file.lstat().st_mtime)
    return float("inf")
