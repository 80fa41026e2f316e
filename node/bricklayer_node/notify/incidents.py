"""Decides when findings become a message. Nothing here reads a file or a clock."""

from __future__ import annotations

from enum import Enum

from .findings import EXPECTED_SECONDS, RECOVERY_SECONDS, SETTLE_SECONDS, Finding
from .ledger import Ledger
from .news import News

LONGEST_HOLD = RECOVERY_SECONDS + 30
# An announced problem without any finding belongs to an object that was removed.
FORGET_SECONDS = 86400


class Work(Enum):
    NONE = 0
    CHANGE = 1
    DRILL = 2

    def explains(self, problem: Finding) -> bool:
        return self == Work.DRILL or (self == Work.CHANGE and problem.can_be_planned)

    def unplanned(self, events: list[Finding]) -> list[Finding]:
        """The work does not explain a crash, and so none of its consequences either."""
        crashes = {it.key for it in events if not self.explains(it)}
        return [it for it in events if not self.explains(it) or crashes.intersection(it.causes)]


class Review:
    """Compares the findings of one round with the ledger. `since` has the start of each difference, and is updated."""

    def __init__(self, ledger: Ledger, findings: list[Finding], work: Work, since: dict[str, float], now: float):
        self.ledger, self.findings = ledger, findings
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
        # A service that Pacemaker has started may not answer yet.
        lasting |= {it.key for it in findings if f"service {it.service()}" in present}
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
            begun.extend(it for it in self.new if cause.key in (it.key, *it.causes) and it not in begun)
        lasting = [self.current(key, text) for key, text in self.ledger.announced().items() if key not in changed]
        present = [it for it in self.findings if not it.is_fine]
        # What planned work causes must not spoil an all-clear, unless a service is down.
        if not begun and not lasting and not any(it.key == f"service {it.service()}" for it in present):
            present = []
        return News(begun, ended, lasting, present + [it for it in lasting if not it.is_fine and it not in present])

    def expects_alarm(self) -> bool:
        return any(not it.is_fine for it, _ in self.changes)

    def current(self, key: str, headline: str) -> Finding:
        """What an announced problem looks like now. A node that was fenced may be back, or offline once more."""
        found = min((it for it in self.findings if it.key == key), key=lambda it: it.is_fine, default=None)
        if not found:
            return Finding(key, f"{headline} (reported earlier)")
        return found._replace(text=f"{found.text}; its all-clear is still to come") if found.is_fine else found
