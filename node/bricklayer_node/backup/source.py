"""What a backup needs from the data that it saves: files, PostgreSQL or MariaDB."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

from ..files import sync
from .catalog import Catalog, Listing, Target
from .repository import Repository
from .retention import Entry
from .settings import Backup
from .system import BackupError, exists


class Activity(NamedTuple):
    """The data is in use on this node."""

    id: str
    timeline: str = "-"
    # For how many seconds a change has been waiting for the archive. `None` without an archive.
    lag: int | None = None
    has_gap: bool = False
    # The archive is complete, but so large that a full backup is due.
    needs_backup: bool = False

    def row(self) -> tuple[object, ...]:
        return "active", self.id, self.timeline, "-" if self.lag is None else self.lag, "yes" if self.has_gap else "no"


class Source(ABC):
    """A method with a body is optional."""

    repository: Repository

    def __init__(self, backup: Backup) -> None:
        self.backup = backup

    def commands(self) -> dict[str, Callable[..., None]]:
        """The commands of the program that only this kind has."""
        return {}

    @abstractmethod
    def list_repository(self) -> Listing | None:
        """`None` if it does not exist."""

    def connect(self, catalog: Catalog) -> None:
        """Runs when the node begins to use the repository, or its new settings."""

    def disconnect(self) -> None:
        """Runs when the backup is removed from the node."""

    @abstractmethod
    def activity(self) -> Activity | None: ...

    def predecessors(self) -> list[str]:
        """The identifiers that the running database had before its upgrades."""
        return []

    def identifier(self) -> str:
        """That of the database in the data directory, running or not."""
        return ""

    def run_state(self) -> str:
        """A text that changes when a move or a restore stops the program."""
        return ""

    def keep_archiving(self) -> None:
        """Runs every minute, also beside a job."""

    def release_service(self, holder: Backup) -> None:
        """Starts the programs that a backup of the same data has stopped."""

    def is_catalog_enough(self, catalog: Catalog) -> bool:
        """Whether this minute needs no new listing."""
        return False

    def is_upgraded(self, catalog: Catalog, activity: Activity) -> bool:
        """Whether the repository still expects the database as it was before an upgrade."""
        return False

    def can_back_up(self, activity: Activity) -> bool:
        return True

    def has_rival(self, last: Entry, activity: Activity) -> bool:
        """Whether a restored copy elsewhere has made the last backup."""
        return False

    def is_taken(self) -> bool:
        """Whether another node is backing up."""
        return False

    @abstractmethod
    def back_up(self, *, is_full: bool) -> None: ...

    def need_sound(self, entry: Entry) -> None:
        """Fails if the backup itself has found damage."""

    @abstractmethod
    def mark(self, entry: Entry, verdict: str) -> None:
        """Records `verified` or `failed` in the repository."""

    @abstractmethod
    def expire(self, catalog: Catalog, fates: dict[str, list[Entry]], *, makes_room: bool) -> None:
        """With `makes_room`, the repository can be full."""

    @abstractmethod
    def verify(self, folder: Path, target: Target) -> str:
        """Restores to the folder, checks it, and returns the verdict."""

    @abstractmethod
    def restore_beside(self, folder: Path, target: Target, path: str) -> Path:
        """Returns where the user finds the copy."""

    def put_back(self, label: str, path: str, note: str, kind: str) -> Path:
        """Restores one path beside the data in use, and returns its place on the volume."""
        raise BackupError("only a backup of files has paths")

    def remove_leftovers(self) -> None:
        """Runs every minute on a node with the volume, unless a job runs."""

    @abstractmethod
    def stage(self, folder: Path, target: Target) -> None:
        """Restores to `data` in the folder, which is on the volume."""

    def stage_overwrite(self, target: Target) -> None:
        """Prepares a restore that deletes the data in use first."""
        raise BackupError("only files can be overwritten")

    def overwrite(self, *, goes_back: bool) -> None:
        """Deletes the data in use, and extracts the other data for `put_in`."""
        raise BackupError("only files can be overwritten")

    def need_stopped(self) -> None:
        """Fails if a program would notice an exchange of the data."""

    @abstractmethod
    def prepare_exchange(self) -> None: ...

    @abstractmethod
    def take_out(self, folder: Path) -> None:
        """Moves the data that is in use to `data` in the folder. It can be repeated after an interruption."""

    @abstractmethod
    def put_in(self, folder: Path) -> None:
        """The reverse."""

    def note_cancellation(self) -> None:
        """Runs when the old data is back."""

    @abstractmethod
    def take_over(self) -> None:
        """Makes the repository continue with the restored data, before the old data is removed."""


class Database(Source):
    """It has a data directory, and an archive of its changes."""

    def __init__(self, backup: Backup) -> None:
        super().__init__(backup)
        self.data = Path(backup.values["data"])

    @abstractmethod
    def runs(self) -> bool: ...

    @abstractmethod
    def is_archiving(self) -> bool: ...

    def can_back_up(self, activity: Activity) -> bool:
        return activity.lag is not None and self.is_archiving()

    def has_rival(self, last: Entry, activity: Activity) -> bool:
        return last.timeline > activity.timeline

    def need_stopped(self) -> None:
        if self.runs():
            raise BackupError("the database is still running")

    def take_out(self, folder: Path) -> None:
        folder.mkdir(parents=True, exist_ok=True)
        if exists(self.data):
            self.data.rename(folder / "data")
            sync(folder, self.data.parent)

    def put_in(self, folder: Path) -> None:
        if exists(folder / "data"):
            self.data.parent.mkdir(parents=True, exist_ok=True)
            (folder / "data").rename(self.data)
            sync(self.data.parent)
