"""Restores next to the data in use, and exchanges the two. `phases.py` has the order."""

import time

from ..commands import PROGRAMS, CommandError, run
from ..files import read_text, replace_file
from .catalog import find_target, run_limited
from .phases import OVERWRITE, enter, need_whole, overwrites, phase, read_phase, remove_staging, without_torn_snapshots
from .settings import Backup
from .source import Source
from .system import BackupError, NoRoomError, exists, install_folder, names_in, record


def make_staging(backup: Backup) -> None:
    """Other nodes look for this folder.

    If they do so during the mkdir, the brick creates the folder's handle twice, and GlusterFS 10 and 11 undo the mkdir
    with "File exists".
    """
    try:
        install_folder(backup.staging, 0o711)
    except CommandError:
        time.sleep(1)
        install_folder(backup.staging, 0o711)


def stage(source: Source, target: str, job: str, mode: str = "") -> None:
    backup = source.backup
    backup.need_mount()
    # The files and the database of a volume share the hold of their service.
    is_taken = any(it.staging != backup.staging and phase(it) != "none" for it in backup.peers())
    if is_taken or phase(backup) not in ("none", "staging", "staged", "returned"):
        hint = "`bricklayer status` with the cluster's spec shows how to continue or cancel it"
        raise BackupError(f"another restore is not finished; {hint}")
    is_own = read_text(backup.staging / "backup") == f"{backup.name}\n"
    details = [target, job, *([OVERWRITE] if mode == OVERWRITE else [])]
    if target == "latest" or read_phase(backup)[:2] != ["staged", target] or not is_own or mode or overwrites(backup):
        make_staging(backup)
        enter(backup, "staging", *details)
        record(backup.staging / "backup", backup.name)
        if mode == OVERWRITE:
            source.stage_overwrite(find_target(backup, target))
        else:
            stage_copy(source, target)
    enter(backup, "staged", *details)


def stage_copy(source: Source, target: str) -> None:
    try:
        source.stage(source.backup.staging / "new", find_target(source.backup, target))
    except NoRoomError as error:
        hint = "" if source.backup.is_of_database() else "add `--overwrite` to delete the current files first, or "
        raise NoRoomError(f"{error}; {hint}enlarge the storage") from None


def list_old(backup: Backup) -> str:
    return "\n".join(names_in(backup.staging / "old/data")).rstrip("\n") + "\n"


def update_outline() -> None:
    """Lets the bricks show at once which database an image has now."""
    if exists(PROGRAMS / "image"):
        run(PROGRAMS / "image", "outline")


def swap(source: Source) -> None:
    backup, old = source.backup, source.backup.staging / "old"
    if phase(backup) == "staged":
        source.prepare_exchange()
        enter(backup, "clearing")
    if phase(backup) == "clearing":
        source.take_out(old)
        replace_file(old / "list", list_old(backup), 0o600)
        enter(backup, "filling")
    if phase(backup) == "filling":
        source.put_in(backup.staging / "new")
        enter(backup, "swapped")
    update_outline()


def swap_back(source: Source) -> None:
    backup, old = source.backup, source.backup.staging / "old"
    if phase(backup) in ("filling", "swapped", "unfilling"):
        # If a user has moved the old data back, it would now be taken for the restored data, and removed.
        if exists(old / "list") and list_old(backup) != read_text(old / "list"):
            hint = "end the restore by hand, as the runbook describes"
            raise BackupError(f"the old data in {old}/data was changed; {hint}")
        enter(backup, "unfilling")
    elif phase(backup) == "clearing":
        enter(backup, "unclearing")
    if phase(backup) == "unfilling":
        source.take_out(backup.staging / "new")
        enter(backup, "unclearing")
    if phase(backup) == "unclearing":
        source.put_in(old)
        source.note_cancellation()
        enter(backup, "returned")
    update_outline()


def exchange(source: Source, *, goes_back: bool) -> None:
    """The programs of the service are stopped."""
    source.need_stopped()
    if overwrites(source.backup):
        source.overwrite(goes_back=goes_back)
    with without_torn_snapshots(source.backup):
        swap_back(source) if goes_back else swap(source)


def finish(source: Source) -> None:
    backup = source.backup
    backup.need_mount()
    backup.step("removing the data that is no longer needed")
    need_whole(backup)
    # `status` must no longer suggest continuing, which would restore again.
    (backup.state / "restore").unlink(missing_ok=True)
    if phase(backup) == "swapped":
        source.take_over()
        # An unreachable second repository must not block the restore. It gets a full backup of the new timeline.
        for peer in (it for it in backup.peers() if it.name != backup.name):
            if peer.values["kind"] == backup.values["kind"]:
                run_limited(peer, "take-over", 300)
    remove_staging(backup)
