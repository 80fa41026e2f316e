"""The `archive_command` and the `restore_command`. PostgreSQL runs them as its own user."""

import hashlib
import os
import re
import shutil
import subprocess
import sys
import threading
import time
from contextlib import suppress
from pathlib import Path

from ..backup.settings import Backup
from ..backup.system import BackupError, exists, free_bytes
from ..commands import ends_within, within
from ..files import age_of, read_text, sync
from .pgbackrest import Backrest
from .server import Server, waiting_in

# PostgreSQL takes every exit status up to 125 for the end of the archive, and would silently stop at a damaged file.
END_OF_ARCHIVE, FATAL = 1, 200


class Courier:
    """Takes WAL files to one repository."""

    def __init__(self, backup: Backup) -> None:
        self.backup, self.server, self.has_succeeded = backup, Server(backup), False
        self.data, self.pushed = self.server.data, self.server.pushed

    def delays_stop(self) -> bool:
        """Whether the server has been stopping for 5 s. It waits for the archiver, and a failover waits for it."""
        pid_file = self.data / "postmaster.pid"
        return "\nstopping" in read_text(pid_file) and age_of(pid_file) >= 5

    def upload(self, file: str) -> bool:
        if not exists(self.pushed / file) and not self.delays_stop():
            child = subprocess.Popen(Backrest(self.backup).command("archive-push", f"pg_wal/{file}"), cwd=self.data)
            within(60, lambda: ends_within(1, child) or self.delays_stop(), pause=0)
            child.kill()
            if child.wait() == 0:
                self.pushed.mkdir(parents=True, exist_ok=True)
                (self.pushed / file).touch()
        return exists(self.pushed / file)

    def would_fill_volume(self, file: str, count: int) -> bool:
        """History files are tiny, and every later restore needs them."""
        if exists(self.pushed / file) or count <= 4 or file.endswith(".history"):
            return False
        return count * (self.data / "pg_wal" / file).stat().st_size > free_bytes(self.data)

    def deliver(self, file: str, *, has_peers: bool) -> None:
        """PostgreSQL offers the next file only when all repositories have this one. So one of several goes ahead."""
        waiting, deadline = waiting_in(self.data), time.monotonic() + 30
        # A full volume would stop the database.
        if self.would_fill_volume(file, len(waiting)):
            self.server.gap.write_text(f"{file}\n")
            sync(self.server.gap, self.data)
            reason = f"waiting for the repository of {self.backup.name} would fill the volume"
            print(f"bricklayer: {file} is not archived, because {reason}", file=sys.stderr)
            self.has_succeeded = True
            return
        self.has_succeeded = self.upload(file)
        for later in waiting if self.has_succeeded and has_peers else ():
            if time.monotonic() >= deadline or not self.upload(later):
                break


def push(backup: Backup, path: str, *further: str) -> None:
    """Archives a file for this backup and for the further ones of the database, all at once."""
    file, couriers, missing = os.path.basename(path), [Courier(backup)], []
    for name in further:
        try:
            couriers.append(Courier(Backup(name)))
        except BackupError as error:
            # A `NotInstalledError` has exit status 127, which aborts the archiver of PostgreSQL.
            missing.append(str(error))
    if missing or not all(exists(it.pushed / file) for it in couriers):
        options = {"has_peers": bool(further)}
        threads = [threading.Thread(target=it.deliver, args=[file], kwargs=options) for it in couriers]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        if missing or not all(it.has_succeeded for it in couriers):
            raise BackupError(missing[0] if missing else f"bricklayer: {file} has not reached every repository")
    for courier in couriers:
        (courier.pushed / file).unlink(missing_ok=True)


def fetch(name: str, file: str, path: str) -> int:
    try:
        return fetch_file(Backup(name), file, Path(path))
    except Exception as error:
        print(f"FATAL: {error}", file=sys.stderr)
        return FATAL


def fetch_file(backup: Backup, file: str, copy: Path) -> int:
    """`recovery.py` has written what the replay may read."""
    last, highest, source = (backup.run / "replay").read_text().rstrip("\n").split(" ", 2)
    checksums = re.findall(f"/{re.escape(file)}-([0-9a-f]{{40}})", (backup.run / "archive").read_text())
    # The replay would otherwise follow a busy database for good.
    if len(file) == 24 and file > last:
        return END_OF_ARCHIVE
    if source and not checksums:
        with suppress(OSError):
            shutil.copyfile(original := Path(source, "pg_wal", file), copy)
            # PostgreSQL renames a file before it reuses it.
            if exists(original):
                return 0
    status = subprocess.call(Backrest(backup).command(f"--pg1-path={os.getcwd()}", "archive-get", file, str(copy)))
    # The restored database takes the first timeline without a history. That can have expired, or be elsewhere.
    if status == END_OF_ARCHIVE and file[8:] == ".history" and int(file[:8], 16) <= int(highest, 16):
        copy.write_bytes(b"")
        return 0
    # pgBackRest does not compare a file with the checksum in its name.
    if status == 0 and checksums and hashlib.sha1(copy.read_bytes()).hexdigest() not in checksums:
        raise BackupError(f"its file {file} is damaged")
    return status if status in (0, END_OF_ARCHIVE) else FATAL
