"""Makes a snapshot of restic: from the files while programs change them, or from a snapshot of their image."""

from __future__ import annotations

import os
import re
import subprocess
import time
from pathlib import Path

from ...files import opened, read_text
from ..restic import Restic, as_pattern, saved_snapshot
from ..settings import STAGING
from ..system import BackupError, lines_of
from .tree import INTERNAL, database_paths

# The file was deleted or replaced meanwhile.
VANISHED = re.compile(
    r": (no such file or directory|stale (NFS )?file handle|not a directory|too many levels of symbolic links)$"
    r"| changed type, refusing"
)
INCOMPLETE = 3
# Runs a command that sees a folder in place of another one. It still gets the unmounts of the node.
IN_PLACE_OF = [
    *("unshare", "--mount", "--propagation", "slave", "sh", "-ec"),
    'mount --no-mtab --bind -- "$0" "$1"; cd -- "$1"; shift; exec "$@"',
]
# Each snapshot of an image has another device number, so restic would store all folders again. Version 0.17 has this.
NO_DEVICES = "device-id-for-hardlinks"


class Snapshot:
    def __init__(self, restic: Restic, volume_id: str, *options: str, frozen: Path | None = None) -> None:
        """restic reads the folder `frozen` under the path of the volume, so that it finds the unchanged files."""
        backup = restic.backup
        # If the path of the mount is a symbolic link, restic would save only that link.
        self.root = backup.root.resolve()
        command = ["backup", "--host", backup.name, "--tag", f"volume={volume_id}", *options]
        command += [word for name in (f"{STAGING}*", *INTERNAL) for word in ("--exclude", f"{self.root}/{name}")]
        command += [f"--exclude={as_pattern(str(self.root / it))}" for it in sorted(database_paths(backup))]
        stage = restic.stage(*command, self.root)
        words, environment = [*stage.command], dict(stage.environment or {})
        if frozen:
            words = [*IN_PLACE_OF, frozen, self.root, *words]
            environment |= {"RESTIC_FEATURES": NO_DEVICES} if NO_DEVICES in restic.output("features")[1] else {}
        # The JSON of restic 0.14 lacks the reasons of errors.
        with opened(self.root) as root, backup.log.open("wb") as log, (backup.run / "errors").open("wb") as errors:
            backup.need_mount()
            child = subprocess.Popen(words, env=environment, stdout=log, stderr=errors, cwd=f"/proc/self/fd/{root}")
        status = child.wait()
        # Otherwise, restic may have saved the empty mount point.
        backup.need_mount()
        lines = lines_of(read_text(backup.run / "errors"))
        self.errors = [line for line in lines if line.startswith("error: ")]
        failures = [it for it in lines if it.startswith(("error: ", "Fatal: ")) and (frozen or not VANISHED.search(it))]
        if status and (status != INCOMPLETE or failures or frozen):
            reason = failures[0].partition(": ")[2] if failures else "".join(lines[:1])
            raise BackupError(f"restic has failed: {reason}")
        self.id = saved_snapshot(backup.log)

    def lacks_replaced_files(self) -> bool:
        return any("file handle" in it or "changed type" in it for it in self.errors)

    def need_all_files(self) -> None:
        for error in sorted(set(self.errors)):
            name, _, reason = error.rpartition(f" {self.root}/")[2].rpartition(": ")
            if is_unreadable(Path(f"{self.root}/{name}")):
                raise BackupError(f"{self.root}/{name} cannot be read: {reason}")


def is_unreadable(path: Path) -> bool:
    """Whether its folder lists a name that cannot be opened, again and again.

    A damaged file on GlusterFS has the same errors as a deleted one.
    """
    for _ in range(3):
        try:
            if path.name not in os.listdir(path.parent):
                return False
        except OSError:
            return False
        try:
            os.close(os.open(path, os.O_RDONLY)) if os.path.isfile(path) or os.path.isdir(path) else path.lstat()
        except OSError:
            time.sleep(1)
        else:
            return False
    return True
