"""Restores a backup, and replays the binary logs of its timeline on a temporary server."""

from __future__ import annotations

import re
import subprocess
import time
from pathlib import Path

from ..backup.catalog import Target, UnusableError
from ..backup.restic import Restic
from ..backup.retention import Entry
from ..backup.system import BackupError, install_folder, need_space, remove
from ..commands import Stage, run_pipeline, try_run
from ..files import read_text
from .archive import Archive, LogCopy
from .events import FIRST_POSITION, copy_for_replay
from .server import AS_MYSQL, Server, binlog_name, binlogs_in, client, first_error, installed_version, read_note

# The log has the engine that a statement has named, even if the server has enforced another one. Under the mode
# NO_ENGINE_SUBSTITUTION, which is this bit, a statement has got the engine that it names.
SAME_ENGINES = (
    r"s|^(SET @@session.sql_mode=([0-9]+))(/\*!\*/;)$|"
    r"\1, @@session.enforce_storage_engine=if(\2 \& 1073741824, NULL, @@global.enforce_storage_engine)\3|"
)


def utc(seconds: int, form: str = "%Y-%m-%dT%H:%M:%SZ") -> str:
    return time.strftime(form, time.gmtime(seconds))


class Recovery:
    def __init__(self, restic: Restic, purpose: str, folder: Path, target: Target, *, is_test: bool = False) -> None:
        self.restic, self.backup, self.folder, self.is_test = restic, restic.backup, folder, is_test
        self.unit, self.data = self.backup.copy_unit(purpose), folder / "data"
        self.socket_folder, self.server_log = self.backup.run / purpose, self.backup.run / f"{purpose}.log"
        self.socket = self.socket_folder / "socket"
        self.target = target
        self.database, self.service_data = self.target.catalog.source, Path(self.backup.values["data"])
        is_same = self.backup.is_mounted() and read_note(self.service_data, "identifier") == self.database
        self.service_line = read_note(self.service_data, "timeline") if is_same else ""
        self.entry = self.choose_start()
        self.line, self.label = self.entry.timeline, self.entry.label
        if self.entry.archive != (version := installed_version()):
            raise BackupError(f"backup {self.label} needs MariaDB {self.entry.archive}, but this node has {version}")
        self.archive = Archive.read(restic, self.database)

    def choose_start(self) -> Entry:
        last = self.target.candidates[0]
        if self.is_test or self.target.limit == last.ended:
            return last
        # A timeline above that of the service is from a copy elsewhere.
        own = [it for it in self.target.candidates if it.timeline <= (self.service_line or "FFFFFFFF")]
        if not own:
            raise BackupError("no backup leads to that time; name a listed backup")
        return next((it for it in own if it.timeline == own[0].timeline and it.check != "failed"), own[0])

    def known_timelines(self) -> list[str]:
        backed_up = (it.timeline for it in self.target.catalog.entries)
        return sorted(filter(None, {self.service_line, *(line for line, _ in self.archive.logs), *backed_up}))

    def need_one_timeline(self) -> None:
        """The name of a timeline is the time at which it has begun."""
        if self.target.limit == self.entry.ended or self.service_line == self.line:
            return
        for began in (int(it, 16) for it in self.known_timelines() if it > self.line):
            if self.entry.began < began < self.target.limit:
                hint = "and had no new backup yet; name an earlier time"
                raise BackupError(f"the database was restored or reset at {utc(began)}, {hint}")

    def run(self) -> None:
        """Leaves the server running."""
        self.need_one_timeline()
        self.unpack()
        if problem := Server(self.backup.values["server"]).start_copy(self.unit, self.data, self.socket_folder):
            raise UnusableError(problem, self.entry, read_text(self.server_log))
        self.replay()

    def unpack(self) -> None:
        self.backup.step(f"restoring backup {self.label}")
        remove(self.folder)
        install_folder(self.folder, 0o711)
        install_folder(self.data, 0o700, "mysql")
        self.restic.need_restore_room(self.folder, int(self.entry.size), is_test=self.is_test)
        # This file of the backup names the plugins and the keys for its encryption and compression.
        prepare = [f"--defaults-file={self.data}/backup-my.cnf", "--prepare", f"--target-dir={self.data}"]
        prepare += ["--innodb-use-native-aio=OFF"]
        with self.backup.log.open("ab") as log:
            dump = self.restic.stage("dump", "--no-lock", self.entry.position, "/backup.xbstream", errors=log)
            if all(run_pipeline(dump, Stage([*AS_MYSQL, "mbstream", "-x", "-C", self.data], log))):
                log.truncate(0)
                if subprocess.call([*AS_MYSQL, "mariadb-backup", *prepare], stdout=log, stderr=log) == 0:
                    return
        raise UnusableError(f"backup {self.label} cannot be restored: {first_error(self.backup.log)}", self.entry)

    def fetch(self, number: int, file: Path, start: int, last_on_volume: int) -> LogCopy | None:
        """Takes the log from the volume if the archive lacks a part of it."""
        copy, name = self.archive.logs.get((self.line, number)), binlog_name(number)
        if last_on_volume and not (copy and copy.is_closed):
            oversized = store_for_replay(Stage([*AS_MYSQL, "cat", "--", self.service_data / name]), file, start)
            if oversized is not None:
                return LogCopy(True, 0, "", self.target.limit if number == last_on_volume else 0, "", oversized)
            # It may have been archived and deleted meanwhile.
            self.archive = Archive.read(self.restic, self.database)
            return self.fetch(number, file, start, 0)
        if not copy:
            return None
        with self.backup.log.open("wb") as log:
            dump = self.restic.stage("dump", "--no-lock", copy.snapshot, f"/{name}", errors=log)
            if (oversized := store_for_replay(dump, file, start)) is None:
                raise BackupError(f"the archive cannot be read: {first_error(self.backup.log)}")
        return copy._replace(oversized=oversized)

    def apply(self, file: Path, number: int, start: int) -> bool:
        """Returns whether the log goes beyond the target.

        Each log has a session of its own, whose end rolls back a transaction that a crash has cut off.
        """
        whole = ["mariadb-binlog", "--no-defaults", "--verify-binlog-checksum", "--skip-gtid-strict-mode"]
        whole = ["env", "TZ=UTC", *whole, "--skip-annotate-row-events", f"--start-position={start}", str(file)]
        is_latest = self.target.time == "latest"
        part = whole if is_latest else [*whole, f"--stop-datetime={utc(self.target.limit, '%Y-%m-%d %H:%M:%S')}"]
        with self.backup.log.open("wb") as log, (self.backup.run / "errors").open("wb") as errors:
            session = [*client(self.socket), "--binary-mode", "--comments", "--max-allowed-packet=1G"]
            engines = Stage(["env", "LC_ALL=C", "sed", "-E", SAME_ENGINES], errors)
            *decoded, is_applied = run_pipeline(Stage(part, errors), engines, Stage(session, log))
        if not is_applied:
            raise BackupError(f"the archive cannot be replayed: {first_error(self.backup.log)}")
        if not all(decoded):
            raise BackupError(f"{binlog_name(number)} is damaged: {first_error(self.backup.run / 'errors')}")
        return not is_latest and count_lines(part) < count_lines(whole)

    def first_position(self) -> tuple[int, int]:
        for file in self.data.glob("*backup_binlog_info"):
            if position := re.match(r"[./]*binlog\.(\d+)\s+(\d+)", try_run(*AS_MYSQL, "cat", file) or ""):
                return int(position[1]), int(position[2])
        raise BackupError(f"backup {self.label} has no position in the binary log")

    def replay(self) -> None:
        self.backup.step("replaying the archive")
        (number, start), file, until, has_arrived = self.first_position(), self.folder / "binlog", 0, False
        # A verification must need nothing but the repository.
        is_current = not self.is_test and self.service_line == self.line
        uses_volume = is_current and self.archive.is_continued_by(self.service_data, self.line)
        last_on_volume = max(binlogs_in(self.service_data), default=0) if uses_volume else 0
        last = last_on_volume or self.archive.last_number(self.line)
        oversized = 0
        while number <= last and not has_arrived:
            # The running database may need the rest.
            need_space(self.folder, 0)
            copy = self.fetch(number, file, start, last_on_volume)
            until, oversized = (copy.oversized or copy.until, copy.oversized) if copy else (0, 0)
            has_arrived = bool(copy) and file.stat().st_size > start and self.apply(file, number, start)
            if not copy or oversized or not (copy.is_closed or number == last):
                break
            number, start = number + 1, FIRST_POSITION
        file.unlink(missing_ok=True)
        if has_arrived or self.target.limit <= until or self.target.limit == self.entry.ended:
            return
        if oversized:
            reason = f"a row of about 1 GB was written at {utc(oversized)}, which MariaDB cannot replay"
            raise BackupError(f"the archive has a gap: {reason}; name that time, or a later backup")
        if number <= last:
            hint = f"name an earlier time, or `--to {self.label}`"
            raise BackupError(f"the archive has a gap in {binlog_name(number)}; {hint}")
        if self.target.time != "latest":
            end = utc(max(until, self.entry.ended))
            raise BackupError(f"the archive ends at {end}; name that time, or `--to latest`")


def store_for_replay(reader: Stage, file: Path, start: int) -> int | None:
    """Returns the time of a row that is too large or 0, and `None` if the reader has failed."""
    command, errors, environment, _ = reader
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=errors, env=environment) as child:
        assert child.stdout
        with file.open("wb") as output:
            oversized = copy_for_replay(child.stdout, output, start)
    return None if child.returncode else oversized


def count_lines(command: list[str]) -> int:
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as child:
        return sum(1 for _ in child.stdout or ())
