"""A server on a restored copy. It cannot disturb the service.

It has no network, archives nothing, and can write only to its folder, also if the archive has the path of a tablespace.
"""

from __future__ import annotations

import re
import subprocess
import time
from pathlib import Path

from .. import units
from ..backup.settings import PROGRAM, Backup
from ..backup.system import MIB, BackupError, free_bytes, install_folder, lines_of
from ..commands import Word, run, succeeds
from ..files import read_text
from .server import AS_POSTGRES

# With `archive_mode`, the server keeps the files of the new timeline, and the service archives them later.
SETTINGS = """listen_addresses= port=5432 ssl=off archive_mode=on archive_command= hot_standby=off shared_buffers=128MB
    huge_pages=off max_worker_processes=0 synchronous_standby_names= logging_collector=off log_destination=stderr
    lc_messages=C restart_after_crash=off log_timezone=UTC""".split()
PROPERTIES = "User=postgres ProtectSystem=strict KillMode=mixed KillSignal=SIGINT TimeoutStopSec=1h".split()


class CopyServer:
    def __init__(self, backup: Backup, purpose: str, folder: Path) -> None:
        self.backup, self.unit, self.folder, self.data = backup, backup.copy_unit(purpose), folder, folder / "data"
        self.socket, self.log_file = backup.run / purpose, backup.run / f"{purpose}.log"

    def version(self) -> str:
        return (self.data / "PG_VERSION").read_text().strip()

    def program(self, name: str) -> Path:
        folder = Path("/usr/lib/postgresql", self.version(), "bin")
        return (folder if folder.is_dir() else Path("/usr/bin")) / name

    def start(self, *settings: str) -> bool:
        """Returns once it has replayed the archive, or else has ended."""
        backup = self.backup
        install_folder(self.socket, 0o700, "postgres")
        own = [f"config_file={backup.values['server_config']}", f"unix_socket_directories={self.socket}"]
        own += [f"restore_command={PROGRAM} {backup.name} fetch %f %p"]
        options = [word for setting in (*settings, *SETTINGS, *own) for word in ("-c", setting)]
        places = [f"Environment=TMPDIR={self.socket}", f"ReadWritePaths={self.folder} {self.socket}"]
        places += [f"StandardOutput=truncate:{self.log_file}"]
        units.start_transient(self.unit, [self.program("postgres"), "-D", self.data, *options], *PROPERTIES, *places)
        while not succeeds(self.program("pg_isready"), "-q", "-h", self.socket, "-p", "5432", "-U", "postgres"):
            if not units.is_active(self.unit):
                return False
            # Nobody knows in advance how much the archive adds, and the running database may need the rest.
            if free_bytes(self.folder) < 128 * MIB:
                units.systemctl("kill", "--signal=SIGQUIT", self.unit)
                raise BackupError(f"replaying the archive would fill the disk of {self.folder}")
            time.sleep(0.2)
        return True

    def stop(self) -> None:
        units.stop(self.unit)

    def log(self) -> str:
        return read_text(self.log_file)

    def has_ended_early(self) -> bool:
        return "recovery ended before configured recovery target" in self.log()

    def last_file(self) -> str:
        return max(re.findall(r'restored log file "([0-9A-F]{24})"', self.log()), default="")

    def last_transaction(self) -> str:
        return "".join(re.findall("last completed transaction was at log time (.*)", self.log())[-1:])

    def first_error(self) -> str:
        lines = (it for it in lines_of(self.log()) if "the database system is" not in it)
        errors = filter(None, (re.match(r".*(?:ERROR: \[\d*\]|FATAL|PANIC): *(.*)", it) for it in lines))
        return next((it[1] for it in errors), "the server has stopped")

    def control_data(self) -> str:
        return run(self.program("pg_controldata"), self.data)

    def find_damage(self, program: str, *arguments: Word, is_quiet: bool = False) -> str | None:
        """Runs a check. Returns what it has found."""
        options = "-c statement_timeout=0 -c lock_timeout=0 -c default_transaction_read_only=off"
        login = ["env", f"PGHOST={self.socket}", "PGPORT=5432", f"PGOPTIONS={options}"]
        with self.backup.log.open("ab") as log:
            command = [*AS_POSTGRES, *login, self.program(program), *arguments]
            if subprocess.call(command, stdout=subprocess.DEVNULL if is_quiet else log, stderr=log) == 0:
                return None
        lines = lines_of(read_text(self.backup.log))
        findings = [it for it in lines if not re.search(r": warning: |^Checksum op|^[A-Za-z ]*: *\d*$", it)]
        return " ".join(" ".join(findings[:2]).split())
