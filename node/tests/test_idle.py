"""Tests what keeps an idle node quiet: the shared query of the CIB, and the forked probes."""

import os
import sys
import tempfile
import time
import unittest
from pathlib import Path
from unittest.mock import Mock, patch

from bricklayer_node import cib
from bricklayer_node.supervisor import checks
from bricklayer_node.supervisor.prober import Prober
from bricklayer_node.supervisor.probes import Check


class InFolder(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.addCleanup(os.chdir, os.getcwd())
        os.chdir(folder.name)

    def replace(self, module, **values):
        patcher = patch.multiple(module, **values)
        patcher.start()
        self.addCleanup(patcher.stop)


class SharedQuery(InFolder):
    def setUp(self):
        super().setUp()
        self.query, self.clock = Mock(return_value="<cib/>"), Mock(monotonic=Mock(return_value=100))
        self.replace(cib, SHARED=Path("shared"), PROCESSES=Path("."), try_run=self.query, time=self.clock)
        Path("7").mkdir()
        Path("7/comm").write_text("pacemaker-fence\n")
        Path("7/io").write_text("rchar: 8\n")
        self.first = cib.cib_checksum()
        self.query.return_value = "<cib epoch='2'/>"

    def test_an_answer_holds_until_the_fencer_gets_a_message(self):
        self.assertEqual((cib.cib_checksum(), self.query.call_count), (self.first, 1))
        Path("7/io").write_text("rchar: 16\n")
        self.assertNotEqual(cib.cib_checksum(), self.first)

    def test_a_fencer_that_hangs_hides_no_change(self):
        self.clock.monotonic.return_value = 107
        self.assertNotEqual(cib.cib_checksum(), self.first)

    def test_a_new_fencer_hides_no_change(self):
        Path("7").rename("8")
        self.assertNotEqual(cib.cib_checksum(), self.first)

    def test_without_pacemaker_there_is_no_answer(self):
        Path("7/comm").write_text("another\n")
        self.query.return_value = None
        self.assertIsNone(cib.cib_checksum())


class Supervisor(InFolder):
    def check(self, code):
        return Check("web", "a", None, "command", [sys.executable, "-c", code], 1, 1, False)

    def test_a_probe_has_a_result_and_leaves_no_zombie(self):
        abandoned, prober = Prober(self.check("pass")), Prober(self.check("exit('no')"))
        while Prober.running:
            Prober.collect_answers()
            time.sleep(0.01)
        self.assertRegex(prober.answer, "^failed\t.* has exited with 1: no$")
        self.assertFalse(Path(f"/proc/{abandoned.pid}").exists())

    def test_pacemaker_is_asked_after_a_change_and_after_a_failure(self):
        checksum = Mock(side_effect=[1, 1, 1, 2, None])
        query = Mock(side_effect=[None, {}, {("web", "a"): True}, {("web", "b"): True}])
        self.replace(checks, cib_checksum=checksum, started_resources=query)
        self.replace(checks, read_checks=lambda: {"web": self.check("")})
        state, answers = checks.Checks(), []
        for _ in range(5):
            state.refresh()
            answers.append(state.started)
        self.assertEqual(answers, [None, {}, {}, {("web", "a"): True}, {("web", "b"): True}])
