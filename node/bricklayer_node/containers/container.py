"""Keeps one container of an application running."""

from __future__ import annotations

import os
import re
import select
import signal
import subprocess
import threading
import time
from collections.abc import Callable, Mapping
from contextlib import suppress
from pathlib import Path

from ..supervisor.checks import mounted_volumes
from ..supervisor.storage_clock import StorageClock
from . import hosts
from .health import Health
from .launch import Launch
from .podman import PODMAN, last_line, podman, remove

# A container without a test counts as ready once it has run this long, and longer after a failure.
SETTLE_SECONDS, STABLE_SECONDS = 3, 10
LONGEST_PAUSE = 30
# Containers often fail a few times until the others are ready.
TOLERATED_FAILURES = 6
# How long a container may be unhealthy while its storage works.
UNHEALTHY_SECONDS = 30
CAUSE = re.compile("error|fatal|fail|denied|cannot|unable|panic|exception", re.IGNORECASE)


class Container(threading.Thread):
    def __init__(self, launch: Launch, is_new: bool, all: Mapping[str, Container], log: Callable[[str], None]) -> None:
        """With `is_new`, it has a new volume. A database then answers once before it is initialised."""
        super().__init__(daemon=True)
        self.launch, self.definition, self.is_new, self.all, self.log = launch, launch.definition, is_new, all, log
        self.health = Health(launch)
        self.is_stopping, self.start_lock = threading.Event(), threading.Lock()
        self.stop_by = 0.0
        # The conditions of `depends_on` that it meets.
        self.conditions: frozenset[str] = frozenset()
        # What is wrong, and whether that is more than a start.
        self.state = ("is starting", False)
        self.failures = 0
        # Whether it was stopped only to get a new folder.
        self.is_replaced = False

    def stop(self, deadline: float) -> None:
        self.stop_by = deadline
        self.is_stopping.set()

    def set_neighbours(self, new: list[hosts.Entry]) -> None:
        """As with the name server of Docker, a name can move to another container without a restart of its clients."""
        with self.start_lock:
            old, self.launch = self.launch.neighbours, self.launch._replace(neighbours=new)
            if old != new:
                # It has no such file between two starts.
                with suppress(OSError):
                    file = podman("container", "inspect", "--format={{.HostsPath}}", self.launch.name).strip()
                    hosts.rewrite(Path(file), old, new)

    def run(self) -> None:
        record = self.launch.record
        while self.await_others():
            try:
                if record.is_complete():
                    return self.finish()
                record.forget()
                self.is_replaced = False
                status = self.run_once()
                if self.is_replaced:
                    remove(self.launch.name)
                    continue
                if status == 0 and self.is_job() and not self.is_stopping.is_set():
                    # Without a `restart`, it may be a worker that has ended. The next start brings that back.
                    if self.definition.is_job or self.definition.restart == "never":
                        record.complete()
                    self.log(f"{self.definition.name} has completed")
                    self.finish()
                problem = f"has exited with {status}{self.last_words()}"
            except OSError as error:
                problem = f"cannot start: {error}"
            if "completed" not in self.conditions:
                self.conditions -= {"healthy"}
            with suppress(OSError):
                remove(self.launch.name)
            if "completed" in self.conditions or self.is_stopping.is_set() or not self.restarts_after(problem):
                return
            self.is_stopping.wait(min(2 ** min(self.failures - 1, 10), LONGEST_PAUSE))

    def is_job(self) -> bool:
        """A server also exits with 0 if somebody stops it."""
        links = (it.definition.depends_on.get(self.definition.name, {}) for it in list(self.all.values()))
        is_server = bool(self.definition.ports) or any(it.get("condition") == "healthy" for it in links)
        is_server |= self.definition.is_short_form
        return self.definition.is_job or (self.definition.restart != "always" and not is_server)

    def finish(self) -> None:
        self.conditions, self.state = frozenset({"started", "healthy", "completed"}), ("", False)

    def restarts_after(self, problem: str) -> bool:
        self.failures += 1
        self.state = (problem, self.definition.restart == "never" or self.failures >= TOLERATED_FAILURES)
        self.log(f"{self.definition.name} {problem}")
        if self.definition.is_short_form and self.definition.restart == "never":
            # Its service has a `recovery` or `maxRestarts`, so Pacemaker decides.
            os.kill(os.getpid(), signal.SIGTERM)
        return self.definition.restart != "never"

    def await_others(self) -> bool:
        while not self.is_stopping.is_set():
            awaited = next((name for name, it in self.definition.depends_on.items() if not self.is_met(name, it)), None)
            site = self.launch.site
            obstacle = site.nas.problem(self.definition) or site.shared.obstacle(self.definition)
            if obstacle or not self.failures:
                self.state = obstacle or (f"waits for {awaited}" if awaited else "is starting", False)
            if not awaited and not obstacle:
                return True
            is_brief = self.is_young(awaited) if awaited else not self.state[1]
            self.is_stopping.wait(0.02 if not self.failures and is_brief else 0.5)
        return False

    def folders(self) -> object:
        """Changes if a folder that it mounts is replaced."""
        return self.launch.site.shared.identity(self.definition), self.launch.site.nas.identity(self.definition)

    def is_young(self, name: str) -> bool:
        return name in self.all and not self.all[name].state[1]

    def is_met(self, name: str, dependency: Mapping[str, object]) -> bool:
        other = self.all.get(name)
        return bool(
            other and (dependency["condition"] in other.conditions or (other.state[1] and not dependency["required"]))
        )

    def run_once(self) -> int:
        """Returns the exit status of the container."""
        folders, pids = self.folders(), self.launch.site.shared.pids
        with self.start_lock:
            pids[self.definition.name] = pid = self.launch.start()
        self.conditions = frozenset({"started"})
        with suppress(ProcessLookupError):
            process = os.pidfd_open(pid)
            try:
                if not self.watch(process, folders):
                    seconds = self.definition.stop_grace_period
                    left = self.stop_by - time.monotonic() if self.is_stopping.is_set() else seconds
                    podman("stop", f"--time={max(0, int(min(seconds, left)))}", self.launch.name)
            finally:
                os.close(process)
        del pids[self.definition.name]
        return int(podman("wait", "--interval=10ms", self.launch.name))

    def watch(self, process: int, folders: object) -> bool:
        """Returns true once the container has ended, and false if it has to be stopped."""
        health, began, failed_checks = self.health, time.monotonic(), 0
        clock = StorageClock(mounted_volumes, 0, 0)
        due = began + (min(health.first_interval, 5) if self.is_new and health.command else 0)
        while not self.is_stopping.is_set():
            is_ready = "healthy" in self.conditions
            if select.select([process], [], [], 0.5 if is_ready else 0.05)[0]:
                return True
            if self.launch.site.nas.problem(self.definition):
                # A check would hang, and a restart would not help.
                failed_checks = 0
                continue
            if self.folders() != folders:
                self.log(f"a folder of {self.definition.name} was replaced: restarting it")
                self.is_replaced = True
                return False
            now = time.monotonic()
            if now - began > STABLE_SECONDS and is_ready and not failed_checks:
                self.failures, self.state = 0, ("", False)
            if failed_checks >= health.retries and clock.tick() > UNHEALTHY_SECONDS:
                self.log(f"{self.definition.name} {self.state[0]}, although its storage works: restarting it")
                return False
            if now < due or (is_ready and not health.command):
                continue
            failure = (
                health.failure(self.is_stopping)
                if health.has_test()
                else "is starting" * (now - began < SETTLE_SECONDS)
            )
            failed_checks = failed_checks + 1 if failure and is_ready else 0
            if not failure:
                clock.reset()
                self.conditions |= {"healthy"}
            self.note(failure, failed_checks, now - began)
            due = time.monotonic() + self.pause(bool(failure), failed_checks, now - began)
        return False

    def note(self, failure: str, failed_checks: int, age: float) -> None:
        if failed_checks >= self.health.retries:
            self.state = (failure, False)
        elif failure and not failed_checks and age > self.health.start_seconds:
            self.state = (failure, True)
        # After an exit, its cause says more, until the container has run for a while.
        elif not failed_checks and not self.failures:
            self.state = (failure, False)

    def pause(self, has_failed: bool, failed_checks: int, age: float) -> float:
        """The others wait for a start, so its checks are frequent at first."""
        # A `healthcheck` allows `retries` times its `interval`, for example for a migration.
        if not has_failed or (self.health.command and 0 < failed_checks < self.health.retries):
            return self.health.interval
        if "healthy" in self.conditions or (self.is_new and self.health.command):
            return min(self.health.interval, 5)
        return min(0.1 + age / 10, 5)

    def last_words(self) -> str:
        if self.is_stopping.is_set() or "logging" in self.definition.options:
            return ""
        command = [*PODMAN, "logs", "--tail=20", self.launch.name]
        text = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, errors="replace").stdout
        line = last_line("\n".join(filter(CAUSE.search, text.splitlines()))) or last_line(text)
        return line and f": {line}"
