"""Finds out whether a running container works."""

from __future__ import annotations

import socket
import subprocess
import tempfile
import threading
import time
import uuid
from contextlib import suppress

from ..commands import ends_within, succeeds
from .launch import Launch
from .podman import PODMAN, last_line

# For a container without a health check, until one of its published ports answers.
LISTEN_SECONDS = 300
# Kills the processes that have a variable. Reading it can hang while the storage stalls, so a child does that.
KILL_MARKED = 'grep -lsxzF "$0" /proc/[0-9]*/environ | cut -d/ -f3 | xargs -r kill -KILL'


class Health:
    """Its times are in seconds, and have the defaults of Docker."""

    def __init__(self, launch: Launch) -> None:
        values = {
            key: it
            for given in (launch.image.healthcheck, launch.definition.healthcheck)
            for key, it in given.items()
            if it
        }
        # A `container` has its `check` instead.
        is_tested = not launch.definition.is_short_form
        kind, *words = values.get("test", ["NONE"]) if is_tested else ["NONE"]
        shell = ["/bin/sh", "-c", " ".join(words)]
        self.container = launch.name
        self.command = [] if kind == "NONE" else words if kind == "CMD" else shell
        self.interval: float = values.get("interval", 30_000) / 1000
        self.first_interval: float = (
            values.get("start_interval", 5000) / 1000 if "start_period" in values else self.interval
        )
        self.timeout: float = values.get("timeout", 30_000) / 1000
        self.retries: int = values.get("retries", 3)
        start_period: float = values.get("start_period", 0) / 1000
        self.start_seconds = start_period + self.retries * self.interval if self.command else LISTEN_SECONDS
        inside = (it.rpartition(":")[2].partition("/") for it in launch.definition.ports)
        ports = {int(numbers.partition("-")[0]) for numbers, _, protocol in inside if protocol == "tcp"}
        addresses = [str(it.address) for it in launch.attachments if is_tested and not it.is_internal]
        self.sockets = [(address, port) for address in addresses[:1] for port in sorted(ports)]

    def has_test(self) -> bool:
        return bool(self.command or self.sockets)

    def failure(self, is_stopping: threading.Event) -> str:
        """Empty if it works."""
        return self.run_check(is_stopping) if self.command else self.connect()

    def connect(self) -> str:
        for target in self.sockets:
            with suppress(OSError), socket.create_connection(target, 1):
                return ""
        return f"does not listen on port {self.sockets[0][1]}"

    def run_check(self, is_stopping: threading.Event) -> str:
        mark = f"BRICKLAYER_CHECK={uuid.uuid4()}"
        command = [*PODMAN, "exec", f"--env={mark}", self.container, *self.command]
        with tempfile.TemporaryFile(dir="/run") as output:
            child = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=output, stderr=output)
            deadline = time.monotonic() + self.timeout
            while not ends_within(0.2, child):
                if is_stopping.is_set() or time.monotonic() > deadline:
                    child.kill()
                    child.wait()
                    # The check itself outlives Podman.
                    succeeds("sh", "-c", KILL_MARKED, mark, seconds=5)
                    return f"does not answer its health check within {self.timeout:g} s"
            output.seek(0)
            said = last_line(output.read(1 << 16).decode(errors="replace"))
        return f"fails its health check{said and ': '}{said}" if child.returncode else ""
