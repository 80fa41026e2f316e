"""The actions of the resource agent ocf:bricklayer:image, and the same for a person who works without Pacemaker."""

from __future__ import annotations

import errno
import os
import subprocess
import sys
from contextlib import nullcontext, suppress
from pathlib import Path

from ..files import opened
from ..gluster.blanks import FS_SYNC_FL, flags_of
from ..gluster.layout import FOLDER, SHARDS
from ..mounts import is_mounted
from .check import check_before_use
from .claim import Holder
from .client import CLIENT_OPTIONS, GRAPH_FILTER, brick_paths, clear_marks, mount_volume, unmount_volume
from .crash import announce_failure
from .errors import has_failed_in_the_end, has_failed_so_far
from .filesystem import mount_files, mount_points, release_image, require_root, take_image, unmount_files
from .header import changed_header, read_header
from .loop import detach, settings_of, tune
from .outline import update_outline
from .record import reported_start
from .system import ImageError, Places, RefusedError, UnmountableError, protect_clients

NOT_RUNNING = 7


class AgentError(Exception):
    """The agent of lockstep has failed, and has printed why."""

    def __init__(self, status: int) -> None:
        self.status = status


class ServiceMount:
    def __init__(self, volume: str, directory: str, options: str, *, in_lockstep: bool) -> None:
        self.places, self.files = Places.of_service(volume), Path(os.path.realpath(directory))
        self.options = ",".join(filter(None, [options, *CLIENT_OPTIONS]))
        self.in_lockstep = in_lockstep

    def lockstep(self, action: str) -> int:
        """Runs the agent of lockstep for the volume below the image."""
        agent = Path(os.environ.get("OCF_ROOT", "/usr/lib/ocf"), "resource.d/bricklayer/lockstep")
        own = {"OCF_RESKEY_directory": str(self.places.sharded), "OCF_RESKEY_options": self.options}
        return subprocess.call([agent, action], env={**os.environ, **own, "BRICKLAYER_GRAPH_FILTER": GRAPH_FILTER})

    def is_present(self) -> bool:
        return bool(settings_of(self.places) or mount_points(self.places)) or is_mounted(self.places.sharded)

    def is_by_hand(self) -> bool:
        with suppress(FileNotFoundError):
            return (self.places.run / "claim").read_text().startswith(Holder.HAND.value)
        return False

    def start(self, holder: Holder = Holder.SERVICE, *, wsync: bool = False) -> int:
        if self.is_present():
            if str(self.files) in mount_points(self.places) and not self.is_by_hand():
                return 0
            self.stop()
        try:
            with reported_start(self.places.volume) if self.in_lockstep else nullcontext():
                self.mount(holder, wsync=wsync)
        except AgentError as error:
            return error.status
        return 0

    def mount(self, holder: Holder, *, wsync: bool) -> None:
        self.places.sharded.mkdir(parents=True, exist_ok=True)
        protect_clients()
        if not self.in_lockstep:
            mount_volume(self.places, self.options)
        elif status := self.lockstep("start"):
            raise AgentError(status)
        try:
            header = read_header(self.places)
        except OSError as error:
            if error.errno != errno.EIO:
                raise
            raise UnmountableError(f"the header of the image on volume {self.places.volume} is unreadable") from error
        # Only the CIB shows whether the plain files have changed since both sides were equal.
        if header.state != "live" and not (header.equal_at and holder is Holder.SERVICE):
            raise RefusedError(f"the image on volume {self.places.volume} does not have the files of the service")
        os.close(take_image(self.places, holder))
        with changed_header(self.places) as header:
            header.state, header.equal_at = "live", ""
        # Without lockstep, only a flush syncs the marks that show which brick has missed a write.
        tune(self.places, skips_flushes=self.in_lockstep and do_bricks_sync(self.places.volume))
        if header.needs_check:
            check_before_use(self.places, self.files, is_urgent=holder is Holder.SERVICE)
        mount_files(self.places, self.files, wsync=wsync)
        require_root(self.places, self.files)

    def monitor(self) -> int:
        if not self.is_present():
            # A probe also tells the lockstep daemon the name of the resource.
            return (self.lockstep("monitor") if self.in_lockstep else 0) or NOT_RUNNING
        if str(self.files) not in mount_points(self.places):
            raise ImageError(f"the image is not mounted on {self.files}")
        # No other node could take its claim over.
        if self.is_by_hand():
            raise ImageError(f"the image was mounted on {self.files} without Pacemaker")
        if has_failed_so_far(self.places):
            raise ImageError(f"the file system on {self.files} has had an I/O error")
        if self.in_lockstep and (status := self.lockstep("monitor")):
            return status
        # This fails if the client has ended.
        (self.places.sharded / ".meta/version").read_bytes()
        # A full brick or a file that has just vanished is no reason for a restart.
        with suppress(ImageError, OSError):
            update_outline(self.places, self.files)
        return 0

    def stop(self) -> int:
        """Works after any failure, because Pacemaker would otherwise fence the node."""
        places, has_failed = self.places, has_failed_in_the_end(self.places)
        is_unmounted = unmount_files(places)
        try:
            if not is_unmounted:
                raise ImageError(f"{self.files} is still in use")
            release_image(places, has_failed=has_failed)
            if is_mounted(places.sharded):
                clear_marks(places)
        except (ImageError, OSError) as error:
            print(f"the image will be checked at its next start: {error}", file=sys.stderr)
            with suppress(FileNotFoundError):
                announce_failure(places, (places.run / "claim").read_text().split(" ")[-1])
            detach(places)
            has_failed = True
        if has_failed and self.in_lockstep:
            # Pacemaker may have tried to restart a program on the failed file system. The daemon clears that failure.
            with suppress(OSError):
                Path(f"/run/bricklayer/lockstep-{places.volume}/disturbed").touch()
        # A start that was killed has left this.
        Path(f"/run/bricklayer/lockstep-{places.volume}/starting").unlink(missing_ok=True)
        for name in ("claim", "failed"):
            (places.run / name).unlink(missing_ok=True)
        # The agent of lockstep cannot unmount a volume on which the kernel still has the image open.
        if not (self.in_lockstep and is_unmounted):
            unmount_volume(places.sharded)
        return self.lockstep("stop") if self.in_lockstep else 0


def do_bricks_sync(volume: str) -> bool:
    """`apply` sets this flag on all bricks, and `status` checks it. A node can check only its own."""
    for folder in (brick / name for brick in brick_paths(volume) for name in (SHARDS, FOLDER)):
        with suppress(FileNotFoundError), opened(folder) as descriptor:
            if not flags_of(descriptor) & FS_SYNC_FL:
                return False
    return True
