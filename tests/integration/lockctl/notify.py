# SPDX-License-Identifier: Apache-2.0
"""notify.py LOCKCTL DIRECTORY: `lockctl lock --notify` with a service manager whose socket queue is full."""
import json
import os
import signal
import socket
import subprocess
import sys
import time
import unittest
from pathlib import Path

LOCKCTL, DIRECTORY = sys.argv[1], Path(sys.argv[2])
TIMEOUT = 30


class BusyManager(unittest.TestCase):
    def setUp(self):
        self.lock = self.id()
        self.marker = DIRECTORY / f"{self.lock}.ran"
        self.address = DIRECTORY / "manager"
        self.manager = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.addCleanup(self.manager.close)
        self.manager.bind(str(self.address))
        self.addCleanup(self.address.unlink)
        self.manager.settimeout(TIMEOUT)

    def fill_queue(self):
        while True:
            with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as sender:
                try:
                    sender.sendto(b"STATUS=another service", socket.MSG_DONTWAIT, str(self.address))
                except BlockingIOError:
                    return

    def receive(self, text):
        """Reads notifications until one contains `text`. Raises an exception if none arrives."""
        while text not in self.manager.recv(65536).decode():
            continue

    def start(self, *arguments):
        process = subprocess.Popen([LOCKCTL, "lock", self.lock, *arguments], stdout=subprocess.DEVNULL,
                                   env={**os.environ, "NOTIFY_SOCKET": str(self.address)})
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def await_state(self, condition):
        deadline = time.monotonic() + TIMEOUT
        while True:
            output = subprocess.run([LOCKCTL, "show", self.lock, "--json"], capture_output=True).stdout
            state = json.loads(output or "{}")
            if state.get("holder") and condition(state):
                return state
            self.assertLess(time.monotonic(), deadline, state)
            time.sleep(0.05)

    def test_readiness_is_delivered_before_the_wait_for_the_lock_begins(self):
        self.fill_queue()
        process = self.start("--notify", "--wait", "3s", "--", "touch", self.marker)
        time.sleep(4)
        self.assertFalse(self.marker.exists())
        self.receive("READY=1")
        self.assertEqual(process.wait(TIMEOUT), 0)
        self.assertTrue(self.marker.exists())

    def test_signal_ends_the_wait_for_the_manager(self):
        self.fill_queue()
        process = self.start("--notify", "--", "touch", self.marker)
        time.sleep(1)
        process.terminate()
        self.assertEqual(process.wait(TIMEOUT), -signal.SIGTERM)
        self.assertFalse(self.marker.exists())

    def test_absent_manager_delays_nothing(self):
        self.manager.close()
        self.assertEqual(self.start("--notify", "--", "true").wait(TIMEOUT), 0)

    def test_change_of_holder_is_delivered(self):
        first = self.start("--label", "first")
        self.await_state(lambda state: state["waiting"] == 0)
        self.start("--label", "second")
        self.await_state(lambda state: state["waiting"] == 1)
        self.start("--notify", "--", "true")
        self.receive("held by")
        self.fill_queue()
        first.terminate()
        token = self.await_state(lambda state: state["holder"]["label"] == "second")["holder"]["token"]
        time.sleep(1)
        self.receive(f"with token {token}")


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
