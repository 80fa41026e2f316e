"""Queries Pacemaker and Corosync."""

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


def is_managed(resource: str) -> bool:
    """Whether Pacemaker would restart the resource. It does not in maintenance mode, or if the service is frozen."""
    try:
        state = ElementTree.fromstring(output_of("crm_mon", "--output-as=xml"))
    except ElementTree.ParseError:
        return False
    return any(it.get("id") == resource and it.get("managed") == "true" for it in state.iter("resource"))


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
