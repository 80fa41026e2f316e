"""The settings of an application. `src/features/containers/compose/settings.rs` writes them."""

from __future__ import annotations

import base64
import hashlib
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
# The lines behind this one have the `secrets` of a `container`.
SECRETS_FOLLOW = "#\tsecret_variables\ttrue\n"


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

    @property
    def is_short_form(self) -> bool:
        """Whether it is the resource `container`, whose `options` go to Podman as they are."""
        return "options" in self.options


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
    variables = [json.loads(it.split("\t", 2)[2]) for it in text.partition(SECRETS_FOLLOW)[2].split("\n")[:-1]]
    secrets = [*common["secrets"], *variables]
    return Settings(text, containers, secrets, common.get("executable", {}), common.get("folders", {}))


def checksum(application: str) -> str:
    """A snapshot has the files of all applications of a service, so this covers the settings of all."""
    service = application.partition("@")[0]
    files = sorted(it for it in FOLDER.iterdir() if it.name.partition("@")[0] == service)
    text = b"".join(it.read_bytes().partition(SECRETS_FOLLOW.encode())[0] for it in files)
    return base64.b64encode(hashlib.sha256(text).digest()).decode()
