"""The command line, and the systemd units that run jobs. `src/features/verify/README.md` describes them."""

import sys
import time
from collections.abc import Sequence
from pathlib import Path

from ..commands import PROGRAMS
from ..files import read_json, sync
from ..schedule import Schedule
from ..units import UNITS, install, is_active, start_transient, systemctl
from .job import Job, store, stored_folder, volatile_folder


def job_unit(volume: str) -> str:
    return f"bricklayer-compare-{volume}.service"


def start(volume: str, arguments: Sequence[str]) -> None:
    """Keeps a running job with the same arguments, and replaces any other comparison."""
    if is_active(job_unit(volume)):
        running = read_json(volatile_folder(volume) / "job").get("arguments", [])
        if running == arguments:
            return
        if len(running) > 2:
            sys.exit(f"a repair of volume {volume} is under way in {job_unit(volume)}")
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


def tick(volume: str) -> None:
    folder = stored_folder(volume)
    period, offset, rate = (folder / "schedule").read_text().split()
    if is_active(job_unit(volume)):
        return
    if period != "0":
        times, last = Schedule(int(period), int(offset)), read_json(folder / "last-full").get("began", 0)
        if times.last_time(last) != times.last_time(int(time.time())):
            start(volume, ["full", rate])
    elif read_json(folder / "result"):
        systemctl("disable", "--now", "--no-reload", f"bricklayer-verify-{volume}.timer")
    else:
        start(volume, ["quick", rate])


def main(action: str = "", volume: str = "", *arguments: str) -> None:
    if action == "start" and len(arguments) >= 2:
        start(volume, list(arguments))
    elif action == "run" and len(arguments) >= 2:
        Job(volume, arguments).run()
    elif action == "schedule" and len(arguments) == 3:
        schedule(volume, arguments)
    elif action == "tick" and volume:
        tick(volume)
    else:
        sys.exit("usage: verify start VOLUME full|quick RATE [FOLDER HOST...] | schedule VOLUME PERIOD OFFSET RATE")
