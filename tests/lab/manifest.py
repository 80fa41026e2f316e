#!/usr/bin/python3
"""Lists all that must be equal on the bricks of a replica set. It shares no code with bricklayer.

Usage: manifest.py BRICK [--no-data] [NAME...]

    list() { tests/lab/lab in "$1" python3 - /glvol00/brick <tests/lab/manifest.py; }
    diff <(list node01) <(list node02)

Each name has a line with its id, mode, owner, links, content and user attributes. A line that begins with "!" is damage
even if both bricks have it: a missing or wrong handle, or a leftover of a heal. A line that begins with "#" is a handle
without a name, which a crash can leave and no client can find. Nothing may write to the brick meanwhile.
--no-data leaves out sizes and contents, which an arbiter does not have. With names, as a listing has quoted them, it
lists only those and the root.
"""

import ast
import errno
import os
import stat
import sys
import uuid
import zlib
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

BLOCK = 1 << 16


def gfid(path: Path) -> str:
    if "trusted.gfid" not in os.listxattr(path, follow_symlinks=False):
        return "none"
    return str(uuid.UUID(bytes=os.getxattr(path, "trusted.gfid", follow_symlinks=False)))


def handle_name(path: Path) -> str:
    name = gfid(path)
    return f"{name[:2]}/{name[2:4]}/{name}"


def is_directory(path: Path) -> bool:
    return stat.S_ISDIR(path.lstat().st_mode)


def next_block(file: int, offset: int) -> int:
    try:
        return os.lseek(file, offset, os.SEEK_DATA) // BLOCK * BLOCK
    except OSError as error:
        if error.errno != errno.ENXIO:
            raise
        return -1


def checksum(path: Path) -> str:
    """Covers the blocks that are not zero, and their places. So it need not read what was never written."""
    value = offset = 0
    with path.open("rb", buffering=0) as file:
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_RANDOM)
        while (offset := next_block(file.fileno(), offset)) >= 0 and (block := os.pread(file.fileno(), BLOCK, offset)):
            if block != bytes(len(block)):
                value = zlib.crc32(block, zlib.crc32(b"%d" % offset, value))
            offset += BLOCK
    return f"{value:08x}"


def describe(path: Path, with_data: bool) -> Iterator[str]:
    status = path.lstat()
    yield f"{gfid(path)} {stat.filemode(status.st_mode)} {status.st_uid}:{status.st_gid}"
    if not stat.S_ISDIR(status.st_mode):
        yield f"links={status.st_nlink}"
    if stat.S_ISLNK(status.st_mode):
        yield f"target={os.readlink(path)!a}"
    if stat.S_ISREG(status.st_mode) and with_data:
        yield f"size={status.st_size} crc={checksum(path)}"
    for key in sorted(os.listxattr(path, follow_symlinks=False)):
        if key.startswith(("user.", "system.posix_acl")):
            yield f"{key!a}={os.getxattr(path, key, follow_symlinks=False).hex()}"


def is_handle_of(handle: Path, path: Path) -> bool:
    """The handle of a directory is a symlink through the handle of its parent. Any other handle is a hard link."""
    if not is_directory(path):
        return os.path.samestat(handle.lstat(), path.lstat())
    target = f"../../{handle_name(path.parent)}/{path.name}" if path.name else "../../.."
    return handle.is_symlink() and os.readlink(handle) == target


def manifest(with_data: bool) -> Iterator[str]:
    handles = Path(".glusterfs")
    unused = {handle for folder in handles.glob("??/??") for handle in folder.iterdir()}
    paths = [Path()]
    while paths:
        path = paths.pop()
        name = str(path)
        try:
            handle = handles / handle_name(path)
            unused.discard(handle)
            if is_directory(path):
                paths += [child for child in path.iterdir() if child != handles]
            if name.startswith(".glusterfs-anonymous-inode-"):
                if len(path.parts) > 1:
                    yield f"! {name!a} is left over"
                continue
            yield f"{name!a}\t" + " ".join(describe(path, with_data))
            if not os.path.lexists(handle):
                yield f"! {name!a} has no handle"
            elif not is_handle_of(handle, path):
                yield f"! {name!a} has a wrong handle"
        except FileNotFoundError:
            yield f"! {name!a} was removed during the listing"
    yield from (f"# {handle} has no name" for handle in unused)


def excerpt(names: list[str], with_data: bool) -> Iterator[str]:
    for name in {".", *map(ast.literal_eval, names)}:
        with suppress(FileNotFoundError, NotADirectoryError):
            yield f"{name!a}\t" + " ".join(describe(Path(name), with_data))


if __name__ == "__main__":
    if len(sys.argv) < 2 or not os.path.isdir(sys.argv[1]):
        sys.exit(__doc__)
    os.chdir(sys.argv[1])
    names, with_data = [it for it in sys.argv[2:] if it != "--no-data"], "--no-data" not in sys.argv
    print("\n".join(sorted(excerpt(names, with_data) if names else manifest(with_data))))
