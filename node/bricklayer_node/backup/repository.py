"""Where the repository of a backup is, and how this node reaches it."""

from __future__ import annotations

import grp
import hashlib
import os
import pwd
import shutil
import subprocess
from abc import ABC, abstractmethod
from contextlib import suppress
from pathlib import Path

from .. import units
from ..commands import as_user, succeeds, within
from ..files import read_text, replace_file
from ..mounts import is_mounted
from .settings import Backup
from .system import MIB, BackupError, TooLargeError, exists, lines_of, need_space

TEMPLATES = Path(__file__).with_name("units")
SSH_CONFIG = """HostName {host}
Port {host_port}
User {user}
IdentityFile {folder}/ssh-key
IdentitiesOnly yes
UserKnownHostsFile {folder}/known_hosts
HostKeyAlias repository
StrictHostKeyChecking yes
UpdateHostKeys no
BatchMode yes
ConnectTimeout 5
ServerAliveInterval 5
ServerAliveCountMax 3
"""


class Repository(ABC):
    # The user that accesses it, and the file in `live/` with its settings.
    owner: str
    config_name: str

    def __init__(self, backup: Backup) -> None:
        self.backup, self.values = backup, backup.values
        self.config = backup.live / self.config_name
        self.type, self.host, self.base = self.values["type"], self.values["host"], self.values["base"]
        # pgBackRest supports SFTP only since version 2.46, so sshfs mounts a repository on an SSH host.
        self.mount_unit, self.mount_point = backup.mount_unit, f"{backup.run}.repository"
        self.location = (self.mount_point if self.type == "ssh" else self.base) + self.values["below"]
        self.is_throttled = False
        # How much a test may read. 0 is no limit.
        self.most_test_bytes = 0

    @abstractmethod
    def config_text(self) -> str: ...

    @abstractmethod
    def create(self) -> None: ...

    @abstractmethod
    def check_data(self, part: int, parts: int) -> None:
        """Reads the stored data, or a part of it, and fails if a checksum is wrong. It needs no room for a copy."""

    def throttle(self) -> None:
        """For a scheduled test."""
        self.is_throttled = True

    def need_restore_room(self, folder: Path, size: int, *, is_test: bool) -> None:
        """A test leaves so much free that the node keeps working, and reports no full disk."""
        if not is_test:
            return need_space(folder, size)
        disk = shutil.disk_usage(folder)
        needed, spare = size + size // 10 + 128 * MIB, max(disk.free - (disk.used + disk.free) * 15 // 100, 0)
        if needed > spare:
            sizes = f"needs {needed // MIB} MiB in {self.values['scratch']}, which can spare {spare // MIB} MiB"
            raise TooLargeError(f"a copy {sizes}; set `scratch` to a directory with more room", size)
        if 0 < self.most_test_bytes < size:
            raise TooLargeError("that would delay the next backup; `backup verify` restores it", size)
        return None

    def trim_cache(self) -> None:
        """Runs every minute, unless a job runs."""

    def is_known(self) -> bool:
        """Whether this node has found backups in it before. Release f8dbaf4b recorded neither the user nor the port."""
        own = self.backup.repository_id
        return read_text(self.backup.state / "found").rstrip("\n") in (own, own.rpartition("|")[0])

    def secret(self, name: str) -> str:
        """The first line, without the spaces around it, which both programs ignore in their files."""
        line = (self.backup.folder / "secrets" / name).read_bytes().partition(b"\n")[0]
        return line.strip().decode(errors="surrogateescape")

    def live_authority(self) -> Path | None:
        """Copies the certificate authority. Each has its own path, so that a wrong one replaces none in use."""
        if not (text := read_text(self.backup.folder / "ca.pem")):
            return None
        copy = self.backup.live / f"ca-{hashlib.sha256(text.encode()).hexdigest()[:16]}.pem"
        replace_file(copy, text)
        return copy

    def need_access(self) -> None:
        if self.type == "ssh" and not (is_mounted(Path(self.mount_point)) and succeeds("ls", "--", self.mount_point)):
            raise BackupError(f"{self.host} cannot be reached")
        if self.type == "directory" and not os.path.isdir(self.base):
            raise BackupError(f"the directory {self.base} does not exist")
        if self.values["remote"] and self.is_local():
            raise BackupError(f"{self.base} is on a disk of this node: mount the share there")

    def is_local(self) -> bool:
        return self.type == "directory" and succeeds("df", "-l", "--", self.base)

    def make_folder(self) -> None:
        """On NFS, root often has no rights."""
        if self.type == "directory" and not succeeds(*as_user(self.owner), "mkdir", "-p", "--", self.location):
            os.makedirs(self.location, exist_ok=True)
            shutil.chown(self.location, self.owner, pwd.getpwnam(self.owner).pw_gid)

    def write_login(self, folder: Path) -> None:
        # OpenSSH rejects a key with carriage returns, or without a line break at its end.
        key = (self.backup.folder / "secrets/ssh-key").read_bytes().replace(b"\r", b"")
        replace_file(folder / "ssh-key", key.decode(errors="surrogateescape") + "\n", 0o600)
        replace_file(folder / "known_hosts", f"repository {self.values['host_key']}\n")
        replace_file(folder / "ssh_config", SSH_CONFIG.format(folder=folder, **self.values))

    def connect(self) -> None:
        """Tries the login before it replaces a mount that may work."""
        backup, unit = self.backup, self.mount_unit
        self.write_login(backup.run)
        command = ["sftp", "-F", f"{backup.run}/ssh_config", "-b", "-", "repository"]
        login = subprocess.run(command, input=f'cd "{self.base}"\n', capture_output=True, errors="replace")
        (backup.run / "ssh-key").unlink()
        if login.returncode:
            said = [it for it in lines_of(login.stderr) if not it.startswith("Connection closed")]
            raise BackupError(f"cannot open {self.base} on {self.host} as {self.values['user']}: {''.join(said[-1:])}")
        self.write_login(backup.live)
        replace_file(backup.live / "base", f"{self.base}\n")
        units.install(unit, TEMPLATES / "repository.service", name=backup.name, mount_point=self.mount_point)
        units.systemctl("enable", unit)
        units.systemctl("restart", unit)
        if not within(20, lambda: is_mounted(Path(self.mount_point)), pause=0.1):
            hint = f"see `journalctl --unit {unit}` on this node"
            raise BackupError(f"sshfs cannot mount {self.base} of {self.host}; {hint}")

    def mount(self) -> None:
        """Replaces this process."""
        live, user, group = self.backup.live, pwd.getpwnam(self.owner).pw_uid, grp.getgrnam(self.owner).gr_gid
        options = f"allow_other,default_permissions,umask=077,uid={user},gid={group},reconnect,dir_cache=no"
        with suppress(FileExistsError):
            os.makedirs(self.mount_point)
        base = (live / "base").read_text().rstrip("\n")
        command = ["sshfs", "-f", "-F", f"{live}/ssh_config", "-o", options, f"repository:{base}", self.mount_point]
        os.execvp(command[0], command)

    def disconnect(self) -> None:
        if exists(units.UNITS / self.mount_unit):
            units.systemctl("disable", "--now", self.mount_unit)
        (units.UNITS / self.mount_unit).unlink(missing_ok=True)
        for name in ("ssh-key", "ssh_config", "known_hosts", "base"):
            (self.backup.live / name).unlink(missing_ok=True)
