"""Tests the probe of a service's address."""

import socket
import threading
import unittest
from unittest.mock import patch

from bricklayer_node.supervisor import connections


class Connect(unittest.TestCase):
    def port(self, listens, answers=False):
        server = socket.socket()
        self.addCleanup(server.close)
        server.bind(("127.0.0.1", 0))
        if listens:
            server.listen()
        if answers:
            threading.Thread(target=lambda: server.accept()[0].close(), daemon=True).start()
        return str(server.getsockname()[1])

    def test_one_port_that_answers_is_enough(self):
        ports = [self.port(False), self.port(True), self.port(True, answers=True)]
        self.assertEqual(connections.connect("127.0.0.1", *ports), "passed\t-")

    def test_a_closed_port_and_one_that_only_the_kernel_serves_fail(self):
        self.assertEqual(connections.connect("127.0.0.1", self.port(False)), "failed\tConnection refused")
        with patch.object(connections, "ANSWER_SECONDS", 0.1):
            self.assertEqual(connections.connect("127.0.0.1", self.port(True)), "failed\ttimed out")

    def test_each_target_gets_its_own_result_in_order(self):
        targets = [f"127.0.0.1,{self.port(False)}", f"127.0.0.1,{self.port(False)},{self.port(True, answers=True)}"]
        self.assertEqual(connections.connect_all(targets), ["failed\tConnection refused", "passed\t-"])
