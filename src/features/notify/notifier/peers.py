"""Exchanges reports with the other nodes. A private attribute reaches them without a change of the CIB."""

from __future__ import annotations

import base64
import json
import re
import zlib
from collections.abc import Container
from contextlib import suppress
from typing import Any, NamedTuple

from .findings import Finding
from .system import output_of

ATTRIBUTE = "bricklayer-notify"


class Report(NamedTuple):
    # When the node has joined the cluster.
    joined: float
    findings: list[Finding]
    ledger: Any


def encode_report(report: Report) -> str:
    return base64.b64encode(zlib.compress(json.dumps(report, sort_keys=True).encode())).decode()


def fetch_reports(nodes: Container[str]) -> dict[str, Report]:
    reports = {}
    # The query fails until a node has published.
    with suppress(OSError):
        listing = output_of("attrd_updater", "--query", "--all", "--name", ATTRIBUTE)
        for node, value in re.findall(r'host="([^"]+)" value="([^"]+)"', listing):
            with suppress(ValueError, TypeError, zlib.error):
                joined, findings, ledger = json.loads(zlib.decompress(base64.b64decode(value)))
                reports[node] = Report(joined, [Finding(*it) for it in findings], ledger)
    return {node: report for node, report in reports.items() if node in nodes}


def publish(report: Report, published: Report | None) -> None:
    if not published or encode_report(report) != encode_report(published):
        with suppress(OSError):
            output_of("attrd_updater", "--private", "--name", ATTRIBUTE, "--update", encode_report(report))
