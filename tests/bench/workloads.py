"""workloads.py FOLDER [commits]: times what a share and a database ask of a disk. Prints names and rates."""

import os
import random
import sqlite3
import sys
import time
from collections.abc import Callable
from pathlib import Path

MIB, PAGE, FILE_MIB, SCATTERED_PAGES, SECONDS = 1 << 20, 8192, 256, 2000, 4
PAGES = FILE_MIB * MIB // PAGE


def report(name: str, amount: int, work: Callable[[], object]) -> None:
    # A virtual machine may have returned its free memory to its host. New pages are then slower than a disk.
    _ = b"x" * (4 * FILE_MIB * MIB)
    del _
    began = time.monotonic()
    work()
    print(name, round(amount / (time.monotonic() - began)), flush=True)


def report_repeated(name: str, step: Callable[[int], object]) -> None:
    began, count = time.monotonic(), 0
    while time.monotonic() - began < SECONDS:
        step(count)
        count += 1
    print(name, round(count / (time.monotonic() - began)), flush=True)


def main(folder: Path, ends_with_commits: bool) -> None:
    data, large = os.urandom(MIB), os.open(folder / "large", os.O_RDWR | os.O_CREAT)

    def write(length: int, offsets: list[int]) -> None:
        for offset in offsets:
            os.pwrite(large, data[:length], offset)
        os.fdatasync(large)

    def save(number: int) -> None:
        with (folder / str(number)).open("wb", buffering=0) as file:
            file.write(data[:200_000])
            os.fsync(file.fileno())

    offsets = list(range(0, FILE_MIB * MIB, MIB))
    report("large", FILE_MIB, lambda: write(MIB, offsets))
    time.sleep(2)
    report_repeated("commits", lambda number: write(PAGE, [number % PAGES * PAGE]))
    if ends_with_commits:
        return
    report_repeated("files", save)
    database = sqlite3.connect(folder / "sqlite", isolation_level=None)
    database.execute("CREATE TABLE notes (text)")
    report_repeated("sqlite", lambda number: database.execute("INSERT INTO notes VALUES (?)", [str(number) * 50]))
    scattered = [page * PAGE for page in random.sample(range(PAGES), SCATTERED_PAGES)]
    report("pages", SCATTERED_PAGES, lambda: write(PAGE, scattered))
    os.posix_fadvise(large, 0, 0, os.POSIX_FADV_DONTNEED)
    report("reads", FILE_MIB, lambda: [len(os.pread(large, MIB, offset)) for offset in offsets])


main(Path(sys.argv[1]), "commits" in sys.argv[2:])
