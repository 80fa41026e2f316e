"""flush BRICK PID...: syncs the file system of a brick, and fails if the disk has lost a write.

The kernel reports a lost write once to each descriptor that was open at the time, and otherwise only to the first
program that asks. That may belong to another volume. So this borrows the descriptor of the brick's process.
"""

import ctypes
import os
import sys
from contextlib import suppress
from pathlib import Path

PIDFD_GETFD = 438
LIBC = ctypes.CDLL(None, use_errno=True)


def borrow(pid: int, descriptor: int) -> int:
    process = os.pidfd_open(pid)
    borrowed: int = LIBC.syscall(PIDFD_GETFD, process, descriptor, 0)
    os.close(process)
    if borrowed < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    return borrowed


def open_brick(root: str, pids: tuple[str, ...]) -> int:
    """A brick opens its directory when it starts, and keeps it open."""
    for pid in pids:
        for descriptor in range(64):
            with suppress(OSError):
                if os.readlink(f"/proc/{pid}/fd/{descriptor}") == os.path.realpath(root):
                    return borrow(int(pid), descriptor)
    return os.open(root, os.O_RDONLY)


def flush(root: str, *pids: str) -> None:
    descriptor = open_brick(root, pids)
    try:
        if LIBC.syncfs(descriptor) != 0:
            error = ctypes.get_errno()
            Path("defects/other").touch()
            raise OSError(error, f"cannot sync {root}: {os.strerror(error)}")
    finally:
        os.close(descriptor)


if __name__ == "__main__":
    try:
        flush(*sys.argv[1:])
    except OSError as failure:
        sys.exit(str(failure))
