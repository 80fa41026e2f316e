"""Asks a program whether it works. The daemon runs this in a child, so that no answer can delay it."""

from __future__ import annotations

import json
import os
import select
import signal
import socket
import subprocess
import time
from collections.abc import Sequence
from contextlib import suppress
from importlib import import_module
from pathlib import Path
from typing import NamedTuple, NoReturn
from urllib.parse import urlsplit

from ..commands import PROGRAMS, RESTART_IS_USELESS, TRY_LATER, one_line

CHECKS_FILE = Path("/etc/bricklayer/checks.json")
NOTES = Path("/run/bricklayer/checks")
ANSWER_SECONDS = 10
NO_ANSWER = f"no answer within {ANSWER_SECONDS} s"


class Check(NamedTuple):
    """One entry of the file that `checks/settings.rs` writes."""

    resource: str
    node: str
    unit: str | None
    kind: str
    arguments: list[str]
    start_seconds: int
    fail_seconds: int
    recovers: bool

    def note(self, name: str) -> Path:
        return NOTES / f"{self.resource}.{name}"


class ProbeError(Exception):
    pass


class LastingError(ProbeError):
    """A fault that a restart would not correct."""


class StartingError(ProbeError):
    """The program itself decides when a start has taken too long."""


def read_checks() -> dict[str, Check]:
    """A damaged file must not end the supervision of databases. `status` reports it, and `apply` replaces it."""
    with suppress(OSError, ValueError, TypeError, KeyError):
        return {entry["resource"]: Check(**entry) for entry in json.loads(CHECKS_FILE.read_bytes())}
    return {}


def probe_tcp(host: str, port: str) -> None:
    """The kernel also accepts connections for a program that hangs, but does not close them."""
    with socket.create_connection((host, int(port))) as connection, suppress(OSError):
        connection.shutdown(socket.SHUT_WR)
        connection.recv(1024)


def probe_http(address: str) -> None:
    # Only a node with such a check keeps these large modules in memory.
    import http.client
    import ssl

    url = urlsplit(address)
    connection = http.client.HTTPConnection(url.netloc)
    if url.scheme == "https":
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        connection = http.client.HTTPSConnection(url.netloc, context=context)
    try:
        connection.request(
            "GET", (url.path or "/") + (url.query and "?" + url.query), headers={"User-Agent": "bricklayer"}
        )
        response = connection.getresponse()
    except http.client.HTTPException as error:
        raise ProbeError(f"no valid HTTP: {error}") from None
    if response.status >= 400:
        raise ProbeError(f"HTTP {response.status} {response.reason}")
    # An unread page would reset the connection, which wakes each lockstep daemon. But a page may never end.
    signal.setitimer(signal.ITIMER_REAL, 0.3)
    with suppress(ProbeError, OSError, http.client.HTTPException):
        response.read(1 << 20)
        signal.alarm(0)


def probe_command(*command: str) -> None:
    # A pipe would also wait for the children that the command leaves.
    with open(os.memfd_create("output"), errors="replace") as output:
        child = subprocess.Popen(
            command, stdin=subprocess.DEVNULL, stdout=output, stderr=output, start_new_session=True
        )
        try:
            status = child.wait()
        except ProbeError:
            os.killpg(child.pid, signal.SIGKILL)
            raise
        if status:
            output.seek(0)
            if status in (RESTART_IS_USELESS, TRY_LATER) and Path(command[0]).parent == PROGRAMS:
                raise (StartingError if status == TRY_LATER else LastingError)(output.read(4096))
            raise ProbeError(f"{command[0]} has exited with {status}: {output.read(4096)}".rstrip(": "))


def give_up(*_: object) -> NoReturn:
    raise ProbeError(NO_ANSWER)


def probe(check: Check) -> str:
    """Returns `passed`, or `starting`, `failed`, `overdue` or `broken` with the reason.

    The daemon decides what is overdue.
    """
    signal.signal(signal.SIGALRM, give_up)
    signal.alarm(ANSWER_SECONDS)
    try:
        if check.kind == "tcp":
            probe_tcp(*check.arguments)
        elif check.kind == "http":
            probe_http(*check.arguments)
        else:
            probe_command(*check.arguments)
    except LastingError as error:
        return f"broken\t{one_line(error)}"
    except StartingError as error:
        return f"starting\t{one_line(error)}"
    except (ProbeError, OSError, ValueError) as error:
        is_overdue = False
        with suppress(FileNotFoundError):
            is_overdue = check.note("overdue").read_text() == json.dumps(check)
        return f"{'overdue' if is_overdue else 'failed'}\t{one_line(error)}"
    finally:
        signal.alarm(0)
    return "passed\t-"


def probe_all(resources: Sequence[str]) -> list[str]:
    """Runs the checks at once. A fork costs a small part of the start of Python."""
    installed, pipes = read_checks(), []
    checks = [installed[it] for it in resources]
    if any(it.kind == "http" for it in checks):
        import_module("http.client")
    for check in checks:
        reader, writer = os.pipe()
        if not os.fork():
            try:
                # If this child hangs, the caller must still reach the end of the output.
                for stream in (1, 2):
                    os.dup2(os.open(os.devnull, os.O_WRONLY), stream)
                os.write(writer, probe(check).encode(errors="replace"))
            finally:
                os._exit(0)
        os.close(writer)
        pipes.append(reader)
    # A child that waits for a stalled volume does not get its alarm.
    deadline = time.monotonic() + ANSWER_SECONDS + 2

    def read(pipe: int) -> str:
        is_ready = select.select([pipe], [], [], max(0, deadline - time.monotonic()))[0]
        return (os.read(pipe, 1 << 16) if is_ready else b"").decode(errors="replace") or f"failed\t{NO_ANSWER}"

    return [read(it) for it in pipes]
