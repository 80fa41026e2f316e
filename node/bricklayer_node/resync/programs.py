"""Finds the open files of a mount, also those in other mount namespaces, and opens them on a brick that has returned.

A file that was opened while the client was alone is open on one brick only. The first request makes the client open it
on the other one, but can fail with a count of 2. So programs wait until the daemon has sent that request.
A mapping without a descriptor can be read and written anyway, but the client uses it for each `stat` of its file.
"""

from __future__ import annotations

import ctypes
import errno
import os
import re
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

from .flush import LIBC, borrow

AT_FDCWD, AT_STATX_FORCE_SYNC, STATX_BASIC_STATS, STATX_BYTES = -100, 0x2000, 0x7FF, 256


def read_proc(path: str) -> bytes:
    try:
        with open(f"/proc/{path}", "rb") as file:
            return file.read()
    except OSError:
        return b""


def mounts(pid: int) -> Iterator[list[bytes]]:
    return (line.split(b" ") for line in read_proc(f"{pid}/mountinfo").split(b"\n") if b" - fuse.glusterfs " in line)


def devices_at(mount_point: str) -> set[bytes]:
    escaped = re.sub(rb"[ \t\n\\]", lambda match: b"\\%03o" % match[0][0], os.fsencode(mount_point))
    return {fields[2] for fields in mounts(os.getpid()) if fields[4] == escaped}


def other_processes() -> list[int]:
    return [int(name) for name in os.listdir("/proc") if name.isdigit() and int(name) != os.getpid()]


def open_files(mount_point: str) -> Iterator[tuple[int, int]]:
    """Yields each process id and descriptor. It sends no request to the client, which may be paused."""
    devices, pids = devices_at(mount_point), other_processes()
    lines = {b"mnt_id:\t" + fields[0] for pid in pids for fields in mounts(pid) if fields[2] in devices}
    for pid in pids:
        with suppress(OSError):
            for name in os.listdir(f"/proc/{pid}/fdinfo"):
                if lines.intersection(read_proc(f"{pid}/fdinfo/{name}").split(b"\n", 3)):
                    yield pid, int(name)


def mapped_files(mount_point: str) -> list[bytes]:
    """Returns a path for each file that a process has mapped."""
    paths = {}
    for device in devices_at(mount_point):
        line = rb"(?m)^(\w+)-(\w+) \S+ \w+ %02x:%02x (\d+) " % tuple(map(int, device.split(b":")))
        for pid in other_processes():
            for start, end, inode in re.findall(line, read_proc(f"{pid}/maps")):
                paths[inode] = b"/proc/%d/map_files/%x-%x" % (pid, int(start, 16), int(end, 16))
    return list(paths.values())


def reopen_mapped(path: bytes) -> None:
    status = ctypes.create_string_buffer(STATX_BYTES)
    for _ in range(20):
        failed = LIBC.statx(AT_FDCWD, path, AT_STATX_FORCE_SYNC, STATX_BASIC_STATS, status)
        if not failed or ctypes.get_errno() == errno.ENOENT:
            break
        time.sleep(0.1)


def has_answered(descriptor: int) -> bool:
    """Looks for data far beyond the end. That reaches the client and changes nothing. Only a regular file has data."""
    try:
        os.lseek(descriptor, 2**62, os.SEEK_DATA)
    except OSError as error:
        return error.errno in (errno.ENXIO, errno.EINVAL, errno.EBADF, errno.ESPIPE)
    return True


def reopen(file: tuple[int, int]) -> None:
    try:
        borrowed = borrow(*file)
    except OSError as error:
        print(f"cannot reopen descriptor {file[1]} of process {file[0]}: {error.strerror}", file=sys.stderr)
        return
    for _ in range(20):
        if has_answered(borrowed):
            break
        time.sleep(0.1)
    with suppress(OSError):
        os.close(borrowed)


def main(task: str, mount_point: str) -> None:
    files = list(open_files(mount_point))
    if task == "list":
        sys.stdout.writelines(f"{pid}\n" for pid in dict(files))
        return
    with ThreadPoolExecutor(16) as pool:
        list(pool.map(reopen, files))
        list(pool.map(reopen_mapped, mapped_files(mount_point)))
    # The client opens a file in the background.
    time.sleep(0.1)


if __name__ == "__main__":
    main(*sys.argv[1:])
