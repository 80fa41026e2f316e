"""One backup on this node: the settings that `apply` has written, and the places that follow from them."""

from __future__ import annotations

import hashlib
from collections import defaultdict
from pathlib import Path

from .. import units
from ..commands import PROGRAMS
from ..files import read_pairs, read_text
from ..mounts import mounts
from ..schedule import Schedule
from .retention import Retention
from .system import BackupError, install_folder, record

PROGRAM = PROGRAMS / "backup"
SETTINGS = Path("/etc/bricklayer/backups")
STORED = Path("/var/lib/bricklayer/backups")
# The user postgres needs this folder, and cannot enter /run/bricklayer.
VOLATILE = Path("/run/bricklayer-backup")
# No backup or volume has this name.
TEST_LOCK = ":test"
STAGING = ".bricklayer-restore"


class NotInstalledError(BackupError):
    pass


class Backup:
    def __init__(self, name: str) -> None:
        self.name, self.folder, self.state, self.run = name, SETTINGS / name, STORED / name, VOLATILE / name
        self.settings_file = self.folder / "backup.settings"
        if not self.settings_file.is_file():
            raise NotInstalledError(f"backup {name} is not installed")
        # `src/features/backups/settings.rs` has the keys. Each kind of source and of repository has its own.
        self.values = values = defaultdict(str, read_pairs(self.settings_file))
        self.volume, self.root = values["volume"], Path(values["root"])
        self.schedule = Schedule(self.number("period"), self.number("offset"))
        verification = Schedule(self.number("verify_period"), self.number("verify_offset"))
        self.verification = verification if verification.period else None
        hours = self.number("keep_hours") or (self.number("keep_days") or 14) * 24
        daily, weekly, monthly = (self.number(f"keep_{it}") for it in ("daily", "weekly", "monthly"))
        self.retention = Retention(hours, daily, weekly, monthly, verification.period)
        # The programs read only these files, which `configure` replaces after it has tried the new ones.
        self.live = self.folder / "live"
        self.scratch = Path(values["scratch"], "bricklayer", name)
        # The database on the same volume must never take a restore of the files for its own.
        self.staging = self.root / (f"{STAGING}-files" if values["databases"] else STAGING)
        self.path_staging = self.root / f"{STAGING}-path-{name}"
        # A backup stops this resource of Pacemaker. With `fallback_stop`, it does so only if it cannot read a snapshot.
        self.first_program = values["stop"] or values["fallback_stop"]
        # The output of the running program, which shows the progress.
        self.log = self.run / "log"
        self.timer, self.service = f"bricklayer-backup-{name}.timer", f"bricklayer-backup-{name}.service"
        self.mount_unit = f"bricklayer-repository-{name}.service"
        self.repository_id = "{kind} {type} {host} {bucket} {base}{below}|{user}:{host_port}".format_map(values)

    def number(self, key: str) -> int:
        return int(self.values[key] or 0)

    def is_of_database(self) -> bool:
        return self.values["kind"] != "files"

    def job_unit(self, job: str) -> str:
        return f"bricklayer-job-{self.name}:{job}.service"

    def copy_unit(self, purpose: str) -> str:
        """It runs a server on a restored copy, or mounts the snapshots."""
        return f"bricklayer-copy-{self.name}:{purpose}.service"

    def is_mounted(self) -> bool:
        """Whether the volume, or its image, is mounted here. Does not access it, because it could hang."""
        paths = {it.path for it in mounts() if it.type == "fuse.glusterfs" or it.is_image()}
        return str(self.root) in paths or str(self.root.resolve()) in paths

    def need_mount(self) -> None:
        if not self.is_mounted():
            raise BackupError(f"volume {self.volume} is not mounted on this node")

    def make_scratch(self) -> None:
        """restic would create these folders so that only root can enter them."""
        for folder in (self.scratch.parent, self.scratch):
            if not folder.is_dir() or folder.stat().st_mode & 0o777 != 0o755:
                install_folder(folder, 0o755)

    def step(self, text: str) -> None:
        """Reports what a job does now."""
        self.log.write_bytes(b"")
        record(self.run / "step", text)

    def peers(self) -> list[Backup]:
        """All backups on this node of the same volume or a database on it, including this one."""
        return [it for it in all_backups() if it.root == self.root]

    def checksums(self) -> str:
        """Covers everything that `configure` reads or writes."""
        unit_files = [units.UNITS / it for it in (self.service, self.timer, self.mount_unit)]
        files = sorted(filter(Path.is_file, [PROGRAM, *self.folder.rglob("*"), *unit_files]), key=bytes)
        return "".join(map(checksum_line, files))

    def is_configured(self) -> bool:
        links = [f"timers.target.wants/{self.timer}"]
        links += [f"multi-user.target.wants/{self.mount_unit}"] if self.values["type"] == "ssh" else []
        try:
            is_unchanged = self.checksums() == read_text(self.state / "checksums")
        except FileNotFoundError:
            return False
        return is_unchanged and all((units.UNITS / it).is_symlink() for it in links) and units.is_active(self.timer)


def checksum_line(file: Path) -> str:
    return f"{hashlib.sha256(file.read_bytes()).hexdigest()}  {file}\n"


def all_backups() -> list[Backup]:
    return [Backup(file.parent.name) for file in sorted(SETTINGS.glob("*/backup.settings"))]
