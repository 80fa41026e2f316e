"""Saves every version of the files that differ, and then lets GlusterFS heal them from this node's brick."""

import errno
import os
import shutil
import stat
import struct
import uuid
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import NamedTuple

from .bricks import Brick
from .comparison import Comparison, Mismatch
from .contents import read_block
from .pace import BLOCK, ENTRY_COST, Pace
from .tree import Names, NoVerdict, Tree, printable

OF_NAMES = ("missing", "type", "id", "target")
"""The kinds of differences that a heal of the directory repairs."""
OF_DATA = ("size", "contents", "unreadable")
HIGH = 0x10000
"""So high that no change under way can take a counter to zero."""


class UnrepairedFile(NamedTuple):
    """A file that is not repaired, because the source has no readable version of it."""

    difference: Mismatch
    path: Names
    """The path of the difference, or a path below it."""
    readers: list[str]
    """The hosts that can read their whole version."""


def repairable(
    differences: Sequence[Mismatch], source: int, excluded: Sequence[Mismatch] = (), *, is_chosen: bool = True
) -> list[Mismatch]:
    """Leaves out the excluded files, and those for which the evidence is against the source.

    Unless the user has chosen the source, it also leaves out those without evidence for it.
    """

    def is_outvoted(difference: Mismatch) -> bool:
        if difference.intact and source not in difference.intact:
            return True
        if difference.kind == "unreadable":
            difference = difference._replace(values=difference.digests or {})
        return any(source not in group and 2 * len(group) > len(difference.values) for group in difference.groups())

    lost = [it for it in differences if it.kind != "extraLink" and is_outvoted(it)] + list(excluded)
    lost += [it for it in differences if not is_chosen and source not in it.intact]
    # A heal of a directory covers all of its names.
    paths, directories = {it.path for it in lost}, {it.path[:-1] for it in lost if it.kind in OF_NAMES}
    kept = (it for it in differences if it.path not in paths)
    return [it for it in kept if it.kind not in OF_NAMES or it.path[:-1] not in directories]


def unreadable_on_source(comparison: Comparison, source: int) -> list[UnrepairedFile]:
    return [
        UnrepairedFile(it, it.path, [comparison.trees[at].host for at, failed in it.values.items() if not failed])
        for it in comparison.differences
        if it.kind == "unreadable" and it.values[source]
    ]


def save_versions(comparison: Comparison, folder: Path, source: int) -> list[UnrepairedFile]:
    """Also finds the read errors that a comparison misses, because it stops at the first difference in a file."""
    skipped = []
    for difference in comparison.differences:
        failed: dict[Names, list[int]] = {}
        for at, tree in enumerate(comparison.trees):
            if tree.has_data:
                copies = folder / tree.host
                try:
                    for path in save(tree, difference.path, copies, difference.kind in OF_NAMES, comparison.pace):
                        print(f"{printable(path)} cannot be read on {tree.host}, so that version is not saved")
                        comparison.unreadable.add(tree.host)
                        failed.setdefault(path, []).append(at)
                except OSError as error:
                    name = printable(difference.path)
                    raise NoVerdict(f"{name} cannot be saved in {copies}: {error.strerror}") from error
        for path, positions in failed.items():
            name = os.fsdecode(b"/".join(path))
            readers = [tree.host for tree in comparison.trees if (folder / tree.host / name).is_file()]
            # Without a reader, a heal could delete the only version, which is not saved.
            if source in positions or not readers:
                skipped.append(UnrepairedFile(difference, path, readers))
    return skipped


def save(tree: Tree, path: Names, copies: Path, with_children: bool, pace: Pace) -> Iterator[Names]:
    """Yields the files that it leaves out because of a read error."""
    pace.spend(ENTRY_COST)
    entry = tree.entry(path)
    if entry is None:
        return
    copy = copies.joinpath(*map(os.fsdecode, path))
    if copy.parent.resolve() != copy.parent:
        raise OSError(errno.ELOOP, "its directory has changed")
    copy.parent.mkdir(parents=True, exist_ok=True)
    if entry.type == stat.S_IFDIR:
        copy.mkdir(exist_ok=not copy.is_symlink())
        for child in tree.children(path) if with_children else ():
            yield from save(tree, child, copies, True, pace)
    elif entry.type == stat.S_IFREG:
        if not copy_contents(tree.open(path), copy, pace):
            yield path
            return
    elif entry.type == stat.S_IFLNK:
        os.symlink(entry.target, copy)
    else:
        os.mknod(copy, entry.type, int(entry.target))
    os.lchown(copy, *entry.owner)
    if entry.type != stat.S_IFLNK:
        for key, value in entry.attributes:
            os.setxattr(copy, key, value)
        copy.chmod(entry.mode)
    os.utime(copy, ns=(entry.times[0], entry.times[0]), follow_symlinks=False)


def require_room(copy: Path) -> None:
    disk = shutil.disk_usage(copy)
    if disk.free < min(disk.total // 10, 2 << 30):
        copy.unlink()
        raise OSError(errno.ENOSPC, "the disk is nearly full; choose another with `--save-to`")


def copy_contents(file: int, copy: Path, pace: Pace) -> bool:
    """Returns false after a read error, and leaves no partial copy."""
    with open(file, "rb", buffering=0) as original, copy.open("xb") as output:
        while (block := read_block(original.fileno(), output.tell(), BLOCK)) != b"":
            if block is None:
                copy.unlink()
                return False
            pace.spend(len(block))
            require_room(copy)
            if block == bytes(len(block)):
                output.seek(len(block), os.SEEK_CUR)
            else:
                output.write(block)
        output.truncate()
    return True


def outdated(difference: Mismatch, source: int) -> list[int]:
    """A heal copies from any replica that is not blamed, so this includes those that differ only in a later block."""
    versions = difference.versions if difference.versions and difference.kind in OF_DATA else {}
    stale = {at for at, value in difference.values.items() if value != difference.values[source]}
    return sorted(stale.union(at for at, version in versions.items() if version != versions[source]))


def has_shared_name(comparison: Comparison, link: Mismatch) -> bool:
    """The service may have deleted it while the versions were saved."""
    return {it and it.id for it in comparison.read_entries(link.shared_path)} == {it.id for it in link.entries if it}


def remove_names(comparison: Comparison, differences: Sequence[Mismatch], source: int) -> None:
    """A heal would copy an extra link of the source to all replicas, and never changes the target of a link."""
    for difference in differences:
        if difference.kind not in ("extraLink", "target"):
            continue
        is_extra = difference.kind == "extraLink"
        for tree in comparison.trees:
            tree.forget()
        entries = comparison.read_entries(difference.path)
        if [it and it.id for it in entries] != [it and it.id for it in difference.entries]:
            continue
        if is_extra and not has_shared_name(comparison, difference):
            continue
        for at in difference.groups()[0] if is_extra else outdated(difference, source):
            os.unlink(comparison.trees[at].locate(difference.path))


def blame(bricks: Sequence[Brick], differences: Sequence[Mismatch], source: int) -> None:
    """Leaves the marks that GlusterFS leaves if a change has reached only the source, which is on this node."""
    local = Tree(bricks[source].host, bricks[source].path)
    for difference in differences:
        is_of_name = difference.kind in OF_NAMES
        path = difference.path[:-1] if is_of_name else difference.path
        if local.status(path) is None or difference.kind == "extraLink":
            continue
        # The counters are for data, metadata and entries. With the first, a directory is compared as a whole.
        is_of_data = difference.kind in OF_DATA
        counters = (HIGH, 0, HIGH) if is_of_name else (HIGH, 0, 0) if is_of_data else (0, HIGH, 0)
        place = local.locate(path)
        for at in outdated(difference, source):
            key = f"trusted.afr.{bricks[at].name}"
            is_set = key in os.listxattr(place, follow_symlinks=False)
            old = struct.unpack(">3I", os.getxattr(place, key, follow_symlinks=False)) if is_set else (0, 0, 0)
            os.setxattr(place, key, struct.pack(">3I", *map(max, old, counters)), follow_symlinks=False)
        file_id = uuid.UUID(bytes=os.getxattr(place, "trusted.gfid", follow_symlinks=False))
        Path(local.root, ".glusterfs/indices/xattrop", str(file_id)).touch()
    local.forget()
