"""Starts, stops and installs the units of systemd."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

from .commands import Word, run, succeeds
from .files import replace_file

UNITS = Path("/etc/systemd/system")


def systemctl(*arguments: str) -> str:
    return run("systemctl", "--quiet", *arguments)


def is_active(unit: str) -> bool:
    return succeeds("systemctl", "--quiet", "is-active", unit)


def stop(*units: str) -> None:
    """Unlike a name, a pattern may match no unit."""
    systemctl("stop", *(f"{unit[:-1]}[{unit[-1]}]" if unit[-1] != "*" else unit for unit in units))


def main_pid(unit: str) -> int:
    """0 if it is stopped."""
    return int(run("systemctl", "show", "--value", "--property=MainPID", unit, seconds=15))


def start_transient(unit: str, command: Sequence[Word], *properties: str) -> None:
    """Runs a command in a unit of its own, so that it outlasts its caller. systemd would expand a `$`."""
    options = ["--quiet", "--collect", f"--unit={unit}", *(f"--property={it}" for it in properties)]
    run("systemd-run", *options, "--", *(str(word).replace("$", "$$") for word in command))


def install(unit: str, template: Path, **values: object) -> None:
    replace_file(UNITS / unit, template.read_text().format(**values))
