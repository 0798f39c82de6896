# SPDX-License-Identifier: Apache-2.0
"""Tests the instruments of bench/disturbances. SYNC_DELAY is the path of sync-delay."""

import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from sidebyside.results import outage

SYNC = "import os, sys; print(flush=True); os.{}(os.open(sys.argv[1], os.O_RDONLY)); sys.exit(7)"


class OutageTest(unittest.TestCase):
    def test_only_long_intervals_within_the_period_count(self):
        self.assertEqual(outage.measure([14, 5, 10.5, 11, 14.5, 30], 10, 20), outage.Outage(4, 3 + 5.5, 5.5))

    def test_a_period_without_grants_is_one_outage(self):
        self.assertEqual(outage.measure([], 10, 20), outage.Outage(0, 10, 10))


class SyncDelayTest(unittest.TestCase):
    def test_a_sync_waits_until_the_delay_is_lowered(self):
        for call in ("fsync", "fdatasync"):
            with self.subTest(call), tempfile.TemporaryDirectory() as folder:
                delay = Path(folder, "delay")
                delay.write_text("3600000\n")
                command = [os.environ["SYNC_DELAY"], delay, sys.executable, "-c", SYNC.format(call), delay]
                with subprocess.Popen(command, stdout=subprocess.PIPE) as child:
                    try:
                        child.stdout.readline()
                        self.assertRaises(subprocess.TimeoutExpired, child.wait, 0.5)
                        delay.write_text("0\n")
                        self.assertEqual(child.wait(30), 7)
                    finally:
                        child.kill()
