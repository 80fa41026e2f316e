"""Measures a new backup for `backup list`.

The summary of `restic backup` counts no deletions, and takes every file of a full backup for new.
"""

from __future__ import annotations

import json
import subprocess
from collections import deque
from contextlib import suppress
from typing import Any

from ..restic import Restic
from ..retention import Entry


def last_json(restic: Restic, command: str, *labels: str) -> Any:
    """`diff` prints a line for each file before its summary."""
    arguments = [command, "--no-lock", "--json", *labels]
    with restic.start(*arguments, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as child:
        last = b"".join(deque(child.stdout or (), maxlen=1))
    return json.loads(b"" if child.returncode else last)


def measurements(restic: Restic, label: str, previous: Entry | None) -> str:
    """Returns tags, each after a comma. The backup is complete without them."""
    tags = ""
    with suppress(ValueError, LookupError, TypeError):
        tags += f",size={int(last_json(restic, 'stats', label)['total_size'])}"
        # If the volume had another path, every file would count as deleted and as new.
        if previous and len({it["paths"][0] for it in last_json(restic, "snapshots", previous.label, label)}) == 1:
            summary = last_json(restic, "diff", previous.label, label)
            counts = summary["added"]["files"], summary["changed_files"], summary["removed"]["files"]
            tags += ",changes={:d}/{:d}/{:d}".format(*counts)
    return tags
