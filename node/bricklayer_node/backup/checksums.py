"""Shows whether anything has changed that `configure` reads or writes."""

from __future__ import annotations

import hashlib
from pathlib import Path

from .. import units
from ..files import read_text
from .repository import Repository
from .settings import PROGRAM, Backup


def checksum_line(file: Path) -> str:
    return f"{hashlib.sha256(file.read_bytes()).hexdigest()}  {file}\n"


def checksums(backup: Backup) -> str:
    unit_files = [units.UNITS / it for it in (backup.service, backup.timer, Repository(backup).mount_unit)]
    files = sorted(filter(Path.is_file, [PROGRAM, *backup.folder.rglob("*"), *unit_files]), key=bytes)
    return "".join(map(checksum_line, files))


def is_configured(backup: Backup) -> bool:
    repository = Repository(backup)
    links = [f"timers.target.wants/{backup.timer}"]
    links += [f"multi-user.target.wants/{repository.mount_unit}"] if repository.type == "ssh" else []
    try:
        is_unchanged = checksums(backup) == read_text(backup.state / "checksums")
    except FileNotFoundError:
        return False
    return is_unchanged and all((units.UNITS / it).is_symlink() for it in links) and units.is_active(backup.timer)
