"""Lets only one node mount an image. A second mount, even a read-only one, would destroy the file system.

There are two guards. A lock on the bricks ends with its client, but a brick that restarts forgets it. A claim in the
header is never forgotten, but also outlasts a crash. Pacemaker fences a node before it starts the service elsewhere, so
only the service may override the claim of the service.
"""

from __future__ import annotations

import fcntl
import os
import time
from enum import Enum
from uuid import uuid4

from .header import Header
from .system import DISK, BusyError, Places, RefusedError


class Holder(Enum):
    SERVICE = "service"
    # A job ends when it gets an I/O error, and holds the lock until then.
    JOB = "job"
    HAND = "hand"


def lock_disk(places: Places, seconds: float) -> int:
    """Returns a descriptor for the loop device, which keeps the lock for as long as it is attached."""
    disk, deadline = os.open(places.sharded / DISK, os.O_RDWR | os.O_DIRECT), time.monotonic() + seconds
    while True:
        try:
            fcntl.flock(disk, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            if time.monotonic() > deadline:
                os.close(disk)
                raise BusyError(f"the image on volume {places.volume} is mounted elsewhere") from None
            time.sleep(0.1)
        else:
            return disk


def take_claim(places: Places, header: Header, holder: Holder) -> None:
    """The caller has the lock, and has made sure that the image is not attached on this node."""
    here = os.uname().nodename
    if header.claim:
        kind, node, _ = header.claim.split(" ")
        if node != here and kind != Holder.JOB.value and not kind == holder.value == Holder.SERVICE.value:
            raise RefusedError(
                f"{node} has not unmounted the image on volume {places.volume}; if it is certain that {node} no longer "
                f"has it mounted, run `/usr/local/lib/bricklayer/image release {places.volume}`"
            )
    header.claim = f"{holder.value} {here} {uuid4().hex[:16]}"


def abandoned(claim: str) -> str:
    """Anybody may override the result, and then treats the image as after a crash."""
    return claim and f"{Holder.JOB.value} {claim.partition(' ')[2]}"
