"""The findings about services in the state of Pacemaker, each with its cause."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from ..pacemaker import Cluster, time_of
from .causes import describe_failure
from .findings import BLACKOUT_SECONDS, EXPECTED_SECONDS, RECOVERY_SECONDS, Finding, fault, fine, node_fault


def crash(name: str, reason: str) -> Finding:
    text, kind = f"service {name} had a failure: {reason}", fault("crashed", service=name, reason=reason)
    return Finding(f"failure {name}", text, delay=10, causes=[f"service {name}"], fault=kind)


class ServiceChecks(NamedTuple):
    cluster: Cluster
    # What the nodes have reported, including the causes of failures.
    reported: Sequence[Finding] = ()
    # The nodes that Corosync has not seen since it started, and waits for.
    awaited: Sequence[str] = ()

    def findings(self, now: float) -> Iterator[Finding]:
        cluster = self.cluster
        for name, members in cluster.services.items():
            failures = cluster.failures(members)[-1:]
            if owner := cluster.owner(name):
                # A service that crashes again and again is one incident.
                is_recent = any(now - time_of(it) < EXPECTED_SECONDS for it in failures)
                is_shaky = is_recent and cluster.fail_count(members) > 1
                text = f"service {name} runs on {owner}" + (", but has failed repeatedly" if is_shaky else "")
                for kind in ("service", "move") if is_shaky else ("service", "move", "failure"):
                    yield fine(f"{kind} {name}", text)
            elif not cluster.is_stopped_on_purpose(name):
                reason, why = self.why_down(name)
                yield Finding(
                    f"service {name}",
                    f"service {name} is down" + (reason and f": {reason}"),
                    delay=BLACKOUT_SECONDS if self.awaited else RECOVERY_SECONDS,
                    can_be_planned=not failures and not cluster.missing,
                    fault=why,
                )

    def why_down(self, name: str) -> tuple[str, Mapping[str, object]]:
        cluster, waiting = self.cluster, ("", fault("waiting", service=name))
        closed, failures = cluster.closed_gates(name), cluster.failures(cluster.services[name])
        needs_other = any(it in cluster.services and not cluster.owner(it) for it in cluster.needed_by(name))
        # The findings about the nodes have these causes.
        if not cluster.has_quorum or cluster.unclean:
            return waiting
        if closed and cluster.missing:
            return f"volume {closed[0]} waits for {cluster.missing[0]}", node_fault(cluster.missing[0], "awaited")
        if closed:
            return f"no node can use a current replica of volume {closed[0]}", fault("outage", service=name)
        if failures and not needs_other:
            reason = describe_failure(failures[-1], self.reported)
            return reason, fault("failed", service=name, reason=reason)
        return waiting

    def explained(self, event: Finding) -> Finding:
        """The cause of a failure can arrive some rounds after the event."""
        name = event.service()
        failures = self.cluster.failures(self.cluster.services.get(name, []))
        if event.key != f"failure {name}" or not failures:
            return event
        return crash(name, describe_failure(failures[-1], self.reported))
