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
from uuid import UUID

from . import comparison, handles, marks, metadata, scans
from .brick import GONE, ROOT, Brick, File, Name
from .marks import Counters, Mark
from .replica import Replica, is_internal

# After so many passes, a file that is still missing is in a directory that differs without a mark.
MOST_MISSES = 20


def needs_work(mark: Mark) -> bool:
    return any(mark.counters) if stat.S_ISDIR(mark.status.st_mode) else mark.counters.metadata != 0


class NameHealer:
    def __init__(self, replica: Replica) -> None:
        self.replica, self.source, self.sink = replica, replica.own, replica.peer
        self.key = marks.blame_key(replica)
        self.pending: list[UUID] = []
        self.misses: Counter[UUID] = Counter()
        # An earlier release has left files here on both bricks.
        self.empty_parking(self.source, keep_live=False)

    def find_work(self) -> bool:
        """Directories come first, because they create the files."""
        directories: list[UUID] = []
        for mark in filter(needs_work, marks.listed(self.replica, self.key)):
            (directories if stat.S_ISDIR(mark.status.st_mode) else self.pending).append(mark.file)
        self.pending += directories
        return bool(self.pending)

    def work(self) -> list[str]:
        """Returns the failures. Most depend on another directory, and end with the next pass."""
        failures: dict[UUID, OSError] = {}
        while self.pending:
            file = self.pending.pop()
            try:
                self.heal(file)
                failures.pop(file, None)
            except OSError as error:
                handles.remove_if_nameless(self.replica.locate(file))
                failures[file] = error.with_traceback(None)
        failures = {file: error for file, error in failures.items() if self.replica.locate(file)}
        self.misses = Counter({file: self.misses[file] + 1 for file, error in failures.items() if error.errno in GONE})
        if MOST_MISSES in self.misses.values():
            scans.mend(self.replica)
            comparison.blame_all(self.replica, only_directories=True)
        # Parked files use space, inodes and some of the 100 links that a file may have.
        needs_room = any(error.errno in (errno.EMLINK, errno.ENOSPC) for error in failures.values())
        if needs_room or not failures:
            self.empty_parking(self.sink, keep_live=not needs_room)
        return [f"cannot heal {self.replica.handle(file)}: {error.strerror}" for file, error in failures.items()]

    def finish(self) -> None:
        self.empty_parking(self.sink, keep_live=False)

    def heal(self, file: UUID) -> None:
        mark = marks.read(self.replica, file, self.key)
        if not mark or not needs_work(mark):
            return
        if file == self.replica.parking:
            marks.blame(self.replica, file, -mark.counters)
        elif stat.S_ISDIR(mark.status.st_mode):
            with handles.kept(self.replica, file):
                self.heal_directory(mark)
        else:
            metadata.copy(self.source, self.sink, file)
            marks.blame(self.replica, file, Counters(metadata=-mark.counters.metadata))

    def heal_directory(self, mark: Mark) -> None:
        self.sink.get(mark.file)
        changes = os.fsencode(f"{self.replica.indices}/entry-changes/{mark.file}")
        texts = set(os.listdir(changes) if os.path.isdir(changes) else ())
        is_complete = self.replica.lists_changed_names and os.path.isdir(changes)
        if mark.counters.data or (mark.counters.names and not is_complete):
            texts.update(self.differing_names(mark))
        failure = None
        for text in texts:
            try:
                # A client lists a name before it changes it, and holds this lock until it has raised the mark.
                with self.replica.locked(mark.file):
                    self.heal_name(Name(mark.file, text))
                    with suppress(FileNotFoundError):
                        os.unlink(changes + b"/" + text)
            except OSError as error:
                failure = error
        if failure:
            raise failure
        metadata.copy(self.source, self.sink, mark.file)
        # The brick drops its list of changed names if the mark becomes zero.
        with self.replica.locked(mark.file):
            marks.blame(self.replica, mark.file, -mark.counters)

    def differing_names(self, mark: Mark) -> Iterator[bytes]:
        wanted = {name.text: file.id for name, file in self.source.entries(mark.file)}
        for name, file in self.sink.entries(mark.file):
            if wanted.pop(name.text, None) != file.id or not file.id.int:
                yield name.text
        yield from wanted

    def heal_name(self, name: Name) -> None:
        if is_internal(name):
            return
        wanted, found = self.source.find(name), self.sink.find(name)
        if wanted and found and wanted.id == found.id:
            return
        if found:
            self.remove(name, found)
        if wanted:
            self.add(name, wanted)
            self.pending.append(wanted.id)

    def remove(self, name: Name, file: File) -> None:
        """Parks what may have moved, so that its contents need not be copied again."""
        if not file.is_directory and (file.links > 1 or not self.replica.locate(file.id)):
            self.sink.unlink(name)
            return
        self.replica.make_parking(self.sink)
        self.sink.rename(name, self.parked(file))

    def add(self, name: Name, file: File) -> None:
        if not self.sink.find(file.id):
            marks.blame(self.replica, file.id, marks.everything(file.mode))
            self.create(name, file)
        elif file.is_directory:
            # A listing of all files can miss a directory that is being renamed.
            marks.blame(self.replica, file.id, marks.everything(file.mode))
            # A rename that fails would cost the directory its handle.
            if name.directory != ROOT and any(it.directory == file.id for it in self.sink.path_of(name.directory)):
                raise OSError(errno.EAGAIN, "it has not left its former parent yet")
            self.sink.rename(self.sink.path_of(file.id)[-1], name)
        elif self.sink.find(self.replica.parking) and self.sink.find(self.parked(file)):
            self.sink.rename(self.parked(file), name)
        else:
            self.sink.link(file.id, name)

    def create(self, name: Name, file: File) -> None:
        if file.is_directory:
            self.sink.make_directory(name, file.id)
        elif stat.S_ISLNK(file.mode):
            self.sink.make_symlink(name, file.id, os.readlink(os.fsencode(self.replica.handle(file.id))))
        else:
            self.sink.make_node(name, file)

    def parked(self, file: File) -> Name:
        return Name(self.replica.parking, str(file.id).encode())

    def empty_parking(self, brick: Brick, *, keep_live: bool) -> None:
        if brick.find(self.replica.parking_name):
            for name, file in list(brick.entries(self.replica.parking)):
                if not (keep_live and self.replica.locate(file.id)):
                    brick.remove_tree(name)
