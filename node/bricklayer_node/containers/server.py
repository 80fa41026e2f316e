"""The main program of an application's unit. It answers requests on a socket until systemd stops it."""

from __future__ import annotations

import os
import signal
import socket
import socketserver
import threading
import traceback
from collections.abc import Callable
from contextlib import suppress

from .application import Application
from .client import RESTARTED, run_folder
from .launch import Site, leave_unit_group
from .nas import NasFolders
from .shared_folders import SharedFolders


def serve(service: str) -> None:
    folder = run_folder(service)
    # Podman would also use it.
    systemd = os.environ.pop("NOTIFY_SOCKET")
    application = Application(Site(service, folder, leave_unit_group(), SharedFolders(), NasFolders()))

    class Request(socketserver.StreamRequestHandler):
        def handle(self) -> None:
            task, _, name = self.rfile.readline().decode().strip().partition(" ")
            if task == "update":
                status, text = attempt(application, application.update, "")
            elif task == "restart":
                status, text = attempt(application, lambda: application.restart(name), RESTARTED)
            else:
                status, text = application.check()
            # A check may have run out of time meanwhile.
            with suppress(BrokenPipeError):
                self.wfile.write(f"{status} {text}".encode())

    def report_start() -> None:
        """Pacemaker recovers no other service during a start, so that does not wait for the containers."""
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as connection:
            connection.sendto(b"READY=1", systemd.replace("@", "\0", 1) if systemd[0] == "@" else systemd)

    is_stopping = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: is_stopping.set())
    threading.excepthook = crash
    server = socketserver.ThreadingUnixStreamServer(str(folder / "socket"), Request)
    server.daemon_threads = True
    threading.Thread(target=server.serve_forever, args=[3600], daemon=True).start()
    application.update(report_start)
    is_stopping.wait()
    # It keeps the lock, so that no update follows.
    application.lock.acquire()
    application.stop(list(application.containers))
    application.site.nas.release_others([])


def attempt(application: Application, task: Callable[[], None], result: str) -> tuple[int, str]:
    try:
        task()
    except OSError as error:
        return 1, application.settings.masked(str(error))
    return 0, result


def crash(failure: threading.ExceptHookArgs) -> None:
    """Nothing would watch the container of that thread. Pacemaker recovers the application."""
    traceback.print_exception(failure.exc_type, failure.exc_value, failure.exc_traceback)
    os._exit(1)
