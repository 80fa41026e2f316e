"""Where a brick keeps its handles and its image. `crates/agent/src/image/README.md` describes the image."""

from __future__ import annotations

import json
import os
from typing import NamedTuple
from uuid import UUID

# These are relative to the root of the volume.
FOLDER, SHARDS = ".bricklayer-image", ".shard"
DISK = f"{FOLDER}/disk"
SHARDS_ID = UUID("be318638-e8a0-4c6d-977d-7a937aa84806")
# A brick writes to a shard one request at a time, so larger ones slow a large write down. They also lengthen a resync.
SHARD_BYTES = 16 << 20
# A disk writes one sector completely or not at all.
HEADER_BYTES = 512


def handle_in(root: str, file: UUID | bytes) -> str:
    text = file.hex() if isinstance(file, bytes) else file.hex
    name = f"{text[:8]}-{text[8:12]}-{text[12:16]}-{text[16:20]}-{text[20:]}"
    return f"{root}/.glusterfs/{text[:2]}/{text[2:4]}/{name}"


class Layout(NamedTuple):
    id: UUID
    size: int

    @classmethod
    def of_brick(cls, root: str) -> Layout | None:
        """`None` unless the brick has the header of an image with a file system."""
        try:
            with open(f"{root}/{DISK}", "rb", buffering=0) as disk:
                header = json.loads(disk.read(HEADER_BYTES))
                file = UUID(bytes=os.getxattr(disk.fileno(), "trusted.gfid"))
            return cls(file, header["size"]) if header["state"] != "new" else None
        except (FileNotFoundError, NotADirectoryError, ValueError, KeyError):
            return None

    def shards(self) -> list[str]:
        """An image consists of whole shards, and has no gaps."""
        prefix = f"{self.id}."
        return [f"{prefix}{number + 1}" for number in range(self.size // SHARD_BYTES)]
