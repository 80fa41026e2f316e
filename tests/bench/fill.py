"""fill.py PREFIX FILES BYTES: adds numbered folders to the brick in the current directory, bypassing GlusterFS.

The ids, contents and times follow from the arguments, so the same call on each node leaves equal replicas. No client
may use the volume meanwhile.
"""

import hashlib
import os
import sys
from uuid import UUID

FILES_PER_DIRECTORY = 500
BLOCK = hashlib.shake_128().digest(1 << 20)
TIMES = (1e9, 1e9)


def handle_of(path: str) -> str:
    text = str(UUID(bytes=os.getxattr(path or ".", "trusted.gfid")))
    return f"{text[:2]}/{text[2:4]}/{text}"


def register(path: str) -> None:
    os.setxattr(path, "trusted.gfid", UUID(bytes=hashlib.md5(path.encode()).digest(), version=4).bytes)
    handle = f".glusterfs/{handle_of(path)}"
    os.makedirs(os.path.dirname(handle), exist_ok=True)
    if os.path.isdir(path):
        os.symlink(f"../../{handle_of(os.path.dirname(path))}/{os.path.basename(path)}", handle)
    else:
        os.link(path, handle)
    owner = os.stat(os.path.dirname(path) or ".")
    os.chown(path, owner.st_uid, owner.st_gid)
    os.utime(path, TIMES)


def fill(directory: str, files: int, size: int) -> None:
    os.mkdir(directory)
    register(directory)
    for path in (f"{directory}/{number}" for number in range(files)):
        with open(path, "wb") as file:
            file.writelines(BLOCK[:left] for left in range(size, 0, -len(BLOCK)))
        register(path)
    os.utime(directory, TIMES)


def main(prefix: str, files: int, size: int) -> None:
    for left in range(files, 0, -FILES_PER_DIRECTORY):
        fill(f"{prefix}{left}", min(left, FILES_PER_DIRECTORY), size)


main(sys.argv[1], int(sys.argv[2]), int(sys.argv[3]))
