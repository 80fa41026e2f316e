"""The folders of the notifier, and its child processes. Nothing that a check or a server does can block a round."""

from __future__ import annotations

import fcntl
import json
import os
import signal
import time
from collections.abc import Callable, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any, NamedTuple, NoReturn

from ..commands import one_line

SETTINGS = Path("/etc/bricklayer/notify")
VOLATILE = Path("/run/bricklayer/notify")
STORED = Path("/var/lib/bricklayer/notify")


class Outcome(NamedTuple):
    value: Any
    error: str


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
