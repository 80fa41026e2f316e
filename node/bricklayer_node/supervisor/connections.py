"""Connects to the address of a service as a client would. Only `status` reads the result, so it restarts nothing."""

import socket
from collections.abc import Sequence
from contextlib import suppress
from itertools import takewhile
from queue import SimpleQueue
from threading import Thread

from ..commands import one_line

CONNECT_SECONDS = 2.0
ANSWER_SECONDS = 5.0


def connect(host: str, *ports: str) -> str:
    """Returns `passed` as soon as a program answers on one of the ports, or else `failed` with the first reason."""
    results: SimpleQueue[str] = SimpleQueue()

    def try_port(port: str) -> None:
        try:
            with socket.create_connection((host, int(port)), CONNECT_SECONDS) as connection:
                connection.settimeout(ANSWER_SECONDS)
                # The kernel also accepts a connection for a port that Podman only reserves. A reset is an answer.
                with suppress(ConnectionError):
                    with suppress(OSError):
                        connection.shutdown(socket.SHUT_WR)
                    connection.recv(1024)
            results.put("")
        except OSError as error:
            results.put(one_line(error.strerror or error))

    for port in ports:
        Thread(target=try_port, args=(port,), daemon=True).start()
    reasons = list(takewhile(bool, (results.get() for _ in ports)))
    return f"failed\t{reasons[0]}" if len(reasons) == len(ports) else "passed\t-"


def connect_all(targets: Sequence[str]) -> list[str]:
    """Each target is a host and its ports, with commas between them."""
    results = dict.fromkeys(targets, "")
    threads = [Thread(target=lambda it: results.update({it: connect(*it.split(","))}), args=(it,)) for it in results]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    return [results[it] for it in targets]
