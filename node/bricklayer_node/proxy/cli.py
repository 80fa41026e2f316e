"""The unit runs `prepare`, `reload` and `clean`. The supervisor runs `check`, and `status` runs `probe NAME...`."""

from __future__ import annotations

import sys
from importlib import import_module

# The check runs every few seconds, so it loads no other module.
MODULES = {"prepare": "unit", "reload": "unit", "clean": "unit", "check": "check", "probe": "probe"}


def main(command: str, *arguments: str) -> None:
    try:
        getattr(import_module(f"{__package__}.{MODULES[command]}"), command)(*arguments)
    except OSError as error:
        sys.exit(str(error))
