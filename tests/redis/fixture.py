# SPDX-License-Identifier: Apache-2.0
"""Starts nodes, gateways and a Redis server for the tests that run.sh runs. run.sh ends the remaining processes."""
import json
import os
import re
import resource
import subprocess
import sys
import time
from pathlib import Path

from resp import Connection

sys.path.append(str(Path(__file__).parent.parent / "conformance"))
from cluster import Server, eventually, frozen, killed  # noqa: E402

__all__ = ["BUILD", "FOLDER", "Cluster", "Gateway", "RedisServer", "eventually", "frozen", "killed", "run_tests"]

BUILD, FOLDER = Path(sys.argv[1]), Path(sys.argv[2])
_ports = [int(port) for port in sys.argv[3].split()]


class Cluster:
    """Sets LOCKD_ENDPOINTS, which gateways and lockctl then use."""

    def __init__(self, size=1, *options):
        clients, peers = [_ports.pop() for _ in range(size)], [_ports.pop() for _ in range(size)]
        self.endpoints = os.environ["LOCKD_ENDPOINTS"] = ",".join(f"127.0.0.1:{port}" for port in clients)
        members = [f"--peer={i + 1} 127.0.0.1:{peers[i]} 127.0.0.1:{clients[i]}" for i in range(size)]
        self.nodes = [
            Server([BUILD / "lockd/lockd", f"--node={i + 1}", f"--data={FOLDER}/node{port}", *members, *options,
                    f"--listen-peer=127.0.0.1:{peers[i]}", f"--listen-client=127.0.0.1:{port}"],
                   port, FOLDER / f"node{port}.log")
            for i, port in enumerate(clients)]
        self.await_health()

    def command(self, *arguments):
        return [BUILD / "cli/lockctl", f"--endpoints={self.endpoints}", "--timeout=30s", *arguments]

    def attempt(self, *arguments):
        return subprocess.run(self.command(*arguments), capture_output=True, encoding="utf-8")

    def lockctl(self, *arguments):
        result = self.attempt(*arguments)
        assert result.returncode == 0, f"lockctl {arguments}: {result.stderr}"
        return result.stdout.strip()

    def await_health(self):
        eventually(lambda: self.attempt("health").returncode == 0, "the cluster is not healthy")

    def show(self, name):
        """Returns an empty dictionary for a free lock."""
        result = self.attempt("show", "--json", name)
        assert result.returncode == 0 or "not held" in result.stderr, result.stderr
        return json.loads(result.stdout or "{}")


class Gateway:
    """A lockd-redis process. As a context manager, it checks that the process exits cleanly."""
    count = 0

    def __init__(self, *options, files=None):
        def limit_files():
            if files:
                resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))

        Gateway.count += 1
        self.log = FOLDER / f"gateway{Gateway.count}.log"
        with self.log.open("w") as log:
            self.process = subprocess.Popen(
                [BUILD / "gateways/redis/lockd-redis", "--listen=127.0.0.1:0", "--timeout=20s", *options],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, preexec_fn=limit_files)
        self.port = int(self.await_log(r"listening on .*:(\d+)\n")[0])

    def __enter__(self):
        return self

    def __exit__(self, error, *_):
        self.process.terminate()
        try:
            assert self.process.wait(60) == 0, self.log.read_text()
        finally:
            self.process.kill()

    def await_log(self, pattern, count=1):
        def matches():
            found = re.findall(pattern, self.log.read_text())
            assert self.process.poll() is None, self.log.read_text()
            return len(found) >= count and found

        return eventually(matches, f"lockd-redis does not log '{pattern}'")

    def connect(self, tls=None):
        return Connection(self.port, tls)


class RedisServer(Server):
    def __init__(self):
        port = _ports.pop()
        super().__init__(["redis-server", "--bind", "127.0.0.1", "--port", str(port), "--save", "", "--dir", FOLDER],
                         port, FOLDER / "redis.log")

    def connect(self):
        return Connection(self.port)


def run_tests(names):
    """Runs the functions whose names begin with test_, or those that the command line names without that prefix."""
    for name in sys.argv[4:] or [name[5:] for name in names if name.startswith("test_")]:
        began = time.monotonic()
        names[f"test_{name}"]()
        print(f"{name}: {time.monotonic() - began:.1f} s", flush=True)
