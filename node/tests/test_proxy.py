"""The unit of the proxy, without Caddy."""

import os
import tempfile
import unittest
from pathlib import Path
from unittest import mock

from bricklayer_node.proxy import firewall, unit


class Unit(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        state, self.closed = Path(folder.name, "state"), mock.Mock()
        stand_ins = {"FILE": Path(folder.name, "settings"), "STATE": state, "LOADED": state / "settings"}
        for patch in (
            mock.patch.multiple(unit, configure=lambda it: firewall.close(it.closed), **stand_ins),
            mock.patch.object(firewall, "close", self.closed),
        ):
            patch.start()
            self.addCleanup(patch.stop)
        unit.note_loaded("close 81\n")
        unit.FILE.write_text("close 82\n")

    def test_a_reload_takes_the_new_settings(self):
        with mock.patch.object(unit, "load"):
            unit.reload()
        self.assertEqual((unit.LOADED.read_text(), self.closed.call_args.args), ("close 82\n", ([(82, [])],)))

    def test_settings_that_caddy_refuses_change_nothing(self):
        with mock.patch.object(unit, "load", side_effect=OSError):
            self.assertRaises(OSError, unit.reload)
        self.assertEqual((unit.LOADED.read_text(), self.closed.call_args.args), ("close 81\n", ([(81, [])],)))

    def test_only_an_orderly_stop_opens_the_ports(self):
        for environment, calls in ({"SERVICE_RESULT": "success"}, []), ({"MAINPID": "7"}, [mock.call([])]):
            with mock.patch.dict(os.environ, environment, clear=True):
                unit.clean()
            self.assertEqual(self.closed.call_args_list, calls)
