"""The folders of an application on a NAS.

A call on a NAS that hangs may never return, and the unit could then not stop. So this program never touches one.
A guard outside of the unit does that for each folder, and reports here. It is in `nas_guard.py`.
"""

from __future__ import annotations

import json
import os
import subprocess
import threading
import time
from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import replace
from pathlib import Path, PurePosixPath
from typing import Any

from ..commands import own_program
from ..files import read_text
from ..mounts import mounts
from .settings import Definition

# The guard reports every 2 s.
SILENT_SECONDS = 10
# It must outlast the application in a shutdown.
SCOPE = ("systemd-run", "--scope", "--quiet", "--collect", "--property=DefaultDependencies=no")


def is_remote(kind: str, source: str) -> bool:
    """The rule of `df --local`."""
    return (":" in source and not source.startswith("/dev/")) or (source.startswith("//") and kind in ("cifs", "smb3"))


def is_on_nas(path: str) -> bool:
    """`/etc/fstab` also has those that are not mounted now. A volume of GlusterFS is the cluster's own."""
    rows = (line.replace("\\040", "\0").split() for line in read_text(Path("/etc/fstab")).splitlines())
    listed = [(it[1].replace("\0", " "), it[2], it[0]) for it in rows if len(it) > 2 and not it[0].startswith("#")]
    all = [*listed, *((it.path, it.type, it.source) for it in mounts() if it.type != "autofs")]
    around = [it for it in all if PurePosixPath(os.path.normpath(path)).is_relative_to(it[0])]
    _, kind, source = max(reversed(around), key=lambda it: len(it[0].rstrip("/")), default=("", "", ""))
    return is_remote(kind, source) and "glusterfs" not in kind


def with_found_paths(container: Definition) -> Definition:
    """The spec does not say whether a path that a container only reads is on a NAS."""
    found = {target: it for target, it in container.volumes.items() if it["kind"] == "host" and is_on_nas(it["source"])}
    volumes = {**container.volumes, **{target: {**it, "kind": "nas"} for target, it in found.items()}}
    paths = {target: {"device": it["source"]} for target, it in found.items()}
    return replace(container, volumes=volumes, nas={**container.nas, **paths})


class Guard:
    def __init__(self, request: str) -> None:
        self.name: str = json.loads(request)["device"]
        command = [*SCOPE, "--description=Guard of a NAS", *own_program("containers"), "guard-nas"]
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
        self.reported_at, self.point, self.fault = time.monotonic(), "", ""
        self.send(request)
        threading.Thread(target=self.listen, daemon=True).start()

    def send(self, line: str) -> None:
        assert self.process.stdin
        with suppress(OSError):
            self.process.stdin.write(f"{line}\n".encode())

    def listen(self) -> None:
        for line in self.process.stdout or ():
            self.reported_at, (self.point, self.fault) = time.monotonic(), json.loads(line)
        self.process.wait()

    def is_silent(self) -> bool:
        return time.monotonic() > self.reported_at + SILENT_SECONDS

    def problem(self) -> tuple[str, bool] | None:
        """With whether it is more than a start."""
        if fault := "does not answer" if self.is_silent() else self.fault:
            return f"waits for the NAS {self.name}, which {fault}", True
        return None if self.point else (f"waits for the NAS {self.name}", False)


def request_of(folder: dict[str, Any]) -> str:
    return json.dumps(folder, sort_keys=True)


class NasFolders:
    def __init__(self) -> None:
        self.guards: dict[str, Guard] = {}
        self.lock = threading.Lock()

    def guard(self, folder: dict[str, Any]) -> Guard:
        with self.lock:
            old = self.guards.get(request := request_of(folder))
            if not old or (old.process.returncode is not None and old.is_silent()):
                self.guards[request] = Guard(request)
            return self.guards[request]

    def of(self, container: Definition) -> Iterator[Guard]:
        return map(self.guard, container.nas.values())

    def problem(self, container: Definition) -> tuple[str, bool] | None:
        return max(filter(None, [it.problem() for it in self.of(container)]), key=lambda it: it[1], default=None)

    def identity(self, container: Definition) -> list[str]:
        """Changes if a guard has had to mount its NAS again. The container would keep the broken mount."""
        return [it.point for it in self.of(container)]

    def source(self, folder: dict[str, Any]) -> str:
        if not (guard := self.guard(folder)).point:
            raise OSError(f"the NAS {guard.name} is not mounted")
        return guard.point

    def abort(self, container: Definition, *, only_faulty: bool) -> None:
        """Fails the calls that wait for a NAS. A process cannot end before them, and keeps the storage mounted."""
        for guard in self.of(container):
            if guard.problem() or not only_faulty:
                guard.send("abort")

    def release_others(self, containers: Iterable[Definition]) -> None:
        needed = {request_of(folder) for it in containers for folder in it.nas.values()}
        with self.lock:
            for request in self.guards.keys() - needed:
                self.guards.pop(request).send("release")
