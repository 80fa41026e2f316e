"""Reads the report that each lockstep daemon publishes as a node attribute. `crates/lockstep` defines it."""

from __future__ import annotations

from typing import NamedTuple


class DaemonReport(NamedTuple):
    run: str
    echo: str
    epoch: str
    # `both`, `none`, or `NODE@ID`
    current: str
    since: str
    brick: str
    step: str
    sealed: str
    unclean: str
    asks: str
    detached: str
    inherited: str
    doubts: str
    rejects: str
    behind: str
    indexed: str

    @classmethod
    def parse(cls, value: str) -> DaemonReport | None:
        """A newer daemon may add fields at the end."""
        fields = value.split(",")
        return cls(*fields[: len(cls._fields)]) if len(fields) >= len(cls._fields) else None
