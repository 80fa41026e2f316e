"""`run APPLICATION` runs an application, and `clean APPLICATION` follows it. The next three ask it.

These are `check APPLICATION`, `update APPLICATION` and `restart APPLICATION CONTAINER`. APPLICATION is the name of its
service, or `SERVICE@CONTAINER` for the resource `container`. The supervisor runs `repair`, and an application
starts `guard-nas`.
"""

from __future__ import annotations

import sys
from collections.abc import Callable
from importlib import import_module

from ..commands import TRY_LATER
from .client import RESTARTED, earlier_version, request


def ask(task: str, service: str, if_stopped: int) -> None:
    status, message = request(task, service)
    if message:
        print(message, file=sys.stderr)
    sys.exit(if_stopped if status is None else status)


def restart(service: str, container: str) -> None:
    """The program of an earlier release answers this like a check."""
    status, message = request(f"restart {container}", service)
    if message != RESTARTED:
        sys.exit(message if status in (None, 1) else earlier_version(service))


def lazily(module: str, function: str) -> Callable[..., None]:
    """The check runs every few seconds, so it loads no other module."""
    return lambda *arguments: getattr(import_module(f"{__package__}.{module}"), function)(*arguments)


def main(command: str, *arguments: str) -> None:
    commands: dict[str, Callable[..., None]] = {
        "run": lazily("server", "serve"),
        "clean": lazily("application", "clean"),
        "check": lambda service: ask("check", service, 1),
        "update": lambda service: ask("update", service, TRY_LATER),
        "restart": restart,
        "guard-nas": lazily("nas_guard", "guard"),
        "repair": lazily("firewall", "repair"),
        # A container of release 0.3.0 needs these two for a failover, until a user allows its restart.
        "prepare": lazily("networks", "prepare"),
        "forget-flows": lazily("firewall", "forget_flows"),
    }
    try:
        commands[command](*arguments)
    except OSError as error:
        sys.exit(str(error))
