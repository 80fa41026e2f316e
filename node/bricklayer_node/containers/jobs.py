"""Remembers the jobs that have completed. As after a reboot with Docker, a failover does not run them again."""

from __future__ import annotations

import hashlib
import json
from dataclasses import asdict
from pathlib import Path
from typing import Any, NamedTuple

from ..commands import run
from ..files import make_folder, read_text, replace_file
from .settings import Definition


def recorded_fields(definition: Definition) -> dict[str, Any]:
    """A field that is new and unused must not change the checksum, or an upgrade would run every job again."""
    fields = asdict(definition)
    del fields["outgoing"]
    if not definition.nas:
        del fields["nas"]
    return fields


class JobRecord(NamedTuple):
    """It is on the storage, so a restore also brings back which migrations the data has had."""

    file: Path
    checksum: str

    @classmethod
    def of(cls, name: str, all: dict[str, Definition], root: Path) -> JobRecord:
        """A job runs again if it changes, or a container that waits for it."""
        waiting = [it for it in all.values() if it.depends_on.get(name, {}).get("condition") == "completed"]
        text = json.dumps([recorded_fields(it) for it in (all[name], *waiting)], sort_keys=True)
        return cls(root / "completed" / name, hashlib.sha256(text.encode()).hexdigest())

    def is_complete(self) -> bool:
        return read_text(self.file) == self.checksum

    def forget(self) -> None:
        """An edit can be undone while the job for it has only begun."""
        if self.file.exists():
            replace_file(self.file, "", 0o600)

    def complete(self) -> None:
        # The job itself may not have synced its work.
        run("sync", "--file-system", make_folder(self.file.parent))
        replace_file(self.file, self.checksum, 0o600)
