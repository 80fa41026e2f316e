"""Tests what the messages say about services, nodes and backups."""

import json
import tempfile
import unittest
from pathlib import Path
from unittest.mock import patch
from xml.etree.ElementTree import fromstring

from test_notify import BACK, FULL, LOST, ROOM, SITE, recorded, titles

from bricklayer_node.notify.backups import BackupReport
from bricklayer_node.notify.causes import find_causes
from bricklayer_node.notify.cluster_checks import awaited_nodes, check_cluster, find_events
from bricklayer_node.notify.findings import Announcement, Finding, fine, node_fault
from bricklayer_node.notify.incidents import Review, Work
from bricklayer_node.notify.ledger import Ledger
from bricklayer_node.notify.news import News
from bricklayer_node.notify.node_checks import NodeChecks
from bricklayer_node.notify.peers import from_rows, to_rows
from bricklayer_node.notify.service_checks import ServiceChecks
from bricklayer_node.supervisor.probes import Check

GATE = """<c><rsc_location rsc="service01"><rule score="-INFINITY"><expression attribute="healgate-data"/></rule>
</rsc_location></c>"""


def message(findings, announced=(), site=SITE, seconds=300):
    """The subject and the lines of the first message about these findings, if the agent does not answer."""
    ledger, since, findings = Ledger(), {}, list(findings)
    for key, headline in announced:
        ledger.note(key, headline)
    Review(ledger, findings, Work.NONE, since, 0)
    news = Review(ledger, findings, Work.NONE, since, seconds).announce(0)
    return news.title(site, None), news.body(site, None, "noon").splitlines()


def service_lines(lines):
    return [it for it in lines if it.startswith("- service ")]


def alone(has_quorum):
    """node02 has booted without node01."""
    cluster = recorded("86-fenced/node02.crm_mon.txt", GATE)
    cluster.services.update(recorded("77-service-stopped/crm_mon.txt").services)
    for resource in cluster.services["service01"]:
        resource.attrib.pop("target_role")
    report = "<attribute name='lockstep-data' value='1,1,2,both,0,up,0,0,0,0,0,0,0,-,0,0'/>"
    cluster.state.append(fromstring(f"<node_attributes><node name='node02'>{report}</node></node_attributes>"))
    cluster.has_quorum = has_quorum
    return cluster


class Blackouts(unittest.TestCase):
    def test_only_a_node_that_has_booted_alone_waits_for_the_other_one(self):
        for flag, expected in (("1", ["node01"]), ("0", [])):
            with patch("bricklayer_node.notify.cluster_checks.try_run", return_value=f"wait_for_all (u8) = {flag}\n"):
                self.assertEqual(awaited_nodes(alone(has_quorum=False)), expected)

    def test_the_first_message_names_the_missing_node_and_is_no_all_clear(self):
        findings = check_cluster(alone(has_quorum=False), SITE, 2e9, (), ["node01"])
        title, lines = message(findings, [("node node02", "node02 was fenced")], seconds=60)
        self.assertEqual(title, "db: node01 has not come back; resolved: node02 is back")
        new = lines[lines.index("New:") + 1 : lines.index("Resolved:") - 1]
        self.assertEqual(new, ["- node01 has not come back", "- service service01 is down"])

    def test_a_service_behind_a_closed_gate_names_the_node_that_it_waits_for(self):
        _, lines = message(check_cluster(alone(has_quorum=True), SITE, 2e9))
        self.assertEqual(service_lines(lines), ["- service service01 is down: volume data waits for node01"])
        self.assertNotIn("runs on one replica", "".join(lines))

    def test_an_open_incident_is_described_as_it_is_now(self):
        fenced, resync = [("node a", "a was fenced")], Finding("replicas v", "v is alone", causes=["node a"])
        for findings, expected in (
            ([LOST], "- a is lost"),
            ([BACK, resync], "- a is back; its all-clear is still to come"),
            ([], "- a was fenced (reported earlier)"),
        ):
            _, lines = message([FULL, *findings], fenced)
            self.assertEqual(lines[lines.index("Still open:") + 1], expected)

    def test_a_subject_hides_no_return_of_a_node(self):
        other = FULL._replace(key="other", text="other is full")
        sent = titles((300, FULL, LOST), (300, ROOM, other, BACK))
        self.assertEqual(sent[1:], ["other is full; resolved: a is back"])


class Services(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = Path(folder.name)
        for name in ("causes.SETTINGS", "causes.PROGRAMS", "system.VOLATILE"):
            patched = patch(f"bricklayer_node.notify.{name}", self.folder)
            patched.start()
            self.addCleanup(patched.stop)
        (self.folder / "query-failure").write_text('#!/bin/sh\necho "asked for $*"\n')
        (self.folder / "query-failure").chmod(0o755)
        (self.folder / "resources").write_text(json.dumps({"service01-postgresql": ["web.service", "/secret"]}))

    def failed(self, task, reason):
        cluster = recorded("84-resource-cannot-start/crm_mon.txt")
        for failure in cluster.state.iter("failure"):
            failure.attrib.update(task=task, exitreason=reason)
        cluster.resource("service01-postgresql").set("resource_agent", "systemd:web")
        return cluster

    def test_a_service_has_one_line_with_the_cause_from_the_node_that_has_failed(self):
        asked = "(asked for service01-postgresql {} web.service /secret)"
        for task, reason, has_cause, expected in (
            ("start", "failed", True, f"start of service01-postgresql has failed on node02 {asked.format('start')}"),
            ("start", "No such unit", True, "start of service01-postgresql has failed on node02 (No such unit)"),
            ("asyncmon", "Simulated failure", False, "check of service01-postgresql has failed on node02"),
            (
                "asyncmon",
                "Simulated",
                True,
                f"check of service01-postgresql has failed on node02 {asked.format('asyncmon')}",
            ),
        ):
            cluster = self.failed(task, reason)
            causes = find_causes(cluster, "node02", []) if has_cause else []
            stale = Finding("service service01", "service service01 fails its check")
            findings = [*find_events(cluster, {}, {}, 0), *check_cluster(cluster, SITE, 2e9, causes), *causes, stale]
            self.assertEqual(service_lines(message(findings)[1]), [f"- service service01 is down: the {expected}"])

    def test_a_log_is_read_once_and_only_if_its_secrets_are_known(self):
        cluster = self.failed("start", "failed")
        known = find_causes(cluster, "node02", [])
        (self.folder / "resources").write_text("{}")
        self.assertEqual(find_causes(cluster, "node02", known), known)
        self.assertEqual([it.text for it in find_causes(cluster, "node02", [])], [""])

    def test_an_event_gets_a_cause_that_arrives_later(self):
        cluster = self.failed("asyncmon", "Simulated failure")
        [event] = find_events(cluster, {}, {}, 0)
        explained = ServiceChecks(cluster, find_causes(cluster, "node02", [])).explained(event)
        self.assertEqual(["asked for" in it.text for it in (event, explained)], [False, True])

    def test_no_service_is_left_out_or_listed_twice(self):
        events = [Finding("failure s", "service s had a failure: why"), Finding("move s", "service s has moved")]
        down = [Finding(f"service s{it}", f"service s{it} is down") for it in range(20)]
        news = News(events + down, [fine("service s", "service s runs")], down, [])
        lines = service_lines(news.body(SITE, None, "").splitlines())
        self.assertEqual((len(lines), lines[0]), (21, "- service s has moved, and had a failure: why"))

    def test_a_service_gets_no_all_clear_before_it_answers(self):
        cluster, site = recorded("86-fenced/node02.crm_mon.txt"), SITE
        announced = {"failure service01": Announcement("service service01 had a failure", 0)}

        def findings(command):
            check = Check("service01-postgresql", "node02", None, "command", [command], 120, 30, True)
            with patch("bricklayer_node.notify.node_checks.read_checks", lambda: {check.resource: check}):
                return list(NodeChecks(site, cluster, announced).answers())

        [silent], runs = findings("false"), fine("failure s", "service s runs")
        self.assertIn("fails its check: service01-postgresql on node02 (false has exited with 1)", silent.text)
        self.assertEqual(findings("true"), [])
        crash, silent = Finding("failure s", "service s had a failure"), silent._replace(key="service s", delay=999)
        self.assertEqual(titles((60, crash), (600, runs, silent)), ["service s had a failure"])

    def test_a_report_has_only_rows_that_earlier_releases_read(self):
        findings = [LOST._replace(fault=node_fault("a", "lost")), FULL]
        rows = json.loads(json.dumps(list(to_rows(findings))))
        self.assertEqual(Finding._fields[:6], ("key", "text", "is_fine", "delay", "causes", "can_be_planned"))
        self.assertEqual([(len(it), it[2]) for it in rows], [(6, False), (6, True), (6, False)])
        self.assertEqual([it._replace(causes=()) for it in from_rows(rows)], findings)


class Backups(unittest.TestCase):
    def test_the_failure_of_another_node_ends_only_with_a_newer_backup(self):
        report = "now\t1000\nbackup\tone\tfull\t900\nmounted\nactive\tid\t1\t0\tno\n"
        for node, noticed, works in (("node01", 950, False), ("node01", 850, True), ("node02", 950, True)):
            announced = Announcement(f"backup b fails on {node}", noticed)
            findings = list(BackupReport("b", report, SITE, announced).jobs(100))
            self.assertEqual(findings, [fine("backup b", "backup b works")] if works else [])
