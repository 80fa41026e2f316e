"""The settings of the proxy. `src/features/proxy/README.md` describes their lines."""

from __future__ import annotations

from pathlib import Path
from typing import NamedTuple

FILE = Path("/etc/bricklayer/proxy/settings")
# Caddy owns this folder, and the next one is only for root.
RUN = Path("/run/bricklayer-proxy")
STATE = Path("/run/bricklayer/proxy")
# The settings with which Caddy runs.
LOADED = STATE / "settings"


class Site(NamedTuple):
    name: str
    backend: str
    # `None` for ACME.
    certificate: Path | None


class Acme(NamedTuple):
    server: str
    email: str | None
    trust: str | None


class Settings(NamedTuple):
    addresses: list[str]
    storage: Path | None
    acme: Acme | None
    sites: list[Site]
    # Each port with the addresses on which it stays open.
    closed: list[tuple[int, list[str]]]


def parse(text: str) -> Settings:
    lines = [it.partition(" ") for it in text.splitlines()]

    def rows(kind: str) -> list[list[str]]:
        return [rest.split(" ") for own, _, rest in lines if own == kind]

    def given(word: str) -> str | None:
        return None if word == "-" else word

    return Settings(
        [address for address, *_ in rows("listen")],
        next((Path(" ".join(it)) for it in rows("storage")), None),
        next((Acme(server, given(email), given(trust)) for server, email, trust in rows("acme")), None),
        [Site(name, url, None if source == "acme" else Path(source)) for name, url, source in rows("name")],
        [(int(port), addresses) for port, *addresses in rows("close")],
    )
