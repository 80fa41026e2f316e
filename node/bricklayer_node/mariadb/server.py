"""The database of a service, as a backup sees it. `src/features/mariadb/README.md` describes its files."""

import os
import re
import subprocess
import sys
import time
from contextlib import suppress
from pathlib import Path

from .. import units
from ..backup.system import BackupError, install_folder, last_line, lines_of, names_in, now
from ..commands import as_user, run, try_run
from ..files import read_text, sync

AS_MYSQL = as_user("mysql")
DAEMON = "/usr/sbin/mariadbd"
# It runs no events, and has no network and no binary log.
COPY_OPTIONS = """--event-scheduler=OFF --skip-slave-start --extra-port=0 --general-log=OFF --slow-query-log=OFF
    --skip-networking --skip-ssl --require-secure-transport=OFF --skip-log-bin --innodb-buffer-pool-size=128M
    --innodb-flush-log-at-trx-commit=0 --max-allowed-packet=1G --secure-timestamp=NO --innodb-strict-mode=OFF""".split()
COPY_PROPERTIES = "User=mysql ProtectSystem=strict OOMScoreAdjust=1000 LimitNOFILE=32768 TimeoutStopSec=1h".split()


def login(socket: Path) -> list[str]:
    return ["--no-defaults", f"--socket={socket}", "--user=root", "--skip-ssl"]


def client(socket: Path) -> list[str]:
    """Runs its input as root, whatever the settings of the server are."""
    options = ["--connect-timeout=6", "--skip-reconnect", "--batch", "--raw", "--skip-column-names"]
    options += ["--loose-skip-print-query-on-error", "--default-character-set=utf8mb4"]
    session = "set sql_mode = '', autocommit = 1, max_statement_time = 0"
    return ["mariadb", *login(socket), *options, f"--init-command={session}"]


class Server:
    def __init__(self, service: str) -> None:
        self.unit, self.settings = f"bricklayer-mariadb-{service}.service", f"/etc/bricklayer/mariadb/{service}/my.cnf"
        self.runtime = Path(f"/run/bricklayer-mariadb-{service}")
        self.socket = self.runtime / "server/socket"

    def binlog_position(self) -> tuple[int, int]:
        """The number of the current binary log, and the end of its last transaction."""
        if position := re.match(r"binlog\.(\d+)\s+(\d+)", run(*client(self.socket), "-e", "show master status")):
            return int(position[1]), int(position[2])
        raise BackupError("the database writes no binary log")

    def start_copy(self, unit: str, data: Path, folder: Path) -> str:
        """Starts a server that can write only to `data`, and to the folder of its socket. Returns the problem."""
        install_folder(folder, 0o700, "mysql")
        socket, log = folder / "socket", Path(f"{folder}.log")
        command = [DAEMON, f"--defaults-file={self.settings}", f"--datadir={data}", f"--tmpdir={data}"]
        command += [f"--socket={socket}", f"--pid-file={folder}/pid", *COPY_OPTIONS]
        places = [f"ReadWritePaths={data} {folder}", f"StandardOutput=truncate:{log}"]
        units.start_transient(unit, command, *COPY_PROPERTIES, *places)
        while True:
            if socket.is_socket():
                probe = subprocess.run([*client(socket), "-e", "do 1"], capture_output=True, errors="replace")
                if probe.returncode == 0 or "Access denied" in probe.stderr:
                    return last_line(probe.stderr) if probe.returncode else ""
            if not units.is_active(unit):
                return f"the temporary server does not start: {first_error(log)}"
            time.sleep(0.2)


def installed_version() -> str:
    """The release series, such as 10.11."""
    return "".join(re.findall(r" Ver (\d+\.\d+)", run(DAEMON, "--no-defaults", "--version")))


def read_note(data: Path, name: str) -> str:
    """Empty if it is missing. The user mysql could replace the file with a link."""
    return (try_run(*AS_MYSQL, "grep", "-sxEm1", "[0-9A-Fa-f.]+", "--", data / f"bricklayer-{name}") or "").strip()


def write_note(data: Path, name: str, text: str) -> None:
    run(*AS_MYSQL, "dd", f"of={data}/bricklayer-new", "conv=fsync", "status=none", stdin=f"{text}\n")
    run(*AS_MYSQL, "mv", "-fT", "--", data / "bricklayer-new", data / f"bricklayer-{name}")
    sync(data)


def begin_timeline(data: Path) -> None:
    """From now on, the binary log does not continue any earlier backup."""
    write_note(data, "timeline", f"{max(int(read_note(data, 'timeline') or '0', 16) + 1, now()):08X}")


def binlog_name(number: int) -> str:
    return f"binlog.{number:06}"


def binlogs_in(data: Path) -> dict[int, int]:
    """The size of each binary log, oldest first."""
    sizes = {}
    for name in (it for it in names_in(data) if re.fullmatch(r"binlog\.\d+", it)):
        # The server deletes those that are archived.
        with suppress(FileNotFoundError):
            sizes[int(name.partition(".")[2])] = (data / name).lstat().st_size
    return dict(sorted(sizes.items()))


def created_at(data: Path, number: int) -> str:
    """The time in the first event."""
    with suppress(OSError), open(os.open(data / binlog_name(number), os.O_RDONLY | os.O_NOFOLLOW), "rb") as log:
        return str(int.from_bytes(field, sys.byteorder)) if (field := log.read(8)[4:]) else ""
    return ""


def first_error(log: Path) -> str:
    """The line of a program's output that explains its failure."""
    lines = [it for it in lines_of(read_text(log)) if it.strip()]
    errors = [it for it in lines if re.search("ERROR|[Ee]rror:|Unknown suffix|Errcode", it)]
    return re.sub(r"^[^ ]*mariadb(d|-backup): ", "", "".join(errors[:1] or lines[-1:]).rpartition("[ERROR] ")[2])[:300]
