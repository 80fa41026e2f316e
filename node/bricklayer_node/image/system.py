"""The paths of an image on this node, and the calls to the kernel that all modules use."""

from __future__ import annotations

import ctypes
import os
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from ..commands import PROGRAMS
from ..files import opened

LIBC = ctypes.CDLL(None, use_errno=True)
PR_SET_IO_FLUSHER = 57
PROGRAM = PROGRAMS / "image"


class ImageError(Exception):
    """Its text is for the user."""

    status = 1


class RefusedError(ImageError):
    """Going on could destroy data."""

    status = 3


class UnmountableError(RefusedError):
    """The contents of the image keep it from being mounted."""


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


def sync_file_system(path: Path | str) -> None:
    """Also fails if a write has failed since the last call."""
    with opened(path) as descriptor:
        checked(LIBC.syncfs(descriptor))
