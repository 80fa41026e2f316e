"""Decides which backups expire.

retention.py NAME HOURS DAILY WEEKLY MONTHLY VERIFIES: prints `FATE LABEL TYPE ENDED` for each backup. A plan sends this
file alone to a node, so it imports nothing from the package.
"""

from __future__ import annotations

import sys
import time
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import NamedTuple

DAY = 86400


class Entry(NamedTuple):
    """A complete backup, with the fields of the line `backup` in `README.md`."""

    label: str
    type: str
    began: int
    ended: int
    size: str = "-"
    timeline: str = "-"
    check: str = "-"
    archive: str = "-"
    position: str = "-"
    used: str = "-"
    changes: str = "-"

    def is_damaged(self) -> bool:
        return self.check in ("damaged", "failed")

    def is_live(self) -> bool:
        return self.check in ("live", "restored")


def read_entries(catalog: str) -> list[Entry]:
    rows = (line.split("\t")[1:] for line in catalog.split("\n") if line.startswith("backup\t"))
    return [Entry(label, kind, int(began), int(ended), *rest) for label, kind, began, ended, *rest in rows]


def find_good(entries: Sequence[Entry]) -> tuple[int, int]:
    """The positions of the last good backup and of the last verified one, or -1.

    Damage that only a verification finds can be in every backup that was not verified.
    """
    good, verified, is_suspect = -1, -1, False
    for at, entry in enumerate(entries):
        if entry.check in ("verified", "restored"):
            verified, is_suspect = at, False
        if entry.check == "failed":
            good, is_suspect = verified, True
        if not entry.is_damaged() and not is_suspect:
            good = at
    return good, verified


class Retention(NamedTuple):
    hours: int
    daily: int
    weekly: int
    monthly: int
    verifies: int

    def fates(self, entries: Sequence[Entry], now: int = 0) -> list[str]:
        """A `recent` backup keeps the archive after it, and a `single` one only itself. The others are `expired`.

        Without `now`, ages count from the last backup, so nothing expires while no backups are made.
        """
        now = max(now, entries[-1].ended if entries else 0)
        good, verified = find_good(entries)
        fulls: list[int] = []
        for at, entry in enumerate(entries):
            fulls.append(fulls[-1] if fulls and entry.type in ("diff", "incr") else at)
        first, singles = self.first_recent(entries, fulls, good, now), self.singles(entries, fulls, verified)

        def is_spare(at: int) -> bool:
            """With the archive, one differential backup a day restores the same times as many."""
            if at >= good or at == verified or at in singles:
                return False
            own, later = entries[at : at + 2]
            is_repeated = own.type == later.type == "diff" and own.ended // DAY == later.ended // DAY
            return is_repeated and not later.is_damaged() and own.ended < now - 2 * DAY

        return [
            "recent" if at >= first and not is_spare(at) else "single" if at in singles else "expired"
            for at in range(len(entries))
        ]

    def first_recent(self, entries: Sequence[Entry], fulls: Sequence[int], good: int, now: int) -> int:
        first = 0
        for at, entry in enumerate(entries[: good + 1]):
            if not entry.is_damaged() and entry.ended <= now - self.hours * 3600:
                first = fulls[at]
        # pgBackRest removes the archive of all lower timelines, to which a cancelled restore returns.
        for entry in entries[first:]:
            while first and entry.archive == entries[first].archive and entry.timeline < entries[first].timeline:
                first = fulls[first - 1]
        return first

    def singles(self, entries: Sequence[Entry], fulls: Sequence[int], verified: int) -> set[int]:
        def last_of_each(period: Callable[[int], object], count: int, *, only_full: bool) -> list[int]:
            usable = (at for at, it in enumerate(entries) if not it.is_damaged() and (fulls[at] == at or not only_full))
            return sorted({period(entries[at].ended): at for at in usable}.values(), reverse=True)[:count]

        kept = last_of_each(lambda ended: ended // DAY, self.daily, only_full=False)
        kept += last_of_each(lambda ended: (ended // DAY + 3) // 7, self.weekly, only_full=True)
        kept += last_of_each(lambda ended: time.gmtime(ended)[:2], self.monthly, only_full=True)
        # Of the snapshots, only the first verified one after a failure gets a tag, so it would stay for good.
        if self.verifies and verified >= 0 and entries[verified].type != "snapshot":
            kept.append(verified)
        return {*kept, *(fulls[at] for at in kept)}


def main(name: str, *numbers: str) -> None:
    catalog = Path("/var/lib/bricklayer/backups", name, "catalog")
    entries = read_entries(catalog.read_text()) if catalog.exists() else []
    for fate, entry in zip(Retention(*map(int, numbers)).fates(entries, int(time.time())), entries):
        print(fate, entry.label, entry.type, entry.ended, sep="\t")


if __name__ == "__main__":
    main(*sys.argv[1:])
