"""Mounts and unmounts the file system in an image, on a volume that is mounted already.

It is XFS, because that, once mounted, sends the device nothing but reads, writes and flushes. ext4 also has it zero
ranges, which GlusterFS neither syncs nor keeps allocated. XFS also has no fixed number of files.
"""

from __future__ import annotations

import os
import signal
from contextlib import suppress
from pathlib import Path

from ..commands import CommandError, run, succeeds, within
from ..gluster.layout import FOLDER
from ..mounts import mounts
from .claim import Holder, abandoned, is_job_running, lock_disk, take_claim
from .client import require_shards
from .crash import has_announced_failure, settle_replicas
from .header import changed_header, read_header
from .loop import attach, detach, is_in_use, settings_of
from .system import BusyError, Places, UnmountableError

# Pacemaker limits the wait of the service. A crashed node keeps its lock until the bricks notice the loss.
LOCK_SECONDS = {Holder.SERVICE: 86400, Holder.JOB: 5, Holder.HAND: 0}


def take_image(places: Places, holder: Holder) -> int:
    """Attaches the image, and returns a descriptor of the device."""
    require_shards(places)
    if holder is Holder.JOB and settings_of(Places.of_service(places.volume)):
        raise BusyError(f"the image on volume {places.volume} is mounted on this node")
    disk = lock_disk(places, LOCK_SECONDS[holder])
    try:
        # A job has lost its lock if all bricks have restarted.
        if holder is not Holder.JOB and settings_of(Places.of_job(places.volume)):
            raise BusyError(f"a job on this node has the image on volume {places.volume}")
        within(LOCK_SECONDS[holder], lambda: not is_job_running(places, read_header(places).claim), pause=1)
        with changed_header(places) as header:
            leftover = header.claim
            take_claim(places, header, holder)
            header.needs_check |= bool(leftover) and has_announced_failure(places, leftover)
        (places.run / "claim").write_text(header.claim)
        if leftover:
            settle_replicas(places, disk)
            # A copy into the image can have left files with the right size and time, but without their contents.
            (places.sharded / FOLDER / "listing-in").unlink(missing_ok=True)
        return attach(places, disk, detaches_itself=holder is Holder.JOB)
    finally:
        os.close(disk)


def mount_files(places: Places, files: Path, *, wsync: bool = False) -> None:
    # The kernel may still have the file system from before a failed unmount.
    options = "nouuid,wsync" if wsync else "nouuid"
    # With this context, the service needs the same permissions as on a plain volume.
    if Path("/sys/fs/selinux/enforce").exists():
        options += ",context=system_u:object_r:fusefs_t:s0"
    command = ["mount", "--no-canonicalize", "-t", "xfs", "-o", options, str(places.device), str(files)]
    if succeeds(*command):
        return
    # A brick may have been away during the first attempt.
    require_volume(places)
    try:
        run(*command)
    except CommandError as error:
        if files.is_dir() and "xfs" in Path("/proc/filesystems").read_text().split():
            raise UnmountableError(f"the image on volume {places.volume} does not mount: {error}") from error
        raise


def require_root(places: Places, files: Path) -> None:
    """After some damage, XFS shuts down during the mount, and still reports success."""
    try:
        with os.scandir(files) as names:
            next(names, None)
    except OSError as error:
        require_volume(places)
        raise UnmountableError(f"the image on volume {places.volume} does not mount: {error.strerror}") from error


def require_volume(places: Places) -> None:
    """The image is not to blame for a failure while the bricks take no reads or writes."""
    with changed_header(places):
        pass


def mount_points(places: Places) -> list[str]:
    return [mount.path for mount in mounts() if mount.source == str(places.device)]


def uses_files(process: str, source: str) -> bool:
    """Sends no request to the file system, which may have shut down. A process can have other mounts than this one."""
    folder = Path("/proc", process)
    own = [mount for mount in mounts(process) if mount.source == source]
    if not own:
        return False
    major, minor = map(int, own[0].device.split(":"))
    if any(f"{os.readlink(folder / link)}/".startswith(f"{it.path}/") for link in ("cwd", "root") for it in own):
        return True
    if b" %02x:%02x " % (major, minor) in (folder / "maps").read_bytes():
        return True
    for descriptor in (folder / "fdinfo").iterdir():
        with suppress(OSError):
            if any(f"\nmnt_id:\t{it.id}\n" in descriptor.read_text() for it in own):
                return True
    return False


def signal_users(places: Places, number: signal.Signals) -> None:
    for process in filter(str.isdigit, os.listdir("/proc")):
        with suppress(OSError):
            if int(process) not in (1, os.getpid()) and uses_files(process, str(places.device)):
                os.kill(int(process), number)


def try_to_unmount(places: Places, *options: str) -> bool:
    for path in reversed(mount_points(places)):
        os.spawnlp(os.P_WAIT, "umount", "umount", "--quiet", "--recursive", "--no-canonicalize", *options, path)
    return not mount_points(places) and not is_in_use(places)


def unmount_files(places: Places) -> bool:
    """Ends the programs that use the files. Returns False if the kernel keeps the file system nevertheless."""
    if not settings_of(places) or try_to_unmount(places):
        return True
    for number, seconds in ((signal.SIGTERM, 3), (signal.SIGKILL, 3), (signal.SIGKILL, 20)):
        signal_users(places, number)
        if within(seconds, lambda: try_to_unmount(places)):
            return True
    return try_to_unmount(places, "--lazy")


def release_image(places: Places, *, has_failed: bool = False) -> None:
    """The file system must be unmounted. The claim ends while the device still has the lock.

    After a failure, writes may be missing on some bricks or on all. The next user then acts as after a crash.
    """
    note = places.run / "claim"
    try:
        if note.exists():
            with changed_header(places) as header:
                header.needs_check |= has_failed
                if header.claim.partition(" ")[2] == note.read_text().partition(" ")[2]:
                    header.claim = "" if settings_of(places) and not has_failed else abandoned(header.claim)
    finally:
        detach(places)
    note.unlink(missing_ok=True)
