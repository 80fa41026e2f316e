"""fill.py FOLDER FILES BYTES: adds a folder with files to the brick in the current directory, bypassing GlusterFS.

The ids, contents and times follow from the arguments, so the same call on each node leaves equal replicas. No client
may use the folder meanwhile.
"""

import hashlib
import os
import sys
from uuid import UUID

FILES_PER_DIRECTORY = 500
BLOCK = hashlib.shake_128().digest(1 << 20)
TIMES = (1e9, 1e9)


def id_of(path: str) -> UUID:
    return UUID(bytes=hashlib.md5(path.encode()).digest(), version=4) if path else UUID(int=1)


def handle_of(path: str) -> str:
    text = str(id_of(path))
    return f"{text[:2]}/{text[2:4]}/{text}"


def register(path: str) -> None:
    os.setxattr(path, "trusted.gfid", id_of(path).bytes)
    handle = f".glusterfs/{handle_of(path)}"
    os.makedirs(os.path.dirname(handle), exist_ok=True)
    if os.path.isdir(path):
        os.symlink(f"../../{handle_of(os.path.dirname(path))}/{os.path.basename(path)}", handle)
    else:
        os.link(path, handle)
    os.utime(path, TIMES)


def fill(directory: str, files: int, size: int) -> None:
    os.mkdir(directory)
    for path in (f"{directory}/{number}" for number in range(files)):
        with open(path, "wb") as file:
            file.writelines(BLOCK[:left] for left in range(size, 0, -len(BLOCK)))
        register(path)
    register(directory)


def main(folder: str, files: int, size: int) -> None:
    os.mkdir(folder)
    for left in range(files, 0, -FILES_PER_DIRECTORY):
        fill(f"{folder}/{left}", min(left, FILES_PER_DIRECTORY), size)
    register(folder)


main(sys.argv[1], int(sys.argv[2]), int(sys.argv[3]))
