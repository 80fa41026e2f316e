"""Lets the connections of a network come from an address of its service, as `com.docker.network.host_ipv4` asks.

The first rule that translates a connection decides, so these come just before those with which Podman masquerades.
"""

from __future__ import annotations

from pathlib import Path

from ..commands import run
from ..files import make_folder, replace_file

FOLDER = Path("/run/bricklayer/containers/outgoing")


def rules(service: str, sources: dict[str, str]) -> str:
    """`sources` has the address for each subnet. Packets to other containers keep theirs, as without these rules."""
    table = f"table ip bricklayer-outgoing-{service}"
    chain = [
        "type nat hook postrouting priority srcnat - 1",
        *(
            f'ip saddr {subnet} oifname != "podman*" ip daddr != 224.0.0.0/4 snat to {address}'
            for subnet, address in sorted(sources.items())
        ),
    ]
    new = [f"{table} {{", "chain postrouting {", *chain, "}", "}"] if sources else []
    return "\n".join([table, f"delete {table}", *new, ""])


def install(service: str, sources: dict[str, str]) -> None:
    file = FOLDER / service
    if sources or file.exists():
        replace_file(make_folder(FOLDER) / service, rules(service, sources))
        run("nft", "--file", file)
        if not sources:
            file.unlink()


def restore() -> None:
    for file in FOLDER.glob("[!.]*"):
        run("nft", "--file", file)
