"""The command line, and the systemd units that run jobs. ../README.md describes the commands."""

import os
import subprocess
import sys
import time
from collections.abc import Sequence
from pathlib import Path

from .job import Job, load, store, stored_folder, volatile_folder

PROGRAM = "/usr/local/lib/bricklayer/verify"
UNITS = Path("/etc/systemd/system")
# This period stands for the months of the calendar.
MONTHLY = 31 * 86400


def systemctl(*arguments: str) -> None:
    subprocess.run(["systemctl", "--quiet", *arguments], check=True)


def job_unit(volume: str) -> str:
    return f"bricklayer-compare-{volume}.service"


def is_running(volume: str) -> bool:
    return subprocess.run(["systemctl", "--quiet", "is-active", job_unit(volume)], check=False).returncode == 0


def start(volume: str, arguments: Sequence[str]) -> None:
    """Keeps a running job with the same arguments, and replaces any other comparison."""
    if is_running(volume):
        running = load(volatile_folder(volume) / "job").get("arguments", [])
        if running == arguments:
            return
        if len(running) > 2:
            sys.exit(f"a repair of volume {volume} is under way in {job_unit(volume)}")
        systemctl("stop", job_unit(volume))
    # The volfiles have the password of the volume.
    volatile_folder(volume).mkdir(0o700, parents=True, exist_ok=True)
    Job(volume, arguments).report()
    settings = ["PrivateMounts=yes", "Nice=10", "OOMScoreAdjust=500", "LimitNOFILE=65536", "TimeoutStopSec=5"]
    command = ["systemd-run", "--quiet", "--collect", f"--unit={job_unit(volume)}", "--setenv=PYTHONUNBUFFERED=1"]
    command += [f"--property={setting}" for setting in settings]
    subprocess.run([*command, PROGRAM, "run", volume, *arguments], check=True)


def schedule(volume: str, settings: Sequence[str]) -> None:
    """The timer only checks whether a comparison is due, so one that was missed or had no result is made up for."""
    name = f"bricklayer-verify-{volume}"
    header = f"# bricklayer: volume {volume}\n[Unit]\nDescription=Compare the replicas of volume {volume} if due\n"
    timer = "[Timer]\nOnActiveSec=1min\nOnUnitActiveSec=5min\nAccuracySec=1s\n[Install]\nWantedBy=timers.target"
    store(stored_folder(volume) / "schedule", " ".join(settings))
    store(UNITS / f"{name}.service", f"{header}[Service]\nType=oneshot\nExecStart={PROGRAM} tick {volume}", 0o644)
    store(UNITS / f"{name}.timer", header + timer, 0o644)
    systemctl("enable", "--now", f"{name}.timer")
    subprocess.run(["sync", UNITS / "timers.target.wants", UNITS], check=True)


def is_due(period: int, offset: int, last: int, now: int) -> bool:
    if period == MONTHLY:
        return time.gmtime(last - offset)[:2] != time.gmtime(now - offset)[:2]
    return (last - offset) // period != (now - offset) // period


def tick(volume: str) -> None:
    folder = stored_folder(volume)
    period, offset, rate = (folder / "schedule").read_text().split()
    if is_running(volume):
        return
    if period != "0":
        if is_due(int(period), int(offset), load(folder / "last-full").get("began", 0), int(time.time())):
            start(volume, ["full", rate])
    elif load(folder / "result"):
        systemctl("disable", "--now", "--no-reload", f"bricklayer-verify-{volume}.timer")
    else:
        start(volume, ["quick", rate])


def main(action: str = "", volume: str = "", *arguments: str) -> None:
    os.umask(0o022)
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


if __name__ == "__main__":
    main(*sys.argv[1:])
