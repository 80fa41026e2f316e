"""The state of a backup on this node, in the lines of `README.md`. It does not access the repository."""

import fcntl
import os
import re
from collections.abc import Iterator
from contextlib import suppress

from .. import units
from ..commands import within
from ..files import opened, read_text
from .catalog import Catalog
from .phases import read_phase
from .settings import Backup
from .source import Source
from .system import exists, lines_of, now

# The progress in the log of pgBackRest, and in that of restic.
PERCENT = re.compile(r".*, (\d*)[.\d]*%\)|\[[\d:]*\] *(\d*)[.\d]*%")


def is_busy(backup: Backup) -> bool:
    try:
        with opened(backup.run / "lock") as lock:
            fcntl.flock(lock, fcntl.LOCK_SH | fcntl.LOCK_NB)
    except OSError as error:
        return isinstance(error, BlockingIOError)
    return False


def job_state(backup: Backup, job: str) -> str:
    """Waits up to 2 s for its end. Empty if it has not started."""
    result = backup.run / f"result.{job}"
    # In this order, a job that ends meanwhile never looks as if it had not started.
    if not exists(result) and units.is_active(backup.job_unit(job)) and not within(2, lambda: exists(result)):
        return "running\t-"
    return read_text(result).rstrip("\n")


def percent_done(backup: Backup) -> str:
    with suppress(FileNotFoundError), opened(backup.log) as log:
        end = os.pread(log, 8192, max(os.fstat(log).st_size - 8192, 0)).decode(errors="replace")
        for match in filter(None, map(PERCENT.match, reversed(lines_of(end)[-5:]))):
            return match[1] or match[2] or "-"
    return "-"


def stored_rows(backup: Backup, *names: str) -> Iterator[tuple[object, ...]]:
    return ((name, text.rstrip("\n")) for name in names if (text := read_text(backup.state / name)))


def query(source: Source, job: str = "") -> Iterator[tuple[object, ...]]:
    """With a job, it also has the state of that, and reads the phase of a restore from the volume."""
    backup = source.backup
    state = job and job_state(backup, job)
    catalog = Catalog.of(backup)
    yield "now", now()
    if backup.is_configured():
        yield ("configured",)
        yield "since", int((backup.state / "checksums").stat().st_mtime)
    lines = lines_of(catalog.text)
    yield from ((line,) for line in lines if not line.startswith(("now\t", "backup\t")))
    yield from [(line,) for line in lines if line.startswith("backup\t")][-1:]
    yield from stored_rows(backup, "failed-repository", "failed-backup", "failed-verify", "verified", "partly-tested")
    if backup.is_mounted():
        yield ("mounted",)
        # A connection to the database costs more than all the rest, and only a job that is still to start needs it.
        if not state.startswith(("running", "done")) and (activity := source.activity()):
            yield activity.row()
            yield from (("predecessor", it) for it in source.predecessors())
    if exists(backup.state / "surplus"):
        yield "surplus", len(catalog.by_fate(backup)["expired"])
    if exists(backup.scratch / "beside"):
        yield "beside", backup.scratch / "beside"
    if is_busy(backup) and (step := read_text(backup.run / "step")):
        yield "busy", step.rstrip("\n"), percent_done(backup)
    if state:
        yield "job", state
    if not job:
        yield from stored_rows(backup, "restore")
    elif backup.is_mounted():
        yield from volume_rows(source)


def volume_rows(source: Source) -> Iterator[tuple[object, ...]]:
    # This fails if the volume cannot be read, which would otherwise look like a restore that has ended.
    if any(name.partition(".old")[0] == source.backup.staging.name for name in os.listdir(source.backup.root)):
        yield ("leftovers",)
    if (fields := read_phase(source.backup)) != ["none"]:
        yield "restore", *fields
    if identifier := source.identifier():
        yield "identifier", identifier
