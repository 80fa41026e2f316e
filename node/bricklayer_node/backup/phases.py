"""The phase of a restore. It is on the volume, so that any node can continue it. Each phase can be repeated:

staging → staged → clearing → filling → swapped      and back:      unfilling → unclearing → returned
"""

from pathlib import Path

from ..files import replace_file, sync
from .settings import Backup
from .system import BackupError, as_line, exists, record, remove


def read_phase(backup: Backup) -> list[str]:
    """The phase, the time that is restored, and the job that has staged it."""
    file = backup.staging / "phase"
    return file.read_text().rstrip("\n").split("\t") if exists(file) else ["none"]


def phase(backup: Backup) -> str:
    return read_phase(backup)[0]


def is_whole(backup: Backup) -> bool:
    """Whether the data in use is complete: either the old or the restored one."""
    return phase(backup) in ("none", "staging", "staged", "swapped", "returned")


def need_whole(backup: Backup) -> None:
    if not is_whole(backup):
        raise BackupError("a restore has exchanged only a part of the data; continue or cancel it first")


def enter(backup: Backup, name: str, *details: str) -> None:
    sync(backup.staging, backup.root)
    replace_file(backup.staging / "phase", as_line([name, *(details or read_phase(backup)[1:])]), 0o600)
    copy_phase(backup)


def copy_phase(backup: Backup) -> None:
    """`status` reads this copy, because the volume could hang."""
    if backup.is_mounted() and (fields := read_phase(backup)) != ["none"]:
        record(backup.state / "restore", *fields)
    else:
        (backup.state / "restore").unlink(missing_ok=True)


def remove_staging(backup: Backup) -> None:
    """Renames first, because a part of the directory would look like an unfinished restore."""
    old = Path(f"{backup.staging}.old")
    remove(old)
    if exists(backup.staging):
        backup.staging.rename(old)
    sync(backup.root)
    copy_phase(backup)
    remove(old)
