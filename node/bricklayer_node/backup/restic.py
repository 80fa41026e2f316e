"""A repository of restic, for files and for MariaDB."""

from __future__ import annotations

import json
import os
import re
import shlex
import shutil
import subprocess
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import IO, Any

from ..commands import Stage, Word, try_run
from ..files import read_text
from .repository import Repository
from .settings import Backup
from .system import MIB, BackupError, exists, lines_of, remove

RESERVE_MIB = 32
BATCH = 10_000
# The tag of the files that a restore overwrites. They lack the tag `complete`, so they expire after a day.
REPLACED = "replaced"
# The bytes per second that a scheduled test reads.
TEST_RATE = 50 * MIB


def tags_of(snapshot: Any) -> dict[str, str]:
    return {key: value for key, _, value in (tag.partition("=") for tag in snapshot.get("tags") or ())}


def as_pattern(path: str) -> str:
    return re.sub(r"[][*?\\]", r"\\\g<0>", path)


def saved_snapshot(log: Path) -> str:
    if saved := re.search(r"^snapshot ([0-9a-f]+) saved$", read_text(log), re.MULTILINE):
        return saved[1]
    raise BackupError("restic has saved no snapshot")


class Restic(Repository):
    owner, config_name = "root", "restic.env"

    def __init__(self, backup: Backup, log: Path | None = None) -> None:
        super().__init__(backup)
        self.log = log or backup.log
        # restic has to write a lock and an index before it can delete anything.
        self.reserve = Path(self.location, "bricklayer-reserve")

    def config_text(self) -> str:
        """A script for a shell, which the runbook also uses."""
        variables = {"RESTIC_PASSWORD": self.secret("password"), "RESTIC_REPOSITORY": self.location}
        variables["RESTIC_CACHE_DIR"], function = f"{self.backup.scratch}/cache", ""
        if self.type == "s3":
            host = f"[{self.host}]" if ":" in self.host else self.host
            server = f"{self.values['scheme'] or 'https'}://{host}:{self.values['host_port']}"
            variables["RESTIC_REPOSITORY"] = f"s3:{server}/{self.values['bucket']}{self.location}"
            variables["AWS_DEFAULT_REGION"] = self.values["region"]
            variables["AWS_ACCESS_KEY_ID"] = self.secret("s3-key")
            variables["AWS_SECRET_ACCESS_KEY"] = self.secret("s3-secret")
            if authority := self.live_authority():
                variables["SSL_CERT_FILE"] = str(authority)
            # restic has no variable for this option.
            if style := self.values["uri_style"].replace("host", "dns"):
                function = f'restic() {{ command restic -o s3.bucket-lookup={style} "$@"; }}\n'
        return "".join(f"export {name}={shlex.quote(value)}\n" for name, value in variables.items()) + function

    def stage(self, *arguments: Word, errors: IO[bytes] | None = None, folder: Path | None = None) -> Stage:
        command: list[Word] = ["restic", *([f"--limit-download={TEST_RATE >> 10}"] if self.is_throttled else [])]
        environment = dict(os.environ, RESTIC_PROGRESS_FPS="0.5", TZ="UTC")
        if arguments[:1] == ("mount",) and not shutil.which("fusermount"):
            environment["PATH"] = f"{self.lend_fusermount()}:{environment.get('PATH', os.defpath)}"
        for first, *words in map(shlex.split, lines_of(os.fsdecode(self.config.read_bytes()))):
            if first == "export":
                environment.update([words[0].partition("=")[::2]])
            else:
                command += words[words.index("-o") :][:2]
        return Stage([*command, *arguments], errors, environment, folder)

    def lend_fusermount(self) -> Path:
        """The package of restic does not depend on this program, but GlusterFS has a copy. Returns a folder with it."""
        (folder := self.backup.run / "bin").mkdir(exist_ok=True)
        with suppress(FileExistsError):
            (folder / "fusermount").symlink_to(shutil.which("fusermount-glusterfs") or "/usr/bin/fusermount-glusterfs")
        return folder

    def start(self, *arguments: Word, **streams: Any) -> subprocess.Popen[bytes]:
        stage = self.stage(*arguments)
        return subprocess.Popen(stage.command, env=stage.environment, **streams)

    def output(self, *arguments: Word) -> tuple[bool, str]:
        """Returns whether it has succeeded, and its output or else its errors."""
        child = self.start(*arguments, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        output, errors = child.communicate()
        return child.returncode == 0, (errors if child.returncode else output).decode(errors="replace")

    def logged(self, failure: str, *arguments: Word, **streams: Any) -> None:
        with self.log.open("wb") as log:
            if self.start(*arguments, stdout=log, stderr=log, **streams).wait():
                raise BackupError(f"{failure}: {self.error()}")

    def create(self) -> None:
        self.logged("the repository cannot be created", "init")

    def throttle(self) -> None:
        """No backup runs during a test, so that may take half of the time between two."""
        super().throttle()
        self.most_test_bytes = TEST_RATE * max(self.backup.schedule.period, 3600) // 2

    def check_data(self, part: int, parts: int) -> None:
        self.logged("the repository is damaged", "check", "--no-lock", f"--read-data-subset={part}/{parts}")

    def locking(self, failure: str, *arguments: Word) -> None:
        """With its working directory on the volume, restic is ended before that is unmounted."""
        self.logged(failure, *arguments, cwd=self.backup.root)

    def error(self) -> str:
        first = next((it for it in lines_of(read_text(self.log)) if re.search("fatal|error", it, re.IGNORECASE)), "")
        return first.removeprefix("Fatal: ").removeprefix("ignoring error for ")

    def snapshots(self, tags: str) -> list[Any] | None:
        """`None` if the repository does not exist."""
        self.backup.make_scratch()
        has_succeeded, text = self.output("snapshots", "--no-lock", "--quiet", "--json", "--tag", tags)
        if has_succeeded:
            return json.loads(lines_of(text)[-1]) or []
        if "wrong password" in text:
            raise BackupError("the password does not open the repository")
        if "config: no such file" in text or "specified key does not exist" in text:
            return None
        raise BackupError(f"the repository cannot be read: {''.join(lines_of(text)[:1]).removeprefix('Fatal: ')}")

    def trim_cache(self) -> None:
        """Before 0.17.1, restic keeps the snapshots that another node has removed. A killed run leaves the rest."""
        cache = self.backup.scratch / "cache"
        remove(*cache.glob("restic-check-cache-*"))
        unused = ["(", "-path", f"{cache}/*/snapshots/*", "-o", "-name", "tmp-*", ")"]
        try_run("find", cache, "-type", "f", *unused, "-mtime", "+7", "-delete")

    def locks(self) -> list[str]:
        has_succeeded, text = self.output("list", "locks", "--no-lock", "--quiet")
        if not has_succeeded:
            raise BackupError(f"the locks of the repository cannot be read: {''.join(lines_of(text)[:1])}")
        return text.split()

    def holder(self, lock: str) -> str:
        with suppress(ValueError, KeyError):
            return str(json.loads(self.output("cat", "lock", "--no-lock", "--quiet", lock)[1])["hostname"])
        return ""

    def remove_stale_locks(self) -> None:
        """restic takes the lock of another host for stale after 30 minutes. But only one node runs a service."""
        if locks := self.locks():
            are_ours = all(self.holder(it).lower().split(".")[0] in self.values["nodes"].split() for it in locks)
            self.locking("the repository cannot be unlocked", "unlock", *(["--remove-all"] if are_ours else []))

    def need_room(self) -> None:
        """A backup must not use up the reserve. sshfs hides why a write fails, and restic 0.18 tries for 15 minutes."""
        if self.type == "s3":
            return
        if not exists(self.reserve):
            fill(self.reserve, RESERVE_MIB)
        probe = Path(f"{self.reserve}.probe")
        fill(probe, 1)
        probe.unlink(missing_ok=True)

    def forget(self, failure: str, snapshots: Sequence[str]) -> None:
        self.remove_stale_locks()
        # A command line has a limited length.
        for start in range(0, len(snapshots), BATCH):
            self.locking(failure, "forget", *snapshots[start : start + BATCH])

    def expire(self, snapshots: Sequence[str], *, makes_room: bool) -> None:
        failure = "expired backups cannot be removed"
        if makes_room and self.type != "s3":
            self.reserve.unlink(missing_ok=True)
        self.forget(failure, snapshots)
        if makes_room:
            self.locking(failure, "prune", "--max-repack-size", "0")
        # These are the incomplete snapshots. With `--prune`, restic prunes only if it has forgotten one.
        kept = ["--keep-tag", "complete", "--keep-tag", "binlog", "--keep-within", "1d"]
        self.locking(failure, "forget", "--group-by", "", *kept, "--prune")
        if snapshots:
            self.locking(failure, "prune")


def fill(file: Path, mebibytes: int) -> None:
    try:
        with file.open("wb") as stream:
            stream.writelines(os.urandom(MIB) for _ in range(mebibytes))
            stream.flush()
            os.fsync(stream)
    except OSError as error:
        with suppress(OSError):
            file.unlink()
        raise BackupError(f"the repository is full, or cannot be written: {error.strerror}") from None
