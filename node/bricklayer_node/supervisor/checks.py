"""Repeats the check of each resource that runs here, and has Pacemaker recover one that no longer answers."""

from __future__ import annotations

import json
import os
import time
from contextlib import suppress

from ..cib import cib_checksum
from ..commands import try_run
from ..mounts import mounts
from .cluster import ANSWER_SECONDS, started_resources
from .prober import Prober
from .probes import NO_ANSWER, NOTES, Check, read_checks
from .storage_clock import StorageClock

CHECK_INTERVAL = 5
RESTART_SECONDS = 30.0


def mounted_volumes() -> list[str]:
    """A program can wait for any of them, also through another service. An image has its volume mounted too."""
    return [it.path for it in mounts() if it.type == "fuse.glusterfs"]


class CheckedResource:
    def __init__(self, check: Check) -> None:
        self.check = check
        self.clock = StorageClock(mounted_volumes, 0, 0)
        self.child: Prober | None = None
        self.next_probe = 0.0
        self.failure = ""
        self.has_passed = False
        # A wrong check must not restart a program that was running before it.
        self.has_seen_start = False
        self.run = self.current_run()
        self.recovered_at = -RESTART_SECONDS

    def current_run(self) -> str:
        """The unit of an application also replaces its containers by itself."""
        run, unit = "", self.check.unit or ""
        with suppress(OSError):
            run = os.readlink(f"/run/systemd/units/invocation:{unit}")
            run += str(os.stat(f"/run/{unit.removesuffix('.service')}/started").st_mtime_ns)
        return run

    def forget_failure(self) -> None:
        # The child ends by itself.
        self.failure, self.child = "", None
        self.clock.reset()

    def await_start(self) -> None:
        self.forget_failure()
        # A start by somebody else can have a corrected file, and gets its whole time.
        if time.monotonic() - self.recovered_at > RESTART_SECONDS:
            self.check.note("overdue").unlink(missing_ok=True)
        self.has_passed, self.has_seen_start, self.run = False, True, self.current_run()

    def tick(self) -> None:
        if self.run != self.current_run():
            self.await_start()
        seconds = self.clock.tick() if self.failure else 0
        if self.child and self.child.answer is not None:
            result, _, reason = self.child.answer.partition("\t")
            self.child, self.next_probe = None, time.monotonic() + CHECK_INTERVAL
            self.record(result, reason, seconds)
        elif not self.child and time.monotonic() >= self.next_probe:
            self.child = Prober(self.check)

    def record(self, result: str, reason: str, seconds: float) -> None:
        check = self.check
        if result in ("passed", "starting"):
            self.has_passed = True
            check.note("overdue").unlink(missing_ok=True)
        if result == "broken":
            NOTES.mkdir(parents=True, exist_ok=True)
            check.note("overdue").write_text(json.dumps(check))
            # The program answers, so it is no longer starting.
            self.has_passed = True
        if result not in ("failed", "overdue"):
            self.forget_failure()
            return
        self.failure = reason
        is_starting = self.has_seen_start and not self.has_passed
        if seconds >= (check.start_seconds if is_starting else check.fail_seconds):
            NOTES.mkdir(parents=True, exist_ok=True)
            check.note("overdue").write_text(json.dumps(check))
            if check.recovers and (self.has_passed or self.has_seen_start):
                self.recover()

    def recover(self) -> None:
        check = self.check
        if not (started_resources() or {}).get((check.resource, check.node)):
            return
        print(f"{check.resource} fails its check although its storage works ({self.failure}): Pacemaker recovers it")
        check.note("recovered").write_text(self.failure)
        # systemd would wait 90 s for a program that hangs.
        if check.unit and self.failure == NO_ANSWER:
            try_run("systemctl", "kill", "--signal=KILL", "--", check.unit, seconds=ANSWER_SECONDS)
        try_run("crm_resource", "--fail", "--resource", check.resource, "--node", check.node, seconds=ANSWER_SECONDS)
        self.recovered_at = time.monotonic()
        self.await_start()


class Checks:
    def __init__(self) -> None:
        self.resources: dict[str, CheckedResource] = {}
        self.started: dict[tuple[str, str], bool] | None = None
        self.checksum: int | None = None

    def refresh(self) -> None:
        known, self.resources = self.resources, {}
        for name, check in read_checks().items():
            self.resources[name] = (
                known[name] if name in known and known[name].check == check else CheckedResource(check)
            )
        if not self.resources:
            self.started = None
            return
        checksum = cib_checksum()
        if checksum is None or checksum != self.checksum or self.started is None:
            self.checksum, self.started = checksum, started_resources()

    def tick(self, second: int) -> None:
        if second % CHECK_INTERVAL == 0:
            self.refresh()
        Prober.collect_answers()
        for name, resource in self.resources.items():
            if self.started is None:
                resource.forget_failure()
            elif (name, resource.check.node) in self.started:
                resource.tick()
            else:
                resource.await_start()
