"""Reads the files of one replica, while programs change them."""

import errno
import os
import re
import stat
from collections.abc import Iterator
from typing import NamedTuple, Optional

Names = tuple[bytes, ...]
"""A path below the root of the volume."""

GONE = (errno.ENOENT, errno.ESTALE, errno.ENOTDIR, errno.ELOOP, errno.ENODATA)
COMPARED_ATTRIBUTES = ("user.", "system.posix_acl_")


class NoVerdict(Exception):
    """The job cannot go on. The text is for the user."""


class Entry(NamedTuple):
    type: int
    id: int
    target: bytes
    owner: tuple[int, int]
    mode: int
    attributes: tuple[tuple[str, bytes], ...]
    size: int
    links: int
    times: tuple[int, int]
    is_marked: bool
    """Whether GlusterFS is changing the file, or has yet to heal it."""


def is_internal(path: Names) -> bool:
    """Whether each brick has its own version of this directory."""
    return path[0] in (b".glusterfs", b".trashcan") or path[0].startswith(b".glusterfs-anonymous-inode-")


def printable(path: Names) -> str:
    """Writes backslashes, control characters and invalid UTF-8 as `\\xNN`."""
    text = "/" + b"/".join(path).decode("utf-8", "surrogateescape")
    return "".join(
        c if c.isprintable() and c != "\\" else "".join(f"\\x{b:02x}" for b in c.encode("utf-8", "surrogateescape"))
        for c in text
    )


def from_printable(text: str) -> Names:
    path = re.sub(rb"\\x([0-9a-f]{2})", lambda it: bytes([int(it[1], 16)]), os.fsencode(text))
    return tuple(name for name in path.split(b"/") if name)


class Tree:
    def __init__(self, host: str, root: str, has_data: bool = True) -> None:
        self.host, self.root, self.has_data = host, root, has_data
        self._parent: Optional[tuple[Names, int]] = None

    def locate(self, path: Names) -> bytes:
        """A short path to the entry, valid until the next call. It never leads through a user's symbolic link."""
        if self._parent is None or self._parent[0] != path[:-1]:
            self.forget()
            directory = os.open(self.root, os.O_PATH)
            for name in path[:-1]:
                above = directory
                try:
                    directory = os.open(name, os.O_PATH | os.O_DIRECTORY | os.O_NOFOLLOW, dir_fd=above)
                finally:
                    os.close(above)
            self._parent = (path[:-1], directory)
        return b"/proc/self/fd/%d/%s" % (self._parent[1], path[-1] if path else b".")

    def forget(self) -> None:
        """Makes the next call look up its directory again, which may have been renamed."""
        if self._parent is not None:
            os.close(self._parent[1])
            self._parent = None

    def identify(self, path: Names, status: os.stat_result) -> int:
        """GlusterFS derives the inode number from the id of the file."""
        return status.st_ino

    def status(self, path: Names) -> Optional[os.stat_result]:
        try:
            return os.lstat(self.locate(path))
        except OSError as error:
            if error.errno in GONE:
                return None
            raise

    def entry(self, path: Names) -> Optional[Entry]:
        status = self.status(path)
        if status is None:
            return None
        place = self.locate(path)
        keys = sorted(os.listxattr(place, follow_symlinks=False))

        def values(*prefixes: str) -> Iterator[tuple[str, bytes]]:
            return ((key, os.getxattr(place, key, follow_symlinks=False)) for key in keys if key.startswith(prefixes))

        return Entry(
            type=stat.S_IFMT(status.st_mode),
            id=self.identify(path, status),
            target=os.readlink(place) if stat.S_ISLNK(status.st_mode) else b"%d" % status.st_rdev,
            owner=(status.st_uid, status.st_gid),
            mode=stat.S_IMODE(status.st_mode),
            attributes=tuple(values(*COMPARED_ATTRIBUTES)),
            size=status.st_size if stat.S_ISREG(status.st_mode) else 0,
            links=status.st_nlink,
            times=(status.st_mtime_ns, status.st_ctime_ns),
            is_marked=any(any(value) for _, value in values("trusted.afr.")),
        )

    def open(self, path: Names, flags: int = 0) -> int:
        # The name may belong to a pipe by now.
        return os.open(self.locate(path), os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK | flags)

    def children(self, path: Names) -> Iterator[Names]:
        directory = self.open(path, os.O_DIRECTORY)
        try:
            with os.scandir(directory) as entries:
                paths = ((*path, os.fsencode(entry.name)) for entry in entries)
                yield from (child for child in paths if not is_internal(child))
        finally:
            os.close(directory)
