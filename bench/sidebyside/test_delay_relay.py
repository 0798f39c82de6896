# SPDX-License-Identifier: Apache-2.0
"""Tests the program named by DELAY_RELAY."""

import os
import socket
import subprocess
import time
import unittest
from contextlib import closing
from pathlib import Path

from sidebyside.generator import Generator
from sidebyside.system.ports import Ports

DELAY_US = 30_000


class DelayRelayTest(unittest.TestCase):
    """Only the lower bound of the delay is checked, because it does not depend on machine load."""

    def test_rejects_invalid_arguments(self) -> None:
        for arguments in ([], ["1000", "20000"], ["soon", "20000", "20001"], ["1000", "70000", "20001"]):
            result = subprocess.run([os.environ["DELAY_RELAY"], *arguments], capture_output=True, timeout=10)
            self.assertEqual(result.returncode, 64)

    def test_delays_both_directions_and_delivers_data_before_the_end(self) -> None:
        port = self.enterContext(closing(Ports())).take()
        listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        listener.settimeout(10)
        command = [os.environ["DELAY_RELAY"], str(DELAY_US), str(port), str(listener.getsockname()[1])]
        self.enterContext(Generator(command, Path(os.devnull), 10)).line()
        client = self.enterContext(socket.create_connection(("127.0.0.1", port)))
        server = self.enterContext(listener.accept()[0])

        for sender, receiver in ((client, server), (server, client)):
            data = os.urandom(100_000)
            began = time.monotonic()
            sender.sendall(data)
            sender.shutdown(socket.SHUT_WR)
            receiver.settimeout(10)
            receiver.recv(1, socket.MSG_PEEK)
            self.assertGreaterEqual(time.monotonic() - began, DELAY_US / 1e6)
            with receiver.makefile("rb") as stream:
                self.assertEqual(stream.read(), data)
