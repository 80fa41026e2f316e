"""Threads that work on one replica, each with connections of its own. They overlap the waits for disks and network."""

from __future__ import annotations

import threading
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor, wait
from typing import TypeVar

from .replica import Replica

Item = TypeVar("Item")
MOST_WAITING = 32


class Crew:
    def __init__(self, replica: Replica, threads: int) -> None:
        self.config, self.local, self.pool = replica.config, threading.local(), ThreadPoolExecutor(threads)

    def run(
        self, work: Callable[[Replica, Item], None], items: Iterable[Item]
    ) -> Iterator[tuple[Item, OSError | None]]:
        """Yields each item with its failure, in order. It takes only a few items ahead."""

        def attempt(item: Item) -> tuple[Item, OSError | None]:
            try:
                work(self.replica(), item)
            except OSError as error:
                return item, error.with_traceback(None)
            return item, None

        waiting: deque[Future[tuple[Item, OSError | None]]] = deque()
        try:
            for item in items:
                waiting.append(self.pool.submit(attempt, item))
                while waiting and (len(waiting) > MOST_WAITING or waiting[0].done()):
                    yield waiting.popleft().result()
            while waiting:
                yield waiting.popleft().result()
        finally:
            # The caller may be about to release a lock.
            wait([future for future in waiting if not future.cancel()])

    def replica(self) -> Replica:
        if not hasattr(self.local, "replica"):
            self.local.replica = Replica(self.config)
        replica: Replica = self.local.replica
        return replica
