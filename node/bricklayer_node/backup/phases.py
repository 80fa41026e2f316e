"""The phase of a restore. It is on the volume, so that any node can continue it. Each phase can be repeated:

staging → staged → clearing → filling → swapped      and back:      unfilling → unclearing → returned

A restore that overwrites has `erasing` in place of `clearing`, and `unerasing` in place of `unfilling`.
"""

import os
from contextlib import AbstractContextManager, nullcontext
from pathlib import Path

from ..files import replace_file, sync
from .image import Image, no_flood
from .settings import STAGING, Backup
from .system import BackupError, as_line, exists, record, remove

# In these, the data in use is complete: either the old or the restored one.
WHOLE = ("none", "staging", "staged", "swapped", "returned")
OVERWRITE = "overwrite"


def read_phase(backup: Backup) -> list[str]:
    """The phase, the time that is restored, the job that has staged it, and `overwrite` if it does so."""
    file = backup.staging / "phase"
    return file.read_text().rstrip("\n").split("\t") if exists(file) else ["none"]


def phase(backup: Backup) -> str:
    return read_phase(backup)[0]


def is_whole(backup: Backup) -> bool:
    return phase(backup) in WHOLE


def overwrites(backup: Backup) -> bool:
    return OVERWRITE in read_phase(backup)[3:]


def is_torn(snapshot: Path) -> bool:
    """Whether it was taken after an interruption had left a part of the data exchanged."""
    files = (snapshot / name / "phase" for name in (STAGING, f"{STAGING}-files"))
    return any(it.read_text().partition("\t")[0] not in WHOLE for it in files if it.is_file())


def without_torn_snapshots(backup: Backup) -> AbstractContextManager[None]:
    """A rollback to one would start the service on a part of its data. So none may outlast the exchange."""
    return image.paused(is_torn) if (image := Image.of(backup)) else nullcontext()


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
    remove_unused(backup)
    if exists(backup.staging):
        backup.staging.rename(f"{backup.staging}.old")
    sync(backup.root)
    copy_phase(backup)
    remove_unused(backup)


def remove_unused(backup: Backup) -> None:
    """Removes the folder of a restore that has ended. A power cut or a rollback can also leave one."""
    if os.path.lexists(old := Path(f"{backup.staging}.old")):
        has_data = any(files for name in ("new", "old") for _, _, files in os.walk(old / name))
        with no_flood(backup) if has_data else nullcontext():
            remove(old)
