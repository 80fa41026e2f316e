"""Copies names and metadata from the current replica to the stale one, while the service goes on changing them.

GlusterFS's own healer cannot be used for this. It keeps the old name of a file that it has put aside before, gives up a
directory at a blamed symbolic link, and merges the two sides of a dirty directory.

Any step can be interrupted. A new file is blamed before it is created, and a counter is lowered only after the copy, by
what it was before. So whatever differs always has a mark.
"""

import errno
import os
import stat
from collections import Counter
from collections.abc import Iterator
from contextlib import suppress
from itertools import islice
from uuid import UUID

from ..gluster.brick import GONE, Name
from . import comparison, handles, marks, metadata, names, scans
from .crew import Crew
from .files import FileHealer
from .marks import Mark
from .replica import Replica
from .results import FILE_COST, Progress

# After so many passes, a file that is still missing is in a directory that differs without a mark.
MOST_MISSES = 20
# Each change of a name waits for the disk, and those at the same time share that wait.
THREADS = 16
# The service can change a directory only between these batches.
NAMES_PER_LOCK = 64


class Healer:
    def __init__(self, replica: Replica, progress: Progress, *, copies_data: bool) -> None:
        self.replica, self.source, self.sink, self.progress = replica, replica.own, replica.peer, progress
        self.key, self.crew = marks.blame_key(replica), Crew(replica, THREADS)
        self.files = FileHealer(replica, copies_data=copies_data)
        self.pending: list[UUID] = []
        self.misses: Counter[UUID] = Counter()
        # An earlier release has left files here on both bricks.
        names.empty_parking(replica, self.source, keep_live=False)

    def find_work(self) -> bool:
        has_files = self.files.copies_data and not self.files.backlog
        for mark in marks.listed(self.replica, self.key):
            if stat.S_ISDIR(mark.status.st_mode):
                self.pending.append(mark.file)
            elif not handles.remove_if_nameless(mark):
                has_files = has_files or self.files.needs_work(mark)
        return has_files or bool(self.pending)

    def work(self) -> list[str]:
        """Returns the failures. Most depend on another directory, and end with the next pass."""
        failures = self.heal_directories()
        for mark, error in self.crew.run(self.heal_file, self.files.plan(self.progress)):
            if error:
                handles.remove_if_nameless(self.replica.locate(mark.file))
                failures[mark.file] = error
        failures = {file: error for file, error in failures.items() if self.replica.locate(file)}
        self.misses = Counter({file: self.misses[file] + 1 for file, error in failures.items() if error.errno in GONE})
        if MOST_MISSES in self.misses.values():
            scans.mend(self.replica)
            comparison.blame_all(self.replica, only_directories=True)
        # What the service has created during this pass is missing until the next one.
        failures = {file: error for file, error in failures.items() if self.misses[file] != 1}
        # Parked files use space, inodes and some of the 100 links that a file may have.
        needs_room = any(error.errno in (errno.EMLINK, errno.ENOSPC) for error in failures.values())
        if needs_room or not failures:
            names.empty_parking(self.replica, self.sink, keep_live=not needs_room)
        return [f"cannot heal {self.replica.handle(file)}: {error.strerror}" for file, error in failures.items()]

    def finish(self) -> None:
        names.empty_parking(self.replica, self.sink, keep_live=False)

    def heal_file(self, replica: Replica, mark: Mark) -> None:
        self.files.heal(replica, mark, self.progress)

    def estimate_total(self) -> int:
        """Nothing lists the files below a missing directory. Each counts twice: for its name, and for the rest."""
        inodes, size = (max(own - peer, 0) for own, peer in zip(self.source.usage(), self.sink.usage()))
        return self.progress.done + 2 * FILE_COST * inodes + size

    def heal_directories(self) -> dict[UUID, OSError]:
        failures: dict[UUID, OSError] = {}
        self.progress.total = self.estimate_total() if self.files.copies_data else 0
        while self.pending:
            mark = marks.read(self.replica, self.pending.pop(), self.key)
            if mark and mark.file == self.replica.parking:
                marks.blame(self.replica, mark.file, -mark.counters)
            elif mark and any(mark.counters):
                try:
                    with handles.kept(self.replica, mark.file):
                        self.heal_directory(mark)
                    failures.pop(mark.file, None)
                except OSError as error:
                    failures[mark.file] = error.with_traceback(None)
        return failures

    def heal_directory(self, mark: Mark) -> None:
        self.sink.get(mark.file)
        changes = self.changes_of(mark.file)
        texts = set(os.listdir(changes) if os.path.isdir(changes) else ())
        is_complete = self.replica.lists_changed_names and os.path.isdir(changes)
        if mark.counters.data or (mark.counters.names and not is_complete):
            texts.update(self.differing_names(mark))
        left, failure = (Name(mark.file, text) for text in texts), None
        while batch := list(islice(left, NAMES_PER_LOCK)):
            # A client lists a name before it changes it, and holds this lock until it has raised the mark.
            with self.replica.locked(mark.file):
                for _, error in self.crew.run(self.heal_name, batch):
                    failure = error or failure
        if failure:
            raise failure
        metadata.copy(self.source, self.sink, mark.file, self.sink.get(mark.file))
        # The brick drops its list of changed names if the mark becomes zero.
        with self.replica.locked(mark.file):
            marks.blame(self.replica, mark.file, -mark.counters)

    def changes_of(self, directory: UUID) -> bytes:
        return os.fsencode(f"{self.replica.indices}/entry-changes/{directory}")

    def differing_names(self, mark: Mark) -> Iterator[bytes]:
        wanted = {file.id.bytes + name.text for name, file in self.source.entries(mark.file)}
        for name, file in self.sink.entries(mark.file):
            if file.id.int and (entry := file.id.bytes + name.text) in wanted:
                wanted.remove(entry)
            else:
                yield name.text
        while wanted:
            yield wanted.pop()[16:]

    def heal_name(self, replica: Replica, name: Name) -> None:
        added = names.heal(replica, name)
        if added and added.is_directory:
            self.pending.append(added.id)
        with suppress(FileNotFoundError):
            os.unlink(self.changes_of(name.directory) + b"/" + name.text)
        self.progress.advance(FILE_COST)
