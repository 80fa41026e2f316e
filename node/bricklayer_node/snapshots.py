"""Asks the agent for snapshots of an image. `crates/agent/src/snapshots/README.md` describes them."""

from __future__ import annotations

import re
from pathlib import Path

from .commands import PROGRAMS, run
from .mounts import mounts

RUN = Path("/run/bricklayer")


def mounted_volumes() -> dict[str, str]:
    """The volume of each image with snapshots that a service has mounted here, by its device."""
    found = ((it.device, re.fullmatch(rf"{RUN}/image-([^/]+)/top", it.path)) for it in mounts())
    return {device: match[1] for device, match in found if match}


def volume_at(root: Path) -> str | None:
    """`None` unless an image with snapshots is mounted there."""
    volumes = mounted_volumes()
    return next((volumes[it.device] for it in mounts() if it.path == str(root) and it.device in volumes), None)


def take_before_update(root: Path, checksum: str) -> None:
    """Takes one if the files at `root` were last used with other settings than those with this checksum."""
    if volume := volume_at(root):
        run(PROGRAMS / "image", "snapshots", volume, "before-update", stdin=checksum)
