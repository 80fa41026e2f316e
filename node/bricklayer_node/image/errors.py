"""Finds out whether the file system has stopped, or has lost a write.

Only `syncfs` reports a lost write, and only once. It does not return while a program appends to a file faster than the
bricks write (`wait_sb_inodes` in Linux 6.1), so no action may simply wait for it.
"""

from __future__ import annotations

import os
import signal
import threading

from ..commands import within
from ..files import locked
from .filesystem import mount_points, signal_users
from .system import Places, sync_file_system

SYNC_SECONDS = 5


def note_io_error(places: Places) -> None:
    try:
        for path in mount_points(places)[:1]:
            sync_file_system(path)
    except OSError:
        (places.run / "failed").touch()


def has_failed_so_far(places: Places) -> bool:
    """A slow sync goes on in the background, one at a time. A later call gets its result."""
    if child := os.fork():
        within(SYNC_SECONDS, lambda: os.waitpid(child, os.WNOHANG)[0] == child)
        return (places.run / "failed").exists()
    try:
        # Pacemaker reads the output of an agent to its end.
        os.closerange(0, 3)
        with locked(places.run / "sync.lock", waits=False):
            note_io_error(places)
    finally:
        os._exit(0)


def has_failed_in_the_end(places: Places) -> bool:
    """Ends the programs that keep the sync from returning. The unmount would end them anyway."""
    delays = {signal.SIGTERM: SYNC_SECONDS, signal.SIGKILL: 2 * SYNC_SECONDS}
    timers = [threading.Timer(seconds, signal_users, (places, number)) for number, seconds in delays.items()]
    for timer in timers:
        timer.start()
    note_io_error(places)
    for timer in timers:
        timer.cancel()
        timer.join()
    return (places.run / "failed").exists()
