"""A job that an earlier release has completed stays complete."""

import unittest
from pathlib import Path

from bricklayer_node.containers.jobs import JobRecord
from bricklayer_node.containers.settings import Definition

RELEASED_CHECKSUM = "0c4ca579aeb229f0a725e43958132e24e893cae73a3a307e4dc435417b22d810"


class JobRecordTest(unittest.TestCase):
    def test_the_checksum_is_the_released_one(self):
        job = Definition("job", "image", "data", "no", True, 10, [])
        self.assertEqual(JobRecord.of("job", {"job": job}, Path()).checksum, RELEASED_CHECKSUM)
