"""Finds paths in the backups, and lists them. It changes nothing.

It reads a mount of the repository. `restic ls` loads the index again for each backup, and `restic find` of Debian 12
skips folders that were moved.
"""

from __future__ import annotations

import json
import os
import stat
import subprocess
import tempfile
import time
import unicodedata
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from ...commands import try_run
from ..restic import Restic
from ..system import BackupError, exists, last_line

KINDS = {stat.S_IFDIR: "folder", stat.S_IFREG: "file", stat.S_IFLNK: "link"}


def composed(name: str) -> str:
    """A Mac writes an umlaut as two characters."""
    return unicodedata.normalize("NFC", name)


def folded(name: str) -> str:
    """Samba ignores the case of a name."""
    return composed(composed(name).lower())


def stored_name(typed: str, names: Sequence[str]) -> str | None:
    """The only name that a user can mean."""
    for form in (str, composed, folded):
        if matches := [it for it in names if form(it) == form(typed)]:
            return matches[0] if len(matches) == 1 else None
    return None


def stored_path(top: Path, typed: Path) -> Path | None:
    """Follows no link, because that could lead to the files of the node."""
    path = Path()
    for part in typed.parts:
        if not stat.S_ISDIR((top / path).lstat().st_mode) or not (name := stored_name(part, os.listdir(top / path))):
            return None
        path /= name
    return path


@contextmanager
def mounted_snapshots(restic: Restic) -> Iterator[Path]:
    """Yields the folder with the ID of each backup. restic removes its mount if this program is killed."""
    folder = Path(tempfile.mkdtemp(prefix="search.", dir=restic.backup.run))
    stage = restic.stage("mount", "--no-lock", "--quiet", folder)
    command = ["setpriv", "--pdeathsig", "INT", *stage.command]
    with tempfile.TemporaryFile() as errors:
        child = subprocess.Popen(command, env=stage.environment, stdout=subprocess.DEVNULL, stderr=errors)
        try:
            while not exists(folder / "ids"):
                if child.poll() is not None:
                    errors.seek(0)
                    raise BackupError(f"restic cannot mount the backups: {last_line(os.fsdecode(errors.read()))}")
                time.sleep(0.05)
            yield folder / "ids"
        finally:
            try_run("umount", "--lazy", folder)
            child.kill()
            child.wait()
            folder.rmdir()


def newest_first(restic: Restic) -> list[Any]:
    restic.need_access()
    return sorted(restic.snapshots("complete") or [], key=lambda it: it["time"], reverse=True)


def top_of(folder: Path, snapshot: Any) -> Path:
    """The volume may have had another path when it was saved."""
    return Path(f"{folder}/{snapshot['short_id']}{snapshot['paths'][0]}")


def kind_of(status: os.stat_result) -> str:
    return KINDS.get(stat.S_IFMT(status.st_mode), "other")


def describe(path: Path) -> dict[str, object]:
    status = path.lstat()
    kind = kind_of(status)
    name, size = os.fsencode(path.name).decode(errors="replace"), status.st_size if kind == "file" else None
    modified = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(status.st_mtime))
    return {"name": name, "kind": kind, "size": size, "modified": modified}


def entries_of(path: Path) -> list[dict[str, object]]:
    is_folder = stat.S_ISDIR(path.lstat().st_mode)
    return [describe(it) for it in (sorted(path.iterdir()) if is_folder else [path])]


def last_with(folder: Path, snapshots: Sequence[Any], typed: Path, *, lists: bool) -> dict[str, object] | None:
    for snapshot in snapshots:
        top = top_of(folder, snapshot)
        if (path := stored_path(top, typed)) is not None:
            entries = entries_of(top / path) if lists else []
            return {"label": snapshot["short_id"], "path": "/".join(path.parts), "entries": entries}
    return None


def search(restic: Restic, label: str, *paths: str, lists: bool = False) -> None:
    """Prints the last backup up to this one that has each path."""
    snapshots = newest_first(restic)
    if label not in (labels := [it["short_id"] for it in snapshots]):
        raise BackupError(f"the repository no longer has backup {label}")
    with mounted_snapshots(restic) as folder:
        found = [last_with(folder, snapshots[labels.index(label) :], Path(it), lists=lists) for it in paths]
    print(json.dumps(found))
