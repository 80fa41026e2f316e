"""The findings that follow from the state of Pacemaker. They are the same on all nodes."""

from __future__ import annotations

import html
from collections.abc import Iterator
from xml.etree.ElementTree import Element

from ..commands import one_line
from ..pacemaker import Cluster, has, is_disabled, time_of
from .findings import EXPECTED_SECONDS, RECOVERY_SECONDS, SLOW_SECONDS, Finding, Site, fine


def describe_failure(failure: Element) -> str:
    resource = failure.get("op_key", "").rsplit("_", 2)[0]
    reason = html.unescape(failure.get("exitreason", "") or failure.get("exitstatus", ""))
    return f"the {failure.get('task')} of {resource} has failed on {failure.get('node')} ({one_line(reason)})"


def check_nodes(cluster: Cluster) -> Iterator[Finding]:
    for name, node in cluster.nodes.items():
        if has(node, "unclean"):
            yield Finding(f"node {name}", f"{name} is lost", delay=RECOVERY_SECONDS, can_be_planned=True)
        elif name in cluster.online:
            yield fine(f"node {name}", f"{name} is back")
        elif name not in cluster.drained:
            text = f"{name} is offline; check its power and its network"
            yield Finding(f"node {name}", text, delay=15, can_be_planned=True)


def check_fencing(cluster: Cluster, site: Site, now: float) -> Iterator[Finding]:
    for name, node in cluster.nodes.items():
        key, last = f"fencing {name}", cluster.fencings(name)[-1:]
        is_needed = has(node, "unclean") or any(now - time_of(it) < RECOVERY_SECONDS for it in last)
        if is_needed and last and last[0].get("status") == "failed":
            reason = one_line(last[0].get("exit-reason") or "no fence device has succeeded")
            confirm = site.command(f"node confirm-off {name}")
            text = f"fencing of {name} fails: {reason}; services wait for it, so if {name} is really off, run {confirm}"
            yield Finding(key, text)
        elif not has(node, "unclean"):
            yield fine(key, f"no service waits for the fencing of {name}")
    # A management controller loses its power together with its node.
    lost = [f"node {name}" for name in cluster.nodes if name not in cluster.online]
    for device in cluster.devices:
        key = f"fence device {device.get('id')}"
        if device.get("role") == "Started" and not has(device, "failed"):
            yield fine(key, f"{key} works")
        elif not is_disabled(device) and not cluster.drained:
            text = ": ".join([f"{key} does not work", *map(describe_failure, cluster.failures([device])[-1:])])
            yield Finding(key, text, delay=SLOW_SECONDS, causes=[*lost, "quorum"], can_be_planned=True)


def check_services(cluster: Cluster, now: float) -> Iterator[Finding]:
    for name, members in cluster.services.items():
        failures = cluster.failures(members)[-1:]
        if owner := cluster.owner(name):
            # A service that crashes again and again is one incident.
            is_shaky = cluster.fail_count(members) > 1 and any(now - time_of(it) < EXPECTED_SECONDS for it in failures)
            for kind in ("service", "move") if is_shaky else ("service", "move", "failure"):
                yield fine(f"{kind} {name}", f"service {name} runs on {owner}")
        elif not cluster.is_stopped_on_purpose(name):
            text = ": ".join([f"service {name} is down", *map(describe_failure, failures)])
            can_be_planned = not failures and cluster.online | cluster.drained == set(cluster.nodes)
            yield Finding(f"service {name}", text, delay=RECOVERY_SECONDS, can_be_planned=can_be_planned)


def check_lockstep(cluster: Cluster) -> Iterator[Finding]:
    for volume, reports in cluster.lockstep_reports().items():
        node, newest = max(reports.items(), key=lambda it: int(it[1].epoch))
        current = newest.current.partition("@")[0] if "@" in newest.current else node
        others = set(cluster.nodes) - {current}
        if [it.current for it in reports.values() if it.rejects == "-"] == ["both", "both"]:
            yield fine(f"replicas {volume}", f"both replicas of volume {volume} are up to date")
        elif not others & cluster.drained:
            text = f"volume {volume} runs on one replica: only {current} is known to have all data"
            yield Finding(
                f"replicas {volume}", text, causes=[f"node {it}" for it in cluster.nodes], can_be_planned=True
            )


def check_cluster(cluster: Cluster | None, site: Site, now: float) -> Iterator[Finding]:
    if not cluster:
        text = f"Pacemaker does not answer on {site.node}; run {site.command('apply')}"
        yield Finding(f"node {site.node}", text, delay=RECOVERY_SECONDS, can_be_planned=True)
        return
    if cluster.has_quorum:
        yield fine("quorum", "the cluster has quorum")
    else:
        yield Finding("quorum", f"{site.node} has no quorum", delay=RECOVERY_SECONDS, can_be_planned=True)
    # Without a DC, Pacemaker reports every node as unclean.
    if cluster.has_dc:
        yield from check_services(cluster, now)
        yield from check_fencing(cluster, site, now)
        yield from check_nodes(cluster)
        yield from check_lockstep(cluster)


def find_events(cluster: Cluster, seen: dict[str, float], owners: dict[str, str], start: float) -> Iterator[Finding]:
    """What has happened since the last call, which has updated `seen` and `owners`. It can be over by now."""

    def take_new(key: str, records: list[Element]) -> list[Element]:
        new = [it for it in records if time_of(it) > seen.get(key, start)]
        seen.update((key, time_of(it)) for it in new)
        return new

    for name in cluster.nodes:
        if new := take_new(f"node {name}", [it for it in cluster.fencings(name) if it.get("status") == "success"]):
            clients = [it.get("client", "") for it in new]
            is_manual = any(it.startswith("stonith_admin") and "lockstep" not in it for it in clients)
            yield Finding(f"node {name}", f"{name} was fenced", delay=10, can_be_planned=is_manual)
    for name, members in cluster.services.items():
        if new := take_new(f"failure {name}", cluster.failures(members)):
            text = f"service {name} had a failure: {describe_failure(new[-1])}"
            yield Finding(f"failure {name}", text, delay=10, causes=[f"service {name}"])
        if owner := cluster.owner(name):
            former, owners[name] = owners.get(name, owner), owner
            if former != owner and former not in cluster.drained:
                causes = [f"node {former}", f"node {owner}", f"service {name}", f"failure {name}"]
                causes += [f"replicas {volume}" for volume in cluster.lockstep_reports()]
                text = f"service {name} has moved from {former} to {owner}"
                yield Finding(f"move {name}", text, delay=30, causes=causes, can_be_planned=True)
