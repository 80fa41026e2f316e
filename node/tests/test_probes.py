"""Tests that a check which hangs does not hang the caller of `probe`."""

import select
import subprocess
import sys
import unittest

# The check hangs until its input ends.
PROGRAM = """
import os, types
from bricklayer_node.supervisor import probes
probes.ANSWER_SECONDS = -2
probes.read_checks = lambda: {"web": types.SimpleNamespace(kind="tcp")}
probes.probe = lambda check: os.read(0, 1).decode()
print(*probes.probe_all(["web"]))
"""


class ProbeTest(unittest.TestCase):
    def test_the_output_ends_while_a_check_hangs(self):
        command = [sys.executable, "-c", PROGRAM]
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
            process.wait()
            self.assertTrue(process.stdout.readline().startswith(b"failed\t"))
            self.assertTrue(select.select([process.stdout], [], [], 30)[0], "the output is still open")
            self.assertEqual(process.stdout.read(), b"")
