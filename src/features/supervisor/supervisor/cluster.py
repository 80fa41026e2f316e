"""Queries Pacemaker and Corosync."""

from __future__ import annotations

import re
import subprocess
import time
from xml.etree import ElementTree

# The default timeout for the stop of a database.
LONGEST_SHUTDOWN_DELAY = 120


def output_of(*command: str) -> str:
    try:
        return subprocess.run(command, capture_output=True, text=True, timeout=10, check=False).stdout
    except (OSError, subprocess.TimeoutExpired):
        return ""


def resource_states() -> list[ElementTree.Element]:
    """Empty if Pacemaker does not answer."""
    try:
        return list(ElementTree.fromstring(output_of("crm_mon", "--inactive", "--output-as=xml")).iter("resource"))
    except ElementTree.ParseError:
        return []


def is_managed(resource: str) -> bool:
    """Whether Pacemaker would restart the resource. It does not in maintenance mode, or if the service is frozen."""
    return any(it.get("id") == resource and it.get("managed") == "true" for it in resource_states())


def started_resources() -> dict[tuple[str, str], bool] | None:
    """Whether each started resource is managed, by its id and node. `None` if that is unknown."""
    if not (states := resource_states()):
        return None
    started = [it for it in states if it.get("role") == "Started" and it.get("failed") == "false"]
    return {(it.get("id", ""), on.get("name", "")): it.get("managed") == "true" for it in started for on in it}


def count_pacemaker_nodes() -> int:
    group = re.search(r"^crmd.*\n((?:\s.*\n)*)", output_of("corosync-cpgtool"), re.MULTILINE)
    return group[1].count("\n") if group else 0


def delay_shutdown() -> None:
    """Keeps the bricks and the vote of this node while the last nodes stop their services.

    If all nodes shut down at once, those without services are first, and would take the quorum of the volumes with
    them. One of two nodes can go on alone.
    """
    if output_of("systemctl", "is-system-running").strip() != "stopping":
        return
    nodes = output_of("corosync-cmapctl", "nodelist.node.").count(".nodeid ")
    deadline = time.monotonic() + LONGEST_SHUTDOWN_DELAY
    while nodes > 2 and 0 < count_pacemaker_nodes() <= nodes // 2 and time.monotonic() < deadline:
        time.sleep(1)
