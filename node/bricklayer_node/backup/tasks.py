"""The work of a job. It has a process of its own, so that the job records any end."""

import json
from contextlib import suppress

from .. import units
from ..files import locked, read_text
from . import restore
from .catalog import Catalog, find_target, refresh_catalog
from .phases import need_whole, overwrites, phase
from .settings import VOLATILE, Backup, checksum_line
from .source import Source
from .system import EXPECTED, BackupError, exists, now, record, remove
from .trial import verify


def expire(source: Source, *, makes_room: bool, time: int = 0) -> None:
    """Before a backup, this frees a full repository."""
    # `keep` may be longer by now.
    backup = Backup(source.backup.name)
    # A new `keep` may be meant for another repository, which `configure` has not accepted yet.
    if checksum_line(backup.settings_file) not in read_text(backup.state / "checksums"):
        return
    # Another node may be restoring one of the backups. A restore that overwrites needs the repository to its end.
    if exists(backup.state / "surplus") or phase(backup) == "staging" or overwrites(backup):
        return
    catalog = Catalog.of(backup)
    fates = catalog.by_fate(backup, time)
    if makes_room and not fates["expired"] and not exists(backup.state / "expiring"):
        return
    backup.step("removing expired backups")
    record(backup.state / "expiring", now())
    type(source)(backup).expire(catalog, fates, makes_room=makes_room)
    (backup.state / "expiring").unlink()
    if fates["expired"]:
        refresh_catalog(backup)


def back_up(source: Source, kind: str = "", time: str = "0") -> str:
    backup = source.backup
    backup.need_mount()
    need_whole(backup)
    refresh_catalog(backup)
    # If that fails, the new backup is still needed.
    with suppress(*EXPECTED):
        expire(source, makes_room=True, time=int(time))
    # Two backups of the same data would disturb each other's dump or hold. pgBackRest 2.45 refuses the second one.
    backup.step("waiting for another backup")
    with locked(VOLATILE / f"{backup.volume}:lock"):
        backup.need_mount()
        source.back_up(is_full=kind == "full")
    refresh_catalog(backup)
    expire(source, makes_room=False)
    if not (last := Catalog.of(backup).last):
        raise BackupError("the repository does not list the new backup")
    source.need_sound(last)
    return f"backup {last.label} is complete"


def remove_copy(backup: Backup) -> None:
    units.stop(backup.copy_unit("beside"))
    remove(backup.scratch / "beside")


def run_task(source: Source, task: str, *arguments: str) -> object:
    """Returns the result for the user, if there is one."""
    backup = source.backup
    backup.make_scratch()
    if task == "backup":
        return back_up(source, *arguments)
    if task == "verify":
        return verify(source, is_scheduled=bool(arguments))
    if task in ("beside", "clean"):
        remove_copy(backup)
    if task == "beside":
        time, *path = arguments
        return source.restore_beside(backup.scratch / "beside", find_target(backup, time), "".join(path))
    if task == "put-back":
        # A name can have a tab or a line feed.
        return json.dumps(str(source.put_back(*arguments)))
    if task == "stage":
        restore.stage(source, *arguments)
    if task in ("swap", "swap-back"):
        backup.need_mount()
        restore.exchange(source, goes_back=task == "swap-back")
    if task == "finish":
        restore.finish(source)
    return None
