"""Turns the report about the snapshots of an image into findings."""

from __future__ import annotations

import time
from collections.abc import Iterator
from typing import Any

from .findings import SLOW_SECONDS, Finding, fine


def snapshot_findings(volume: str, report: Any, status: str) -> Iterator[Finding]:
    """`status` is the command that prints what to do."""
    key = f"flood {volume}"
    held = [it for it in report["snapshots"] if it["held"]]
    if not held:
        yield fine(key, f"no snapshot of volume {volume} is held")
    elif held[-1]["reason"] == "rollback":
        yield Finding(key, f"the files that a rollback has replaced are filling volume {volume}; run {status}")
    else:
        since = time.strftime("%Y-%m-%d %H:%M UTC", time.gmtime(held[-1]["taken"]))
        effect = f"the snapshot of {since} is held, even if the storage fills up"
        text = f"a large part of the files on volume {volume} was overwritten or deleted; {effect}"
        yield Finding(key, f"{text}; to undo or accept that, run {status}", delay=0)
    key = f"eviction {volume}"
    if report["evictedLately"]:
        yield Finding(key, f"old snapshots of volume {volume} were removed early to make room; run {status}")
    else:
        yield fine(key, f"volume {volume} has room for its snapshots")
    key = f"snapshots {volume}"
    if report["failure"]:
        yield Finding(key, f"the snapshots of volume {volume} have failed: {report['failure']}", delay=SLOW_SECONDS)
    else:
        yield fine(key, f"the snapshots of volume {volume} work")
