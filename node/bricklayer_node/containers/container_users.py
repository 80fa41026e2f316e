"""Finds the ids with which a container uses its files. Many begin as root, and then drop to another user."""

from __future__ import annotations

import os
import re
from contextlib import suppress
from pathlib import Path

from .podman import Image, in_image, user_ids
from .settings import Definition

ID = r"(\d{1,9})(?::\d+)?"
ID_VARIABLE = re.compile(r"UID|USER_?ID|^USER$|RUN_?AS", re.IGNORECASE)
ID_OPTION = re.compile(rf"(?:gosu|su-exec|setuidgid|-u|--user|--userspec|--r?e?uid)[ =:]+{ID}\b")


def expected(container: Definition, image: Image) -> set[int]:
    """Its `user`, the ids in variables such as `PUID` and in its command, and the accounts that its image adds."""
    command = " ".join([*(container.entrypoint or []), *(container.command or [])])
    values = [it for name, it in container.environment.items() if ID_VARIABLE.search(name)]
    with image.mounted() as root:
        if uid := user_ids(root, container.user or image.user)[0]:
            return {uid} if uid < 0xFFFFFFFF else set()
        file = in_image(root, "/etc/passwd")
        rows = [it.split(":") for it in file.read_text(errors="replace").splitlines()] if file.is_file() else []
    names = {"www-data", *re.findall(r"[\w.-]+", command), *values}
    accounts = [(row[0], int(row[2])) for row in rows if len(row) > 3 and re.fullmatch(r"[0-9]{1,9}", row[2])]
    written = [*ID_OPTION.findall(command), *(it[1] for value in values if (it := re.fullmatch(ID, value)))]
    return {0, *map(int, written), *(uid for name, uid in accounts if name in names or 100 <= uid < 65534)}


def running(pid: int) -> set[int]:
    """The ids of the processes in the container whose first process this is."""
    found, processes = set(), Path(f"/proc/{pid}/root/proc")
    with suppress(OSError):
        for name in filter(str.isdecimal, os.listdir(processes)):
            with suppress(OSError):
                if ids := re.search(rb"^Uid:.*\t(\d+)$", (processes / name / "status").read_bytes(), re.MULTILINE):
                    found.add(int(ids[1]))
    return found
