"""Simulates a hardware watchdog with a pseudo terminal.

Usage: watchdog.py DIRECTORY COMMAND...

DIRECTORY/device links to the terminal. COMMAND runs when the timer expires. As with a real watchdog, a written byte
starts or restarts the timer, and "V" stops it. A terminal has no ioctl for the timeout, so a line of digits sets it.
"""

import os
import pathlib
import select
import subprocess
import sys
import time
import tty

directory: pathlib.Path = pathlib.Path(sys.argv[1])
command: list[str] = sys.argv[2:]
# The device stays open here, so that the terminal outlasts the node's processes.
terminal, device = os.openpty()
tty.setraw(device)
(directory / "pid").write_text(f"{os.getpid()}\n")
(directory / "device").symlink_to(os.ttyname(device))

timeout: int = 60
deadline: float | None = None
digits: str = ""
while True:
    left: float | None = None if deadline is None else max(0, deadline - time.monotonic())
    if not select.select([terminal], [], [], left)[0]:
        print(f"{time.time():.1f} expired after {timeout} s", flush=True)
        deadline = None
        subprocess.run(command, check=False)
        continue
    for byte in os.read(terminal, 4096).decode("ascii", "replace"):
        if byte.isdigit():
            digits += byte
        elif byte == "\n" and digits:
            timeout, digits = int(digits), ""
        else:
            deadline, digits = None if byte == "V" else time.monotonic() + timeout, ""
