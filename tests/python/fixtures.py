# SPDX-License-Identifier: Apache-2.0
"""Fixtures for tests against one node: $LOCKD_ENDPOINTS, whose process is $LOCKD_NODE_PID.

A test that waits forever is ended by the timeout of tests/integration/library/python.sh.
"""

import contextlib
import os
import pathlib
import signal
import subprocess
import sys
import textwrap
import threading
import time
import unittest
from collections.abc import Callable, Iterator

import lockd


def eventually(holds: Callable[[], object]) -> None:
    while not holds():
        time.sleep(0.01)


def freeze(pid: int) -> None:
    """Stops the process and waits for all its threads: kill() returns earlier, and a running thread could reply."""
    os.kill(pid, signal.SIGSTOP)
    threads = pathlib.Path(f"/proc/{pid}/task")
    eventually(lambda: all("State:\tT" in status.read_text() for status in threads.glob("*/status")))


@contextlib.contextmanager
def frozen_node() -> Iterator[None]:
    node = int(os.environ["LOCKD_NODE_PID"])
    freeze(node)
    try:
        yield
    finally:
        os.kill(node, signal.SIGCONT)


def lockctl(*arguments: str) -> None:
    subprocess.run([os.environ["LOCKCTL"], *arguments], check=True, capture_output=True)


class Cluster(unittest.TestCase):
    def setUp(self) -> None:
        self.client = self.enterContext(lockd.Client())
        self.session = self.enterContext(self.client.session(label="test"))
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
            self.session.acquire(self.name, wait=5).release()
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
        result = subprocess.run([python, "-c", source], capture_output=True, text=True, timeout=40)
        output = result.stdout + result.stderr
        self.assertEqual((result.returncode, output), (0, ""), output)
