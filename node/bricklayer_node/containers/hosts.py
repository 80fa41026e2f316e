"""The names of a container's neighbours in its /etc/hosts.

Podman 4.3 also lists other name servers than its own, and musl takes the first answer. These names also exist at once.
"""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

from .networks import Attachment

# An address and a name.
Entry = tuple[str, str]


def entries(own: Sequence[Attachment], neighbours: Sequence[Attachment]) -> list[Entry]:
    """The copies of a container share their names. Each must find its own address there, to listen on it."""
    networks, names = {it.network for it in own}, {alias for it in own for alias in it.aliases}
    near = (it for it in neighbours if it.network in networks)
    return [(str(it.address), alias) for it in near for alias in it.aliases if alias not in names]


def rewrite(file: Path, old: Sequence[Entry], new: Sequence[Entry]) -> None:
    """The file is mounted in the container, so it cannot be replaced."""
    with file.open("r+", errors="surrogateescape") as stream:
        kept = [it for it in stream if tuple(it.split()) not in old]
        stream.seek(0)
        stream.writelines([*(f"{address}\t{name}\n" for address, name in new), *kept])
        stream.truncate()
