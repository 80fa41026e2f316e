"""What the worker tells the daemon and `bricklayer status`: files of one line in the current directory."""

import sys
import time
from pathlib import Path

from ..files import replace_file

# In the progress of a phase, each file counts like so many bytes.
FILE_COST = 1 << 17


def read(name: str) -> str:
    try:
        return Path(name).read_text().strip()
    except FileNotFoundError:
        return ""


def write(name: str, line: str) -> None:
    replace_file(Path(name), f"{line}\n", 0o600)


def report_problem(message: str) -> None:
    if read("problem") != message:
        write("problem", message)
        print(message, file=sys.stderr)


def record_loss(place: str) -> None:
    """The daemon stores it."""
    write("loss", place)
    print(f"no current replica has {place}, so older data takes its place", file=sys.stderr)


class Progress:
    """A total of 0 is unknown."""

    def __init__(self, phase: str, total: int = 0) -> None:
        self.phase, self.done, self.total = phase, 0, total
        self.began = self.written = time.monotonic()

    def advance(self, amount: int) -> None:
        self.done += amount
        if (now := time.monotonic()) >= self.written + 1:
            self.written = now
            total = self.total and max(self.total, self.done)
            write("progress", f"{self.phase} {self.done} {total} {now - self.began:.0f}")
