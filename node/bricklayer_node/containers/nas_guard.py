"""Mounts one folder of a NAS for an application, and checks that it answers. It may hang, so it has its own scope.

Its standard input has the folder as JSON, and then the lines `abort` and `release`. Each line of its output has the
mount point and the fault. A path of the user is mounted again too, so that no container gets its bare mount point.
"""

from __future__ import annotations

import ctypes
import json
import os
import socket
import subprocess
import sys
import tempfile
import threading
import time
from contextlib import suppress
from pathlib import Path

from ..commands import one_line, run
from ..mounts import mounts
from .nas import SILENT_SECONDS, is_remote

POINTS = Path("/run/bricklayer-nas")
# From sys/mount.h. The program `umount` could hang.
FORCE, DETACH = 1, 2
LIBC = ctypes.CDLL(None)
MOUNT_SECONDS = 60
# How long systemd waits for the containers of a program that has crashed.
CRASH_SECONDS = 90


def mount_command(folder: dict[str, str], point: str) -> list[str]:
    """Docker passes the options to the kernel, with the server in `addr`. These programs also find the best version."""
    options = [it for it in folder["options"].split(",") if it and it != "bg"]
    if folder["type"] != "cifs":
        options = [it for it in options if not it.startswith("addr=")]
        return [f"mount.{folder['type']}", folder["device"], point, "-o", ",".join([*options, "retry=0"])]
    for index, (name, _, host) in enumerate(it.partition("=") for it in options):
        if name in ("addr", "ip"):
            options[index] = f"ip={socket.getaddrinfo(host, 445)[0][4][0]}"
    return ["mount.cifs", folder["device"], point, "-o", ",".join(options or ["rw"])]


def mount(folder: dict[str, str], point: str) -> None:
    if "type" not in folder:
        run("mount", "--bind", "--no-canonicalize", os.path.realpath(folder["device"]), point)
        return
    # Only root can read the variables of a process.
    environment = dict(os.environ, LC_ALL="C", PASSWD=folder.get("password", ""))
    try:
        ended = subprocess.run(
            mount_command(folder, point),
            stdin=subprocess.DEVNULL,
            capture_output=True,
            errors="replace",
            timeout=MOUNT_SECONDS,
            env=environment,
        )
    except subprocess.TimeoutExpired:
        raise OSError("it does not answer") from None
    if ended.returncode:
        raise OSError(one_line(ended.stderr.strip().partition("\n")[0]) or f"exit status {ended.returncode}")


def unmount(point: str) -> None:
    LIBC.umount2(os.fsencode(point), DETACH)
    with suppress(OSError):
        os.rmdir(point)
    with suppress(OSError):
        os.unlink(point)


class Mounts:
    def __init__(self, folder: dict[str, str]) -> None:
        self.folder = folder
        # A container may still have an earlier one.
        self.points: list[str] = []
        self.source = ""
        self.answered_at = time.monotonic()
        self.mounting = threading.Lock()

    def add(self) -> None:
        POINTS.mkdir(0o700, exist_ok=True)
        point = tempfile.mkdtemp(dir=POINTS)
        try:
            if "type" not in self.folder:
                # It triggers an automount, and fails for a path that is missing.
                os.statvfs(self.folder["device"])
                if not os.path.isdir(self.folder["device"]):
                    os.rmdir(point)
                    Path(point).touch(0)
            mount(self.folder, point)
            if not any(it.path == point and is_remote(it.type, it.source) for it in mounts()):
                raise OSError("that path is on a disk of this node")
            source = os.path.realpath(os.path.join(point, self.folder.get("subpath", "")))
            if not Path(source).is_relative_to(point):
                raise OSError("its `subpath` leads out of it")
            os.statvfs(source)
            # A mount that is in use stays after a forced unmount, so that can be repeated.
            os.open(point, os.O_PATH)
        except OSError:
            unmount(point)
            raise
        self.points.append(point)
        self.source = source

    def probe(self) -> str:
        """Returns the fault. No cache answers this call."""
        with suppress(OSError):
            os.statvfs(self.source)
            return ""
        try:
            with self.mounting:
                self.add()
        except OSError as error:
            return f"is not mounted: {error.strerror or error}"
        return ""

    def watch(self) -> None:
        with suppress(BrokenPipeError):
            while True:
                fault = self.probe()
                self.answered_at = time.monotonic()
                print(json.dumps([self.source, fault]), flush=True)
                # A server may lock an account out after a few wrong passwords.
                for _ in range(150 if "denied" in fault and "password" in self.folder else 3 if fault else 1):
                    time.sleep(2)
                    self.answered_at = time.monotonic()
                    if fault:
                        print(json.dumps([self.source, fault]), flush=True)

    def abort(self) -> None:
        for point in self.points:
            LIBC.umount2(os.fsencode(point), FORCE)


def guard() -> None:
    own = Mounts(json.loads(sys.stdin.readline()))
    watcher = threading.Thread(target=own.watch, daemon=True)
    watcher.start()
    for line in sys.stdin:
        if line == "release\n":
            break
        own.abort()
    else:
        # The watcher ends with its next report, unless the NAS hangs.
        deadline = time.monotonic() + CRASH_SECONDS
        while watcher.is_alive() and time.monotonic() < deadline:
            watcher.join(0.5)
            if time.monotonic() > own.answered_at + SILENT_SECONDS:
                own.abort()
    for point in list(own.points):
        unmount(point)
    with own.mounting:
        for point in own.points:
            unmount(point)
        os._exit(0)
