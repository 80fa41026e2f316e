"""The findings that follow from the state of Pacemaker. They are the same on all nodes."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from xml.etree.ElementTree import Element

from ..commands import one_line, try_run
from ..pacemaker import ANSWER_SECONDS, Cluster, has, is_disabled, time_of
from .causes import describe_failure
from .findings import BLACKOUT_SECONDS, RECOVERY_SECONDS, SLOW_SECONDS, Finding, Site, fault, fine, node_fault
from .service_checks import ServiceChecks, crash


def awaited_nodes(cluster: Cluster) -> list[str]:
    """The nodes that Corosync has not seen since it started, and waits for. Only a DC knows which are missing."""
    if cluster.has_quorum or not cluster.has_dc:
        return []
    flag = try_run("corosync-cmapctl", "-g", "runtime.votequorum.wait_for_all_status", seconds=ANSWER_SECONDS)
    return sorted(set(cluster.nodes) - cluster.online) if flag and flag.split()[-1:] == ["1"] else []


def blackout(key: str, node: str) -> Finding:
    text = f"{node} has not come back"
    return Finding(key, text, delay=BLACKOUT_SECONDS, can_be_planned=True, fault=node_fault(node, "awaited"))


def missing(node: str, text: str, state: str, delay: int) -> Finding:
    return Finding(f"node {node}", text, delay=delay, can_be_planned=True, fault=node_fault(node, state))


def check_nodes(cluster: Cluster, awaited: Sequence[str]) -> Iterator[Finding]:
    for name in cluster.nodes:
        if name in awaited:
            yield blackout(f"node {name}", name)
        elif name in cluster.unclean:
            yield missing(name, f"{name} is lost", "unfenced", RECOVERY_SECONDS)
        elif name in cluster.online:
            yield fine(f"node {name}", f"{name} is back")
        elif name not in cluster.drained:
            yield missing(name, f"{name} is offline", "lost", 15)


def check_fencing(cluster: Cluster, now: float) -> Iterator[Finding]:
    for name, node in cluster.nodes.items():
        key, last = f"fencing {name}", cluster.fencings(name)[-1:]
        is_needed = has(node, "unclean") or any(now - time_of(it) < RECOVERY_SECONDS for it in last)
        if is_needed and last and last[0].get("status") == "failed":
            reason = one_line(last[0].get("exit-reason") or "no fence device has succeeded")
            yield Finding(key, f"fencing of {name} fails: {reason}", fault=fault("symptom", node=name))
        elif not has(node, "unclean"):
            yield fine(key, f"no service waits for the fencing of {name}")
    # A management controller loses its power together with its node.
    lost = [f"node {name}" for name in cluster.nodes if name not in cluster.online]
    for device in cluster.devices:
        key = f"fence device {device.get('id')}"
        if device.get("role") == "Started" and not has(device, "failed"):
            yield fine(key, f"{key} works")
        # Without quorum, Pacemaker starts no device.
        elif not is_disabled(device) and not cluster.drained and cluster.has_quorum:
            failures = [describe_failure(it, ()) for it in cluster.failures([device])[-1:]]
            text = ": ".join([f"{key} does not work", *failures])
            causes = [*lost, "quorum"]
            yield Finding(key, text, delay=SLOW_SECONDS, causes=causes, can_be_planned=True, fault=fault("symptom"))


def check_lockstep(cluster: Cluster) -> Iterator[Finding]:
    for volume, reports in cluster.lockstep_reports().items():
        node, newest = max(reports.items(), key=lambda it: int(it[1].epoch))
        current = newest.current.partition("@")[0] if "@" in newest.current else node
        others = set(cluster.nodes) - {current}
        if [it.current for it in reports.values() if it.rejects == "-"] == ["both", "both"]:
            yield fine(f"replicas {volume}", f"both replicas of volume {volume} are up to date")
        # A node that has booted alone runs nothing, and does not know which replica is current.
        elif not others & cluster.drained and (cluster.is_gate_open(volume) or len(reports) > 1):
            text = f"volume {volume} runs on one replica: only {current} is known to have all data"
            causes, kind = [f"node {it}" for it in cluster.nodes], fault("stale", volume=volume)
            yield Finding(f"replicas {volume}", text, causes=causes, can_be_planned=True, fault=kind)


def check_cluster(
    cluster: Cluster | None, site: Site, now: float, reported: Sequence[Finding] = (), awaited: Sequence[str] = ()
) -> Iterator[Finding]:
    if not cluster:
        yield missing(site.node, f"Pacemaker does not answer on {site.node}", "outside", RECOVERY_SECONDS)
        return
    if cluster.has_quorum:
        yield fine("quorum", "the cluster has quorum")
    elif awaited:
        yield blackout("quorum", awaited[0])
    else:
        text = f"{site.node} has no quorum"
        yield Finding("quorum", text, delay=RECOVERY_SECONDS, can_be_planned=True, fault=fault("noQuorum"))
    # Without a DC, Pacemaker reports every node as unclean.
    if cluster.has_dc:
        yield from ServiceChecks(cluster, reported, awaited).findings(now)
        yield from check_fencing(cluster, now)
        yield from check_nodes(cluster, awaited)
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
            yield missing(name, f"{name} was fenced", "fenced", 10)._replace(can_be_planned=is_manual)
    for name, members in cluster.services.items():
        if new := take_new(f"failure {name}", cluster.failures(members)):
            yield crash(name, describe_failure(new[-1], ()))
        if owner := cluster.owner(name):
            former, owners[name] = owners.get(name, owner), owner
            if former != owner and former not in cluster.drained:
                causes = [f"node {former}", f"node {owner}", f"service {name}", f"failure {name}"]
                causes += [f"replicas {volume}" for volume in cluster.lockstep_reports()]
                text, kind = f"service {name} has moved from {former} to {owner}", fault("moved", service=name)
                yield Finding(f"move {name}", text, delay=30, causes=causes, can_be_planned=True, fault=kind)
