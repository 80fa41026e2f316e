"""Threads that work on one replica, each with connections of its own. They overlap the waits for disks and network."""

from __future__ import annotations

import threading
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor

from .replica import Replica

THREADS = 4


class Crew:
    def __init__(self, replica: Replica) -> None:
        self.config, self.local, self.pool = replica.config, threading.local(), ThreadPoolExecutor(THREADS)

    def __enter__(self) -> Crew:
        return self

    def __exit__(self, *_: object) -> None:
        self.pool.shutdown(cancel_futures=True)

    def start(self, work: Callable[..., None], *arguments: object) -> Future[None]:
        """The first argument of `work` is the replica."""
        return self.pool.submit(lambda: work(self.replica(), *arguments))

    def replica(self) -> Replica:
        if not hasattr(self.local, "replica"):
            self.local.replica = Replica(self.config)
        replica: Replica = self.local.replica
        return replica
