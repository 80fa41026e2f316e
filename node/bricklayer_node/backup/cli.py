"""backup NAME COMMAND [ARGUMENT]...: `README.md` describes the commands."""

import os
import sys
from collections.abc import Callable

from ..files import locked
from ..mariadb.backup import Mariadb
from ..postgresql import archive
from ..postgresql.backup import Postgresql
from . import jobs, restore, setup, tasks
from .files.backup import Files
from .query import query
from .settings import Backup, NotInstalledError
from .source import Source
from .system import EXPECTED, BackupError, as_line
from .tick import tick

KINDS: dict[str, Callable[[Backup], Source]] = {"files": Files, "database": Postgresql, "mariadb": Mariadb}


def exchange(source: Source, *, goes_back: bool) -> None:
    source.backup.need_mount()
    jobs.interrupt_jobs(source)
    with locked(source.backup.run / "lock"):
        restore.exchange(source, goes_back=goes_back)


COMMANDS: dict[str, Callable[..., object]] = {
    "configure": setup.configure,
    "create": setup.create_repository,
    "accept-keep": lambda source: (source.backup.state / "surplus").unlink(missing_ok=True),
    "remove": setup.remove_backup,
    "tick": tick,
    "start": jobs.start_job,
    "swap": lambda source: exchange(source, goes_back=False),
    "swap-back": lambda source: exchange(source, goes_back=True),
    "catalog": lambda source: print(setup.read_repository(source).text, end=""),
    "query": lambda source, job="": print("".join(map(as_line, query(source, job))), end=""),
    "job": jobs.run_job,
    "task": lambda source, *arguments: print(tasks.run_task(source, *arguments) or ""),
    "mount": lambda source: source.repository.mount(),
    "take-over": lambda source: source.take_over(),
    # A job of release 852dd670 calls these, if it outlasts the upgrade.
    "adopt": lambda source: source.take_over() if isinstance(source, Files) else None,
    "archive-rest": lambda source: None if isinstance(source, Files) else source.take_over(),
    "expire": lambda source, when, time: tasks.expire(source, makes_room=when == "before", time=int(time)),
}


def dispatch(name: str, command: str, *arguments: str) -> None:
    backup = Backup(name)
    if (kind := backup.values["kind"]) not in KINDS:
        raise BackupError(f"backup {name} has the unknown kind '{kind}'")
    source = KINDS[kind](backup)
    if command in COMMANDS:
        COMMANDS[command](source, *arguments)
    elif command in source.commands():
        source.commands()[command](*arguments)
    else:
        raise BackupError(f"{command} is not a command")


def main(name: str = "", command: str = "", *arguments: str) -> int:
    os.environ["LC_ALL"] = "C"
    if command == "fetch":
        return archive.fetch(name, *arguments)
    # A working directory on the volume would keep it from being unmounted.
    os.chdir("/")
    try:
        dispatch(name, command, *arguments)
    except EXPECTED as error:
        print(error, file=sys.stderr)
        return 127 if isinstance(error, NotInstalledError) else 1
    return 0
