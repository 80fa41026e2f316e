"""The paths of an image on this node, and the calls to the kernel and to other programs that all modules use."""

from __future__ import annotations

import ctypes
import fcntl
import os
import re
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import NamedTuple

LIBC = ctypes.CDLL(None, use_errno=True)
PR_SET_IO_FLUSHER = 57
PROGRAM = "/usr/local/lib/bricklayer/image"


class ImageError(Exception):
    """Its text is for the user."""

    status = 1


class RefusedError(ImageError):
    """Going on could destroy data."""

    status = 3


class BusyError(ImageError):
    status = 75


class Places(NamedTuple):
    """Where one user of an image mounts things. A job has other places than the service."""

    volume: str
    run: Path
    device: Path

    @classmethod
    def of_service(cls, volume: str) -> Places:
        return cls(volume, Path(f"/run/bricklayer/image-{volume}"), Path(f"/dev/bricklayer/{volume}"))

    @classmethod
    def of_job(cls, volume: str) -> Places:
        return cls(volume, Path(f"/run/bricklayer/image-{volume}/job"), Path(f"/dev/bricklayer/{volume}.job"))

    @property
    def sharded(self) -> Path:
        """The mount of the volume on which the shards appear as one file."""
        return self.run / "volume"


class Mount(NamedTuple):
    id: str
    device: str
    path: str
    source: str


def mounts(process: str = "self") -> list[Mount]:
    """Unlike a `stat`, this works while the storage stalls or fails."""

    def unescape(text: str) -> str:
        return re.sub(r"\\([0-7]{3})", lambda match: chr(int(match[1], 8)), text)

    lines = [line.split(" ") for line in os.fsdecode(Path(f"/proc/{process}/mountinfo").read_bytes()).split("\n")[:-1]]
    return [Mount(it[0], it[2], unescape(it[4]), unescape(it[-2])) for it in lines]


def is_mounted(path: Path) -> bool:
    return any(mount.path == str(path) for mount in mounts())


def run(*command: str | Path) -> str:
    result = subprocess.run(command, capture_output=True, text=True, errors="replace", check=False)
    if result.returncode != 0:
        lines = (result.stderr or result.stdout).strip().splitlines() or [f"exit status {result.returncode}"]
        raise ImageError(f"{command[0]} has failed: {lines[0]}")
    return result.stdout


def protect_clients() -> None:
    """The kernel needs the client to free memory. So it must not make the client wait for that, or kill it.

    Children inherit both settings. A container may allow neither.
    """
    LIBC.prctl(PR_SET_IO_FLUSHER, 1, 0, 0, 0)
    with suppress(OSError):
        Path("/proc/self/oom_score_adj").write_text("-900")


def checked(result: int) -> None:
    if result < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))


@contextmanager
def opened(path: Path | str, flags: int = os.O_RDONLY) -> Iterator[int]:
    descriptor = os.open(path, flags, 0o600)
    try:
        yield descriptor
    finally:
        os.close(descriptor)


@contextmanager
def locally_locked(path: Path) -> Iterator[None]:
    path.parent.mkdir(parents=True, exist_ok=True)
    with opened(path, os.O_RDWR | os.O_CREAT) as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def sync_file_system(path: Path | str) -> None:
    """Also fails if a write has failed since the last call."""
    with opened(path) as descriptor:
        checked(LIBC.syncfs(descriptor))


def within(seconds: float, is_done: Callable[[], bool], pause: float = 0.02) -> bool:
    deadline = time.monotonic() + seconds
    while not is_done():
        if time.monotonic() > deadline:
            return False
        time.sleep(pause)
    return True
