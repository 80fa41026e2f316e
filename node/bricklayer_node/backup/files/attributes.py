"""The ACLs and extended attributes of a folder."""

from __future__ import annotations

import errno
import os
import stat
from pathlib import Path
from uuid import uuid4

EXCHANGE = "user.bricklayer.exchange"


def read_attribute(path: Path, key: str) -> bytes | None:
    try:
        return os.getxattr(path, key)
    except OSError as error:
        if error.errno != errno.ENODATA:
            raise
    return None


def attributes_of(folder: Path) -> dict[str, bytes]:
    """Without those of GlusterFS and bricklayer."""
    keys = (it for it in os.listxattr(folder) if it.startswith(("user.", "system.posix_acl_", "security.NTACL")))
    values = {key: read_attribute(folder, key) for key in keys if not key.startswith("user.bricklayer.")}
    return {key: value for key, value in values.items() if value is not None}


def clear_attributes(folder: Path) -> None:
    for key in attributes_of(folder):
        os.removexattr(folder, key)


def copy_access(original: Path, copy: Path) -> None:
    clear_attributes(copy)
    status = original.stat()
    os.chown(copy, status.st_uid, status.st_gid)
    copy.chmod(stat.S_IMODE(status.st_mode))
    for key, value in attributes_of(original).items():
        os.setxattr(copy, key, value)


def mark_exchange(root: Path) -> None:
    """A restore leaves no file behind, so this shows a backup on another node that the files were exchanged."""
    os.setxattr(root, EXCHANGE, str(uuid4()).encode())


def last_exchange(root: Path) -> bytes | None:
    return read_attribute(root, EXCHANGE)
