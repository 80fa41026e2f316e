"""The state of an image. It is one line of JSON at the start of its file, so it is replicated with the data.

The file system begins after the first shard. An ordinary mount of the volume shows only that shard, so nobody can mount
the file system by mistake.
"""

from __future__ import annotations

import json
import os
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import asdict, dataclass, field

from ..files import locked, opened
from ..gluster.key_blocks import HEADER_FORMAT, is_header
from ..gluster.layout import DISK, HEADER_BYTES
from .client import sync_first_shard
from .system import ImageError, Places, UnmountableError

PATTERNS_BYTES = 4096 - HEADER_BYTES


@dataclass
class Header:
    format: int = HEADER_FORMAT
    # Rises with each change, which shows the newest of several replicas.
    serial: int = 0
    # `new` until it is formatted. Then `live` if it has the service's files, and `spare` if the volume has them.
    state: str = "new"
    size: int = 0
    # Whether the plain files on the volume are a copy that a move has read or written.
    has_copy: bool = False
    # The version of the CIB at which both sides were equal, while the service was stopped.
    equal_at: str = ""
    # `KIND NODE TOKEN` while the file system is mounted, and after a crash.
    claim: str = ""
    needs_check: bool = False
    # The patterns of the files that have a copy beside the image. They are in a second line, after the first sector.
    outline: list[str] = field(default_factory=list)


def read_header(places: Places) -> Header:
    try:
        with opened(places.sharded / DISK) as disk:
            data = os.pread(disk, HEADER_BYTES + PATTERNS_BYTES, 0)
    except FileNotFoundError:
        raise ImageError(f"volume {places.volume} has no image") from None
    if is_header(data) and (values := json.loads(data[:HEADER_BYTES]))["format"] == HEADER_FORMAT:
        return Header(**values, outline=data[HEADER_BYTES:].decode(errors="replace").split())
    raise UnmountableError(
        f"the header of the image on volume {places.volume} is damaged, or is from a newer bricklayer"
    )


def write_header(places: Places, header: Header) -> None:
    header.serial += 1
    values = asdict(header)
    lines = [(" ".join(values.pop("outline")), PATTERNS_BYTES), (json.dumps(values), HEADER_BYTES)]
    if any(len(text.encode()) >= length for text, length in lines):
        raise ImageError("the paths of the service are too long for the header of its image")
    data = b"".join(text.encode().ljust(length - 1) + b"\n" for text, length in reversed(lines))
    (places.run / "header").unlink(missing_ok=True)
    with opened(places.sharded / DISK, os.O_WRONLY) as disk:
        os.pwrite(disk, data, 0)
        sync_first_shard(places, disk)
    # The lockstep daemon repairs a damaged header from this copy.
    with suppress(OSError):
        (places.run / "header").write_bytes(data)


@contextmanager
def changed_header(places: Places) -> Iterator[Header]:
    """Only for the node that has the image. There, a job can run beside the resource agent."""
    with locked(places.run / "header.lock"):
        header = read_header(places)
        yield header
        write_header(places, header)
