"""clock FILE: writes its process id to the file, and sleeps. Its standard input ticks whenever the clock is set."""

import ctypes
import os
import sys
import time
from pathlib import Path

ABSOLUTE, CANCEL_ON_SET = 1, 2


def main(file: str) -> None:
    libc = ctypes.CDLL(None, use_errno=True)
    timer = libc.timerfd_create(time.CLOCK_REALTIME, 0)
    never = (ctypes.c_long * 4)(0, 0, sys.maxsize, 0)
    if libc.timerfd_settime(timer, ABSOLUTE | CANCEL_ON_SET, never, None) != 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    os.dup2(timer, 0)
    Path(file).write_text(f"{os.getpid()}\n")
    os.execlp("sleep", "sleep", "infinity")


if __name__ == "__main__":
    main(*sys.argv[1:])
