"""Finds the PostgreSQL servers that Pacemaker has started, and decides whether they hang.

The postmaster forks for every connection, also during recovery, during the shutdown checkpoint, and while queries wait
for locks. So it hangs if it ignores a connection, although it waits neither for a processor nor for storage.
"""

import socket
import time
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

from .process import Process, read_process
from .storage_clock import StorageClock

SOCKETS = Path("/var/run/postgresql")
PG_CTL = "/usr/local/lib/bricklayer/pg_ctl"
# Pacemaker connects every 10 s, so a healthy server is not disturbed.
QUIET_SECONDS = 12.0
HANG_SECONDS = 15.0


def postmasters() -> Iterator[tuple[Process, Path]]:
    """Yields each postmaster with its socket."""
    for lock in SOCKETS.glob(".s.PGSQL.*.lock"):
        with suppress(OSError, ValueError):
            process = read_process(int(lock.read_text().partition("\n")[0]))
            # After a crash, the file can name the ID of another process.
            is_server = process.name == "postgres" and process.status("Uid") == lock.lstat().st_uid
            if is_server and process.environment().get("OCF_RESKEY_pgctl") == PG_CTL:
                yield process, lock.with_suffix("")


class Server:
    def __init__(self, process: Process, address: Path) -> None:
        environment = process.environment()
        self.address = address
        self.resource = environment["OCF_RESOURCE_INSTANCE"]
        # Otherwise, every query would inherit the protection.
        self.can_be_protected = "PG_OOM_ADJUST_FILE" in environment
        path = environment["OCF_RESKEY_pgdata"] + "/PG_VERSION"
        self.clock = StorageClock(lambda: [path], process.status("Uid"), process.status("Gid"))
        self.progress = (0, 0)
        self.progress_time = time.monotonic()
        self.cpu_ticks = process.cpu_ticks
        self.is_dying = False

    def hangs(self, process: Process) -> bool:
        # Processor time is no progress, because an endless loop uses it too. A fork causes page faults.
        progress = (process.page_faults, process.status("voluntary_ctxt_switches"))
        if progress != self.progress:
            self.progress, self.progress_time = progress, time.monotonic()
        is_starved = process.state == "R" and process.cpu_ticks == self.cpu_ticks
        self.cpu_ticks = process.cpu_ticks
        is_quiet = time.monotonic() - self.progress_time >= QUIET_SECONDS
        if not is_quiet or is_starved or waits_for_storage(process) or not self.connect():
            self.clock.reset()
            return False
        # A server that is only idle wakes up now, and its volume gets no request.
        time.sleep(0.2)
        return not self.has_woken(process) and self.clock.tick() >= HANG_SECONDS

    def has_woken(self, process: Process) -> bool:
        return process.status("voluntary_ctxt_switches") != self.progress[1]

    def connect(self) -> bool:
        """Returns whether a connection now waits for the server."""
        with socket.socket(socket.AF_UNIX) as client:
            client.setblocking(False)
            try:
                client.connect(str(self.address))
            except OSError as error:
                return isinstance(error, BlockingIOError)  # Its queue is full.
        return True


def waits_for_storage(process: Process) -> bool:
    """One file can be stalled while others work. A wait for FUSE is interruptible, unlike one for a disk."""
    function = process.file("wchan").read_text()
    return process.state == "D" or function == "request_wait_answer" or "fuse" in function
