"""Reports the progress of GlusterFS's healer, which does not do so itself."""

import time
from contextlib import suppress
from pathlib import Path

from . import marks
from .replica import Replica
from .results import FILE_COST, Progress

# Within a file, only the healer's requests show progress. It sends about eight for each MiB, or 64 in a sparse file.
BYTES_PER_REQUEST, SPARSE_FACTOR = 1 << 17, 8
# It sends up to so many between two looks while it heals nothing.
IDLE_REQUESTS = 50


def cost_left(replicas: list[Replica]) -> int:
    return sum(FILE_COST + mark.status.st_size for it in replicas for mark in marks.listed(it, marks.blame_key(it)))


def count_requests(healer: str) -> int:
    return int(Path(f"/proc/{healer}/io").read_text().split("syscw:")[1].split()[0])


def follow(replicas: list[Replica], healer: str) -> None:
    """Ends with the process of the healer."""
    total, requests, estimate, rest = cost_left(replicas), 0, 0, 2.0
    progress = Progress("healing", total)
    with suppress(FileNotFoundError, ProcessLookupError):
        while True:
            time.sleep(rest)
            began, healed = time.monotonic(), total - cost_left(replicas)
            before, requests = requests, count_requests(healer)
            if requests - before > IDLE_REQUESTS:
                estimate = min(estimate + (requests - before) * BYTES_PER_REQUEST, total * SPARSE_FACTOR)
            progress.advance(max(healed, estimate, progress.done) - progress.done)
            rest = max(2, 10 * (time.monotonic() - began))
