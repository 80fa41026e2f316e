"""Checks the file system after an I/O error. A repair can discard files, so that is left to a person."""

from __future__ import annotations

import subprocess
from pathlib import Path

from ..commands import run, within
from ..gluster.layout import FOLDER
from .filesystem import mount_files
from .header import changed_header
from .loop import is_in_use
from .system import PROGRAM, Places, UnmountableError

# The check of a large file system can take hours. The service waits only so long, and then starts as after a crash.
URGENT_CHECK_SECONDS = 20


def last_check(places: Places) -> Path:
    """It says `damaged` or `unfinished`, until a check has passed."""
    return places.sharded / FOLDER / "last-check"


def record_check(places: Places, *, has_passed: bool) -> None:
    if has_passed:
        last_check(places).unlink(missing_ok=True)
    else:
        last_check(places).write_text("damaged")
    with changed_header(places) as header:
        header.needs_check = not has_passed


def replay_log(places: Places, files: Path) -> None:
    """Only a mount can do that."""
    mount_files(places, files)
    run("umount", "--no-canonicalize", files)
    within(5, lambda: not is_in_use(places))


def check_before_use(places: Places, files: Path, *, is_urgent: bool) -> None:
    last = last_check(places).read_text() if last_check(places).exists() else ""
    if is_urgent and last == "unfinished":
        return
    replay_log(places, files)
    limit = URGENT_CHECK_SECONDS if is_urgent and last != "damaged" else None
    with (places.run / "check.log").open("w") as log:
        try:
            status = subprocess.call(["xfs_repair", "-n", places.device], stdout=log, stderr=log, timeout=limit)
        except subprocess.TimeoutExpired:
            last_check(places).write_text("unfinished")
            return
    record_check(places, has_passed=status == 0)
    if status != 0:
        raise UnmountableError(
            f"the file system in the image is damaged ({places.run}/check.log): disable the service, and run "
            f"`{PROGRAM} repair {places.volume}`"
        )
