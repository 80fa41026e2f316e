"""Tests a backup without harming the service: with a restore if that fits, and otherwise by reading the repository."""

import math
import os
from contextlib import suppress

from ..files import read_text
from .catalog import Catalog, UnusableError, find_target, refresh_catalog
from .source import Source
from .system import EXPECTED, TooLargeError, now, record

# restic cannot divide a repository into more.
MOST_PARTS = 256


def verify(source: Source, *, is_scheduled: bool) -> str:
    backup, target = source.backup, find_target(source.backup, "latest")
    if is_scheduled:
        os.nice(10)
        source.repository.throttle()
    try:
        verdict = source.verify(backup.scratch / "verify", target)
    except TooLargeError as error:
        return read_instead(source, error)
    except UnusableError as error:
        with suppress(*EXPECTED):
            record_damage(source, target.catalog, error)
        raise
    refresh_catalog(backup)
    record(backup.state / "tested", now())
    (backup.state / "partly-tested").unlink(missing_ok=True)
    if not target.candidates[0].is_live():
        record(backup.state / "verified", now())
    return verdict


def read_instead(source: Source, error: TooLargeError) -> str:
    """No backup counts as verified afterwards. A part that has failed is read again, until it passes."""
    backup, repository = source.backup, source.repository
    parts = min(math.ceil(error.size / repository.most_test_bytes), MOST_PARTS) if repository.most_test_bytes else 1
    count, parts = int(read_text(backup.state / "parts-read") or 0), max(parts, 1)
    backup.step("reading the repository")
    repository.check_data(count % parts + 1, parts)
    extent = "all data" if parts == 1 else f"part {count % parts + 1} of {parts} of the data"
    verdict = f"{extent} in the repository has the right checksums, but nothing was restored, because {error}"
    record(backup.state / "parts-read", count + 1)
    record(backup.state / "tested", now())
    record(backup.state / "partly-tested", now(), verdict)
    return verdict


def record_damage(source: Source, tested: Catalog, error: UnusableError) -> None:
    """The repository records it, so that no node expires the good backups."""
    backup = source.backup
    if "no space left on device" in (read_text(backup.log) + error.server_log).lower():
        return
    # If the list has changed, another node may have removed or repacked what the test has missed.
    if tested.entries == refresh_catalog(backup).entries:
        source.mark(error.entry, "failed")
        refresh_catalog(backup)
