"""The findings in the output of `backup NAME query`. `../backup/README.md` has its lines."""

from __future__ import annotations

from collections.abc import Iterator

from ..commands import one_line
from .findings import EXPECTED_SECONDS, RECOVERY_SECONDS, SLOW_SECONDS, Announcement, Finding, Site, fault, fine

LONGEST_ARCHIVE_LAG = 180


class BackupReport:
    def __init__(self, name: str, text: str, site: Site, announced: Announcement | None = None) -> None:
        self.name, self.site, self.announced = name, site, announced
        self.rows = {kind: fields for kind, *fields in (line.split("\t") for line in text.splitlines())}

    def findings(self, period: int) -> Iterator[Finding]:
        yield from self.jobs(period)
        yield self.repository()
        if "active" in self.rows:
            yield self.archive()
            yield from self.damage()

    def time(self, kind: str, field: int = 0) -> int:
        return int(self.rows[kind][field]) if kind in self.rows else 0

    def failure(self, task: str) -> str:
        return one_line(self.rows.get(f"failed-{task}", ["", ""])[1])

    def hint(self, verb: str) -> str:
        return f"after a repair, run {self.site.command(f'backup {verb} {self.name}')}"

    def jobs(self, period: int) -> Iterator[Finding]:
        key, last, is_mounted = f"backup {self.name}", self.time("backup", 2), "mounted" in self.rows
        reason = self.failure("repository") if is_mounted else ""
        if self.time("failed-backup") >= last:
            reason = reason or self.failure("backup")
        if is_mounted and 0 < (last or self.time("since")) < self.time("now") - 2 * period:
            reason = reason or "it is overdue"
        if reason:
            kind = fault("backupFails", backup=self.name, reason=reason)
            yield Finding(key, f"{key} fails on {self.site.node}: {reason}", delay=RECOVERY_SECONDS, fault=kind)
        elif "active" in self.rows and last and self.disproves_failure(last):
            yield fine(key, f"{key} works")

    def disproves_failure(self, last: int) -> bool:
        """Only the node that has failed has a record of that. Any other needs a newer backup."""
        announced = self.announced
        return not announced or announced.headline.endswith(f" on {self.site.node}") or last >= announced.noticed

    def repository(self) -> Finding:
        """A standby has a key of its own, so that its problem hides none of the active node."""
        name, node = self.name, self.site.node
        if reason := self.failure("repository"):
            text = f"{node} cannot use the repository of backup {name}: {reason}"
            causes, kind = [f"backup {name}"], fault("backupSymptom", backup=name)
            return Finding(f"repository {name} {node}", text, delay=SLOW_SECONDS, causes=causes, fault=kind)
        return fine(f"repository {name} {node}", f"{node} can use the repository of backup {name}")

    def archive(self) -> Finding:
        key, (lag, gap) = f"the archive of backup {self.name}", self.rows["active"][2:4]
        if lag != "-" and int(lag) > LONGEST_ARCHIVE_LAG:
            causes = [f"backup {self.name}"] if self.failure("repository") else []
            text, kind = f"{key} is stuck: new changes cannot be restored", fault("backupSymptom", backup=self.name)
            return Finding(key, text, delay=RECOVERY_SECONDS, causes=causes, fault=kind)
        # The node starts a full backup itself.
        if gap == "yes":
            return Finding(key, f"{key} has a gap; {self.hint('run')}", delay=EXPECTED_SECONDS)
        return fine(key, f"{key} is complete")

    def damage(self) -> Iterator[Finding]:
        """Only one node has the record of a failed verification, so its absence proves nothing."""
        key = f"damage {self.name}"
        if reason := self.failure("verify") or ("good" in self.rows and "it has found damage"):
            yield Finding(key, f"backup {self.name} may be unusable: {reason}; {self.hint('verify')}")
        elif self.time("now") - self.time("verified") < EXPECTED_SECONDS:
            yield fine(key, f"backup {self.name} has passed its verification")
        elif self.time("now") - self.time("partly-tested") < EXPECTED_SECONDS:
            yield fine(key, f"backup {self.name}: {self.rows['partly-tested'][-1]}")
