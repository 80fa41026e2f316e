"""Shows whether the CIB has changed. All daemons of a node share one query.

Pacemaker's fencer gets a message for each change of the CIB, and its main loop then reads an eventfd. So a checksum
holds until the fencer has read something.
"""

from __future__ import annotations

import json
import os
import time
import zlib
from contextlib import suppress
from pathlib import Path

from .commands import try_run
from .files import read_json, read_text, replace_file

SHARED = Path("/run/bricklayer/cib")
PROCESSES = Path("/proc")
ANSWER_SECONDS = 5
# For a fencer that hangs. pacemakerd calls a healthy one every 6 s, which causes a query anyway.
LONGEST_REUSE = 6.2


def is_fencer(pid: str) -> bool:
    return read_text(PROCESSES / pid / "comm") == "pacemaker-fence\n"


def cib_checksum() -> int | None:
    """`None` if Pacemaker does not answer."""
    last = read_json(SHARED)
    if not is_fencer(fencer := last.get("fencer", "-")):
        fencer = next(filter(is_fencer, filter(str.isdigit, os.listdir(PROCESSES))), "-")
    # The count precedes the query, so that no change gets lost between the two.
    reads, now = read_text(PROCESSES / fencer / "io").partition("\n")[0], time.monotonic()
    if reads and (fencer, reads) == (last.get("fencer"), last.get("reads")) and now < last["until"]:
        return int(last["checksum"])
    if not (text := try_run("cibadmin", "--query", seconds=ANSWER_SECONDS)):
        return None
    checksum = zlib.crc32(text.encode())
    with suppress(OSError):
        new = {"fencer": fencer, "reads": reads, "until": now + LONGEST_REUSE, "checksum": checksum}
        replace_file(SHARED, json.dumps(new))
    return checksum
