"""The command line, and the systemd units that run jobs. `src/features/verify/README.md` describes them."""

import sys
import time
from collections.abc import Sequence
from pathlib import Path

from ..commands import PROGRAMS
from ..files import age_of, locked, read_json, read_text, sync
from ..schedule import Schedule
from ..units import UNITS, install, is_active, start_transient, systemctl
from .job import Job, store, stored_folder, volatile_folder

RETRY_FACTOR = 4
"""A comparison without a result is repeated after this many times its duration, so that it cannot run all the time."""


def job_unit(volume: str) -> str:
    return f"bricklayer-compare-{volume}.service"


def start(volume: str, arguments: Sequence[str]) -> None:
    """Keeps a running job with the same arguments, and replaces any other comparison."""
    if is_active(job_unit(volume)):
        running = read_json(volatile_folder(volume) / "job").get("arguments", [])
        if running == arguments:
            return
        if len(running) > 2:
            sys.exit(f"volume {volume} is being saved or repaired in {job_unit(volume)}")
        systemctl("stop", job_unit(volume))
    # The volfiles have the password of the volume.
    volatile_folder(volume).mkdir(0o700, parents=True, exist_ok=True)
    Job(volume, arguments).report()
    settings = ["PrivateMounts=yes", "Nice=10", "OOMScoreAdjust=500", "LimitNOFILE=65536", "TimeoutStopSec=5"]
    start_transient(job_unit(volume), [PROGRAMS / "verify", "run", volume, *arguments], *settings)


def schedule(volume: str, settings: Sequence[str]) -> None:
    """The timer only checks whether a comparison is due, so one that was missed or had no result is made up for."""
    store(stored_folder(volume) / "schedule", " ".join(settings))
    for kind in ("service", "timer"):
        install(f"bricklayer-verify-{volume}.{kind}", Path(__file__).with_name(f"verify.{kind}"), volume=volume)
    systemctl("enable", "--now", f"bricklayer-verify-{volume}.timer")
    sync(UNITS / "timers.target.wants", UNITS)


def is_due(volume: str) -> bool:
    try:
        period, offset, _ = map(int, read_text(stored_folder(volume) / "schedule").split())
        times, last = Schedule(period, offset), read_json(stored_folder(volume) / "last-full").get("began", 0)
        if times.last_time(last) == times.last_time(int(time.time())):
            return False
    except (ValueError, ZeroDivisionError):
        return False
    file = volatile_folder(volume) / "job"
    job = read_json(file)
    return bool(job.get("phase") == "done" or age_of(file) >= max(60, RETRY_FACTOR * job.get("seconds", 0)))


def tick() -> None:
    """Starts one comparison at most, so that the load on the disks does not grow with the number of volumes."""
    with locked(volatile_folder("").with_name("verify.lock")):
        due = [it.name for it in sorted(stored_folder("").iterdir()) if is_due(it.name)]
        if due and not systemctl("list-units", "--no-legend", "--state=active", job_unit("*")).strip():
            volume = max(due, key=lambda it: age_of(volatile_folder(it) / "job"))
            # `volume verify` replaces this job, which may have passed a file before it was damaged.
            start(volume, ["scheduled", read_text(stored_folder(volume) / "schedule").split()[2]])


def main(action: str = "", volume: str = "", *arguments: str) -> None:
    if action == "start" and len(arguments) >= 2:
        start(volume, list(arguments))
    elif action == "run" and len(arguments) >= 2:
        Job(volume, arguments).run()
    elif action == "schedule" and len(arguments) == 3:
        schedule(volume, arguments)
    elif action == "tick":
        tick()
    else:
        sys.exit("usage: verify start VOLUME full|quick RATE [ACTION FOLDER ...] | schedule VOLUME PERIOD OFFSET RATE")
