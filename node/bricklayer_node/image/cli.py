"""The command line. `src/features/images/program/README.md` describes it."""

from __future__ import annotations

import os
import subprocess
import sys
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from ..commands import CommandError
from ..gluster.key_blocks import find_damage
from ..gluster.rpc import LinkError
from ..mounts import is_mounted
from .check import record_check, replay_log
from .claim import Holder, abandoned, lock_disk
from .create import adjust, create
from .extents import print_files
from .filesystem import mount_points, release_image
from .header import changed_header
from .jobs import note_of, start_job
from .move import move, remove_image, remove_plain_copy
from .outline import update_outline
from .record import forget_failed_mount
from .reserve import reserve
from .service import ServiceMount
from .session import attached_image, hide_mounts, image_files, sharded_volume
from .system import ImageError, Places, UnmountableError

USAGE = """usage: image mount VOLUME DIRECTORY   mount the image without Pacemaker
       image unmount VOLUME
       image release VOLUME           forget the node that has last mounted it
       image check|repair VOLUME      run xfs_repair, while nothing has it mounted"""


def agent(action: str) -> int:
    def parameter(name: str) -> str:
        return os.environ.get(f"OCF_RESKEY_{name}", "")

    volume = parameter("device").rpartition("/")[2]
    mount = ServiceMount(
        volume, parameter("directory"), parameter("options"), in_lockstep=parameter("lockstep") == "true"
    )
    try:
        if action == "start":
            return mount.start(wsync=parameter("wsync") == "true")
        return mount.stop() if action == "stop" else mount.monitor()
    except (ImageError, LinkError, OSError) as error:
        print(f"ocf-exit-reason:{error}", file=sys.stderr)
        return 1


def mount_by_hand(volume: str, directory: str) -> int:
    mount = ServiceMount(volume, directory, "", in_lockstep=False)
    if mount.is_present():
        raise ImageError(f"the image on volume {volume} is mounted on this node already")
    try:
        return mount.start(Holder.HAND)
    except BaseException:
        mount.stop()
        raise


def unmount_by_hand(volume: str) -> int:
    mount = ServiceMount(volume, "/", "", in_lockstep=False)
    if (mount.places.run / "claim").exists() and not mount.is_by_hand():
        raise ImageError(f"Pacemaker has mounted the image on volume {volume}: disable the service instead")
    return mount.stop()


def release(volume: str) -> None:
    places = Places.of_job(volume)
    with sharded_volume(places):
        lock = lock_disk(places, 0)
        with changed_header(places) as header:
            header.claim = abandoned(header.claim)
        os.close(lock)


def repair(volume: str, options: list[str]) -> int:
    """If the log cannot be replayed, `xfs_repair` explains what else to do."""
    places = Places.of_job(volume)
    with sharded_volume(places), attached_image(places):
        files = places.run / "files"
        files.mkdir(exist_ok=True)
        with suppress(CommandError, UnmountableError):
            replay_log(places, files)
        status = subprocess.call(["xfs_repair", *options, places.device])
        # With `-n`, 1 means damage. Any other failure shows nothing about the file system.
        if status == 0 or (status, options) == (1, ["-n"]):
            record_check(places, has_passed=status == 0)
        if status == 0:
            forget_failed_mount(volume)
        release_image(places)
    return status


def run_inside(volume: str, command: list[str]) -> int:
    with image_files(volume) as (_, files):
        return subprocess.call(command, env={**os.environ, "BRICKLAYER_IMAGE": str(files)})


def update_outlines() -> None:
    for folder in Path("/run/bricklayer").glob("image-*"):
        places = Places.of_service(folder.name.removeprefix("image-"))
        for path in mount_points(places)[:1] if is_mounted(places.sharded) else ():
            update_outline(places, Path(path))


def print_damage(brick: str) -> None:
    if block := find_damage(brick):
        print(block.name)


def job(volume: str, task: str, *arguments: str) -> None:
    try:
        if task == "create":
            create(volume, int(arguments[1]), is_live=arguments[0] == "live")
            adjust(volume, int(arguments[1]), list(arguments[2:]))
        elif task == "reserve":
            reserve(volume, arguments[0], int(arguments[1]))
        elif task == "adjust":
            adjust(volume, int(arguments[0]), list(arguments[1:]))
        elif task == "move":
            move(volume, *arguments)
        else:
            {"remove-files": remove_plain_copy, "remove-image": remove_image}[task](volume)
    except (ImageError, LinkError, OSError) as error:
        note_of(volume, "failure").write_text(str(error))
        raise
    note_of(volume, "failure").unlink(missing_ok=True)


def dispatch(command: str = "", *arguments: str) -> int | None:
    if command in ("job", "run", "release", "check", "repair"):
        hide_mounts()
    volume, *rest = arguments or [""]
    commands: dict[str, Callable[[], int | None]] = {
        "agent": lambda: agent(volume),
        "outline": update_outlines,
        "files": lambda: print_files(volume, rest),
        "damage": lambda: print_damage(arguments[0]),
        "start": lambda: start_job(volume, rest),
        "job": lambda: job(volume, *rest),
        "run": lambda: run_inside(volume, rest),
        "mount": lambda: mount_by_hand(volume, *rest),
        "unmount": lambda: unmount_by_hand(volume),
        "release": lambda: release(volume),
        "check": lambda: repair(volume, ["-n"]),
        "repair": lambda: repair(volume, rest),
    }
    if command not in commands or (not volume and command != "outline") or (command == "mount" and len(rest) != 1):
        print(USAGE, file=sys.stderr)
        return 2
    return commands[command]()


def main(*arguments: str) -> int | None:
    try:
        return dispatch(*arguments)
    except (ImageError, LinkError, OSError) as failure:
        print(failure, file=sys.stderr)
        return getattr(failure, "status", 1)
