"""Copies one path from a snapshot, and puts it back as a backup does."""

from __future__ import annotations

import errno
import os
from pathlib import Path

from ..backup.files.attributes import copy_access
from ..backup.files.extract import make_tree
from ..backup.files.put_back import need_restorable, place, staged
from ..backup.files.search import stored_path
from ..backup.phases import need_whole
from ..backup.settings import STAGING, all_backups
from ..backup.system import BackupError
from ..commands import run
from .storage import Storage


def clone(snapshot: Path, path: Path, copy: Path) -> None:
    """The folders around the path get their ACLs last, so that it inherits none."""
    (copy / path).parent.mkdir(parents=True, exist_ok=True)
    # btrfs refuses a reflink of a file with `chattr +C`. `--archive` alone ignores an attribute that it cannot copy.
    options = ["--archive", "--preserve=xattr", "--reflink=auto", "--no-target-directory"]
    run("cp", *options, "--", snapshot / path, copy / path)
    for folder in list(path.parents)[:-1]:
        copy_access(snapshot / folder, copy / folder)
        status = (snapshot / folder).stat()
        os.utime(copy / folder, ns=(status.st_atime_ns, status.st_mtime_ns))


def put_back(storage: Storage, name: str, path: Path, note: str, *, is_share: bool) -> Path:
    """Returns where the path is now, relative to the volume."""
    need_restorable(storage.root, path)
    for backup in all_backups():
        if backup.root == storage.root and not backup.is_of_database():
            need_whole(backup)
    with storage.kept(name) as snapshot:
        if not snapshot or name not in storage.names():
            raise BackupError(f"snapshot {name} no longer exists")
        if stored_path(snapshot, path) != path:
            raise BackupError(f"snapshot {name} does not contain {storage.root / path}")
        try:
            with staged(storage.files / f"{STAGING}-snapshot") as folder:
                clone(snapshot, path, copy := make_tree(folder))
                run("sync", "--file-system", copy)
                return place(copy, storage.files, path, note, is_share=is_share)
        except OSError as error:
            if os.strerror(errno.ENOSPC) in str(error):
                raise BackupError(f"{storage.root} is full, so nothing was restored") from None
            raise
