"""The check of the resource. Only a proxy that does not answer is restarted."""

from __future__ import annotations

import os
import socket
import sys
from contextlib import suppress
from pathlib import Path

from ..files import age_of, sync
from . import firewall
from .settings import LOADED, STATE, parse

# It was touched before the last check of the certificates that has passed.
VERIFIED = STATE / "verified"
VERIFY_SECONDS = 300


def changed_since(stamp: float, storage: Path | None) -> list[Path]:
    """The files and folders that Caddy has written. Each node can have another clock, so the first check takes all."""
    found = []
    for path in [storage, *storage.rglob("*")] if storage else []:
        with suppress(FileNotFoundError):
            found += [path] if path.lstat().st_mtime >= stamp and not path.is_symlink() else []
    return found


def check() -> None:
    settings = parse(LOADED.read_text())
    with socket.create_connection((settings.addresses[0], 80)) as connection:
        connection.sendall(b"HEAD / HTTP/1.0\r\n\r\n")
        if not connection.makefile("rb").read().startswith(b"HTTP/"):
            raise OSError("the proxy does not answer")
    firewall.repair(settings.closed)
    stamp = VERIFIED.stat().st_mtime if age_of(VERIFIED) < VERIFY_SECONDS else 0
    if LOADED.stat().st_mtime < stamp and not changed_since(stamp, settings.storage):
        return
    from .certificates import worst_fault

    began = STATE / f"began-{os.getpid()}"
    began.touch()
    try:
        status, message = worst_fault(settings)
        # A certificate that has passed must outlast a power cut, because authorities limit the orders.
        for path in changed_since(stamp, settings.storage):
            with suppress(FileNotFoundError):
                sync(path)
        if status:
            VERIFIED.unlink(missing_ok=True)
            print(message)
            sys.exit(status)
        began.replace(VERIFIED)
    finally:
        began.unlink(missing_ok=True)
