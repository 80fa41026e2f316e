"""Connects a node to a repository, creates that, and removes a backup from the node."""

import grp
import os
from contextlib import suppress
from pathlib import Path

from .. import units
from ..files import make_folder, replace_file, sync
from .catalog import Catalog, refresh_catalog
from .jobs import stop_helpers, stop_jobs
from .phases import need_whole
from .repository import TEMPLATES
from .settings import TEST_LOCK, VOLATILE, all_backups
from .source import Source
from .system import BackupError, as_line, exists, now, record, remove
from .tasks import remove_copy


def read_repository(source: Source) -> Catalog:
    repository = source.repository
    repository.need_access()
    listing = source.list_repository()
    # An unmounted directory looks like a new repository.
    if not listing and repository.is_known():
        raise BackupError("the repository is gone: mount it again, or give the backup another name to start a new one")
    rows = [("now", now()), *(listing.rows() if listing else [("repository", "empty")])]
    rows += [("local",)] if repository.is_local() else []
    return Catalog("".join(map(as_line, rows)))


def replace_config(source: Source) -> Catalog:
    """A wrong password or key must not replace one that works."""
    repository, trial = source.repository, type(source)(source.backup)
    draft = trial.repository.config = Path(f"{repository.config}.new")
    try:
        replace_file(draft, repository.config_text(), 0o640, grp.getgrnam(repository.owner).gr_gid)
        catalog = read_repository(trial)
        draft.replace(repository.config)
    finally:
        draft.unlink(missing_ok=True)
    sync(source.backup.live)
    return catalog


def configure(source: Source) -> None:
    backup, repository = source.backup, source.repository
    for folder in (backup.live, backup.state, backup.run):
        make_folder(folder)
    backup.make_scratch()
    (backup.state / "checksums").unlink(missing_ok=True)
    if repository.type == "ssh":
        repository.connect()
    catalog = replace_config(source)
    if repository.type != "ssh":
        repository.disconnect()
    source.connect(catalog)
    # A repository that is new to this node can have been written with a longer `keep`. Nothing expires meanwhile.
    if not repository.is_known():
        record(backup.state / "surplus", now())
    catalog.save(backup)
    if catalog.last and catalog.last.is_live():
        (backup.state / "verified").unlink(missing_ok=True)
    units.install(backup.service, TEMPLATES / "tick.service", name=backup.name)
    units.install(backup.timer, TEMPLATES / "tick.timer", name=backup.name)
    units.systemctl("enable", "--now", backup.timer)
    replace_file(backup.state / "checksums", backup.checksums(), 0o600)


def create_repository(source: Source) -> None:
    make_folder(source.backup.run)
    source.repository.need_access()
    source.repository.make_folder()
    source.repository.create()
    refresh_catalog(source.backup)
    units.systemctl("start", "--no-block", source.backup.service)


def remove_backup(source: Source) -> None:
    """Never touches the repository."""
    backup = source.backup
    if backup.is_mounted():
        need_whole(backup)
    stop_jobs(backup)
    stop_helpers(backup)
    source.release_service(backup)
    source.disconnect()
    if exists(units.UNITS / backup.timer):
        units.systemctl("disable", "--now", backup.timer)
    remove_copy(backup)
    source.repository.disconnect()
    remove(VOLATILE / f"{backup.volume}:lock", units.UNITS / backup.service, units.UNITS / backup.timer)
    units.systemctl("daemon-reload")
    with suppress(FileNotFoundError):
        os.rmdir(source.repository.mount_point)
    # A repository can be below this folder.
    remove(*(backup.scratch / name for name in ("cache", "verify", "work", "binlog")))
    with suppress(OSError):
        backup.scratch.rmdir()
    # The settings go last, because they show that something is left.
    remove(backup.state, backup.run, backup.live, backup.folder / "secrets")
    remove(backup.folder)
    if not all_backups():
        remove(VOLATILE / TEST_LOCK)
