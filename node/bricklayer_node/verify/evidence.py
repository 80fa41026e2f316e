"""Finds out which replicas of a file are right, and where the others differ.

A heal copies a whole file, so a replica must be right in every property and in every block. It is if most replicas
agree with it, or if the others cannot read the block. Two readable versions that differ prove nothing.
"""

import hashlib
import os
import stat
from collections.abc import Hashable, Mapping
from contextlib import ExitStack

from .comparison import Comparison, Mismatch
from .contents import data_blocks
from .pace import BLOCK, PAGE

MOST_RANGES = 16


def majority(values: Mapping[int, Hashable]) -> set[int]:
    votes = list(values.values())
    return {at for at, value in values.items() if 2 * votes.count(value) > len(votes)}


def examine(comparison: Comparison, difference: Mismatch, *, contents: bool) -> Mismatch:
    """Returns the difference with its `intact`, `ranges` and `versions`."""
    entries = dict(enumerate(difference.entries))
    intact = majority({at: it and (it.type, it.id, it.target) for at, it in entries.items()})
    same = {at: it for at, it in entries.items() if it and at in intact}
    with_data = {at: it for at, it in same.items() if comparison.trees[at].has_data}
    for kind in ("owner", "mode", "attributes", "size") if same else ():
        intact &= majority({at: getattr(it, kind) for at, it in (with_data if kind == "size" else same).items()})
    difference = difference._replace(intact=frozenset(at for at in intact if comparison.trees[at].has_data))
    if not contents or not any(it.type == stat.S_IFREG for it in with_data.values()):
        return difference
    try:
        return examine_contents(comparison, difference, {at: it.size for at, it in with_data.items()})
    except OSError as error:
        comparison.expect_change(difference.path, error)
        return difference._replace(intact=frozenset())


def examine_contents(comparison: Comparison, difference: Mismatch, sizes: dict[int, int]) -> Mismatch:
    intact, size = set(difference.intact), max(sizes.values())
    versions = {at: hashlib.sha256(b"%d" % it) for at, it in sizes.items()}
    ranges: list[tuple[int, int]] = []
    with ExitStack() as stack:
        files = {}
        for at in sizes:
            files[at] = comparison.trees[at].open(difference.path)
            stack.callback(os.close, files[at])
        for offset in data_blocks(files.values(), 0, size):
            blocks = comparison.read_blocks(files, offset, min(BLOCK, size - offset))
            if None not in blocks.values() and len(set(blocks.values())) == 1:
                continue
            intact &= majority({at: block for at, block in blocks.items() if block is not None})
            for at, block in blocks.items():
                versions[at].update(b"unreadable" if block is None else block)
            for start in range(0, min(BLOCK, size - offset), PAGE):
                if len({it and it[start : start + PAGE] for it in blocks.values()}) > 1 or None in blocks.values():
                    continues = ranges and (ranges[-1][1] == offset + start or len(ranges) == MOST_RANGES)
                    ranges.append((ranges.pop()[0] if continues else offset + start, offset + start + PAGE))
    digests: dict[int, Hashable] = {at: it.digest() for at, it in versions.items()}
    return difference._replace(intact=frozenset(intact), ranges=tuple(ranges), versions=digests)
