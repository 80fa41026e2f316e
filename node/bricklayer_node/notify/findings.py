"""The result of a check, and the names that its text needs."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import NamedTuple

# Longer than the period of the timer, so that the findings of all nodes end up in one message.
SETTLE_SECONDS = 45
# A failover is reported with its result, unless it takes longer than this.
RECOVERY_SECONDS = 120
# How long a node that has booted gives the others to follow.
BLACKOUT_SECONDS = 60
SLOW_SECONDS = 300
# A problem that planned work or an earlier incident explains is reported after all if it lasts this long.
EXPECTED_SECONDS = 1800


class Finding(NamedTuple):
    """Evidence for or against a problem. A check that cannot decide has no finding."""

    key: str
    text: str
    is_fine: bool = False
    delay: int = SETTLE_SECONDS
    # The keys of the problems that explain this one.
    causes: Sequence[str] = ()
    can_be_planned: bool = False
    # Its kind, from which `crates/situation` derives the advice. Without one, the text must have its own.
    fault: Mapping[str, object] | None = None

    def headline(self) -> str:
        return headline(self.text)

    def service(self) -> str:
        """Empty unless it is about a service."""
        kind, _, name = self.key.partition(" ")
        return name if kind in ("service", "move", "failure") else ""


def headline(text: str) -> str:
    return re.split("[:;] ", text)[0]


def fault(kind: str, **fields: object) -> Mapping[str, object]:
    """`crates/situation/src/picture.rs` lists the kinds and their fields."""
    return {"kind": kind, **fields}


def node_fault(node: str, state: str) -> Mapping[str, object]:
    return fault("node", node=node, state=state)


def fine(key: str, text: str) -> Finding:
    return Finding(key, text, is_fine=True)


class Announcement(NamedTuple):
    headline: str
    # When this node has first seen it in the ledger, since its boot.
    noticed: float


class Site(NamedTuple):
    cluster: str
    node: str
    # The argument that names the spec.
    spec: str
    # Whether the nodes have bricklayer and the spec.
    has_controls: bool = False

    def arguments(self) -> str:
        return "" if self.has_controls or not self.spec else f" {self.spec}"

    def command(self, words: str) -> str:
        return f"`bricklayer {words}{self.arguments()}`"

    def spec_file(self) -> str:
        return "/etc/bricklayer/controls/spec/bricklayer.yaml" if self.has_controls else self.spec or "bricklayer.yaml"

    def place(self) -> str:
        """Where the commands work."""
        if self.has_controls:
            return f"on {self.node}, as root"
        return f"on the computer from which you manage the cluster, in the folder of {self.spec_file()}"
