"""Keeps the folders that an application has in a share open to both.

A default ACL alone is not enough: the mode of a new file limits it, and a moved file does not get it. A FUSE layer
would hide the files of a scanner from programs that wait for them with inotify. So a thread corrects each entry as it
changes. Containers and users can replace any entry at any time, so it follows no symbolic link.
"""

from __future__ import annotations

import os
import stat
import threading
import time
from collections import Counter
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import NamedTuple

from ..files import opened
from . import acl, container_users, inotify, shares
from .acl import Acl, Grant
from .podman import Image
from .settings import Definition

# An ACL has limited room.
MOST_USERS = 64
# If the kernel cannot watch all folders, they are read again after this time.
RESCAN_SECONDS = 60
PLACE_ONLY = os.O_PATH | os.O_NOFOLLOW


class Folder(NamedTuple):
    grant: Grant
    inode: int


def host_paths(container: Definition) -> list[tuple[Path, bool]]:
    """Each with whether the container may write."""
    volumes = (it for it in container.volumes.values() if it["kind"] == "host")
    return [(Path(os.path.normpath(it["source"])), not it["read_only"]) for it in volumes]


def in_shares(container: Definition, all: list[shares.Share]) -> Iterator[tuple[Path, shares.Share, bool]]:
    for path, writes in host_paths(container):
        if share := shares.around(all, path):
            yield path, share, writes
        else:
            # A path such as `/` is no reason to open the shares.
            below = (it for it in all if it.path.is_relative_to(path) and it.path.is_dir())
            yield from ((it.path, it, writes) for it in below if it.path.stat().st_dev == path.stat().st_dev)


@contextmanager
def entry_of(share: shares.Share, path: Path) -> Iterator[tuple[str, str]]:
    """Yields names for the folder of `path`, and for the entry itself, that no rename or link can change."""
    with ExitStack() as stack:
        folder = entry = stack.enter_context(opened(share.path, os.O_PATH))
        for name in path.relative_to(share.path).parts:
            folder, entry = entry, os.open(name, PLACE_ONLY, dir_fd=entry)
            stack.callback(os.close, entry)
        yield f"/proc/self/fd/{folder}", f"/proc/self/fd/{entry}"


class SharedFolders:
    def __init__(self) -> None:
        self.containers: Mapping[str, tuple[Definition, Image]] = {}
        # The ids of each container with a folder in a share, and the first process of each one that runs.
        self.users: dict[str, set[int]] = {}
        self.pids: dict[str, int] = {}
        self.folders: dict[Path, Folder] = {}
        # The `containers` whose folders are ready, and what is wrong with those of each.
        self.prepared: Mapping[str, tuple[Definition, Image]] = {}
        self.problems: dict[str, str] = {}
        # How often a folder was replaced.
        self.generations: Counter[Path] = Counter()
        # The entries that are left to check.
        self.left: list[Path] = []
        self.watched: dict[int, Path] = {}
        self.rescan_at: float | None = None
        self.thread = threading.Thread(target=self.run, daemon=True)

    def follow(self, containers: Mapping[str, tuple[Definition, Image]]) -> None:
        self.containers = containers
        if not self.thread.is_alive() and any(host_paths(it) for it, _ in containers.values()):
            self.inotify = inotify.Inotify()
            self.thread.start()

    def obstacle(self, container: Definition) -> tuple[str, bool] | None:
        """Why it cannot start yet, and whether that is a fault."""
        if host_paths(container) and self.prepared.get(container.name, [None])[0] != container:
            return "waits for the permissions of its folders", False
        return (f"cannot start: {problem}", True) if (problem := self.problems.get(container.name)) else None

    def identity(self, container: Definition) -> list[int]:
        """Changes if a user has deleted or renamed one of its folders. The container would keep the old one."""
        return [self.generations[path] for path, _ in host_paths(container)]

    def run(self) -> None:
        while True:
            self.refresh()
            until = time.monotonic() + (0.5 if self.folders else 5)
            while time.monotonic() < until and self.prepared is self.containers:
                for number, kind, name in self.inotify.events(0 if self.left else 0.5):
                    self.notice(number, kind, name)
                self.step(self.left)

    def wanted(self, containers: Mapping[str, tuple[Definition, Image]]) -> dict[Path, Folder]:
        all, problems = shares.read(), {}
        rights: dict[Path, dict[int, int]] = {}
        found = {}
        for name, (container, image) in containers.items():
            try:
                for path, share, writes in in_shares(container, all):
                    share.check_path(path)
                    if not path.exists():
                        share.make_folder(path)
                    own = rights.setdefault(path, {})
                    for uid in self.users_of(container, image):
                        own[uid] = own.get(uid, 0) | (acl.WRITE if writes else acl.READ)
                    found[path] = Folder(Grant(share, own), path.stat().st_ino if path.is_dir() else 0)
            except OSError as error:
                problems[name] = str(error)
        self.problems = problems
        return found

    def users_of(self, container: Definition, image: Image) -> set[int]:
        name = container.name
        if name not in self.users:
            self.users[name] = container_users.expected(container, image)
        if (pid := self.pids.get(name)) and len(self.users[name]) < MOST_USERS:
            self.users[name] |= container_users.running(pid)
        return self.users[name]

    def refresh(self) -> None:
        containers, old = self.containers, self.folders
        if containers is not self.prepared:
            self.users = {it: ids for it, ids in self.users.items() if containers.get(it) == self.prepared.get(it)}
        self.folders = self.wanted(containers)
        replaced = [path for path, it in self.folders.items() if old.get(path, it).inode != it.inode]
        if self.rescan_at is not None and time.monotonic() > self.rescan_at:
            old, self.rescan_at = {}, None
        changed = [path for path, it in self.folders.items() if old.get(path) != it]
        # The files of a folder that was open before only need a check, which must not delay a failover.
        unopened = [path for path in changed if self.correct(path, is_own=self.is_from_container(path))[0]]
        self.left += (path for path in changed if path not in unopened and path not in self.left)
        while unopened:
            self.step(unopened)
        self.generations.update(replaced)
        self.prepared = containers

    def is_from_container(self, path: Path) -> bool:
        """Earlier releases have created a missing folder for root alone."""
        with suppress(OSError):
            status = path.lstat()
            return (status.st_uid, status.st_gid, status.st_mode & ~stat.S_ISGID) == (0, 0, stat.S_IFDIR | 0o755)
        return False

    def notice(self, number: int, kind: int, name: str) -> None:
        if kind & inotify.OVERFLOW:
            self.rescan_at = 0
        elif kind & inotify.IGNORED:
            self.watched.pop(number, None)
        elif folder := self.watched.get(number):
            # A user can move a file of root here, but cannot create or change one.
            self.correct(folder / name, is_own=not kind & inotify.MOVED_TO)
            if not kind & inotify.ATTRIB:
                self.left.append(folder / name)

    def step(self, left: list[Path]) -> None:
        if left:
            path = left.pop()
            left += (path / it for it in self.correct(path, lists=True)[1])

    def correct(self, path: Path, *, is_own: bool = False, lists: bool = False) -> tuple[bool, list[str]]:
        """Returns whether it has changed the entry, and the names in it. With `is_own`, root means a container."""
        has_changed, names = False, []
        for grant in (it.grant for top, it in self.folders.items() if path.is_relative_to(top)):
            try:
                with entry_of(grant.share, path) as (folder, entry):
                    status = os.stat(entry)
                    is_folder = stat.S_ISDIR(status.st_mode)
                    if not (is_folder or stat.S_ISREG(status.st_mode)) or is_internal(path, status):
                        break
                    is_made = grant.writes(status.st_uid) and (is_own or status.st_uid != 0)
                    inherited = acl.for_new_files(acl.load(folder, acl.DEFAULT), grant) if is_made else None
                    has_changed |= set_acls(entry, status, grant, inherited)
                    if is_folder and lists:
                        self.watch(entry, path)
                        names = os.listdir(entry)
            except (FileNotFoundError, NotADirectoryError):
                break
            except OSError as error:
                # Full storage is one cause.
                if self.rescan_at is None:
                    print(f"the permissions of {str(path)!r} cannot be set: {error.strerror}")
                self.rescan_later()
        return has_changed, names

    def watch(self, entry: str, path: Path) -> None:
        if (number := self.inotify.watch(entry)) is None:
            self.rescan_later()
        else:
            self.watched[number] = path

    def rescan_later(self) -> None:
        if self.rescan_at is None:
            self.rescan_at = time.monotonic() + RESCAN_SECONDS


def is_internal(path: Path, status: os.stat_result) -> bool:
    """A share can be the whole storage, with the passwords of Samba and the volumes of an application."""
    is_named = path.name == "compose" or path.name.startswith(".bricklayer")
    return is_named and status.st_uid == 0 and os.path.ismount(path.parent.resolve())


def set_acls(entry: str, status: os.stat_result, grant: Grant, inherited: Acl | None) -> bool:
    """Returns whether one was different."""
    old = {acl.ACCESS: acl.load(entry, acl.ACCESS)}
    new = {acl.ACCESS: acl.for_file(old[acl.ACCESS], status, grant, inherited)}
    if stat.S_ISDIR(status.st_mode):
        old[acl.DEFAULT] = acl.load(entry, acl.DEFAULT)
        new[acl.DEFAULT] = acl.for_new_files(old[acl.DEFAULT] or inherited or {}, grant)
    for name in (it for it in new if new[it] != old[it]):
        acl.store(entry, name, new[name])
    return new != old
