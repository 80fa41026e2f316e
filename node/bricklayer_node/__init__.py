"""The programs of bricklayer on a node. They work while bricklayer is not running. `../README.md` is the map."""

import fcntl
import os
import sys
from contextlib import suppress
from importlib import import_module


def start(program: str, *arguments: str) -> None:
    os.umask(0o022)
    # An upgrade does not remove a version that is in use.
    with suppress(OSError):
        fcntl.flock(os.open(f"{__path__[0]}/..", os.O_RDONLY), fcntl.LOCK_SH | fcntl.LOCK_NB)
    sys.exit(import_module(f"{__name__}.{program}.cli").main(*arguments))
