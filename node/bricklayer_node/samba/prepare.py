"""Gives Samba its identity, its users and the directories of its shares."""

from __future__ import annotations

import grp
import json
import os
import pwd
import signal
from contextlib import suppress
from pathlib import Path

from ..commands import run, try_run
from ..files import opened, read_json, read_text, replace_file
from . import passwords, synced
from .paths import LOADED, PASSDB, SETTINGS


def make_directory(path: Path, mode: int, uid: int, gid: int) -> None:
    """A directory that has files or another owner keeps its permissions, and so does the target of a link."""
    if path.is_symlink():
        return
    path.mkdir(parents=True, exist_ok=True)
    with opened(path, os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW) as folder, os.scandir(folder) as entries:
        status = os.fstat(folder)
        if (status.st_uid, status.st_gid) == (0, 0) and next(entries, None) is None:
            os.fchmod(folder, mode)
            os.fchown(folder, uid, gid)


def make_private_folder(share: Path, user: str) -> None:
    """One folder must not stop a failover for all users. The check reports it."""
    with suppress(OSError, KeyError):
        account = pwd.getpwnam(user)
        make_directory(share / user, 0o700, account.pw_uid, account.pw_gid)


def first_entries(users: list[str]) -> dict[str, str | None]:
    """The line of each user with the password of the spec. `None` if `apply` has not written that yet."""
    draft = PASSDB.with_name("new")
    replace_file(draft, "", 0o600)
    for user in users:
        with suppress(FileNotFoundError):
            password = (SETTINGS / "passwords" / user).read_text("utf-8").rstrip("\n")
            options = [f"--backend=smbpasswd:{draft}", "--create", "--password-from-stdin", f"--user={user}"]
            run("pdbedit", *options, stdin=f"{password}\n{password}\n")
    lines = {line.partition(":")[0]: line for line in draft.read_text().splitlines()}
    draft.unlink()
    return {user: lines.get(user) for user in users}


def logins() -> set[str]:
    """The name and the id of each user with a password. `smbstatus` shows the id if the account is gone."""
    return {it for line in read_text(PASSDB).splitlines() if not line.startswith("#") for it in line.split(":")[:2]}


def disconnect(users: set[str]) -> None:
    for row in map(str.split, (try_run("smbstatus", "--processes", seconds=10) or "").splitlines()):
        if len(row) > 1 and row[0].isdigit() and row[1] in users:
            with suppress(ProcessLookupError):
                os.kill(int(row[0]), signal.SIGTERM)


def prepare() -> None:
    os.environ["SMB_CONF_PATH"] = str(SETTINGS / "smb.conf")
    Path("/run/samba").mkdir(exist_ok=True)
    PASSDB.parent.mkdir(0o700, parents=True, exist_ok=True)
    server, users = read_json(SETTINGS / "server.json"), []
    for line in (SETTINGS / "objects").read_text("utf-8").split("\n"):
        kind, _, value = line.partition(" ")
        if kind == "sid":
            run("net", "setlocalsid", value)
        elif kind == "user":
            users.append(value)
        elif kind == "directory":
            path, _, group = value.rpartition(" ")
            # A node can lack the group until `apply` has created it. The next reload completes the directory.
            try:
                make_directory(Path(path), 0o2770, 0, grp.getgrnam(group).gr_gid)
            except KeyError:
                Path(path).mkdir(parents=True, exist_ok=True)
    for path in server.get("private", {}):
        with suppress(OSError):
            Path(path).mkdir(parents=True, exist_ok=True)
    synced.start(server.get("synced", {}))
    for path, owners in server.get("private", {}).items():
        for user in owners:
            make_private_folder(Path(path), user)
    before = logins()
    passwords.install(PASSDB, server.get("store"), first_entries(users))
    if removed := before - logins():
        disconnect(removed)
    replace_file(LOADED, json.dumps(server))


def sync_shares() -> None:
    synced.mark_shares(read_json(SETTINGS / "server.json").get("synced", {}))
