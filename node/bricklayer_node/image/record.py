"""Lets a job or a manual mount obey the record of lockstep, and reports whether the image mounts.

`guest.sh` and `trial.sh` are the daemon's side of this.
"""

from __future__ import annotations

import os
import re
import socket
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from ..commands import within
from ..files import read_text, replace_file
from .system import BusyError, RefusedError, UnmountableError

LOCKSTEP = "/usr/local/lib/bricklayer/lockstep"
ANSWER_SECONDS = 30


def add_guest(volume: str, pid: int) -> None:
    """No resync ends while this process runs."""
    started_at = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[19]
    with open(f"/run/bricklayer/lockstep-{volume}/guests", "a") as guests:
        guests.write(f"{pid} {started_at}\n")


@contextmanager
def reported_start(volume: str) -> Iterator[None]:
    """The service writes nothing before its start has ended."""
    volatile = Path(f"/run/bricklayer/lockstep-{volume}")
    with suppress(OSError):
        (volatile / "starting").touch()
    try:
        yield
        forget_failed_mount(volume)
    except UnmountableError:
        with suppress(OSError):
            (volatile / "trial").replace(volatile / "untouched")
        if marker := unmountable_marker(volume):
            replace_file(marker, "")
        else:
            (volatile / "disturbed").touch()
        raise
    finally:
        for name in ("trial", "starting"):
            (volatile / name).unlink(missing_ok=True)


def unmountable_marker(volume: str) -> Path | None:
    """`None` if a client on this node reads from the other replica."""
    stored = Path(f"/var/lib/bricklayer/lockstep/{volume}")
    holder, replica = read_text(stored / "record").split()[2:3], read_text(stored / "identity").split()[:1]
    return stored / "unmountable" if holder and holder in (["both"], replica) else None


def forget_failed_mount(volume: str) -> None:
    if (marker := unmountable_marker(volume)) and marker.exists():
        marker.unlink()


def is_reachable(host: str) -> bool:
    try:
        socket.create_connection((host, 24007), timeout=2).close()
    except OSError:
        return False
    return True


def host_to_leave_out(volume: str, graph: str) -> str | None:
    """`None` if the client needs all bricks."""
    record = Path(f"/var/lib/bricklayer/lockstep/{volume}/record")
    answer = Path(f"/run/bricklayer/lockstep-{volume}/answer")
    if not record.exists():
        return None
    is_undivided = record.read_text().split()[2] in ("both", "none")
    if is_undivided and all(map(is_reachable, re.findall(r"option remote-host (\S+)", graph))):
        return None
    if answer.parent.exists():
        add_guest(volume, os.getpid())
        answer.unlink(missing_ok=True)
    if not answer.parent.exists() or not within(ANSWER_SECONDS, answer.exists):
        raise BusyError(f"the lockstep daemon does not answer: run `systemctl restart bricklayer-lockstep-{volume}`")
    verdict, other = answer.read_text().split()
    if verdict == "alone":
        return other
    if verdict == "busy":
        raise BusyError(f"the brick of volume {volume} on this node is down, or a resync is about to end: try again")
    state = f"{other} has the only current replica" if verdict == "peer" else f"{other} may have newer data"
    raise RefusedError(
        f"{state} of volume {volume}: run this on {other}, or bring it back; if {other} is off and lost for good, "
        f"run `{LOCKSTEP} recover {volume}` first"
    )


def without_host(graph: str, host: str) -> str:
    """The brick stays in the graph, so that each write leaves a mark for it. But nothing answers at its address."""
    graph = graph.replace(f"option remote-host {host}\n", "option remote-host localhost\n option remote-port 1\n")
    return graph.replace("option quorum-count 2\n", "option quorum-count 1\n")
