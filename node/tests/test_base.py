"""Tests what all programs share."""

import importlib
import pkgutil
import tempfile
import unittest
from pathlib import Path
from unittest.mock import patch

import bricklayer_node
from bricklayer_node.commands import CommandError, Stage, run, run_pipeline
from bricklayer_node.files import replace_file
from bricklayer_node.lockstep import DaemonReport
from bricklayer_node.schedule import DAY, MONTHLY, Schedule
from bricklayer_node.units import start_transient


class Base(unittest.TestCase):
    def test_each_module_can_be_imported(self):
        names = [it.name for it in pkgutil.walk_packages(bricklayer_node.__path__, "bricklayer_node.")]
        self.assertIn("bricklayer_node.backup.tasks", [importlib.import_module(it).__name__ for it in names])

    def test_a_failure_names_the_program_and_its_first_line(self):
        self.assertRaisesRegex(CommandError, "^sh has failed: a$", run, "sh", "-c", "printf 'a\\nb' >&2; exit 1")
        self.assertRaisesRegex(CommandError, "^sleep does not answer$", run, "sleep", "60", seconds=0.01)

    def test_a_pipeline_shows_the_failure_of_any_stage_and_ends_without_its_reader(self):
        self.assertEqual(run_pipeline(Stage(["false"]), Stage(["cat"])), [False, True])
        self.assertEqual(run_pipeline(Stage(["yes"]), Stage(["true"])), [False, True])

    def test_a_file_is_synced_before_and_after_it_replaces_the_old_one(self):
        with tempfile.TemporaryDirectory() as folder:
            file, seen = Path(folder, "record"), []
            file.write_text("old")
            with patch("os.fsync", lambda _: seen.append([it.read_text() for it in sorted(Path(folder).iterdir())])):
                replace_file(file, "new", 0o640)
            self.assertEqual((seen, file.stat().st_mode & 0o777), ([["new", "old"], ["new"]], 0o640))
            with patch("os.fsync", side_effect=OSError):
                self.assertRaises(OSError, replace_file, file, "lost")
            self.assertEqual([it.read_text() for it in Path(folder).iterdir()], ["new"])

    def test_a_schedule_has_one_time_in_each_period_or_month(self):
        self.assertEqual([Schedule(100, 30).last_time(now) for now in (140, 229, 230, 900)], [130, 130, 230, 830])
        march = 59 * DAY + 60
        self.assertEqual([Schedule(MONTHLY, 60).last_time(now) for now in (march - 1, march)], [31 * DAY + 60, march])

    def test_systemd_expands_nothing_in_an_argument(self):
        with patch("bricklayer_node.units.run") as systemd_run:
            start_transient("job", ["ls", "$HOME"])
        self.assertEqual(systemd_run.call_args.args[-1], "$$HOME")

    def test_a_report_of_lockstep_can_have_more_fields_but_not_fewer(self):
        report = "r,e,3,both,0,up,start,false,true,false,false,false,false,-,false,false"
        reports = [DaemonReport.parse(it) for it in (report, report.replace("-", "run") + ",new", "r,e,3,both")]
        self.assertEqual([it and (it.unclean, it.rejects) for it in reports], [("true", "-"), ("true", "run"), None])
