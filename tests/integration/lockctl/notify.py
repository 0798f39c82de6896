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

sys.dont_write_bytecode = True
from processes import PATIENCE, eventually  # noqa: E402

LOCKCTL, DIRECTORY = sys.argv[1], Path(sys.argv[2])


class BusyManager(unittest.TestCase):
    def setUp(self):
        self.lock = self.id()
        self.marker = DIRECTORY / f"{self.lock}.ran"
        self.address = DIRECTORY / "manager"
        self.manager = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.addCleanup(self.manager.close)
        self.manager.bind(str(self.address))
        self.addCleanup(self.address.unlink)
        self.manager.settimeout(PATIENCE)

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
        def matching_state():
            output = subprocess.run([LOCKCTL, "show", self.lock, "--json"], capture_output=True).stdout
            state = json.loads(output or "{}")
            return state.get("holder") and condition(state) and state

        return eventually(matching_state, "the lock does not reach the state")

    def test_readiness_is_delivered_before_the_wait_for_the_lock_begins(self):
        self.fill_queue()
        process = self.start("--notify", "--wait", "3s", "--", "touch", self.marker)
        time.sleep(4)
        self.assertFalse(self.marker.exists())
        self.receive("READY=1")
        self.assertEqual(process.wait(PATIENCE), 0)
        self.assertTrue(self.marker.exists())

    def test_signal_ends_the_wait_for_the_manager(self):
        self.fill_queue()
        process = self.start("--notify", "--", "touch", self.marker)
        time.sleep(1)
        process.terminate()
        self.assertEqual(process.wait(PATIENCE), -signal.SIGTERM)
        self.assertFalse(self.marker.exists())

    def test_absent_manager_delays_nothing(self):
        self.manager.close()
        self.assertEqual(self.start("--notify", "--", "true").wait(PATIENCE), 0)

    def test_change_of_holder_is_delivered(self):
        first = self.start("--label", "first", "--ttl", "10m")
        self.await_state(lambda state: state["waiting"] == 0)
        self.start("--label", "second", "--ttl", "10m")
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
