"""Describes the cluster to the agent, which derives the effect, the cause and the action as `status` does."""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator
from functools import partial
from typing import Any, NamedTuple

from ..commands import PROGRAMS, run
from ..pacemaker import Cluster
from .findings import Finding, Site, fault, node_fault
from .system import in_children

ANSWER_SECONDS = 10


class Situation(NamedTuple):
    """`crates/situation` defines the fields."""

    severity: str
    effect: str
    cause: str | None
    action: Any
    other_problems: list[str]


def workloads(cluster: Cluster | None) -> list[object]:
    if not cluster:
        return [{"name": "the cluster", "activity": "unknown", "volumes": []}]

    def activity(name: str) -> object:
        if not cluster.has_dc:
            return "unknown"
        if owner := cluster.owner(name):
            return {"running": owner}
        return "stopped" if cluster.is_stopped_on_purpose(name) else "down"

    return [{"name": it, "activity": activity(it), "volumes": cluster.gates(it)} for it in cluster.services]


def unannounced(cluster: Cluster) -> Iterator[Finding]:
    """These are part of the situation, but no reason for a message."""
    for node in sorted(cluster.drained):
        yield Finding("", f"{node} is drained", fault=node_fault(node, "drained"))
    if cluster.has_quorum and cluster.unclean:
        for volume, reports in cluster.lockstep_reports().items():
            if [it.current for it in reports.values()] == ["both"]:
                yield Finding("", f"writes to volume {volume} wait", fault=fault("unwritable", volume=volume))


def picture(site: Site, cluster: Cluster | None, problems: Iterable[Finding]) -> object:
    found = [*problems, *(unannounced(cluster) if cluster else ())]
    return {
        "workloads": workloads(cluster),
        "problems": [{"fault": it.fault or fault("other"), "text": it.text} for it in found],
        "arguments": site.arguments(),
        "spec_file": site.spec_file(),
    }


def derive(site: Site, cluster: Cluster | None, problems: Iterable[Finding]) -> Situation | None:
    """`None` if the agent does not answer. The message is sent all the same."""
    ask = partial(run, PROGRAMS / "situation", stdin=json.dumps(picture(site, cluster, problems)))
    answer, error = in_children({"situation": ask}, ANSWER_SECONDS)["situation"]
    if error:
        print(f"the situation could not be derived: {error}")
        return None
    found = json.loads(answer)
    return Situation(found["severity"], found["effect"], found["cause"], found["action"], found["otherProblems"])
