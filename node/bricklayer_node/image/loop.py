"""The loop device of an image."""

from __future__ import annotations

import errno
import fcntl
import os
import stat
from contextlib import suppress
from pathlib import Path
from struct import pack

from ..commands import within
from ..files import opened
from ..gluster.layout import DISK, SHARD_BYTES
from .system import Places

LOOP_CLR_FD, LOOP_SET_CAPACITY, LOOP_CONFIGURE, LOOP_CTL_ADD, LOOP_CTL_REMOVE = 0x4C01, 0x4C07, 0x4C0A, 0x4C80, 0x4C81
LOOP_MAJOR, LOOP_CONFIG_BYTES, AUTOCLEAR, DIRECT_IO, BLOCK_BYTES = 7, 304, 4, 16, 4096
# More unwritten data would lengthen each sync and each move of the service.
MOST_DIRTY_BYTES = 256 << 20


def attach(places: Places, disk: int, *, detaches_itself: bool) -> int:
    """Returns a descriptor of a new device. A free one could have the settings of an earlier user."""
    config = pack(
        "=II3QQQ4I", disk, BLOCK_BYTES, 0, 0, 0, SHARD_BYTES, 0, 0, 0, 0, DIRECT_IO | AUTOCLEAR * detaches_itself
    )
    places.device.parent.mkdir(exist_ok=True)
    while True:
        with opened("/dev/loop-control") as control:
            number = fcntl.ioctl(control, LOOP_CTL_ADD, -1)
        major, minor = map(int, Path(f"/sys/block/loop{number}/dev").read_text().split(":"))
        places.device.unlink(missing_ok=True)
        os.mknod(places.device, stat.S_IFBLK | 0o600, os.makedev(major, minor))
        device = os.open(places.device, os.O_RDWR)
        try:
            fcntl.ioctl(device, LOOP_CONFIGURE, config.ljust(LOOP_CONFIG_BYTES, b"\0"))
        except OSError as error:
            os.close(device)
            places.device.unlink()
            # Another program has taken the new device.
            if error.errno != errno.EBUSY:
                raise
        else:
            return device


def settings_of(places: Places) -> Path | None:
    """The folder of the device in /sys, if the image is attached."""
    with suppress(FileNotFoundError):
        folder = Path(f"/sys/dev/block/{LOOP_MAJOR}:{os.minor(places.device.stat().st_rdev)}").resolve()
        # The path is incomplete after a lazy unmount.
        if (folder / "loop/backing_file").read_text().strip().endswith(DISK):
            return folder
    return None


def tune(places: Places, *, skips_flushes: bool) -> None:
    """If the bricks sync every write, a flush has nothing to do. Leaving it out saves a round trip for each commit."""
    folder = settings_of(places)
    assert folder
    # `fstrim` would free the space of the image on the bricks.
    (folder / "queue/discard_max_bytes").write_text("0")
    (folder / "queue/read_ahead_kb").write_text("4096")
    pages = dict(line.split() for line in Path("/proc/vmstat").read_text().splitlines())["nr_dirty_threshold"]
    percent = 100 * MOST_DIRTY_BYTES // max(int(pages) * os.sysconf("SC_PAGESIZE"), 1)
    # While the image stalls, the rest of the node must still be able to write.
    (folder / "bdi/max_ratio").write_text(str(min(max(percent, 1), 50)))
    if (folder / "bdi/strict_limit").exists():
        (folder / "bdi/strict_limit").write_text("1")
    if skips_flushes:
        (folder / "queue/write_cache").write_text("write through")


def writes_through(places: Places) -> bool:
    folder = settings_of(places)
    return bool(folder and (folder / "queue/write_cache").read_text().strip() == "write through")


def follow_size(places: Places) -> None:
    with opened(places.device) as device:
        fcntl.ioctl(device, LOOP_SET_CAPACITY, 0)


def is_in_use(places: Places) -> bool:
    """Whether its file system is still mounted, also in another namespace."""
    try:
        with opened(places.device, os.O_RDONLY | os.O_EXCL):
            return False
    except OSError as error:
        return error.errno == errno.EBUSY


def detach(places: Places) -> None:
    """A device that is still in use detaches itself later. Its next user must get flushes."""
    if folder := settings_of(places):
        (folder / "queue/write_cache").write_text("write back")
        with opened(places.device) as device:
            fcntl.ioctl(device, LOOP_CLR_FD, 0)
        within(2, lambda: not settings_of(places))
        with suppress(OSError), opened("/dev/loop-control") as control:
            fcntl.ioctl(control, LOOP_CTL_REMOVE, int(folder.name.removeprefix("loop")))
    places.device.unlink(missing_ok=True)
