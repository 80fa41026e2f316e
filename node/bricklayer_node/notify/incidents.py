"""Decides when findings become a message. Nothing here reads a file or a clock."""

from __future__ import annotations

from enum import Enum
from typing import NamedTuple

from .findings import EXPECTED_SECONDS, RECOVERY_SECONDS, SETTLE_SECONDS, Finding, Site
from .ledger import Ledger

LONGEST_HOLD = RECOVERY_SECONDS + 30
# An announced problem without any finding belongs to an object that was removed.
FORGET_SECONDS = 86400
LONGEST_LIST = 12


class Work(Enum):
    NONE = 0
    CHANGE = 1
    DRILL = 2

    def explains(self, problem: Finding) -> bool:
        return self == Work.DRILL or (self == Work.CHANGE and problem.can_be_planned)


class News(NamedTuple):
    begun: list[Finding]
    ended: list[Finding]
    lasting: list[str]

    def title(self, site: Site) -> str:
        if self.begun:
            return f"{site.cluster}: {self.begun[0].headline()}"
        return f"{site.cluster}: {'resolved' if self.lasting else 'all clear'}: {self.ended[0].headline()}"

    def body(self, site: Site, when: str) -> str:
        parts = [f"{site.node} reports at {when}."]
        new, resolved = ([it.text for it in findings] for findings in (self.begun, self.ended))
        for heading, texts in (("New", new), ("Resolved", resolved), ("Still open", self.lasting)):
            if lines := [f"- {text}" for text in dict.fromkeys(texts)]:
                rest = [f"- and {len(lines) - LONGEST_LIST} more"] if len(lines) > LONGEST_LIST else []
                parts.append("\n".join([f"{heading}:", *lines[:LONGEST_LIST], *rest]))
        return "\n\n".join([*parts, f"For details, run {site.command('status')} in the folder of the spec.\n"])


class Review:
    """Compares the findings of one round with the ledger. `since` has the start of each difference, and is updated."""

    def __init__(self, ledger: Ledger, findings: list[Finding], work: Work, since: dict[str, float], now: float):
        self.ledger = ledger
        announced, former = ledger.announced(), dict(since)
        since.clear()

        def age(change: str, key: str) -> float:
            return now - since.setdefault(f"{change} {key}", former.get(f"{change} {key}", now))

        present = {it.key for it in findings if not it.is_fine}
        self.new = [it for it in findings if not it.is_fine and it.key not in announced]
        # For how long each change has been due. This is negative before.
        self.changes: list[tuple[Finding, float]] = []
        for problem in (it for it in self.new if present.isdisjoint(it.causes)):
            # A resync can outlast the command that has caused it.
            is_planned = work.explains(problem) or f"planned {problem.key}" in former
            if is_planned and problem.causes:
                age("planned", problem.key)
            is_expected = is_planned or any(cause in announced for cause in problem.causes)
            overdue = age("begun", problem.key) - (EXPECTED_SECONDS if is_expected else problem.delay)
            if overdue >= 0 or not is_expected:
                self.changes.append((problem, overdue))
        # An incident lasts as long as its consequences do.
        lasting = present.union(*(it.causes for it in self.new))
        for finding in (it for it in findings if it.key in announced and it.key not in lasting):
            self.changes.append((finding, age("ended", finding.key) - SETTLE_SECONDS))
        unknown = set() if present else set(announced) - {it.key for it in findings}
        self.forgotten = [key for key in unknown if age("unknown", key) > FORGET_SECONDS]

    def announce(self, head_start: float) -> News | None:
        """Notes the changes in the ledger once all of them are due, and other nodes have had their head start."""
        for key in self.forgotten:
            self.ledger.note(key, "")
        due = [finding for finding, overdue in self.changes if overdue >= head_start]
        awaited = {it.key for it, _ in self.changes} - {it.key for it in due}
        is_held = awaited and all(it < head_start + LONGEST_HOLD for _, it in self.changes)
        if not due or is_held:
            return None
        begun, ended = [it for it in due if not it.is_fine], [it for it in due if it.is_fine]
        changed = {it.key: "" if it.is_fine else it.headline() for it in reversed(due)}
        for key, headline in changed.items():
            self.ledger.note(key, headline)
        for cause in begun:
            begun.extend(it for it in self.new if cause.key in it.causes and it not in begun)
        return News(begun, ended, [text for key, text in self.ledger.announced().items() if key not in changed])
