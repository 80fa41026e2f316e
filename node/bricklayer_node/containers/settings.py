"""The settings of an application. `src/features/containers/compose/settings.rs` writes them."""

from __future__ import annotations

import json
from collections.abc import Collection
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, NamedTuple

from .client import earlier_version

FOLDER = Path("/etc/bricklayer/compose")
FORMAT = 1
# Shorter values, such as `true`, would make a message unreadable.
SHORTEST_SECRET = 6


@dataclass
class Definition:
    """One container. `src/desired/resources/application.rs` describes the fields."""

    name: str
    image: str
    storage: str
    restart: str
    is_job: bool
    stop_grace_period: int
    ports: list[str]
    command: list[str] | None = None
    entrypoint: list[str] | None = None
    user: str | None = None
    network_mode: str | None = None
    environment: dict[str, str] = field(default_factory=dict)
    options: dict[str, list[str]] = field(default_factory=dict)
    limits: dict[str, str] = field(default_factory=dict)
    volumes: dict[str, dict[str, Any]] = field(default_factory=dict)
    nas: dict[str, dict[str, Any]] = field(default_factory=dict)
    volumes_from: dict[str, bool] = field(default_factory=dict)
    tmpfs: dict[str, list[str]] = field(default_factory=dict)
    files: dict[str, str] = field(default_factory=dict)
    secrets: dict[str, dict[str, Any]] = field(default_factory=dict)
    networks: dict[str, dict[str, Any]] = field(default_factory=dict)
    # The address from which connections leave the node, by network.
    outgoing: dict[str, str] = field(default_factory=dict)
    depends_on: dict[str, dict[str, Any]] = field(default_factory=dict)
    healthcheck: dict[str, Any] = field(default_factory=dict)


class Settings(NamedTuple):
    text: str
    containers: dict[str, Definition]
    secrets: list[str]
    # The executable ones among the `files` of each container. Settings of earlier releases do not have this.
    executables: dict[str, list[str]]
    # The same for the empty folders among them.
    folders: dict[str, list[str]]

    def with_other_files(self, new: Settings) -> list[str]:
        """The containers for which `new` has other modes or other empty folders."""
        pairs = ((self.executables, new.executables), (self.folders, new.folders))
        return [name for before, after in pairs for name, it in before.items() if after.get(name, it) != it]

    def without(self, names: Collection[str]) -> Settings:
        lines = (f"{it}\n" for it in self.text.split("\n")[:-1] if it.partition("\t")[0] not in names)
        return self._replace(text="".join(lines))

    def masked(self, text: str) -> str:
        for secret in sorted((it for it in self.secrets if len(it) >= SHORTEST_SECRET), key=len, reverse=True):
            text = text.replace(secret, "***")
        return text


def parse(service: str, text: str) -> Settings:
    fields: dict[str, dict[str, Any]] = {}
    for line in text.split("\n")[:-1]:
        container, key, value = line.split("\t", 2)
        name, is_entry, entry = key.partition(" ")
        own = fields.setdefault(container, {})
        (own.setdefault(name, {}) if is_entry else own)[entry or name] = json.loads(value)
    common = fields.pop("#")
    is_known = common["format"] == FORMAT and all(
        it.keys() <= Definition.__annotations__.keys() for it in fields.values()
    )
    if not is_known:
        raise OSError(earlier_version(service))
    containers = {name: Definition(name, **it) for name, it in fields.items()}
    return Settings(text, containers, common["secrets"], common.get("executable", {}), common.get("folders", {}))
