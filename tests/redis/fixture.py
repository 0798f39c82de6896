# SPDX-License-Identifier: Apache-2.0
"""Starts nodes, gateways and a Redis server for the tests that run.sh runs. run.sh ends the remaining processes."""
import json
import os
import re
import resource
import signal
import subprocess
import sys
import time
from pathlib import Path

from resp import Connection

sys.path.append(str(Path(__file__).parent.parent / "conformance"))
from cluster import Server, eventually, frozen, killed  # noqa: E402, F401

BUILD, FOLDER = Path(sys.argv[1]), Path(sys.argv[2])
_ports = [int(port) for port in sys.argv[3].split()]

# The scripts with which lock libraries release and extend a lock.
RELEASE = "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end return 0"
EXTEND = "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('pexpire', KEYS[1], ARGV[2]) end return 0"
HOUR_MS = 3600000  # a TTL that outlasts every test


def take_port():
    """Returns a port that no other test uses, even while nothing listens on it."""
    return _ports.pop()


class Cluster:
    """Sets LOCKD_ENDPOINTS, which gateways and lockctl then use. All clients of a single node can be made to pass
    through a proxy."""

    def __init__(self, size=1, *options, proxy=None):
        clients, peers = [_ports.pop() for _ in range(size)], [_ports.pop() for _ in range(size)]
        public = [proxy.forward_to(clients[0])] if proxy else clients
        self.endpoints = os.environ["LOCKD_ENDPOINTS"] = ",".join(f"127.0.0.1:{port}" for port in public)
        members = [f"--peer={i + 1} 127.0.0.1:{peers[i]} 127.0.0.1:{public[i]}" for i in range(size)]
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

    def leader(self):
        def find():
            nodes = json.loads(self.attempt("status", "--json").stdout or "{}").get("nodes", [])
            return sorted((node["term"], node["node"]) for node in nodes if node.get("role") == "leader")

        return self.nodes[eventually(find, "the cluster has no leader")[-1][1] - 1]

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

    def reload(self):
        """Returns whether all files were valid."""
        outcome = "reloaded users|reload incomplete"
        count = len(re.findall(outcome, self.log.read_text()))
        self.process.send_signal(signal.SIGHUP)
        return self.await_log(outcome, count + 1)[-1] == "reloaded users"

    def cpu_seconds(self):
        fields = Path(f"/proc/{self.process.pid}/stat").read_text().split()
        return (int(fields[13]) + int(fields[14])) / os.sysconf("SC_CLK_TCK")

    def await_idle(self):
        """Fails if the gateway keeps using the CPU."""
        def is_idle():
            before = self.cpu_seconds()
            time.sleep(0.3)
            return self.cpu_seconds() - before < 0.015

        eventually(is_idle, "lockd-redis does not become idle")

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
