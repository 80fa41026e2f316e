"""What a node knows about the plugs of the cluster: the settings from the spec, and which plug powers each node."""

from __future__ import annotations

import json
from pathlib import Path
from typing import NamedTuple

from ..files import make_folder, read_text, replace_file
from .connection import PlugError
from .devices import Plug

SETTINGS = Path("/etc/bricklayer/plugs.json")
# A file for each node, with `ADDRESS OUTLET MAC`. A node writes its own, and `apply` copies it to the others.
RECORDS = Path("/var/lib/bricklayer/plugs")
NO_PLUG = "none\n"


class Settings(NamedTuple):
    node: str
    # The options of the fence agent, by the node that it fences.
    plugs: dict[str, dict[str, str]]
    # The storage address of each node.
    addresses: dict[str, str]


def read_settings() -> Settings:
    try:
        values = json.loads(SETTINGS.read_text())
        return Settings(values["node"], values["plugs"], values["addresses"])
    except (OSError, ValueError, KeyError):
        raise PlugError(f"{SETTINGS} is missing or damaged; run `bricklayer apply`") from None


def powers(plug: Plug, node: str) -> bool:
    """The address does not count, because DHCP can give it to another plug."""
    return read_text(RECORDS / node).split()[1:] == [str(plug.outlet), plug.mac]


def record(node: str, plug: Plug | None) -> None:
    text = f"{plug.connection.host} {plug.outlet} {plug.mac}\n" if plug else NO_PLUG
    if read_text(RECORDS / node).split() != text.split():
        replace_file(make_folder(RECORDS) / node, text)
