"""Compares the replicas of one set without any lock.

A change reaches the bricks at different moments. So a mismatch is only a suspect at first. It is dropped as soon as the
replicas are seen to agree, and is a difference only if nothing about the file changes during all rechecks.
A file that keeps changing, such as a shard of an image, differs if one of its pages stays different for a minute.
No change explains a read error, so that is a difference even in a busy file.
"""

import errno
import hashlib
import os
import stat
from collections.abc import Hashable, Iterator, Sequence
from contextlib import ExitStack
from itertools import chain
from typing import Callable, NamedTuple, Optional

from .contents import data_blocks, read_block
from .pace import BLOCK, ENTRY_COST, PAGE, Pace
from .tree import GONE, Entry, Names, NoVerdict, Tree, printable

RECHECK_PAUSES = (1, 2, 4)
BUSY_PAUSES = (2, 4, 9, 15, 30)
"""A write that takes longer to reach a brick leaves a mark, which ends the comparison."""
MOST_DIFFERENCES = 10_000
"""Further differences are only counted. This also limits the suspects that wait for a recheck."""
# A name that now belongs to another type of file causes the additional errors.
CHANGED = (*GONE, errno.EINVAL, errno.EISDIR, errno.ESPIPE, errno.ENXIO)


class Mismatch(NamedTuple):
    path: Names
    kind: str
    values: dict[int, Hashable]
    """What each replica has, by its position in the set. An arbiter has no size and no contents."""
    entries: Sequence[Optional[Entry]] = ()
    offset: int = 0
    """The contents are equal up to here, except for the failed blocks."""
    shared_path: Names = ()
    """For an extra link, a name of the same file that all replicas have."""
    failed_blocks: tuple[int, ...] = ()
    """The offsets of the unreadable blocks before `offset`."""
    digests: Optional[dict[int, Hashable]] = None
    """For an unreadable file, what each replica has in the first readable block that differs."""
    intact: frozenset[int] = frozenset()
    """The replicas with data that are known to be right. `evidence.py` finds this and the next two."""
    ranges: tuple[tuple[int, int], ...] = ()
    """Where the contents differ."""
    versions: Optional[dict[int, Hashable]] = None
    """What each replica has in the whole file."""

    def groups(self) -> list[list[int]]:
        """The replicas that agree with each other. Those that have a missing name, or a read error, come first."""
        groups: dict[Hashable, list[int]] = {True: []}
        for position, value in self.values.items():
            groups.setdefault(value, []).append(position)
        return [group for group in groups.values() if group]

    def is_changing(self) -> bool:
        is_marked = any(entry.is_marked for entry in self.entries if entry)
        return self.kind == "changing" or (is_marked and self.kind != "missing")


def differ(values: dict[int, Hashable]) -> bool:
    first, *others = values.values()
    return any(other != first for other in others)


def is_same_directory(entries: Sequence[Optional[Entry]]) -> bool:
    return all(it and it.type == stat.S_IFDIR for it in entries) and len({it.id for it in entries if it}) == 1


class Comparison:
    def __init__(self, trees: Sequence[Tree], contents: bool, pace: Pace, roots: Sequence[Names] = ((),)) -> None:
        self.trees, self.contents, self.pace = trees, contents, pace
        self.differences: list[Mismatch] = []
        self.different = self.busy = 0
        self.unsettled: list[Mismatch] = []
        """What has differed in every check, but was changing."""
        self.unreadable: set[str] = set()
        """The hosts that have had a read error, even if a recheck has succeeded."""
        self._suspects: list[Mismatch] = []
        self._roots: list[Names] = list(roots)

    def run(self, require_settled: Callable[[], None]) -> None:
        """`require_settled` raises an exception while the replicas may differ for a known reason."""
        require_settled()
        while self._roots:
            for path, entries in self._walk(self._roots.pop()):
                self.pace.entries += 1
                mismatch = self._compare(path, entries)
                if mismatch:
                    self._suspects.append(mismatch)
                if len(self._suspects) >= MOST_DIFFERENCES:
                    self._recheck(require_settled)
            if not self._roots:
                self._recheck(require_settled)
        self._find_extra_links()

    def _walk(self, root: Names) -> Iterator[tuple[Names, Sequence[Optional[Entry]]]]:
        """Keeps one open listing for each level, so that the size of a directory does not matter."""
        levels: list[Iterator[Names]] = [iter([root])]
        while levels:
            path = next(levels[-1], None)
            if path is None:
                levels.pop()
                continue
            entries = self.read_entries(path)
            yield path, entries
            if is_same_directory(entries):
                levels.append(self._children(path))

    def _children(self, path: Names) -> Iterator[Names]:
        try:
            for position, tree in enumerate(self.trees):
                for child in tree.children(path):
                    self.pace.spend(ENTRY_COST // len(self.trees))
                    if not any(earlier.status(child) for earlier in self.trees[:position]):
                        yield child
        except OSError as error:
            self.expect_change(path, error)
            self.busy += 1

    def expect_change(self, path: Names, error: OSError) -> None:
        if error.errno not in CHANGED:
            raise NoVerdict(f"{printable(path)} cannot be read on every brick: {error.strerror}") from error

    def read_entries(self, path: Names) -> Sequence[Optional[Entry]]:
        """Empty if the file has changed meanwhile."""
        try:
            return [tree.entry(path) for tree in self.trees]
        except OSError as error:
            self.expect_change(path, error)
            return ()

    def _compare(
        self, path: Names, entries: Sequence[Optional[Entry]], offset: int = 0, failed_blocks: tuple[int, ...] = ()
    ) -> Optional[Mismatch]:
        if not entries:
            return Mismatch(path, "changing", {})
        found = [entry for entry in entries if entry]
        if not found:
            # It may have moved to a directory that is already compared.
            self.busy += 1
            return None
        if len(found) < len(entries):
            return Mismatch(path, "missing", {at: bool(entry) for at, entry in enumerate(entries)}, entries)
        for kind in ("type", "id", "target", "owner", "mode", "attributes", "size"):
            values = {at: getattr(it, kind) for at, it in enumerate(found) if kind != "size" or self.trees[at].has_data}
            if differ(values):
                return Mismatch(path, kind, values, entries, offset, failed_blocks=failed_blocks)
        if not self.contents or not found[0].size:
            return None
        try:
            return self._compare_contents(path, found, offset, failed_blocks)
        except OSError as error:
            self.expect_change(path, error)
            return Mismatch(path, "changing", {})

    def _compare_contents(
        self, path: Names, entries: Sequence[Entry], start: int, failed_before: Sequence[int]
    ) -> Optional[Mismatch]:
        size = equal_until = entries[0].size
        unreadable: set[int] = set()
        failed_blocks: list[int] = []
        digests: dict[int, Hashable] = {}
        with ExitStack() as stack:
            files = {}
            for at, tree in enumerate(self.trees):
                if tree.has_data:
                    files[at] = tree.open(path)
                    stack.callback(os.close, files[at])
            for offset in chain((it for it in failed_before if it < size), data_blocks(files.values(), start, size)):
                length = min(BLOCK, size - offset)
                blocks = self.read_blocks(files, offset, length)
                if None in blocks.values():
                    unreadable.update(at for at, block in blocks.items() if block is None)
                    if not digests:
                        failed_blocks.append(offset)
                elif digests:
                    # Only the search for bad sectors continues. A recheck compares these blocks.
                    continue
                elif differ({**blocks}):
                    equal_until = offset
                    digests = {at: hashlib.sha256(it or b"").digest() for at, it in blocks.items()}
                    if not unreadable:
                        return Mismatch(path, "contents", digests, entries, offset)
                else:
                    self.pace.bytes += length
        if not unreadable:
            return None
        self.unreadable.update(self.trees[at].host for at in unreadable)
        values: dict[int, Hashable] = {at: at in unreadable for at in files}
        return Mismatch(path, "unreadable", values, entries, equal_until, (), tuple(failed_blocks), digests)

    def read_blocks(self, files: dict[int, int], offset: int, length: int) -> dict[int, Optional[bytes]]:
        # Each block has to agree only once, so a file that is always being written can be compared too.
        for _ in range(3):
            self.pace.spend(length)
            blocks = {at: read_block(file, offset, length) for at, file in files.items()}
            if None in blocks.values() or not differ({**blocks}):
                break
        return blocks

    def _recheck_unreadable(self, require_settled: Callable[[], None]) -> list[Mismatch]:
        """Gives lockstep time to rewrite the blocks. A mismatch that shows up then still gets all its rechecks."""
        unreadable = [it for it in self._suspects if it.kind == "unreadable"]
        self._suspects = [it for it in self._suspects if it.kind != "unreadable"]
        for seconds in RECHECK_PAUSES:
            if unreadable:
                self.pace.pause(seconds)
                require_settled()
            rechecked = [new for new in map(self._compare_again, unreadable) if new]
            unreadable = [it for it in rechecked if it.kind == "unreadable"]
            self._suspects += [it for it in rechecked if it.kind != "unreadable"]
        return unreadable

    def _recheck(self, require_settled: Callable[[], None]) -> None:
        unreadable = [(it, True) for it in self._recheck_unreadable(require_settled)]
        suspects, self._suspects = [(suspect, True) for suspect in self._suspects], []
        for seconds in RECHECK_PAUSES:
            if suspects:
                self.pace.pause(seconds)
                require_settled()
            rechecked = ((self._compare_again(old), old, is_stable) for old, is_stable in suspects)
            suspects = [(new, is_stable and new == old) for new, old, is_stable in rechecked if new]
        require_settled()
        busy = [it for it, is_stable in suspects if it.kind == "contents" and (not is_stable or it.is_changing())]
        lasting = self._with_lasting_page(busy, require_settled)
        for suspect, is_stable in unreadable + suspects:
            is_busy = not is_stable or suspect.is_changing()
            if is_busy and suspect.kind != "unreadable" and suspect.path not in lasting:
                self.busy += 1
                self.unsettled.append(suspect)
                continue
            self.different += 1
            if len(self.differences) < MOST_DIFFERENCES:
                self.differences.append(suspect)

    def _with_lasting_page(self, busy: Sequence[Mismatch], require_settled: Callable[[], None]) -> set[Names]:
        """The files in which the replicas keep the same different versions of a page."""
        left = [(it, pages) for it in busy if (pages := self._different_pages(it))]
        for seconds in BUSY_PAUSES:
            if left:
                self.pace.pause(seconds)
                require_settled()
            left = [(it, same) for it, pages in left if (same := pages & self._different_pages(it))]
        return {it.path for it, _ in left}

    def _different_pages(self, suspect: Mismatch) -> set[int]:
        """For each page that differs in the suspect's block, a hash of its place and its versions."""
        blocks = []
        try:
            for tree in (it for it in self.trees if it.has_data):
                tree.forget()
                with open(tree.open(suspect.path), "rb", buffering=0) as file:
                    blocks.append(read_block(file.fileno(), suspect.offset, BLOCK) or b"")
        except OSError as error:
            self.expect_change(suspect.path, error)
            return set()
        self.pace.spend(BLOCK)
        pages = ((at, *(it[at : at + PAGE] for it in blocks)) for at in range(0, BLOCK, PAGE))
        return {hash(page) for page in pages if len(set(page[1:])) > 1}

    def _compare_again(self, old: Mismatch) -> Optional[Mismatch]:
        self.pace.spend(ENTRY_COST)
        for tree in self.trees:
            tree.forget()
        entries = self.read_entries(old.path)
        if is_same_directory(entries) and not is_same_directory(old.entries):
            self._roots.append(old.path)
            return None
        is_same_file = [it and it.id for it in entries] == [it and it.id for it in old.entries]
        offset, failed_blocks = (old.offset, old.failed_blocks) if is_same_file else (0, ())
        new = self._compare(old.path, entries, offset, failed_blocks)
        # Writes to the file through another name do not explain a missing name, but repeated renames do.
        is_still_missing = new and new.kind == old.kind == "missing" and is_same_file
        return old if is_still_missing and new != old and self._stays_missing(old) else new

    def _stays_missing(self, old: Mismatch) -> bool:
        has_name = list(old.values.values())
        return all([bool(tree.status(old.path)) for tree in self.trees] == has_name for _ in range(10))

    def _find_extra_links(self) -> None:
        """Finds the names that only one replica has, for a file that all replicas have under another name.

        The number of links cannot show that, because GlusterFS keeps links of its own.
        """
        candidates: dict[int, list[int]] = {}
        for index, difference in enumerate(self.differences):
            entry, *others = (it for it in difference.entries if it)
            if not others and entry.type != stat.S_IFDIR and entry.links > 1:
                candidates.setdefault(entry.id, []).append(index)
        for path, entries in self._walk(()):
            if not candidates:
                return
            if all(entries) and len(ids := {it.id for it in entries if it}) == 1:
                for index in candidates.pop(ids.pop(), []):
                    self.differences[index] = self.differences[index]._replace(kind="extraLink", shared_path=path)
