# SPDX-License-Identifier: Apache-2.0
"""One secured node with an HTTPS gateway, and a plain one for the proxies. python_http.sh ends their processes."""
import contextlib
import logging
import os
import subprocess
import sys
import textwrap
import unittest
import warnings
from pathlib import Path

import lockd
from processes import PATIENCE, GatewayProcess, eventually
from proxy import Proxy
from secured import SecuredCluster

LONG_TTL = 600  # seconds; a lock that is left behind outlasts every wait
BUILD, DIRECTORY = Path(os.environ["TEST_BUILD"]), Path(os.environ["TEST_DIRECTORY"])

cluster = SecuredCluster(BUILD, DIRECTORY, [int(port) for port in os.environ["TEST_PORTS"].split()], 1)
plain, https = (GatewayProcess(BUILD / "web/lockd-web", DIRECTORY / f"web{tls}.log",
                               *cluster.gateway_options("web", tls)) for tls in (False, True))
URL = f"https://127.0.0.1:{https.port}"
os.environ.update(LOCKD_ENDPOINTS=URL, LOCKD_BEARER_TOKEN=cluster.bearer_token(), LOCKD_TLS_CA=str(cluster.ca))
logging.getLogger("lockd").addHandler(logging.NullHandler())
warnings.filterwarnings("ignore", "subprocess .* is still running")

PROLOGUE = """import warnings; warnings.simplefilter("ignore", DeprecationWarning)
import logging; logging.getLogger("lockd").addHandler(logging.NullHandler())
"""


class GatewayTest(unittest.TestCase):
    def setUp(self):
        self.client, self.name = self.enter(lockd.Client()), self.id()

    def enter(self, manager):
        stack = contextlib.ExitStack()
        self.addCleanup(stack.close)
        return stack.enter_context(manager)

    def proxy(self, **rules):
        return self.enter(Proxy(plain.port, rules))

    def holder(self, suffix=""):
        return self.client.holder(self.name + suffix, timeout=PATIENCE)

    def await_waiters(self, count):
        eventually(lambda: self.holder().waiting == count)

    def await_release(self, context=""):
        eventually(lambda: not self.holder(), f"the lock stays held: {context}")

    def run_program(self, source, python=sys.executable, first="", **variables):
        """The program has the lock's name in `name`. It must succeed without any output."""
        source = f"{first}\n{PROLOGUE}name = {self.name!r}\n{textwrap.dedent(source)}"
        environment = {key: str(value) for key, value in {**os.environ, **variables}.items() if value is not None}
        result = subprocess.run([python, "-c", source], capture_output=True, text=True, timeout=PATIENCE,
                                env=environment)
        self.assertEqual((result.returncode, result.stdout + result.stderr), (0, ""), result.stdout + result.stderr)
