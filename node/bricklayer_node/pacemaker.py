"""Reads the state of Pacemaker."""

from __future__ import annotations

import calendar
import re
import time
from contextlib import suppress
from xml.etree import ElementTree
from xml.etree.ElementTree import Element

from .commands import run, try_run
from .lockstep import DaemonReport

ANSWER_SECONDS = 15
# The IDs of the groups and constraints that hold removed resources until they have stopped.
LEAVING = "bricklayer-leaving-"


def has(element: Element, flag: str) -> bool:
    return element.get(flag) == "true"


def time_of(element: Element) -> float:
    """When a fencing has ended, or an operation has failed."""
    with suppress(ValueError):
        text = element.get("completed", "") or element.get("last-rc-change", "")
        return calendar.timegm(time.strptime(text[:19], "%Y-%m-%d %H:%M:%S"))
    return 0


def is_fence_device(resource: Element) -> bool:
    return resource.get("resource_agent", "").startswith("stonith:")


def is_disabled(resource: Element) -> bool:
    return resource.get("target_role", "").lower() == "stopped"


class Cluster:
    def __init__(self, state: str, constraints: str) -> None:
        self.state = ElementTree.fromstring(state)
        self.constraints = ElementTree.fromstring(constraints)
        self.nodes = {it.attrib["name"]: it for it in self.state.findall("nodes/node")}
        self.online = {name for name, it in self.nodes.items() if has(it, "online") and not has(it, "unclean")}
        self.unclean = {name for name, it in self.nodes.items() if has(it, "unclean")}
        self.drained = {name for name, it in self.nodes.items() if has(it, "standby")}
        self.missing = sorted(set(self.nodes) - self.online - self.drained)
        self.has_dc = self.state.find("summary/current_dc[@present='true']") is not None
        self.has_quorum = self.state.find("summary/current_dc[@with_quorum='true']") is not None
        resources = self.state.findall("resources/group") + self.state.findall("resources/resource")
        resources = [it for it in resources if not it.attrib["id"].startswith(LEAVING)]
        self.devices = [it for it in resources if is_fence_device(it)]
        self.services = {it.attrib["id"]: list(it.iter("resource")) for it in resources if not is_fence_device(it)}

    def resource(self, name: str) -> Element | None:
        return next((it for it in self.state.iter("resource") if it.get("id") == name), None)

    def owner(self, service: str) -> str | None:
        """Pacemaker shows a service as started on a lost node until that node is fenced."""
        members = self.services[service]
        if all(it.get("role") == "Started" and not has(it, "failed") for it in members):
            return next((on.get("name") for it in members for on in it if on.get("name") in self.online), None)
        return None

    def needed_by(self, service: str) -> list[str]:
        needs = [(it.get("then"), it.get("first")) for it in self.constraints.iter("rsc_order")]
        joined = (it for it in self.constraints.iter("rsc_colocation") if not it.get("score", "").startswith("-"))
        needs += [(it.get("rsc"), it.get("with-rsc")) for it in joined]
        needed = [service]
        for name in needed:
            needed.extend(other for own, other in needs if own == name and other and other not in needed)
        return needed[1:]

    def is_gate_open(self, volume: str) -> bool:
        """Whether the heal gate lets a service start on some node."""
        nodes = (it for it in self.state.findall("node_attributes/node") if it.get("name") in self.online)
        return any(it.get("name") == f"healgate-{volume}" and it.get("value") != "0" for node in nodes for it in node)

    def gates(self, service: str, rule: str = "rule") -> list[str]:
        """The volumes whose heal gates the service has."""
        own = (it for it in self.constraints.iter("rsc_location") if it.get("rsc") == service)
        names = {it.get("attribute", "") for rules in own for it in rules.findall(f"{rule}/*")}
        return sorted(it.removeprefix("healgate-") for it in names if it.startswith("healgate-"))

    def closed_gates(self, service: str) -> list[str]:
        """The volumes whose strict heal gate keeps the service from all nodes."""
        return [it for it in self.gates(service, "rule[@score='-INFINITY']") if not self.is_gate_open(it)]

    def is_stopped_on_purpose(self, service: str) -> bool:
        needed = [service, *self.needed_by(service)]
        # Pacemaker also stops managing a resource that it could not stop.
        is_frozen = any(not has(it, "managed") and not has(it, "failed") for it in self.services[service])
        stops_all = self.state.find("summary/cluster_options[@stop-all-resources='true']") is not None
        return is_frozen or stops_all or any(is_disabled(it) for name in needed for it in self.services.get(name, []))

    def failures(self, members: list[Element]) -> list[Element]:
        """Oldest first. A probe also fails on a node that has no need for the program."""
        ids = {it.get("id") for it in members}
        keyed = ((it, it.get("op_key", "").rsplit("_", 2)) for it in self.state.findall("failures/failure"))
        return sorted((it for it, key in keyed if key[0] in ids and key[1:] != ["monitor", "0"]), key=time_of)

    def fail_count(self, members: list[Element]) -> float:
        ids = {it.get("id") for it in members}
        return sum(float(it.get("fail-count", 0)) for it in self.state.iter("resource_history") if it.get("id") in ids)

    def fencings(self, node: str) -> list[Element]:
        """Those that have ended, oldest first."""
        ended = (it for it in self.state.iter("fence_event") if it.get("status") in ("success", "failed"))
        own = (it for it in ended if it.get("target") == node and it.get("action") != "on")
        return sorted(own, key=lambda it: (time_of(it), it.get("status") == "success"))

    def lockstep_reports(self) -> dict[str, dict[str, DaemonReport]]:
        """By volume and node."""
        reports: dict[str, dict[str, DaemonReport]] = {}
        for node in self.state.findall("node_attributes/node"):
            for attribute in node:
                kind, _, volume = attribute.get("name", "").partition("-")
                report = DaemonReport.parse(attribute.get("value", ""))
                if kind == "lockstep" and report and node.get("name") in self.online:
                    reports.setdefault(volume, {})[node.attrib["name"]] = report
        return reports


def observe_cluster(seconds: float = ANSWER_SECONDS, *, with_constraints: bool = False) -> Cluster | None:
    """`None` if Pacemaker does not answer."""
    with suppress(OSError, ElementTree.ParseError):
        state = run("crm_mon", "--inactive", "--output-as=xml", seconds=seconds)
        query = ["cibadmin", "--query", "--scope=constraints"]
        return Cluster(state, run(*query, seconds=seconds) if with_constraints else "<constraints/>")
    return None


def read_attribute(name: str) -> dict[str, str]:
    """The value on each node that has one. The query fails until a node has set it."""
    listing = try_run("attrd_updater", "--query", "--all", "--name", name, seconds=ANSWER_SECONDS)
    return dict(re.findall(r'host="([^"]+)" value="([^"]+)"', listing or ""))
