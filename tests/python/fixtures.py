# SPDX-License-Identifier: Apache-2.0
"""Fixtures for tests against one node: $LOCKD_ENDPOINTS, whose process is $LOCKD_NODE_PID.

A test that waits forever is ended by the timeout of tests/integration/library/python.sh.
"""

import contextlib
import os
import signal
import subprocess
import sys
import textwrap
import threading
import unittest
from collections.abc import Callable

import lockd
from processes import PATIENCE, eventually, frozen

LONG_TTL = 600  # seconds; neither a busy machine nor a wait for a forgotten lock lets it expire


def frozen_node() -> contextlib.AbstractContextManager:
    return frozen(int(os.environ["LOCKD_NODE_PID"]))


def lockctl(*arguments: str) -> None:
    subprocess.run([os.environ["LOCKCTL"], f"--timeout={PATIENCE}s", *arguments], check=True, capture_output=True)


class Cluster(unittest.TestCase):
    def setUp(self) -> None:
        self.client = self.enterContext(lockd.Client())
        self.session = self.enterContext(self.client.session(LONG_TTL, label="test"))
        self.name = f"python/{self.id()}"

    def enterContext(self, manager):  # new in Python 3.11
        stack = contextlib.ExitStack()
        self.addCleanup(stack.close)
        return stack.enter_context(manager)

    def waiting(self) -> int:
        holder = self.client.holder(self.name)
        return holder.waiting if holder else 0

    def assert_released(self, context: object = "") -> None:
        """The lock is free, or becomes free without any further call by its holder."""
        try:
            self.session.acquire(self.name, wait=PATIENCE).release()
        except lockd.WaitExpired:
            self.fail(f"the lock is still held: {context}")

    def interrupt(self, call: Callable[[], object]) -> None:
        """Press Ctrl-C while `call` waits in the queue."""

        def when_it_waits() -> None:
            eventually(lambda: self.waiting() == 1)
            os.kill(os.getpid(), signal.SIGINT)

        thread = threading.Thread(target=when_it_waits)
        thread.start()
        with self.assertRaises(KeyboardInterrupt):
            call()
        thread.join()

    def run_program(self, source: str, python: str = sys.executable) -> None:
        """Run a program that has the lock name in `name`. It must succeed without any output."""
        source = f"name = {self.name!r}\n" + textwrap.dedent(source)
        result = subprocess.run([python, "-c", source], capture_output=True, text=True, timeout=PATIENCE)
        output = result.stdout + result.stderr
        self.assertEqual((result.returncode, output), (0, ""), output)
