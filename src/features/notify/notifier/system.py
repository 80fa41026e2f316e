"""Files and child processes. Nothing that a check or a server does can block a round."""

from __future__ import annotations

import fcntl
import json
import os
import signal
import subprocess
import time
from collections.abc import Callable, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any, NamedTuple, NoReturn

SETTINGS = Path("/etc/bricklayer/notify")
VOLATILE = Path("/run/bricklayer/notify")
STORED = Path("/var/lib/bricklayer/notify")


class Outcome(NamedTuple):
    value: Any
    error: str


def one_line(text: object) -> str:
    return " ".join("".join(it if it.isprintable() else " " for it in str(text)).split())[:300]


def output_of(*command: str) -> str:
    environment = dict(os.environ, TZ="UTC", LC_ALL="C")
    try:
        ended = subprocess.run(command, capture_output=True, errors="replace", timeout=15, env=environment)
    except subprocess.TimeoutExpired:
        raise OSError(f"{command[0]} does not answer") from None
    if ended.returncode:
        raise OSError(f"{command[0]} has failed: {ended.stderr}")
    return ended.stdout


def age_of(file: Path) -> float:
    with suppress(OSError):
        return abs(time.time() - file.lstat().st_mtime)
    return float("inf")


def read_json(file: Path) -> Any:
    with suppress(OSError, ValueError):
        return json.loads(file.read_bytes())
    return {}


def replace_file(file: Path, text: str) -> None:
    file.parent.mkdir(parents=True, exist_ok=True)
    new = file.with_name(f".{file.name}")
    with new.open("w", encoding="utf-8") as stream:
        stream.write(text)
        stream.flush()
        os.fsync(stream)
    new.replace(file)
    folder = os.open(file.parent, os.O_RDONLY)
    try:
        os.fsync(folder)
    finally:
        os.close(folder)


def run_child(name: str, task: Callable[[], object], result: int) -> NoReturn:
    try:
        os.setsid()
        # A child that waits for a stalled disk cannot be killed, so it must not get a successor in each round.
        lock = os.open(VOLATILE / f"lock.{name}", os.O_CREAT, 0o600)
        fcntl.flock(lock, fcntl.LOCK_EX)
        os.write(result, json.dumps(Outcome(task(), "")).encode())
    except Exception as error:
        os.write(result, json.dumps(Outcome(None, one_line(error) or type(error).__name__)).encode())
    finally:
        os._exit(0)


def in_children(tasks: Mapping[str, Callable[[], object]], seconds: int) -> dict[str, Outcome]:
    """Runs all tasks at once. The timeout of a socket would cover neither DNS nor a server that answers slowly."""
    VOLATILE.mkdir(parents=True, exist_ok=True)
    results = {name: os.memfd_create("result") for name in tasks}
    running = [os.fork() or run_child(name, task, results[name]) for name, task in tasks.items()]
    deadline = time.monotonic() + seconds
    while running and time.monotonic() < deadline:
        time.sleep(0.05)
        running = [child for child in running if not os.waitpid(child, os.WNOHANG)[0]]
    for child in running:
        with suppress(ProcessLookupError):
            os.killpg(child, signal.SIGKILL)
    outcomes = dict.fromkeys(tasks, Outcome(None, f"no answer within {seconds} s"))
    for name, result in results.items():
        with open(result) as stream, suppress(ValueError):
            stream.seek(0)
            outcomes[name] = Outcome(*json.load(stream))
    return outcomes
