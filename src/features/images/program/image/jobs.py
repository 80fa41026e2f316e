"""Runs slow work in a systemd unit, so that it outlasts the connection of bricklayer, and reports how far it is."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

from .system import BusyError, Places, run


def unit_of(volume: str) -> str:
    return f"bricklayer-image-{volume}.service"


def note_of(volume: str, name: str) -> Path:
    return Places.of_service(volume).run / name


def start_job(volume: str, arguments: list[str]) -> None:
    if subprocess.call(["systemctl", "is-active", "--quiet", unit_of(volume)]) == 0:
        raise BusyError(f"another job for the image on volume {volume} is still running")
    note_of(volume, "").mkdir(parents=True, exist_ok=True)
    report(volume, "starting")
    # The job removes this note only if it succeeds.
    note_of(volume, "failure").write_text("it was interrupted")
    options = ["--quiet", "--collect", f"--unit={unit_of(volume)}", f"--description=bricklayer: image on {volume}"]
    run("systemd-run", *options, sys.argv[0], "job", volume, *arguments)


def report(volume: str, activity: str, done: int = 0, total: int = 0) -> None:
    draft = note_of(volume, "progress.new")
    draft.write_text(f"{activity}, {100 * done // total} %" if total else activity)
    draft.replace(note_of(volume, "progress"))
