"""Tests the fence agent for smart plugs and the proof by their meters, with the plugs of the lab on loopback."""

import io
import math
import socket
import sys
import tempfile
import threading
import unittest
from collections.abc import Iterator
from contextlib import contextmanager, redirect_stderr, redirect_stdout
from json import dumps
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import patch
from xml.etree import ElementTree

from bricklayer_node.commands import within
from bricklayer_node.plug import agent, cli, connection, proof, records

sys.path.append(str(Path(__file__).parents[2] / "tests/lab"))
from smart_plug import PASSWORD, SmartPlug  # noqa: E402

KINDS = ("shelly1", "shelly2", "tasmota")


class Computer:
    def __init__(self) -> None:
        self.has_power, self.is_loaded, self.fault, self.cuts = True, False, "works", 0

    def supply(self, has_power: bool) -> None:
        self.has_power = has_power
        self.cuts += not has_power

    def watts(self) -> float:
        return (20.0 if self.is_loaded else 6.0) if self.has_power else 0.0

    def mode(self) -> str:
        return self.fault


class Clock:
    """The time of the agent and of the plugs. It passes only while the agent sleeps."""

    def __init__(self) -> None:
        self.now, self.timers = 0.0, []

    def monotonic(self) -> float:
        return self.now

    def sleep(self, seconds: float) -> None:
        self.now += seconds
        for timer in [it for it in self.timers if it.end <= self.now]:
            self.timers.remove(timer)
            timer.expire()

    def timer(self, seconds, function, arguments) -> SimpleNamespace:
        timer = SimpleNamespace(end=self.now + seconds, expire=lambda: function(*arguments))
        timer.start = lambda: self.timers.append(timer)
        timer.cancel = lambda: setattr(timer, "end", math.inf)
        return timer


class PlugTest(unittest.TestCase):
    def set_up(self, kind: str) -> None:
        self.doCleanups()
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = Path(folder.name)
        self.computers = {"a": Computer(), "b": Computer()}
        self.plugs = {name: SmartPlug(("127.0.0.1", 0), kind, name * 12, it) for name, it in self.computers.items()}
        for plug in self.plugs.values():
            threading.Thread(target=plug.serve_forever, args=[0.01], daemon=True).start()
            self.addCleanup(plug.server_close)
            self.addCleanup(plug.shutdown)
        self.glusterd = socket.socket()
        self.addCleanup(self.glusterd.close)
        self.glusterd.bind(("127.0.0.1", 0))
        (self.folder / "password").write_text(PASSWORD + "\n")
        self.spec = {name: self.options(name) for name in self.plugs}
        self.clock = Clock()
        for patched in (
            patch.multiple(agent, GLUSTERD_PORT=self.glusterd.getsockname()[1], time=self.clock, PROBE_SECONDS=0.01),
            patch("threading.Timer", self.clock.timer),
            patch.multiple(connection, ANSWER_SECONDS=30, PAUSE_SECONDS=0),
            patch.multiple(records, SETTINGS=self.folder / "settings", RECORDS=self.folder / "records"),
            patch.multiple(proof, PHASE_SECONDS=0, LOCK=self.folder / "lock", was_busy=lambda _: False),
        ):
            patched.start()
            self.addCleanup(patched.stop)

    def each_kind(self) -> Iterator[str]:
        for kind in KINDS:
            self.set_up(kind)
            yield kind

    def options(self, plug: str) -> dict[str, str]:
        port = str(self.plugs[plug].server_address[1])
        return {"ip": "127.0.0.1", "ipport": port, "password_script": f"cat {self.folder}/password"}

    def run_on(self, node: str, command: str, stdin: str = "") -> tuple[int, str]:
        @contextmanager
        def load() -> Iterator[None]:
            self.computers[node].is_loaded = True
            yield
            self.computers[node].is_loaded = False

        addresses = dict.fromkeys(self.spec, "127.0.0.1")
        records.SETTINGS.write_text(dumps({"node": node, "plugs": self.spec, "addresses": addresses}))
        output = io.StringIO()
        with patch.multiple(proof, processor_load=load, MEASURED=self.folder / f"measured-{node}"):
            with patch("sys.stdin", io.StringIO(stdin)), redirect_stdout(output), redirect_stderr(output):
                status = cli.main(command)
        self.assertNotIn("ecret", output.getvalue())
        return status, output.getvalue()

    def prepare(self) -> None:
        self.assertEqual([self.run_on(node, "prepare") for node in self.spec], [(0, ""), (0, "")])

    def fence(self, action: str) -> tuple[int, str]:
        options = {**self.spec["b"], "nodename": "b", "action": action}
        return self.run_on("a", "fence", "".join(f"{name}={value}\n" for name, value in options.items()))

    def assert_fails(self, result: tuple[int, str], message: str) -> None:
        self.assertEqual(result[0], 1, result)
        self.assertIn(message, result[1])

    def test_a_reboot_ends_while_the_node_is_off_and_the_plug_switches_on_by_itself(self) -> None:
        for _ in self.each_kind():
            self.prepare()
            self.assertEqual([self.fence("status"), self.fence("reboot")], [(0, "Status: ON\n"), (0, "")])
            self.assertFalse(self.computers["b"].has_power)
            self.clock.sleep(agent.OFF_SECONDS)
            self.assertEqual([(it.has_power, it.cuts) for it in self.computers.values()], [(True, 0), (True, 1)])

    def test_off_stays_off_and_a_reboot_switches_such_a_plug_on(self) -> None:
        for _ in self.each_kind():
            self.prepare()
            self.assertEqual([self.fence("off"), self.fence("status")], [(0, ""), (2, "Status: OFF\n")])
            self.assertIsNone(self.plugs["b"].timer)
            self.assertEqual(self.fence("reboot"), (0, ""))
            self.assertTrue(self.computers["b"].has_power)

    def test_only_the_own_plug_is_set_to_switch_on_after_a_blackout(self) -> None:
        for _ in self.each_kind():
            self.run_on("a", "prepare")
            self.assertEqual([(it.starts_on, it.auto_on) for it in self.plugs.values()], [(True, 0), (False, 1)])

    def test_a_plug_that_is_stuck_or_silent_or_on_again_too_early_is_no_success(self) -> None:
        for _ in self.each_kind():
            self.prepare()
            self.plugs["b"].auto_on = 2
            self.assert_fails(self.fence("off"), "was on again")
            self.computers["b"].fault = "stuck"
            self.assertEqual(self.fence("reboot")[0], 1)
            self.computers["b"].fault = "silent"
            with patch.object(connection, "ANSWER_SECONDS", 0.05):
                self.assert_fails(self.fence("reboot"), "does not answer")

    def test_a_node_that_outlives_its_plug_is_not_fenced(self) -> None:
        self.set_up("shelly2")
        self.prepare()
        self.glusterd.listen()
        with patch.object(agent, "PROBE_SECONDS", 30):
            self.assert_fails(self.fence("reboot"), "is off, but b still runs")

    def test_swapped_plugs_are_found_and_never_switched(self) -> None:
        for _ in self.each_kind():
            self.spec = {"a": self.options("b"), "b": self.options("a")}
            self.assert_fails(self.fence("reboot"), "is not known to power b")
            self.assert_fails(self.run_on("a", "prepare"), "powers a, but the spec has it for b")
            self.assert_fails(self.fence("reboot"), "powers a and not b")
            self.assertEqual([it.cuts for it in self.computers.values()], [0, 0])

    def test_another_plug_at_the_address_is_not_switched_until_it_is_measured(self) -> None:
        self.set_up("tasmota")
        self.prepare()
        self.plugs["b"].mac = "c" * 12
        self.assert_fails(self.fence("reboot"), "is not known to power b")
        self.prepare()
        self.assertEqual(self.fence("reboot"), (0, ""))

    def test_after_a_boot_only_a_clear_result_withdraws_the_proof(self) -> None:
        self.set_up("shelly1")
        self.prepare()
        self.plugs["b"].load = Computer()
        (self.folder / "measured-b").unlink()
        with patch.object(proof, "was_busy", lambda _: True):
            self.assert_fails(self.run_on("b", "prepare"), "proves nothing")
        self.assertEqual(self.fence("status")[0], 0)
        self.assert_fails(self.run_on("b", "prepare"), "so it does not power b")
        self.assert_fails(self.fence("status"), "is not known to power b")

    def test_an_unfit_plug_is_refused(self) -> None:
        for kind in self.each_kind():
            faults = [("password", "other", "refuses the password"), ("password", "", "has no password")]
            faults += [("has_meter", False, "has no power meter")]
            faults += [("has_timed_power", False, "Tasmota 13.4")] * (kind == "tasmota")
            for name, value, message in faults:
                with patch.object(self.plugs["a"], name, value):
                    self.assert_fails(self.run_on("a", "prepare"), message)
            self.assertFalse((self.folder / "records").exists())

    def test_another_device_does_not_get_the_password(self) -> None:
        self.set_up("tasmota")
        with patch("smart_plug.Handler.tasmota", lambda *_: (401, None)):
            self.assert_fails(self.fence("monitor"), "neither a Shelly nor a Tasmota")
        self.assertEqual(self.plugs["b"].requests, ["/shelly", "/cm?cmnd=Status%205"])

    def test_a_meter_follows_the_load_despite_two_bursts_of_other_work(self) -> None:
        for bursts, follows in ((2, True), (3, False)):
            idle = [6.0] * (10 - bursts) + [20.0] * bursts
            self.assertEqual(proof.Samples(idle, [20.0] * 10).follows_load(), follows)

    def test_the_load_uses_the_processors_and_leaves_no_process(self) -> None:
        children = Path(f"/proc/self/task/{threading.get_native_id()}/children")
        of_other_tests = set(children.read_text().split())

        def states() -> set[str]:
            workers = set(children.read_text().split()) - of_other_tests
            return {Path(f"/proc/{pid}/stat").read_text().split()[2] for pid in workers}

        with proof.processor_load():
            self.assertTrue(within(30, lambda: states() == {"R"}))
        self.assertEqual(states(), set())

    def test_the_metadata_is_xml(self) -> None:
        self.assertEqual(len(ElementTree.fromstring(agent.metadata()).findall("*/parameter")), len(agent.OPTIONS))
