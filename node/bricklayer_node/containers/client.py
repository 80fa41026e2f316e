"""Asks the program of a running application."""

from __future__ import annotations

import socket
from contextlib import suppress
from pathlib import Path

RESTARTED = "restarted"


def run_folder(service: str) -> Path:
    return Path(f"/run/bricklayer-compose-{service}")


def earlier_version(application: str) -> str:
    service = application.partition("@")[0]
    return f"an earlier version of bricklayer still runs the application: run `bricklayer service restart {service}`"


def request(task: str, service: str) -> tuple[int | None, str]:
    """Returns an exit status, unless the application does not run, and a message."""
    with suppress(OSError, ValueError), socket.socket(socket.AF_UNIX) as connection:
        connection.connect(str(run_folder(service) / "socket"))
        connection.sendall(f"{task}\n".encode())
        status, _, message = connection.makefile(encoding="utf-8").read().partition(" ")
        return int(status), message
    return None, "the application does not run"
