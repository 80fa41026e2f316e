"""Podman's images and containers."""

from __future__ import annotations

import base64
import json
import os
import subprocess
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any, NamedTuple

from ..commands import CommandError, Word
from ..files import read_json

# Each health check would add lines to the journal.
PODMAN = ("podman", "--events-backend=none")
LABEL = "bricklayer.service"
MAX_LINKS = 40


def podman(*arguments: Word, wrapper: Sequence[Word] = (), variables: Mapping[str, str] | None = None) -> str:
    """Unlike `commands.run`, it reports the last line, because Podman's warnings come first."""
    environment = {**os.environ, **(variables or {})}
    ended = subprocess.run(
        [*wrapper, *PODMAN, *arguments],
        stdin=subprocess.DEVNULL,
        capture_output=True,
        errors="replace",
        env=environment,
    )
    if ended.returncode:
        raise CommandError(last_line(ended.stderr).removeprefix("Error: ") or f"podman {arguments[0]} has failed")
    return ended.stdout


def last_line(text: str) -> str:
    return "".join(text.strip().splitlines()[-1:])


def remove(*names: str) -> None:
    """Also removes the containers that share their network."""
    if names:
        podman("rm", "--force", "--time=0", "--ignore", "--depend", *names)


class Image(NamedTuple):
    id: str
    user: str
    volumes: list[str]
    # As `Definition.healthcheck`.
    healthcheck: dict[str, Any]

    @contextmanager
    def mounted(self) -> Iterator[Path]:
        root = Path(podman("image", "mount", self.id).strip())
        try:
            yield root
        finally:
            podman("image", "unmount", self.id)


def inspect(names: Iterable[str]) -> dict[str, Image]:
    unique = sorted(set(names))
    return dict(zip(unique, map(read_image, json.loads(podman("image", "inspect", *unique)))))


def stored_config(found: dict[str, Any]) -> Any:
    """Podman shows no health check of an image in the OCI format, and no command prints the file that has it."""
    layer = Path(((found.get("GraphDriver") or {}).get("Data") or {}).get("UpperDir", "/"))
    name = "=" + base64.b64encode(f"sha256:{found['Id']}".encode()).decode()
    return read_json(layer.parent.parent.parent / "overlay-images" / found["Id"] / name).get("config") or {}


def read_image(found: dict[str, Any]) -> Image:
    config = found.get("Config") or {}
    check = found.get("Healthcheck") or stored_config(found).get("Healthcheck") or {}
    times = {"interval": "Interval", "timeout": "Timeout", "start_period": "StartPeriod"}
    healthcheck = {key: check.get(name, 0) // 1_000_000 for key, name in times.items()}
    healthcheck.update(test=check.get("Test"), retries=check.get("Retries"))
    volumes = [os.path.normpath(f"/{it.lstrip('/')}") for it in config.get("Volumes") or {}]
    return Image(found["Id"], config.get("User") or "", volumes, healthcheck)


def in_image(root: Path, path: str) -> Path:
    """Follows symbolic links as the container would, and so never out of `root`."""
    resolved: list[str] = []
    left, links = path.split("/"), 0
    while left:
        name = left.pop(0)
        if name == "..":
            resolved = resolved[:-1]
        elif name not in ("", ".") and not root.joinpath(*resolved, name).is_symlink():
            resolved.append(name)
        elif name not in ("", "."):
            if (links := links + 1) > MAX_LINKS:
                raise OSError(f"{path} in the image is a loop of symbolic links: use another path or image")
            target = os.readlink(root.joinpath(*resolved, name))
            resolved, left = [] if target.startswith("/") else resolved, target.split("/") + left
    return root.joinpath(*resolved)


def user_ids(root: Path, user: str) -> tuple[int, int]:
    """The ids of `USER[:GROUP]` in an image. Podman reports a name that does not exist."""

    def rows(file: str) -> list[list[str]]:
        path = in_image(root, file)
        lines = path.read_text(errors="replace").splitlines() if path.is_file() else []
        return [row for row in (it.split(":") for it in lines) if len(row) > 3 and row[2].isdecimal()]

    name, _, group = user.partition(":")
    account = next((it for it in rows("/etc/passwd") if name in (it[0], it[2])), ["", "", name, "0"])
    group = next((it[2] for it in rows("/etc/group") if it[0] == group), group) or account[3]
    return int(account[2]) if account[2].isdecimal() else 0, int(group) if group.isdecimal() else 0
