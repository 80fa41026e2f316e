"""Reads the shares from the settings of Samba, so that an application follows their changes without a restart."""

from __future__ import annotations

import grp
import os
import pwd
from collections.abc import Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from ..files import read_text, sync
from ..samba.paths import SETTINGS

FILES = (SETTINGS / "smb.conf", SETTINGS / "shares.conf")


class Share(NamedTuple):
    path: Path
    # The group that each user has in it.
    gid: int
    # What Samba gives this group in new files and folders.
    rights: int
    # The groups of each user of the server, by the id of the user.
    users: Mapping[int, list[int]]

    def make_folder(self, path: Path) -> None:
        """Creates it as Samba would."""
        if path.is_dir():
            return
        if path == self.path:
            path.parent.mkdir(parents=True, exist_ok=True)
        else:
            self.make_folder(path.parent)
        with suppress(FileExistsError):
            path.mkdir(0o770)
            folder = os.open(path, os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW)
            try:
                os.fchown(folder, 0, self.gid)
                os.fchmod(folder, 0o2700 | self.rights << 3)
            finally:
                os.close(folder)
            sync(path.parent)

    def check_path(self, path: Path) -> None:
        if path.resolve() != self.path.resolve() / path.relative_to(self.path):
            raise OSError(f"{path} is behind a symbolic link, which a container could change: replace that by a folder")


def sections(text: str) -> Iterator[dict[str, str]]:
    """The settings of each share, with those of the server. Samba ignores case and spaces in names."""
    found: list[dict[str, str]] = []
    for line in text.split("\n"):
        name, is_setting, value = line.partition("=")
        if line.startswith("["):
            found.append(dict(found[0]) if found else {})
        elif found and is_setting:
            found[-1]["".join(name.split()).lower()] = value.strip()
    return iter(found[1:])


def read() -> list[Share]:
    """Leaves out a share whose group this node still lacks."""
    all, shares = list(sections("\n".join(map(read_text, FILES)))), []
    users = {}
    for name in {name for it in all for name in it.get("validusers", "").split()}:
        with suppress(KeyError):
            account = pwd.getpwnam(name)
            users[account.pw_uid] = os.getgrouplist(name, account.pw_gid)
    for it in all:
        with suppress(KeyError, ValueError):
            rights = int(it["createmask"], 8) >> 3 & 6 | int(it["directorymask"], 8) >> 3 & 1
            gid = grp.getgrnam(it["forcegroup"].lstrip("+")).gr_gid
            shares.append(Share(Path(it["path"].removesuffix("/%u")), gid, rights, users))
    return shares


def around(shares: list[Share], path: Path) -> Share | None:
    """The innermost share with `path`."""
    return max((it for it in shares if path.is_relative_to(it.path)), key=lambda it: it.path, default=None)
