"""Tests what keeps an idle node quiet: the shared query of the CIB, the sentinel, and the forked probes."""

import os
import signal
import socket
import subprocess
import sys
import tempfile
import time
import unittest
from pathlib import Path
from unittest.mock import Mock, patch

from bricklayer_node import cib
from bricklayer_node.commands import within
from bricklayer_node.resync import sentinel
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


class Sentinel(InFolder):
    def test_each_fault_changes_a_sign(self):
        index = Path("brick/.glusterfs/indices/xattrop")
        for folder in (index, Path("defects")):
            folder.mkdir(parents=True)
        child = subprocess.Popen(["sleep", "60"])
        self.addCleanup(child.wait)
        self.addCleanup(child.kill)
        checksum = Mock(return_value=1)
        self.replace(sentinel, cib_checksum=checksum, network=Mock(), firewall=Mock())
        signs = list(sentinel.list_signs("vol", ".", "off", str(child.pid), "brick"))
        # The mounts of this machine can change at any time.
        signs = [it for it in signs if getattr(it, "args", ()) != ("/proc/mounts",)]
        faults = {
            "a change of the CIB": lambda: setattr(checksum, "return_value", 2),
            "a client": lambda: Path("cgroup.procs").write_text("5\n"),
            "its end": lambda: Path("cgroup.procs").write_text(""),
            "a guest": lambda: Path("guests").write_text("5 6\n"),
            "a second guest": lambda: Path("guests").write_text("5 6\n7 8\n"),
            "a defect": Path("defects/other").touch,
            "a suspicion": Path("suspect").touch,
            "a mark": (index / "0b2f").touch,
            "a lost disk": lambda: Path("brick/.glusterfs").rename("brick/gone"),
            "a stopped brick": lambda: child.send_signal(signal.SIGSTOP),
        }
        for name, cause in faults.items():
            before = list(map(sentinel.poll, signs))
            Path("state.new").touch()
            self.assertEqual(list(map(sentinel.poll, signs)), before)
            cause()
            self.assertTrue(within(30, lambda before=before: list(map(sentinel.poll, signs)) != before), name)

    def test_only_an_idle_daemon_gets_signals_and_heartbeats(self):
        stopped = Mock(return_value=False)
        self.replace(sentinel, uptime_ms=lambda: 5000, is_stopped=stopped)
        watcher = sentinel.Sentinel([iter(range(9)).__next__])
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd, patch.dict(os.environ, NOTIFY_SOCKET="s"):
            systemd.bind("s")
            cases = [("", False, 0), ("4000", False, 0), ("6000", True, 0), ("6000", False, 1)]
            for until, is_stopped, signals in cases:
                Path("idle").write_text(until)
                stopped.return_value = is_stopped
                with patch.object(os, "kill") as kill:
                    watcher.poll_all()
                self.assertEqual((kill.call_count, Path("heartbeat").exists()), (signals, bool(signals)))
            self.assertEqual((Path("heartbeat").read_text(), systemd.recv(99)), ("5\n", b"WATCHDOG=1"))
        self.assertEqual(Path("sentinel").read_text().split(), [str(os.getpid()), "4", "5000"])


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
