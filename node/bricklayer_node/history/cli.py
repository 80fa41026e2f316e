"""history COMMAND VOLUME ROOT [ARGUMENT]...: `src/features/file_history/README.md` describes the commands."""

from __future__ import annotations

import json
import os
import signal
import sys
from collections.abc import Iterator
from pathlib import Path

from ..backup.files.versions import Scanner, print_copies
from ..backup.system import EXPECTED, BackupError
from ..files import locked, read_text, replace_file
from ..snapshots import RUN
from .put_back import put_back
from .storage import Storage

RESULTS = RUN / "history"


def copies(storage: Storage, *paths: str) -> Iterator[dict[str, object]]:
    scanner, temporary = Scanner(paths), storage.temporary_names()
    yield scanner.scan("", storage.files)
    for name in storage.names():
        with storage.kept(name) as snapshot:
            if snapshot:
                yield {**scanner.scan(name, snapshot), "temporary": name in temporary}


def put_back_once(storage: Storage, request: str, *arguments: str) -> None:
    """bricklayer repeats a command whose reply was lost, which must not make a second copy."""
    name, path, note, kind = arguments
    with locked(RESULTS / f"{storage.run.name}.lock"):
        if not read_text(RESULTS / request):
            placed = put_back(storage, name, Path(path), note, is_share=kind == "share")
            replace_file(RESULTS / request, json.dumps(str(placed)), 0o600)


def main(command: str = "", *arguments: str) -> int:
    # A time limit must not leave half a copy behind.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("the restore was interrupted"))
    os.chdir("/")
    try:
        if command == "result":
            print(read_text(RESULTS / arguments[0]) or "null")
        elif command == "versions":
            print_copies(copies(Storage(arguments[0], Path(arguments[1])), *arguments[2:]))
        elif command == "put-back":
            put_back_once(Storage(arguments[0], Path(arguments[1])), *arguments[2:])
        else:
            raise BackupError(f"{command} is not a command")
    except EXPECTED as error:
        print(error, file=sys.stderr)
        return 1
    return 0
