"""Runs slow work in a systemd unit, so that it outlasts the connection of bricklayer, and reports how far it is."""

from __future__ import annotations

from pathlib import Path

from ..files import replace_file
from ..units import is_active, start_transient
from .system import PROGRAM, BusyError, Places


def unit_of(volume: str) -> str:
    return f"bricklayer-image-{volume}.service"


def note_of(volume: str, name: str) -> Path:
    return Places.of_service(volume).run / name


def start_job(volume: str, arguments: list[str]) -> None:
    if is_active(unit_of(volume)):
        raise BusyError(f"another job for the image on volume {volume} is still running")
    note_of(volume, "").mkdir(parents=True, exist_ok=True)
    report(volume, "starting")
    # The job removes this note only if it succeeds.
    note_of(volume, "failure").write_text("it was interrupted")
    command = [str(PROGRAM), "job", volume, *arguments]
    start_transient(unit_of(volume), command, f"Description=bricklayer: image on {volume}")


def report(volume: str, activity: str, done: int = 0, total: int = 0) -> None:
    replace_file(note_of(volume, "progress"), f"{activity}, {100 * done // total} %" if total else activity)
