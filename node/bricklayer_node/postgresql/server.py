"""The database of a service, as a backup sees it."""

from __future__ import annotations

import re
import sys
from contextlib import suppress
from pathlib import Path

from ..backup.settings import Backup
from ..backup.source import Activity
from ..backup.system import names_in
from ..commands import as_user, run, try_run

SOCKETS = Path("/var/run/postgresql")
AS_POSTGRES = as_user("postgres")
GAP = "bricklayer-archive-gap"
ACTIVITY = """
    select system_identifier, left(pg_walfile_name(pg_current_wal_lsn()), 8),
      case when current_setting('archive_mode') = 'off' then '-' else (
        select coalesce(greatest(0, extract(epoch from now() - min(modification)))::int, 0)::text
        from pg_ls_archive_statusdir() where name like '%.ready'
          and (pg_stat_file('{pushed}/' || left(name, -6), true)).size is null) end,
      coalesce((pg_stat_file('{gap}', true)).size, (pg_stat_file('{common_gap}', true)).size) is not null
    from pg_control_system() where current_setting('data_directory') = '{data}'"""


class Server:
    def __init__(self, backup: Backup) -> None:
        self.data, self.port = Path(backup.values["data"]), backup.values["port"]
        # It exists while the archive has a gap, and is on the volume so that it moves with the database. Whoever does
        # not know the backups of the database writes the common one.
        self.gap, self.common_gap = self.data / f"{GAP}.{backup.name}", self.data / GAP
        # It has an empty file for each WAL file that this repository has, and that PostgreSQL still takes for waiting.
        # Here, it moves with the database, but no backup or conversion copies it to one with the same names of files.
        self.pushed = self.data / "pg_wal/archive_status/bricklayer" / backup.name

    def has_socket(self) -> bool:
        return (SOCKETS / f".s.PGSQL.{self.port}").is_socket()

    def ask(self, query: str, seconds: int = 6) -> str | None:
        # Any version will do. Debian's wrapper, which chooses one, takes twice as long as a query.
        psql = max(Path("/usr/lib/postgresql").glob("*/bin/psql"), default=Path("psql"))
        login = ["-h", str(SOCKETS), "-p", self.port, "-d", "template1"]
        answer = try_run(*AS_POSTGRES, "timeout", "-k", "1", str(seconds), psql, "-XAtqF\t", *login, "-c", query)
        return answer and answer.rstrip("\n")

    def activity(self) -> Activity | None:
        if not self.has_socket() or not (answer := self.ask(ACTIVITY.format_map(vars(self)))):
            return None
        identifier, timeline, lag, has_gap = answer.split("\t")
        return Activity(identifier, timeline, None if lag == "-" else int(lag), has_gap == "t")


def write_as_postgres(file: Path, line: str, *, appends: bool = False) -> None:
    """That user could have replaced the file with a link."""
    options = ["oflag=append", "conv=notrunc,fsync"] if appends else ["conv=fsync"]
    run(*AS_POSTGRES, "dd", f"of={file}", *options, "status=none", stdin=f"{line}\n")


def identifier_in(data: Path) -> str:
    with suppress(OSError), (data / "global/pg_control").open("rb") as control:
        return str(int.from_bytes(start, sys.byteorder)) if (start := control.read(8)) else ""
    return ""


def waiting_in(data: Path) -> list[str]:
    """The WAL files that the database has not archived, oldest first."""
    return sorted(it.removesuffix(".ready") for it in names_in(data / "pg_wal/archive_status") if it.endswith(".ready"))


def greatest_start(names: list[str], digits: int) -> str:
    """The name of a WAL file has 24 digits, and begins with the 8 of its timeline."""
    return max((it[:digits] for it in names if re.match(f"[0-9A-F]{{{digits}}}", it)), default="")


def timeline_in(data: Path) -> str:
    return greatest_start(names_in(data / "pg_wal"), 8)
