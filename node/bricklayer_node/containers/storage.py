"""Prepares the volumes of an application, and copies the user's files to them.

All is in the folder `compose` of the storage, which only root can open. Containers can create symbolic links there, so
no path may be followed through one.
"""

from __future__ import annotations

import base64
import hashlib
import json
import os
import shutil
import stat
import time
from collections.abc import Iterable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from functools import partial
from pathlib import Path, PurePosixPath
from typing import Any, NamedTuple

from ..commands import run
from ..files import make_folder, opened, read_json, replace_file
from . import shares
from .podman import Image, in_image, user_ids
from .settings import Definition

FOLDER_ONLY = os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW
ROOT = (0, 0)


class Use(NamedTuple):
    """A volume of one container."""

    container: Definition
    image: Image
    target: str
    kind: str
    source: str
    read_only: bool
    label: str = ""


def declared_volumes(container: Definition, image: Image) -> dict[str, dict[str, Any]]:
    """The volumes that only the image declares, unless they are in another writable one."""
    covered = [*container.tmpfs, *(target for target, it in container.volumes.items() if not it["read_only"])]
    return {
        it: {"kind": "volume", "source": f"anonymous/{container.name}/{it[1:].replace('/', '-')}", "read_only": False}
        for it in image.volumes
        if not any(PurePosixPath(it).is_relative_to(other) for other in covered)
    }


def uses(container: Definition, image: Image) -> list[Use]:
    return [Use(container, image, target, **it) for target, it in container.volumes.items()]


def nested_volumes(use: Use) -> Iterator[Use]:
    """The volumes that the image declares within this one. Docker creates them, so programs rely on their folders."""
    mounts = [*use.container.volumes, *use.container.tmpfs]
    for path in map(PurePosixPath, use.image.volumes) if use.kind != "host" and not use.read_only else ():
        closest = max((it for it in mounts if path.is_relative_to(it)), key=len, default=None)
        if closest == use.target != str(path):
            yield use._replace(target=str(path), kind="volume", source=f"{use.source}/{path.relative_to(closest)}")


def copies(all: list[Use]) -> dict[str, bytes]:
    """The user's files, by their path on the storage."""
    texts = {f"project/{path}": text for it in all for path, text in it.container.files.items()}
    return {path: base64.b64decode(text) for path, text in texts.items()}


def executable_bits(all: list[Use], executables: dict[str, list[str]]) -> dict[str, bool]:
    """Whether each copy is executable. In the settings of earlier releases, that is each file that begins with `#!`."""
    containers = {it.container.name: it.container for it in all}
    return {
        f"project/{path}": path in executables[name] if name in executables else base64.b64decode(text[:4])[:2] == b"#!"
        for name, container in containers.items()
        for path, text in container.files.items()
    }


def digest(content: bytes) -> str:
    return hashlib.sha256(content).hexdigest()


class Storage:
    def __init__(self, mount: str) -> None:
        self.root = Path(mount).resolve() / "compose"
        # The checksum of each copy, as it was written.
        self.record = self.root / "copies.json"
        # Whether the user's file was executable then.
        self.modes = self.root / "modes.json"
        # The paths of the node that a container may lack, because an earlier release has run it without them.
        self.optional = self.root / "optional.json"

    def source(self, use: Use) -> Path:
        path = Path(use.source) if use.kind == "host" else self.root / use.source
        if use.kind != "host" and path.resolve() != path:
            raise OSError(f"{path} is behind a symbolic link, which a container could change: replace that by a folder")
        return path

    def create_missing(self, all: list[Use]) -> set[str]:
        """Returns the containers that got a new folder."""
        is_deployed = self.root.exists()
        self.root.mkdir(0o700, exist_ok=True)
        if self.root.stat().st_mode & 0o77:
            self.root.chmod(0o700)
        if not self.optional.exists():
            lacking = {it.source for it in all if is_deployed and it.kind == "host" and not os.path.exists(it.source)}
            # A full image must not prevent the start.
            with suppress(OSError):
                replace_file(self.optional, json.dumps({"paths": sorted(lacking)}), 0o600)
        files = copies(all)
        missing = [it for it in all if it.source not in files and not os.path.lexists(self.source(it))]
        missing = [it for it in missing if it.kind != "host" or not it.read_only]
        # `shared_folders.py` creates these.
        missing = [it for it in missing if it.kind != "host" or not shares.around(shares.read(), Path(it.source))]
        for source in sorted({it.source for it in missing}):
            self.create([it for it in missing if it.source == source])
        for use in (it for outer in all if outer.source not in files for it in nested_volumes(outer)):
            # The container may have put a link or a file there.
            with suppress(NotADirectoryError):
                if (path := self.root / use.source).resolve() == path and not os.path.lexists(path):
                    self.create([use])
                    missing.append(use)
        if missing:
            run("sync", "--file-system", self.root)
        return {it.container.name for it in missing}

    def create(self, users: list[Use]) -> None:
        """As in Docker, a volume begins with the files of the first image that has some there."""
        path, draft = self.source(users[0]), self.root / ".new"
        if users[0].kind == "host":
            os.chown(make_folder(path), *owner(users))
            return
        shutil.rmtree(draft, ignore_errors=True)
        for use in (it for it in users if it.kind == "volume"):
            with use.image.mounted() as root:
                model = in_image(root, use.target)
                if model.is_dir() and (not draft.exists() or not any(draft.iterdir())):
                    run("cp", "--archive", "--no-target-directory", model, draft)
        if not draft.exists():
            draft.mkdir()
            os.chown(draft, *owner(users))
        # After a power cut, a volume that exists is complete.
        run("sync", "--file-system", draft)
        with self.parent(users[0].source, ROOT) as folder:
            os.rename(draft, path.name, dst_dir_fd=folder)

    @contextmanager
    def parent(self, path: str, ids: tuple[int, int]) -> Iterator[int]:
        """Opens the folder of `path`. Missing folders are created for `ids`."""
        with ExitStack() as stack:
            folder = stack.enter_context(opened(self.root, FOLDER_ONLY))
            for name in path.split("/")[:-1]:
                with suppress(FileExistsError):
                    os.mkdir(name, dir_fd=folder)
                    os.chown(name, *ids, dir_fd=folder, follow_symlinks=False)
                    os.fsync(folder)
                folder = os.open(name, FOLDER_ONLY, dir_fd=folder)
                stack.callback(os.close, folder)
            yield folder

    def copy(self, all: list[Use], executables: dict[str, list[str]]) -> None:
        """Writes a file only if the user has changed it, so that the changes of a container stay until then."""
        files, old, sources = copies(all), read_json(self.record), {it.source for it in all}
        with_copies = [it for it in all if it.kind == "copy"]
        new = {**old, **{path: digest(content) for path, content in files.items()}}
        modes = executable_bits(all, executables)
        for path, content in files.items():
            if old.get(path) != new[path] or (path in sources and not os.path.lexists(self.root / path)):
                users = [it for it in with_copies if PurePosixPath(path).is_relative_to(it.source)]
                self.replace(path, content, old.get(path), users, 0o755 if modes[path] else 0o644)
        for path in old.keys() - files.keys():
            if any(PurePosixPath(path).is_relative_to(it.source) for it in with_copies):
                self.replace(path, None, new.pop(path), [], 0)
        if new != old:
            replace_file(self.record, json.dumps(new), 0o600)
        self.follow_modes(files, modes)

    def make_folders(self, all: list[Use], folders: dict[str, list[str]]) -> None:
        """Creates the user's empty folders, unless the storage has anything with their names."""
        for path in sorted({f"project/{it}" for own in folders.values() for it in own}):
            users = [it for it in all if PurePosixPath(path).is_relative_to(it.source)]
            if not os.path.lexists(self.root / path):
                try:
                    with self.parent(f"{path}/", owner(users)):
                        pass
                # A container may have put a link or a file above it, and a full image must not prevent the start.
                except OSError as error:
                    print(f"the folder {path} cannot be created: {error}")

    def follow_modes(self, files: dict[str, bytes], modes: dict[str, bool]) -> None:
        """Repeats a `chmod` of the user. A script that an earlier release has made executable stays so."""
        old = read_json(self.modes)
        for path, is_executable in modes.items():
            if old.get(path, is_executable and files[path][:2] == b"#!") != is_executable:
                with self.parent(path, ROOT) as folder, suppress(FileNotFoundError):
                    name = path.rpartition("/")[2]
                    mode = os.stat(name, dir_fd=folder, follow_symlinks=False).st_mode
                    if stat.S_ISREG(mode):
                        with open(name, "rb", opener=partial(open_plain, folder)) as file:
                            os.chmod(file.fileno(), mode & 0o666 | ((mode & 0o444) >> 2 if is_executable else 0))
                            os.fsync(file.fileno())
        if modes != old:
            replace_file(self.modes, json.dumps(modes), 0o600)

    def replace(self, path: str, content: bytes | None, copied: str | None, users: list[Use], mode: int) -> None:
        """`copied` is the checksum of the earlier copy. Anything else, and a removed copy, go to `replaced`."""
        name, draft, ids = path.rpartition("/")[2], self.root / ".copy", owner(users)
        with self.parent(path, ids) as folder:
            with suppress(FileNotFoundError):
                status = os.stat(name, dir_fd=folder, follow_symlinks=False)
                present = None
                if stat.S_ISREG(status.st_mode):
                    ids, mode = (status.st_uid, status.st_gid), (status.st_mode & 0o777) | (mode & 0o111)
                    opener = partial(open_plain, folder)
                    with open(name, "rb", opener=opener) as file:
                        # A file of another size than any copy differs anyway.
                        present = digest(file.read((1 << 20) + 1))
                if content is None or not present or present not in (copied, digest(content)):
                    kept = self.root / "replaced" / time.strftime("%Y-%m-%dT%H%M%SZ", time.gmtime()) / path
                    os.rename(name, make_folder(kept.parent) / name, src_dir_fd=folder)
                    print(f"{path} is now {kept}")
            if content is not None:
                replace_file(draft, content.decode(errors="surrogateescape"), mode)
                os.chown(draft, *ids)
                os.rename(draft, name, dst_dir_fd=folder)
            os.fsync(folder)


def create_paths(all: list[Use]) -> set[str]:
    """For volumes that are all paths of the node. Returns the containers that got a new folder."""
    missing = [it for it in all if not it.read_only and not os.path.lexists(it.source)]
    # `shared_folders.py` creates those in a share.
    missing = [it for it in missing if not shares.around(shares.read(), Path(it.source))]
    for use in missing:
        os.chown(make_folder(Path(use.source)), *owner([use]))
    return {it.container.name for it in missing}


def open_plain(folder: int, name: str, flags: int) -> int:
    return os.open(name, flags | os.O_NOFOLLOW | os.O_NONBLOCK, dir_fd=folder)


KNOWN_USERS: dict[tuple[str, str], tuple[int, int]] = {}


def owner(users: Iterable[Use]) -> tuple[int, int]:
    """The first user other than root that may write. Docker leaves that to a `chown` before the first start."""
    for use in (it for it in users if not it.read_only):
        key = (use.image.id, use.container.user or use.image.user)
        if key[1] and key not in KNOWN_USERS:
            with use.image.mounted() as root:
                KNOWN_USERS[key] = user_ids(root, key[1])
        if KNOWN_USERS.get(key, ROOT) != ROOT:
            return KNOWN_USERS[key]
    return ROOT
