"""Finds the timeline that the service had at any time.

Each restore starts a timeline, and leaves the old one in the archive, so another restore can undo it. The archive can
also have timelines that the service does not descend from: those of cancelled restores, and of copies elsewhere.

So the history of a timeline gets a comment that says when it has replaced which one, and where that has ended. From the
current timeline, these comments lead back. The name of a timeline has eight hexadecimal digits, and so sorts as text.
"""

from __future__ import annotations

import json
import re
from pathlib import Path
from typing import NamedTuple

from ..backup.catalog import Catalog, Target
from ..backup.retention import Entry
from ..backup.system import BackupError, exists, now
from ..commands import CommandError
from ..files import read_text
from .pgbackrest import Backrest
from .server import greatest_start, identifier_in, timeline_in, write_as_postgres


def stamp_history(new: Path, old: Path) -> None:
    """Runs while the service is stopped, before the staged database has archived anything."""
    line, previous = timeline_in(new), ""
    if not exists(history := new / f"pg_wal/{line}.history"):
        return
    if identifier_in(old) == identifier_in(new) and (previous := timeline_in(old)):
        previous += " " + greatest_start([it.name for it in (old / "pg_wal/archive_status").rglob("*")], 24)
    write_as_postgres(history, f"# bricklayer: {line} since {now()} after {previous}", appends=True)


class Stamp(NamedTuple):
    since: int | None
    previous: str = ""
    # The last WAL file of that timeline.
    previous_end: str = ""


def position(text: str) -> int:
    high, _, low = text.partition("/")
    return (int(high, 16) << 32) + int(low, 16)


class Timelines:
    """Those in the archive of the last candidate. `data` is the data directory, if that has the same database."""

    def __init__(self, backrest: Backrest, target: Target, data: Path | None) -> None:
        self.backrest, self.target, self.data, self.chosen = backrest, target, data, target.candidates[0]
        self.entries = [it for it in target.catalog.entries if it.archive == self.chosen.archive]
        self.folder = f"archive/{backrest.backup.name}/{self.chosen.archive}"
        files = json.loads(backrest.output("repo-ls", "--output=json", r"--filter=\.history$", self.folder))
        # When each history was written.
        self.times: dict[str, int] = {name[:8]: file["time"] for name, file in files.items() if name != "."}
        self.current = (data and timeline_in(data)) or self.newest_below("FFFFFFFF", self.entries[-1])

    def history(self, line: str) -> str:
        """Empty if it has expired."""
        if self.data and (text := read_text(self.data / f"pg_wal/{line}.history")):
            return text
        try:
            return self.backrest.output("repo-get", f"{self.folder}/{line}.history") if line in self.times else ""
        except CommandError:
            raise BackupError(f"the history of timeline {line} cannot be read") from None

    def stamp(self, line: str) -> Stamp:
        comments = re.findall(rf"^# bricklayer: {line} since (\d+) after ?(\w*) ?(\w*)", self.history(line), re.M)
        for since, previous, previous_end in comments[-1:]:
            return Stamp(int(since), previous, previous_end) if previous < line else Stamp(int(since))
        # A restore by hand leaves no comment. The time of the file is wrong in a copy of the repository. Without a
        # history, a timeline is as old as its backups.
        return Stamp(self.times.get(line) or next((it.began for it in self.entries if it.timeline == line), None))

    def newest_below(self, line: str, entry: Entry) -> str:
        """The highest lower timeline that is younger than the backup, or that of the backup."""
        between = (it for it in sorted(self.times, reverse=True) if entry.timeline < it < line)
        return next((it for it in between if (self.stamp(it).since or 0) >= entry.began), entry.timeline)

    def at_target(self) -> tuple[str, str]:
        """The timeline that the service had then, and its last WAL file, if that is known."""
        line, end = self.current, ""
        if self.target.limit == self.chosen.ended:
            return self.chosen.timeline, end
        while self.target.time != "latest" and line != self.chosen.timeline:
            stamp = self.stamp(line)
            if stamp.since is not None and stamp.since < self.target.limit:
                break
            line, end = stamp.previous or self.newest_below(line, self.chosen), stamp.previous_end
        return line, end

    def ancestors(self, line: str) -> list[Entry]:
        """The candidates from which the timeline descends."""
        forks = {int(old): position(at) for old, at in re.findall(r"^(\d+)\s+(\w+/\w+)", self.history(line), re.M)}
        own = (it for it in self.target.candidates if it.archive == self.chosen.archive)
        return [it for it in own if it.timeline == line or forks.get(int(it.timeline, 16), -1) >= position(it.position)]

    def highest(self) -> str:
        """In any repository of the database."""
        return max(self.current, *self.times, *(Catalog.of(it).highest_timeline for it in self.backrest.backup.peers()))
