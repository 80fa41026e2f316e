"""Restores one path while the service runs. It replaces nothing, and ends with one rename.

Users can change the volume meanwhile, so this opens each folder without following a link, and then uses the descriptor.
"""

from __future__ import annotations

import errno
import itertools
import os
import stat
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

from ...files import age_of, opened
from ..catalog import find_target
from ..phases import need_whole
from ..restic import Restic
from ..retention import DAY
from ..settings import Backup
from ..system import BackupError, remove
from .extract import Extraction, sync_tree
from .search import folded
from .tree import Tree, is_internal

FOLDER = os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW
LONGEST_NAME = 255


def path_of(descriptor: int) -> Path:
    """Other programs can use it too."""
    return Path(f"/proc/{os.getpid()}/fd/{descriptor}")


def noted_names(name: str, note: str, *, is_folder: bool) -> Iterator[str]:
    """A file keeps its extension, so that it still opens."""
    stem, extension = os.path.splitext(name)
    if is_folder or len(extension) > 16:
        stem, extension = name, ""
    for count in itertools.count(1):
        end = f" ({note}{f', {count}' if count > 1 else ''}){extension}"
        yield os.fsencode(stem)[: LONGEST_NAME - len(os.fsencode(end))].decode(errors="ignore") + end


def move_in(restored: Path, folder: Path, note: str, *, keeps_name: bool) -> str:
    """Returns its name in the folder. GlusterFS lacks RENAME_NOREPLACE."""
    is_folder = stat.S_ISDIR(restored.lstat().st_mode)
    names = noted_names(restored.name, note, is_folder=is_folder)
    name = restored.name if keeps_name else next(names)
    while True:
        if folded(name) not in map(folded, os.listdir(folder)):
            try:
                # If a user takes the name just now, a folder can only replace an empty folder, and a link nothing.
                if is_folder:
                    restored.rename(folder / name)
                else:
                    os.link(restored, folder / name, follow_symlinks=False)
            except OSError as error:
                if error.errno not in (errno.EEXIST, errno.ENOTEMPTY, errno.ENOTDIR):
                    raise
            else:
                return name
        name = next(names)


def place(copy: Path, root: Path, path: Path, note: str, *, is_share: bool) -> Path:
    """Moves the path in the copy to the volume, with the folders around it that the volume lacks."""
    with ExitStack() as stack:
        folder, depth = stack.enter_context(opened(root)), 0
        # Next to a share, no user could reach the copy.
        for part in path.parts if is_share else path.parts[:-1]:
            try:
                folder = stack.enter_context(opened(path_of(folder) / part, FOLDER))
            except OSError as error:
                if error.errno not in (errno.ENOENT, errno.ENOTDIR, errno.ELOOP):
                    raise
                break
            depth += 1
        restored = copy.joinpath(*path.parts[: depth + 1])
        name = move_in(restored, path_of(folder), note, keeps_name=depth < len(path.parts))
        os.fsync(folder)
    return Path(*path.parts[:depth], name, *path.parts[depth + 1 :])


def need_restorable(root: Path, path: Path, is_left_out: Callable[[Path], bool] = is_internal) -> None:
    if not path.parts or path.is_absolute() or ".." in path.parts or is_left_out(path):
        raise BackupError(f"{root / path} is not among the files that can be put back")


@contextmanager
def staged(staging: Path) -> Iterator[Path]:
    """Yields a free path on the volume that no user can reach or redirect."""
    remove(staging)
    staging.mkdir(0o700)
    try:
        with opened(staging, FOLDER) as folder:
            if os.fstat(folder).st_uid != os.geteuid() or os.fstat(folder).st_mode & 0o077:
                raise BackupError(f"a user has replaced {staging}")
            yield path_of(folder) / "new"
    finally:
        with suppress(OSError):
            remove(staging)


def put_back(restic: Restic, label: str, path: Path, note: str, *, is_share: bool) -> Path:
    """Returns where the path is now, relative to the volume."""
    backup = restic.backup
    backup.need_mount()
    need_whole(backup)
    need_restorable(backup.root, path, Tree(backup).is_left_out)
    target = find_target(backup, "latest")
    if not (chosen := [it for it in target.candidates if it.label == label]):
        raise BackupError(f"the repository no longer has backup {label}")
    with staged(backup.path_staging) as folder:
        Extraction(restic, folder, target._replace(candidates=chosen)).run(str(path))
        backup.step("syncing the files")
        sync_tree(backup, folder / "data")
        return place(folder / "data", backup.root, path, note, is_share=is_share)


def remove_leftovers(backup: Backup) -> None:
    """Those of a node that has failed. Without a service, another node can have the volume and still need them."""
    if os.path.lexists(backup.path_staging) and (backup.values["nodes"] or age_of(backup.path_staging) > DAY):
        remove(backup.path_staging)
