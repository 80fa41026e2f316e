"""Queries Pacemaker and Corosync."""

from __future__ import annotations

import re
import time

from ..commands import try_run
from ..pacemaker import has, observe_cluster

ANSWER_SECONDS = 10
# The default timeout for the stop of a database.
LONGEST_SHUTDOWN_DELAY = 120


def is_managed(name: str) -> bool:
    """Whether Pacemaker would restart the resource. It does not in maintenance mode, or if the service is frozen."""
    resource = cluster.resource(name) if (cluster := observe_cluster(ANSWER_SECONDS)) else None
    return resource is not None and has(resource, "managed")


def started_resources() -> dict[tuple[str, str], bool] | None:
    """Whether each started resource is managed, by its id and node. `None` if that is unknown."""
    if not (cluster := observe_cluster(ANSWER_SECONDS)) or not (states := list(cluster.state.iter("resource"))):
        return None
    started = [it for it in states if it.get("role") == "Started" and not has(it, "failed")]
    return {(it.get("id", ""), on.get("name", "")): has(it, "managed") for it in started for on in it}


def count_pacemaker_nodes() -> int:
    group = re.search(
        r"^crmd.*\n((?:\s.*\n)*)", try_run("corosync-cpgtool", seconds=ANSWER_SECONDS) or "", re.MULTILINE
    )
    return group[1].count("\n") if group else 0


def delay_shutdown() -> None:
    """Keeps the bricks and the vote of this node while the last nodes stop their services.

    If all nodes shut down at once, those without services are first, and would take the quorum of the volumes with
    them. One of two nodes can go on alone.
    """
    if try_run("systemctl", "show", "--value", "--property=SystemState", seconds=ANSWER_SECONDS) != "stopping\n":
        return
    nodes = (try_run("corosync-cmapctl", "nodelist.node.", seconds=ANSWER_SECONDS) or "").count(".nodeid ")
    deadline = time.monotonic() + LONGEST_SHUTDOWN_DELAY
    while nodes > 2 and 0 < count_pacemaker_nodes() <= nodes // 2 and time.monotonic() < deadline:
        time.sleep(1)
