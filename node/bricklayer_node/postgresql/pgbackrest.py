"""Configures and runs pgBackRest, and reads its listing."""

from __future__ import annotations

import json
import re
import subprocess
from typing import Any

from ..backup.catalog import Listing
from ..backup.repository import Repository
from ..backup.retention import Entry
from ..backup.system import BackupError, lines_of
from ..commands import Word, ends_within, run, try_run
from ..files import age_of, read_text
from .server import AS_POSTGRES, SOCKETS, Server

S3_CONFIG = """repo1-type=s3
repo1-s3-endpoint={host}
repo1-storage-port={host_port}
repo1-s3-uri-style={style}
repo1-s3-bucket={bucket}
repo1-s3-region={region}
repo1-s3-key={key}
repo1-s3-key-secret={secret}
"""
CONFIG = """[global]
{storage}repo1-path={location}
repo1-cipher-type=aes-256-cbc
repo1-cipher-pass={password}
repo1-retention-full=9999999
expire-auto=n
repo1-bundle=y
compress-type=zst
start-fast=y
process-max=2
io-timeout=20
log-level-file=off
lock-path={sockets}/pgbackrest

[global:restore]
process-max=4

[{name}]
pg1-path={data}
pg1-port={port}
pg1-socket-path={sockets}
"""
VERBOSE = ("--log-level-console=detail", "--log-level-stderr=off")
# PostgreSQL repeats a failed push after a minute, and a push can take another.
STALL_SECONDS = 150
# The codes of `pgbackrest info`.
READY, MISSING = (0, 2), (1, 3)


class Backrest(Repository):
    owner, config_name = "postgres", "pgbackrest.conf"

    def config_text(self) -> str:
        # The type `cifs` needs no symbolic links.
        storage = "repo1-type=cifs\n" if self.type == "ssh" else "repo1-type=posix\n"
        if self.type == "s3":
            key, secret = self.secret("s3-key"), self.secret("s3-secret")
            storage = S3_CONFIG.format(style=self.values["uri_style"] or "path", key=key, secret=secret, **self.values)
            if authority := self.live_authority():
                storage += f"repo1-storage-ca-file={authority}\n"
        own = {"location": self.location, "password": self.secret("password"), "name": self.backup.name}
        return CONFIG.format(storage=storage, sockets=SOCKETS, **own, **self.values)

    def create(self) -> None:
        self.logged("the repository cannot be created", "stanza-create")

    def command(self, *arguments: Word) -> list[Word]:
        """Only the user postgres may run it."""
        return ["pgbackrest", f"--config={self.config}", f"--stanza={self.backup.name}", *arguments]

    def output(self, *arguments: Word) -> str:
        return run(*AS_POSTGRES, *self.command(*arguments))

    def start(self, *arguments: Word) -> subprocess.Popen[bytes]:
        with self.backup.log.open("wb") as log:
            return subprocess.Popen([*AS_POSTGRES, *self.command(*VERBOSE, *arguments)], stdout=log, stderr=log)

    def logged(self, failure: str, *arguments: Word) -> None:
        if self.start(*arguments).wait():
            raise BackupError(f"{failure}: {self.error()}")

    def check_data(self, part: int, parts: int) -> None:
        """It reads all backups and the archive, and exits with 0 also if it finds damage."""
        self.logged("the repository cannot be read", "verify", "--output=text", "--verbose", "--process-max=1")
        log = read_text(self.backup.log)
        if not re.search(r"^status: ok$", log, re.MULTILINE):
            first = re.search(r"(invalid (checksum|size|result)|file missing) '?\S+", log)
            raise BackupError(f"the repository is damaged: {first[0] if first else 'see `pgbackrest verify`'}")

    def queued(self, failure: str, *arguments: Word) -> None:
        """For a command that waits for the archive. It waits while the queue moves."""
        child = self.start("--archive-timeout=86400", *arguments)
        while not ends_within(5, child):
            if self.is_waiting_in_vain():
                child.terminate()
                child.wait()
                raise BackupError(f"{failure}: the database does not archive its changes; see its log")
        if child.returncode:
            raise BackupError(f"{failure}: {self.error()}")

    def is_waiting_in_vain(self) -> bool:
        waited, server = age_of(self.backup.log), Server(self.backup)
        if waited <= STALL_SECONDS or not re.search(r"check.* archive for.*\n?\Z", read_text(self.backup.log)):
            return False
        if age_of(server.pushed) > STALL_SECONDS:
            return True
        activity = server.activity()
        return bool(activity and activity.lag is not None and activity.lag < waited - 120)

    def error(self) -> str:
        first = re.search(r"ERROR: \[\d*\]: (?:raised from [^:\n]*: )?(.*)", read_text(self.backup.log))
        return first[1] if first else "pgBackRest was ended"

    def listing(self) -> Listing | None:
        if (text := try_run(*AS_POSTGRES, *self.command("info", "--output=json", "--log-level-console=off"))) is None:
            raise BackupError("pgBackRest cannot read its configuration")
        # With a wrong password, the message quotes random bytes, and the output may be invalid JSON.
        if "CryptoError" in text or "FormatError" in text:
            raise BackupError("the password does not open the repository")
        stanza = next(iter(json.loads(text, strict=False)), None)
        if not stanza or stanza["status"]["code"] in MISSING:
            return None
        if stanza["status"]["code"] not in READY:
            message = (stanza.get("repo") or [stanza])[0]["status"]["message"]
            lines = [it for it in lines_of(message) if "unable to load info file" not in it]
            raise BackupError(f"the repository cannot be read: {''.join(lines[:1])}")
        archives = stanza["archive"] or [{"id": "-"}]
        entries = [read_entry(it, stanza["archive"]) for it in stanza.get("backup") or ()]
        archive = archives[-1]["id"], (archives[-1].get("max") or "0")[:8]
        return Listing(str(stanza["db"][-1]["system-id"]), entries, archive)


def read_entry(backup: Any, archives: list[Any]) -> Entry:
    return Entry(
        backup["label"],
        backup["type"],
        backup["timestamp"]["start"],
        # pgBackRest rounds the end of a backup down, to a time that the backup cannot restore.
        backup["timestamp"]["stop"] + 1,
        str(backup["info"]["size"]),
        (backup["archive"]["stop"] or "0")[:8],
        "damaged" if backup.get("error") else (backup.get("annotation") or {}).get("bricklayer", "-"),
        next((it["id"] for it in archives if it["database"]["id"] == backup["database"]["id"]), "-"),
        (backup.get("lsn") or {}).get("stop") or "0/0",
    )
