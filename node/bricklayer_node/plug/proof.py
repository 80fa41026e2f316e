"""Finds the plug that powers this node: the one whose meter follows a random pattern of processor load."""

from __future__ import annotations

import os
import random
import signal
import statistics
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, nullcontext, suppress
from pathlib import Path
from typing import NamedTuple

from ..files import locked
from .connection import PlugError
from .devices import Plug, connect
from .records import Settings, powers, record

# It exists once this boot has a result. Nobody can move a power cord without a boot.
MEASURED = Path("/run/bricklayer-plug/measured")
LOCK = MEASURED.with_name("lock")
# With ten phases of each kind and two outliers, an unrelated meter passes once in 2,800 times at most.
PHASES_OF_EACH_KIND = 10
OUTLIERS = 2
# A meter averages over one to three seconds.
PHASE_SECONDS = 4.0
LEAST_RISE_WATTS = 2.0
# A worker ends by itself, in case this program is killed.
WORKER_SECONDS = 60


class Samples(NamedTuple):
    idle: list[float]
    loaded: list[float]

    def follows_load(self) -> bool:
        """Other work can raise the power in an idle phase, but cannot lower it in a loaded one."""
        return sorted(self.idle)[-1 - OUTLIERS] + LEAST_RISE_WATTS <= min(self.loaded)

    def rise(self) -> float:
        return statistics.median(self.loaded) - statistics.median(self.idle)


@contextmanager
def processor_load() -> Iterator[None]:
    """The workers get only the time that no other program wants."""
    workers = []
    try:
        for _ in os.sched_getaffinity(0):
            pid = os.fork()
            if pid == 0:
                spin()
            workers.append(pid)
        yield
    finally:
        for pid in workers:
            os.kill(pid, signal.SIGKILL)
        for pid in workers:
            os.waitpid(pid, 0)


def spin() -> None:
    try:
        signal.alarm(WORKER_SECONDS)
        os.sched_setscheduler(0, os.SCHED_IDLE, os.sched_param(0))
        while True:
            pass
    finally:
        os._exit(1)


def measure(plugs: Mapping[str, Plug], own: str) -> dict[str, Samples]:
    """The pattern is random, because the other nodes measure at the same time."""
    pattern = [False, True] * PHASES_OF_EACH_KIND
    random.shuffle(pattern)
    samples = {node: Samples([], []) for node in plugs}
    for is_loaded in pattern:
        with processor_load() if is_loaded else nullcontext():
            time.sleep(PHASE_SECONDS)
            for node, (idle, loaded) in list(samples.items()):
                try:
                    (loaded if is_loaded else idle).append(plugs[node].read().watts)
                except PlugError:
                    if node == own:
                        raise
                    del samples[node]
    return samples


def processor_times() -> Sequence[int]:
    return [int(it) for it in Path("/proc/stat").read_text().split()[1:9]]


def was_busy(since: Sequence[int]) -> bool:
    """Without other work, the processors are idle for half of a measurement."""
    spent = [now - then for now, then in zip(processor_times(), since)]
    return spent[3] + spent[4] < sum(spent) / 4


def find_own_plug(settings: Settings, configured: Plug) -> tuple[str, Plug]:
    """Returns the plug, and the node that has it in the spec."""
    node, plugs = settings.node, {settings.node: configured}
    for other in settings.plugs.keys() - {node}:
        with suppress(PlugError):
            plugs[other] = connect(settings.plugs[other])
    since = processor_times()
    samples = measure(plugs, node)
    found = [name for name, it in samples.items() if it.follows_load()]
    if len(found) == 1:
        return found[0], plugs[found[0]]
    if found:
        raise PlugError(f"the plugs of {' and '.join(sorted(found))} both power {node}; give each node its own")
    own = samples[node]
    seen = f"shows {statistics.median(own.idle):.0f} W, and {statistics.median(own.loaded):.0f} W while {node} computes"
    if was_busy(since) or own.rise() >= LEAST_RISE_WATTS / 2:
        raise configured.connection.error(f"{seen}, which proves nothing; try again when {node} is less busy")
    record(node, None)
    raise configured.connection.error(f"{seen}, so it does not power {node}; check the cord and the address")


def prepare(settings: Settings) -> None:
    """It changes the settings of no other plug than the one that powers this node."""
    node = settings.node
    with locked(LOCK):
        plug = connect(settings.plugs[node])
        if not plug.has_password:
            raise plug.connection.error("has no password, so anyone can switch it; set the one of the spec on its page")
        plug.read()
        owner = node
        if not (MEASURED.exists() and powers(plug, node)):
            owner, plug = find_own_plug(settings, plug)
        plug.configure()
        record(node, plug)
        MEASURED.touch()
    if owner != node:
        raise plug.connection.error(f"powers {node}, but the spec has it for {owner}; swap the addresses in the spec")
