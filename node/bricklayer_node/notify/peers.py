"""Exchanges reports with the other nodes. A private attribute reaches them without a change of the CIB."""

from __future__ import annotations

import base64
import json
import zlib
from collections.abc import Container, Iterator
from contextlib import suppress
from typing import Any, NamedTuple

from ..commands import run, try_run
from ..pacemaker import ANSWER_SECONDS, read_attribute
from ..units import main_pid
from .findings import Finding, fine

ATTRIBUTE = "bricklayer-notify"
# Earlier releases refuse a row with further fields. So a fault follows its finding in a row of its own, which is fine.
FAULT_KEY = "fault"


class Report(NamedTuple):
    # When the node has joined the cluster.
    joined: float
    findings: list[Finding]
    ledger: Any


def to_rows(findings: list[Finding]) -> Iterator[object]:
    for finding in findings:
        yield finding[:-1]
        if finding.fault:
            yield fine(FAULT_KEY, json.dumps(finding.fault, sort_keys=True))[:-1]


def from_rows(rows: list[Any]) -> list[Finding]:
    findings: list[Finding] = []
    for finding in (Finding(*it) for it in rows):
        if finding.key == FAULT_KEY and findings:
            findings[-1] = findings[-1]._replace(fault=json.loads(finding.text))
        else:
            findings.append(finding)
    return findings


def encode_report(report: Report) -> str:
    text = json.dumps([report.joined, list(to_rows(report.findings)), report.ledger], sort_keys=True)
    return base64.b64encode(zlib.compress(text.encode())).decode()


def fetch_reports(nodes: Container[str]) -> dict[str, Report]:
    reports = {}
    for node, value in read_attribute(ATTRIBUTE).items():
        with suppress(ValueError, TypeError, zlib.error):
            joined, findings, ledger = json.loads(zlib.decompress(base64.b64decode(value)))
            reports[node] = Report(joined, from_rows(findings), ledger)
    return {node: report for node, report in reports.items() if node in nodes}


def publish(report: Report, published: Report | None) -> None:
    if not published or encode_report(report) != encode_report(published):
        update = ["--private", "--name", ATTRIBUTE, "--update", encode_report(report)]
        try_run("attrd_updater", *update, seconds=ANSWER_SECONDS)


def is_watched_by_others() -> bool:
    """Whether only other nodes run Pacemaker, as while this one waits for a heal."""
    with suppress(OSError):
        return not main_pid("pacemaker.service") and "crmd" in run("corosync-cpgtool", "-n", seconds=ANSWER_SECONDS)
    return False
