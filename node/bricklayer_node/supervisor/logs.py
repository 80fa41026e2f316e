"""Limits the files that nothing else limits: a minimal Debian lacks logrotate, and a mount can name its own log."""

import os
import shutil
import stat
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

from .process import all_processes

LARGEST_LOG = 64 << 20
KEPT_SCHEDULER_ERRORS = 1000


def cluster_logs() -> Iterator[Path]:
    yield from Path("/var/log/glusterfs").glob("**/*.log")
    yield Path("/var/log/pacemaker/pacemaker.log")
    for service in Path("/etc/bricklayer/postgresql").glob("*"):
        yield from (Path(folder, f"{service.name}.log") for folder in ("/var/log/postgresql", "/var/lib/pgsql"))
    for client in (it for it in all_processes() if it.name == "glusterfs"):
        with suppress(OSError):
            words = os.fsdecode(client.file("cmdline").read_bytes()).split("\0") if client.status("Uid") == 0 else []
            yield from (Path(it.partition("=")[2]) for it in words if it.startswith("--log-file="))


def rotate(log: Path) -> None:
    """Its writer keeps the file open. Other users can create links in the folder."""
    with open(os.open(log, os.O_RDWR | os.O_NOFOLLOW | os.O_NONBLOCK), "r+b") as current:
        status, older = os.fstat(current.fileno()), Path(f"{log}.1")
        if status.st_size <= LARGEST_LOG or status.st_nlink > 1:
            return
        older.unlink(missing_ok=True)
        flags = os.O_WRONLY | os.O_CREAT | os.O_EXCL
        # A full disk needs the room more than the copy.
        with suppress(OSError), open(os.open(older, flags, stat.S_IMODE(status.st_mode)), "wb") as copy:
            os.fchown(copy.fileno(), status.st_uid, status.st_gid)
            current.seek(status.st_size - LARGEST_LOG)
            shutil.copyfileobj(current, copy)
        current.truncate(0)


def limit_logs() -> None:
    rotated = "".join(it.read_text(errors="replace") for it in Path("/var/lib/logrotate").glob("*status"))
    for log in set(cluster_logs()):
        if f'"{log}"' not in rotated:
            with suppress(OSError):
                rotate(log)
    # By default, Pacemaker limits only its other inputs.
    errors = sorted(Path("/var/lib/pacemaker/pengine").glob("pe-error-*"), key=lambda it: it.lstat().st_mtime)
    for file in errors[:-KEPT_SCHEDULER_ERRORS]:
        file.unlink()
