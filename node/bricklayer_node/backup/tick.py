"""Runs every minute on each node, and starts the task that is due.

The repository shows whether a backup is due. So one that a failover has interrupted is repeated, and no other.
"""

from contextlib import ExitStack, suppress

from ..files import age_of, locked, read_text
from .catalog import Catalog, refresh_catalog
from .jobs import attempt, tidy_up
from .phases import copy_phase, is_whole
from .settings import TEST_LOCK
from .source import Activity, Source
from .system import EXPECTED, BackupError, exists, now, record

RETRY_SECONDS = 600
FULL_BACKUP = ("backup", "full")
SCHEDULED_TEST = ("verify", "scheduled")


def due_task(source: Source, catalog: Catalog, activity: Activity) -> tuple[str, ...]:
    backup, last, delay = source.backup, catalog.last, source.backup.number("delay")
    if source.is_upgraded(catalog, activity):
        return FULL_BACKUP
    # New, empty machines must not bury the backups of the lost ones.
    if catalog.source not in ("", activity.id) or not source.can_back_up(activity):
        return ()
    if not last:
        return () if source.is_taken() else FULL_BACKUP
    if source.has_rival(last, activity):
        reason = "a restored copy of the database writes to the repository; end its backup, then make one here"
        record(backup.state / "failed-backup", now(), reason)
        return ()
    if last.timeline != activity.timeline or activity.has_gap or activity.needs_backup:
        return FULL_BACKUP
    if last.began < backup.schedule.last_time(now() - delay):
        return () if source.is_taken() else ("backup",)
    if backup.verification and not delay and not last.is_damaged():
        tested = int(read_text(backup.state / "tested") or read_text(backup.state / "verified") or 0)
        if (catalog.good and tested <= last.ended) or tested < backup.verification.last_time(now()):
            return SCHEDULED_TEST
    return ()


def has_just_failed(source: Source, task: str) -> bool:
    """A test that fails after hours must not run all the time, so it pauses for four times as long."""
    state = source.backup.state
    failed = int(read_text(state / f"failed-{task}").partition("\t")[0] or 0)
    duration = int(read_text(state / "test-seconds") or 0) if task == "verify" else 0
    return now() - failed < max(RETRY_SECONDS, 4 * duration)


def attempt_test(source: Source) -> tuple[bool, str]:
    """A node runs one at a time, because each counts on the free space that it has found."""
    backup, began = source.backup, now()
    with suppress(BlockingIOError), locked(backup.run.with_name(TEST_LOCK), waits=False):
        record(backup.run / "testing", began)
        result = attempt(source, *SCHEDULED_TEST)
        (backup.run / "testing").unlink(missing_ok=True)
        record(backup.state / "test-seconds", now() - began)
        return result
    return True, ""


def run_due_task(source: Source) -> None:
    backup = source.backup
    backup.step("reading the repository")
    # A reboot or a job can have interrupted a test.
    if exists(backup.run / "testing") or exists(backup.scratch / "verify"):
        (backup.run / "testing").unlink(missing_ok=True)
        tidy_up(source, releases=False)
    source.repository.trim_cache()
    # The node that has stopped the service can have crashed.
    if backup.is_mounted():
        source.release_service(backup)
        with suppress(*EXPECTED):
            source.remove_leftovers()
    copy_phase(backup)
    catalog = Catalog.of(backup)
    if not source.is_catalog_enough(catalog):
        catalog = refresh_catalog(backup)
    if not backup.is_mounted() or not is_whole(backup):
        return
    # A restore is about to stop the service itself.
    if backup.first_program and any(age_of(it.staging) < RETRY_SECONDS for it in backup.peers()):
        return
    activity = source.activity() if catalog.is_ready else None
    task = due_task(source, catalog, activity) if activity else ()
    if task and not has_just_failed(source, task[0]):
        has_succeeded, said = attempt_test(source) if task == SCHEDULED_TEST else attempt(source, *task)
        if not has_succeeded:
            raise BackupError(said)


def tick(source: Source) -> None:
    source.keep_archiving()
    with ExitStack() as stack:
        try:
            stack.enter_context(locked(source.backup.run / "lock", waits=False))
        except BlockingIOError:
            return
        run_due_task(source)
