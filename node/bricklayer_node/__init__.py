"""The programs of bricklayer on a node. They work while bricklayer is not running. `../README.md` is the map."""

import os
import sys
from importlib import import_module


def start(program: str, *arguments: str) -> None:
    os.umask(0o022)
    sys.exit(import_module(f"{__name__}.{program}.cli").main(*arguments))
