"""Makes the files consistent for a backup: runs the user's command, and stops the programs of the service."""

import os
import re
import subprocess
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from xml.etree import ElementTree

from ...commands import TRY_LATER, run, succeeds, try_run
from ...containers.client import request
from ...files import read_text
from ...pacemaker import has, is_disabled, observe_cluster
from ..settings import Backup
from ..system import BackupError, last_line

STOP_SECONDS = 1800
STALL_SECONDS = 300


def run_before(backup: Backup) -> None:
    if not backup.values["before"]:
        return
    backup.step("running the command before the backup")
    environment = {name: value for name, value in os.environ.items() if name != "LC_ALL"} | {"HOME": "/root"}
    # With `pipefail`, a dump that fails in front of `| gzip` fails the backup.
    command, nothing = ["bash", "-e", "-o", "pipefail", f"{backup.folder}/before"], subprocess.DEVNULL
    with (backup.run / "errors").open("wb") as errors:
        status = subprocess.run(
            command, stdin=nothing, stdout=nothing, stderr=errors, cwd=backup.root, env=environment, umask=0o077
        ).returncode
    if status:
        said = last_line(read_text(backup.run / "errors"))
        raise BackupError(f"the command in `before` has exit status {status if status > 0 else 128 - status}: {said}")


def change_meta(resource: str, *options: str) -> None:
    """Without `--force`, this would change the attribute of the whole group."""
    run("crm_resource", "--quiet", "--force", "--meta", "--resource", resource, *options)


def release_hold(backup: Backup) -> None:
    """`src/tools/pacemaker/hold.rs` describes holds."""
    held = f"//primitive[meta_attributes/nvpair[@name='bricklayer-hold'][@value='backup {backup.name}']]"
    found = try_run("cibadmin", "--query", "--xpath", held)
    for resource in ElementTree.fromstring(found).iter("primitive") if found else ():
        change_meta(resource.attrib["id"], "--delete-parameter", "target-role")
        change_meta(resource.attrib["id"], "--delete-parameter", "bricklayer-hold")


def first_program(backup: Backup) -> ElementTree.Element:
    """The first resource behind the mount, which stops last. It has no attributes if its state is unknown."""
    resource = cluster.resource(backup.first_program) if (cluster := observe_cluster()) else None
    return ElementTree.Element("resource") if resource is None else resource


def are_programs_held(backup: Backup) -> bool:
    program = first_program(backup)
    return is_disabled(program) and not has(program, "active")


def await_application(backup: Backup) -> None:
    """A stop must not interrupt the installation or the migration with which a Compose application starts."""
    services = cluster.services.items() if (cluster := observe_cluster()) else []
    deadline = time.monotonic() + STOP_SECONDS
    for service in (name for name, members in services if any(it.get("id") == backup.first_program for it in members)):
        while request("check", service)[0] == TRY_LATER:
            backup.step("waiting for the application to start")
            if time.monotonic() > deadline:
                raise BackupError("the application is still starting, so it was not stopped")
            time.sleep(1)


def stop_programs(backup: Backup) -> None:
    await_application(backup)
    backup.step("stopping the service")
    name, program = backup.first_program, first_program(backup)
    if succeeds("cibadmin", "--query", "--xpath", f"//group[primitive/@id='{name}']//nvpair[@name='bricklayer-hold']"):
        raise BackupError("the service is stopped for a change that is not finished")
    if not has(program, "managed"):
        raise BackupError("the service is frozen, so it cannot be stopped")
    if not is_disabled(program):
        # The hold comes first and goes last, because it shows who has to start the service again.
        change_meta(name, "--set-parameter", "bricklayer-hold", "--parameter-value", f"backup {backup.name}")
        change_meta(name, "--set-parameter", "target-role", "--parameter-value", "Stopped")
    deadline = time.monotonic() + STOP_SECONDS
    while not are_programs_held(backup):
        backup.need_mount()
        if time.monotonic() > deadline:
            raise BackupError("the service does not stop; run `crm_mon -1rf` on this node to see what still runs")
        time.sleep(0.5)


def start_programs(backup: Backup) -> None:
    """Fails unless they have stayed stopped."""
    if not are_programs_held(backup):
        raise BackupError("the service has started during the backup")
    release_hold(backup)


@contextmanager
def released_if_stalled(backup: Backup) -> Iterator[None]:
    """A repository that hangs must not keep the service down. restic prints how much it has read."""

    def watch() -> None:
        seen: list[str] = []
        while not has_ended.wait(STALL_SECONDS):
            amount = re.findall(r"^\[[\d:]*\]([^,\n]*),", read_text(backup.log), re.MULTILINE)[-1:]
            if amount == seen:
                return release_hold(backup)
            seen = amount

    has_ended = threading.Event()
    threading.Thread(target=watch, daemon=True).start()
    try:
        yield
    finally:
        has_ended.set()
