"""Runs a task in a unit, so that it outlasts the connection, and records its result. One runs at a time."""

import subprocess
from contextlib import suppress

from .. import units
from ..commands import own_program
from ..files import locked, read_text
from .files.quiesce import release_hold
from .phases import copy_phase, phase, remove_staging
from .settings import PROGRAM, Backup
from .source import Source
from .system import EXPECTED, exists, last_line, now, record, remove
from .tasks import remove_copy


def stop_jobs(backup: Backup) -> None:
    units.stop(backup.service, f"bricklayer-job-{backup.name}:*")


def stop_helpers(backup: Backup) -> None:
    units.stop(backup.copy_unit("recovery"), backup.copy_unit("snapshots"))


def interrupt_jobs(source: Source) -> None:
    """A restore does not wait for a backup, a verification or an earlier attempt, also not of another repository."""
    for peer in source.backup.peers():
        job = read_text(peer.run / "interruptible").strip()
        if job and not exists(peer.run / f"result.{job}"):
            record(peer.run / f"result.{job}", "failed", "a restore has interrupted the job")
            units.stop(peer.job_unit(job))
        units.stop(peer.service, peer.copy_unit("recovery"))
        if peer.is_mounted() and not peer.is_of_database():
            release_hold(peer)


def start_job(source: Source, job: str, task: str, *arguments: str) -> None:
    backup = source.backup
    if units.is_active(backup.job_unit(job)):
        return
    if task in ("stage", "swap", "swap-back"):
        interrupt_jobs(source)
    elif task == "finish":
        stop_jobs(backup)
    elif exists(backup.run / "testing"):
        # A scheduled test can take hours, and is repeated later.
        (backup.run / "testing").unlink(missing_ok=True)
        units.stop(backup.service)
    units.start_transient(backup.job_unit(job), [PROGRAM, backup.name, "job", job, task, *arguments])


def tidy_up(source: Source, *, releases: bool) -> None:
    """No failure here may keep the result of a task from being recorded."""
    with suppress(*EXPECTED):
        if releases:
            source.release_service(source.backup)
    with suppress(*EXPECTED):
        stop_helpers(source.backup)
        remove(source.backup.scratch / "verify")


def attempt(source: Source, task: str, *arguments: str) -> tuple[bool, str]:
    """Returns whether the task has succeeded, and its last line. The caller has the lock."""
    backup, failure = source.backup, source.backup.state / f"failed-{task}"
    tidy_up(source, releases=backup.is_mounted())
    backup.step("starting")
    at_start = source.run_state()
    # A pipe would also wait for the programs that the task leaves running.
    with (backup.run / "said").open("wb") as said, (backup.run / "error").open("wb") as error:
        command = [*own_program("backup"), backup.name, "task", task, *arguments]
        status = subprocess.call(command, stdout=said, stderr=error)
    tidy_up(source, releases=task == "backup")
    if status == 0:
        failure.unlink(missing_ok=True)
        return True, last_line(read_text(backup.run / "said"))
    reason = last_line(read_text(backup.run / "error")) or "the job was ended"
    with suppress(*EXPECTED):
        # A job that a move or a restore has interrupted is repeated at the next tick.
        if task in ("backup", "verify") and at_start == source.run_state():
            record(failure, now(), reason)
        elif task == "stage" and backup.is_mounted() and phase(backup) == "staging":
            remove_staging(backup)
        elif task == "beside":
            remove_copy(backup)
        elif task == "finish":
            copy_phase(backup)
    return False, reason


def run_job(source: Source, job: str, task: str, *arguments: str) -> None:
    backup = source.backup
    with locked(backup.run / "lock"):
        if task in ("backup", "verify", "stage", "swap", "swap-back", "put-back"):
            record(backup.run / "interruptible", job)
        if task == "stage":
            arguments = (arguments[0], job, *arguments[1:])
        elif task == "backup":
            # A user may have to free the repository, in which no new backup can age the old ones.
            arguments = ("".join(arguments), str(now()))
        has_succeeded, said = attempt(source, task, *arguments)
        record(backup.run / f"result.{job}", "done" if has_succeeded else "failed", said or "-")
    # The restored database needs a backup of its own.
    if task == "finish":
        units.systemctl("start", "--no-block", backup.service)
