"""Tests the decisions of the notifier with recorded states of Pacemaker."""

import itertools
import json
import unittest
from pathlib import Path

from bricklayer_node.notify.backups import BackupReport
from bricklayer_node.notify.cluster_checks import check_cluster, find_events
from bricklayer_node.notify.findings import Finding, Site, fine
from bricklayer_node.notify.incidents import Review, Work
from bricklayer_node.notify.ledger import KEPT_MESSAGES, Ledger
from bricklayer_node.pacemaker import Cluster, time_of

SITE = Site("db", "node02", "db.yaml")
LOST, BACK = Finding("node a", "a is lost", can_be_planned=True), fine("node a", "a is back")
ALONE = Finding("replicas v", "v is alone", causes=["node a"], can_be_planned=True)
FULL, ROOM = Finding("disk", "disk is full"), fine("disk", "disk has room")


def titles(*phases, work=Work.NONE, head_starts=(0, 90)):
    """What two nodes announce. A phase has its seconds, and then its findings."""
    ledger, timers, sent = Ledger(), {it: {} for it in head_starts}, []
    rounds = (findings for seconds, *findings in phases for _ in range(seconds // 5))
    for (index, findings), head_start in itertools.product(enumerate(rounds), head_starts):
        if news := Review(ledger, findings, work, timers[head_start], 5 * index).announce(head_start):
            sent.append(news.title(SITE, None).removeprefix("db: "))
    return sent


class Incidents(unittest.TestCase):
    def test_an_incident_includes_its_consequences_and_ends_after_them(self):
        phases = [(9000, LOST, ALONE), (600, BACK, ALONE)]
        self.assertEqual(titles(*phases), ["a is lost"])
        self.assertEqual(titles(*phases, (600, BACK)), ["a is lost", "all clear: a is back"])

    def test_a_consequence_that_outlasts_its_cause_is_reported(self):
        self.assertEqual(titles((60, LOST, ALONE), (2000, BACK, ALONE))[1:], ["v is alone", "resolved: a is back"])

    def test_a_second_problem_has_its_own_messages(self):
        sent = titles((300, LOST), (300, LOST, FULL), (300, LOST, ROOM))
        self.assertEqual(sent, ["a is lost", "disk is full", "resolved: disk has room"])

    def test_a_message_waits_for_another_problem_but_not_for_more_evidence_of_its_own(self):
        self.assertEqual(titles((60, FULL, LOST._replace(delay=300))), [])
        self.assertEqual(titles((60, FULL, FULL._replace(delay=300))), ["disk is full"])

    def test_only_evidence_ends_a_problem(self):
        self.assertEqual(titles((300, FULL), (100_000,)), ["disk is full"])
        self.assertEqual(titles((300, FULL), (300, FULL, ROOM)), ["disk is full"])

    def test_a_problem_that_comes_and_goes_neither_repeats_nor_hides_another(self):
        self.assertEqual(titles((60, FULL), *[(20, ROOM), (20, FULL)] * 50), ["disk is full"])
        other = FULL._replace(key="other")
        self.assertEqual(titles(*[(20, LOST, FULL), (20, LOST, other)] * 50), ["a is lost"])

    def test_planned_work_hides_only_what_it_can_cause_and_not_for_ever(self):
        self.assertEqual(titles((900, LOST, ALONE, FULL), work=Work.CHANGE), ["disk is full"])
        self.assertEqual(titles((2000, LOST), work=Work.CHANGE), ["a is lost"])

    def test_after_planned_work_a_resync_stays_quiet_but_a_missing_node_does_not(self):
        for problem, is_reported in ((ALONE, False), (LOST, True)):
            since = {}
            Review(Ledger(), [problem], Work.CHANGE, since, 0)
            self.assertEqual(bool(Review(Ledger(), [problem], Work.NONE, since, 600).announce(0)), is_reported)

    def test_the_second_node_reports_if_the_first_does_not(self):
        self.assertEqual(titles((300, FULL), head_starts=[90]), ["disk is full"])


class Ledgers(unittest.TestCase):
    def test_an_old_copy_brings_back_neither_a_problem_nor_a_message(self):
        ledger, copies = Ledger(), []
        for _ in range(2 * KEPT_MESSAGES):
            ledger.note("disk", "full")
            message = ledger.post("full", "text", True, ["mail"])
            copies.append(json.dumps(ledger.copy()))
            ledger.note("disk", "")
            ledger.mark_delivered(message, "mail")
        for copy in [*copies, "[]", "null", '{"formatVersion": 1, "problems": 3}']:
            ledger.merge(json.loads(copy))
        self.assertEqual((ledger.announced(), ledger.waiting("mail"), len(ledger.messages)), ({}, [], KEPT_MESSAGES))


def recorded(name, constraints="<constraints/>"):
    text = Path("tests/samples", name).read_text()
    return Cluster(text.partition("# stdout\n")[2].partition("# stderr")[0], constraints)


def problems(findings):
    return [it.headline() for it in findings if not it.is_fine]


class Checks(unittest.TestCase):
    def test_recorded_states_of_pacemaker(self):
        for name, expected in {
            "76-service-started/crm_mon.txt": [],
            "77-service-stopped/crm_mon.txt": [],
            "80-standby/crm_mon.txt": [],
            "81-maintenance/crm_mon.txt": [],
            "73-no-dc-yet/crm_mon.txt": ["node02 has no quorum"],
            "84-resource-cannot-start/crm_mon.txt": ["service service01 is down"],
            "85-node-lost/node02.crm_mon-later.txt": ["service service01 is down", "node01 is lost"],
            "86-fenced/node02.crm_mon.txt": ["node01 is offline"],
        }.items():
            with self.subTest(name):
                self.assertEqual(problems(check_cluster(recorded(name), SITE, 2e9)), expected)

    def test_an_event_is_found_once(self):
        arguments = (recorded("86-fenced/node02.crm_mon.txt"), {}, {"service01": "node01"}, 0)
        expected = ["node01 was fenced", "service service01 has moved from node01 to node02"]
        self.assertEqual([problems(find_events(*arguments)) for _ in range(2)], [expected, []])

    def test_a_service_that_needs_a_disabled_one_is_not_down(self):
        cluster = recorded("77-service-stopped/crm_mon.txt", '<c><rsc_order first="service01" then="web"/></c>')
        members = recorded("84-resource-cannot-start/crm_mon.txt").services["service01"]
        cluster.services.update(web=members, other=members)
        self.assertEqual(problems(check_cluster(cluster, SITE, 2e9)), ["service other is down"])

    def test_a_service_that_has_failed_twice_gets_no_early_all_clear(self):
        cluster = recorded("76-service-started/crm_mon.txt")
        failed = recorded("84-resource-cannot-start/crm_mon.txt").state
        cluster.state.extend([failed.find("failures"), failed.find("node_history")])
        last = time_of(failed.find("failures")[-1])
        keys = [[it.key for it in check_cluster(cluster, SITE, last + age)] for age in (600, 2000)]
        self.assertEqual(["failure service01" in it for it in keys], [False, True])

    def test_backups(self):
        healthy = "now 1000|backup one full 900|mounted|active id 1 0 no|"
        for line, expected in {
            "failed-backup 899 old": [],
            "failed-backup 901 new": ["backup b fails on node02"],
            "active id 1 181 no": ["the archive of backup b is stuck"],
            "active id 1 0 yes": ["the archive of backup b has a gap"],
            "now 1101": ["backup b fails on node02"],
            "good one": ["backup b may be unusable"],
        }.items():
            report = (healthy + line).replace(" ", "\t").replace("|", "\n")
            self.assertEqual(problems(BackupReport("b", report, SITE).findings(100)), expected, line)
