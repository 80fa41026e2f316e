"""Ends the process on SIGTERM, without leaving a request on its way.

A brick serves requests in parallel. So one of a killed healer could take effect after the next healer has looked.
"""

import os
import signal
import threading


class Requests:
    """Encloses each request."""

    def __init__(self) -> None:
        self.change, self.pending, self.is_closed = threading.Condition(), 0, False

    def __enter__(self) -> None:
        with self.change:
            self.change.wait_for(lambda: not self.is_closed)
            self.pending += 1

    def __exit__(self, *_: object) -> None:
        with self.change:
            self.pending -= 1
            self.change.notify_all()

    def close(self) -> None:
        with self.change:
            self.is_closed = True
            self.change.wait_for(lambda: not self.pending)


REQUESTS = Requests()


def on_sigterm() -> None:
    """Must precede all other threads."""

    def await_signal() -> None:
        signal.sigwait({signal.SIGTERM})
        REQUESTS.close()
        os._exit(0)

    signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGTERM})
    threading.Thread(target=await_signal, daemon=True).start()
