"""Tests the first lines of messages. `crates/situation/tests` checks that the agent gives the recorded answers.

`RENEW_DOCS=1` records the questions here, and the answers there.
"""

import json
import os
import tempfile
import unittest
from pathlib import Path
from unittest.mock import patch
from xml.etree.ElementTree import fromstring

from test_notify import SITE, recorded
from test_notify_messages import GATE, alone

from bricklayer_node.notify.backups import BackupReport
from bricklayer_node.notify.cluster_checks import check_cluster, find_events
from bricklayer_node.notify.findings import fault
from bricklayer_node.notify.incidents import Review, Work
from bricklayer_node.notify.ledger import Ledger
from bricklayer_node.notify.node_checks import NodeChecks
from bricklayer_node.notify.situation import derive, picture

RECORDED = Path("crates/situation/tests/recorded")
ON_NODE = SITE._replace(has_controls=True)


def running():
    return recorded("76-service-started/crm_mon.txt", GATE)


def full_storage(cluster, free):
    kind = fault("storageFull", volume="data")
    with patch("bricklayer_node.notify.node_checks.usage", lambda _: (95 if free else 100, free)):
        return list(NodeChecks(SITE, cluster, {}).room(Path(), "the image on volume data", kind, (90, 99)))


def failing_backup():
    report = "now\t1000\nbackup\tone\tfull\t900\nmounted\nfailed-repository\t950\tNo route to host\n"
    return list(BackupReport("nightly", report, SITE).findings(100))


class Messages(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = Path(folder.name)
        for name in ("situation.PROGRAMS", "system.VOLATILE"):
            patched = patch(f"bricklayer_node.notify.{name}", self.folder)
            patched.start()
            self.addCleanup(patched.stop)

    def message(self, name, cluster, own=(), site=SITE, awaited=(), announced=(), work=Work.NONE):
        """The subject and the text, with the recorded answer of the agent."""
        findings, ledger, since = [*own, *check_cluster(cluster, site, 2e9, (), awaited)], Ledger(), {}
        for key, headline in announced:
            ledger.note(key, headline)
        Review(ledger, findings, work, since, 0)
        news = Review(ledger, findings, work, since, 300).announce(0)
        question, file = picture(site, cluster, news.present), RECORDED / f"{name}.question.json"
        if os.environ.get("RENEW_DOCS"):
            file.write_text(json.dumps(question) + "\n")
        self.assertEqual(question, json.loads(file.read_text()))
        (self.folder / "situation").write_text(f"#!/bin/sh\ncat {RECORDED}/{name}.answer.json\n")
        (self.folder / "situation").chmod(0o755)
        situation = derive(site, cluster, news.present)
        return f"{news.title(site, situation)}\n{news.body(site, situation, 'noon')}"

    def test_a_pulled_plug_right_after_a_command(self):
        cluster = recorded("86-fenced/node02.crm_mon.txt", GATE)
        events = Work.CHANGE.unplanned(list(find_events(cluster, {}, {"service01": "node01"}, 0)))
        expected = """\
db: service01 is running on node02 (node01 is off or disconnected)
AT RISK: service01 is running on node02.
Cause: node01 is off or disconnected.
Action: check the power and the network of node01.

node02 reports at noon.

New:
- node01 was fenced
- node01 is offline
- service service01 has moved from node01 to node02

For details, run `bricklayer status db.yaml` on the computer from which you manage the cluster, \
in the folder of db.yaml.
"""
        self.assertEqual(self.message("pulled-plug", cluster, events, work=Work.CHANGE), expected)
        self.assertEqual(Work.CHANGE.unplanned(events[1:]), [])

    def test_a_pulled_plug_without_fencing(self):
        text = self.message("unfenced", recorded("85-node-lost/node02.crm_mon-later.txt"))
        self.assertIn("db: service01 is down (node01 does not answer, and is not known to be off)\nDOWN: ", text)
        place = "on the computer from which you manage the cluster, in the folder of db.yaml"
        self.assertIn(f"Type this {place}:\n\n    bricklayer node confirm-off node01 db.yaml\n", text)

    def test_a_service_cannot_write_until_its_standby_is_fenced(self):
        cluster = recorded("86-fenced/node02.crm_mon.txt", GATE)
        report = "<attribute name='lockstep-data' value='1,1,2,both,0,up,0,0,0,0,0,0,0,-,0,0'/>"
        cluster.state.append(fromstring(f"<node_attributes><node name='node02'>{report}</node></node_attributes>"))
        cluster.unclean = {"node01"}
        self.assertIn("\nDOWN: service01 cannot save changes.\nCause: node01", self.message("standby", cluster))

    def test_a_blackout(self):
        text = self.message("blackout", alone(has_quorum=False), site=ON_NODE, awaited=["node01"])
        self.assertIn("db: service01 is down (node01 has not come back, and may have the newest data)\nDOWN: ", text)
        self.assertIn("Type this on node02, as root:\n\n    bricklayer cluster recover\n\nnode02 reports", text)
        self.assertEqual(text.count("recover"), 1)

    def test_a_node_that_has_lost_its_quorum_is_not_told_to_go_on_alone(self):
        cluster = alone(has_quorum=False)
        cluster.unclean = {"node01"}
        self.assertNotRegex(self.message("no-quorum", cluster), "recover|confirm-off")

    def test_a_failing_disk(self):
        cluster = running()
        disk = NodeChecks(SITE, cluster, {}).failing_disk("disk", "disk /dev/sdb on node02 has refused a write")
        text = self.message("failing-disk", cluster, [disk])
        self.assertRegex(text, r"^db: service01 is running on node0. \(a disk of node02 is failing\)\nAT RISK: ")
        self.assertIn("Type this on node02, as root:\n\n    dmesg ", text)

    def test_a_lost_witness(self):
        (self.folder / "corosync.conf").write_text("quorum {\n  device {\n    model: net\n")
        listing = Path("tests/samples/93-quorum-device-lost/corosync-qdevice-tool.txt").read_text()
        checks = {"run": lambda *_, **__: listing, "COROSYNC_CONF": self.folder / "corosync.conf"}
        with patch.multiple("bricklayer_node.notify.node_checks", **checks):
            findings = list(NodeChecks(SITE, running(), {}).witness())
        text = self.message("lost-witness", running(), findings * 2)
        subject = r"^db: service01 is running on node0. \(the witness at admin does not answer\)"
        self.assertRegex(text, subject + r"\nAT RISK: ")
        self.assertNotIn("Other problems", text)

    def test_a_full_storage(self):
        text = self.message("full-storage", running(), full_storage(running(), 0), ON_NODE)
        self.assertIn("db: service01 cannot save changes (the storage of service01 is full)\nDOWN: ", text)
        self.assertIn("in /etc/bricklayer/controls/spec/bricklayer.yaml", text)
        self.assertNotIn("Other problems", text)

    def test_a_failing_backup(self):
        text = self.message("failing-backup", running(), failing_backup())
        self.assertRegex(text, r"^db: service01 is running on node0. \(backup nightly fails\)\nAT RISK: ")
        self.assertRegex(text, "No route to host.\nAction: .*:\n\n    bricklayer backup run nightly db.yaml\n\nnode02")

    def test_a_lesser_problem_is_in_the_subject_and_has_its_own_advice(self):
        findings = full_storage(running(), 80 << 20) + failing_backup()
        text = self.message("two-problems", running(), findings, announced=[("the image on volume data above 90", "x")])
        self.assertIn("(the storage of service01 is nearly full); new: backup nightly fails on node02\nAT RISK", text)
        self.assertRegex(text, "Other problems:\n- backup nightly fails: .*`bricklayer backup run nightly db.yaml`\n")

    def test_an_all_clear(self):
        text = self.message("all-clear", running(), announced=[("node node01", "node01 was fenced")])
        self.assertRegex(text, "^db: service01 is running on node0.; all clear: node01 is back\nOK: service01 is")

    def test_a_message_needs_no_agent(self):
        with patch("builtins.print"):
            self.assertIsNone(derive(SITE, None, []))
