# SPDX-License-Identifier: Apache-2.0
"""The nodes and gateways of the conformance suite, and the faults that it applies to them."""
import contextlib
import json
import os
import signal
import socket
import subprocess
import time
from pathlib import Path

BEARER_TOKEN = "conformance-0123456789abcdef"


def eventually(condition, what, seconds=60):
    end = time.monotonic() + seconds
    while not (result := condition()):
        assert time.monotonic() < end, what
        time.sleep(0.02)
    return result


@contextlib.contextmanager
def frozen(*owners):
    """Stops the processes of these servers or drivers. kill() returns before all threads have stopped."""
    try:
        for owner in owners:
            owner.process.send_signal(signal.SIGSTOP)
        for owner in owners:
            os.waitid(os.P_PID, owner.process.pid, os.WSTOPPED)
        yield
    finally:
        for owner in owners:
            owner.process.send_signal(signal.SIGCONT)


class Server:
    def __init__(self, command, port, log):
        self.command, self.port, self.log = command, port, log
        self.start()

    def start(self):
        with self.log.open("a") as log:
            self.process = subprocess.Popen(self.command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        eventually(self._listens, f"{self.log.stem} does not listen")

    def _listens(self):
        assert self.process.poll() is None, self.log.read_text()
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.port)) == 0

    def kill(self):
        self.process.kill()
        self.process.wait()


@contextlib.contextmanager
def killed(*servers):
    try:
        for server in servers:
            server.kill()
        yield
    finally:
        for server in servers:
            server.start()


class Cluster:
    def __init__(self, build: Path, directory: Path, ports: list[int]):
        self.build, self._directory, self._spare_ports = build, directory, ports[8:10]
        clients, peers, (http, https) = ports[0:3], ports[3:6], ports[6:8]
        self.endpoints = os.environ["LOCKD_ENDPOINTS"] = ",".join(f"127.0.0.1:{port}" for port in clients)
        members = [f"--peer={i + 1} 127.0.0.1:{peers[i]} 127.0.0.1:{clients[i]}" for i in range(3)]
        self.nodes = [
            Server([build / "lockd/lockd", f"--node={i + 1}", f"--data={directory}/node{i + 1}", "--groups=3",
                    f"--listen-peer=127.0.0.1:{peers[i]}", f"--listen-client=127.0.0.1:{clients[i]}", *members],
                   clients[i], directory / f"node{i + 1}.log")
            for i in range(3)]

        users, key, self.ca = directory / "users", directory / "web.key", directory / "web.crt"
        users.touch(0o600)
        users.write_text(f"visitor = tester {BEARER_TOKEN}\n")
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-noenc",
                        "-subj", "/CN=gateway", "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key,
                        "-out", self.ca], check=True, capture_output=True)
        gateway = self._gateway_command = [build / "web/lockd-web", f"--visitors={users}"]
        self.gateways = [
            Server([*gateway, f"--listen=127.0.0.1:{http}"], http, directory / "http.log"),
            Server([*gateway, f"--listen=127.0.0.1:{https}", f"--https-cert={self.ca}", f"--https-key={key}"], https,
                   directory / "https.log")]
        self.urls = [f"http://127.0.0.1:{http}", f"https://127.0.0.1:{https}"]
        self.await_health()

    def stop(self):
        for server in self.gateways + self.nodes:
            server.kill()

    @contextlib.contextmanager
    def isolated_gateway(self):
        """Yields the URL of another gateway, whose only node accepts connections and never answers."""
        http, node = self._spare_ports
        with socket.create_server(("127.0.0.1", node)):
            command = [*self._gateway_command, f"--listen=127.0.0.1:{http}"]
            gateway = Server(["env", f"LOCKD_ENDPOINTS=127.0.0.1:{node}", *command], http,
                             self._directory / "isolated.log")
            try:
                yield f"http://127.0.0.1:{http}"
            finally:
                gateway.kill()

    def attempt(self, *arguments):
        return subprocess.run([self.build / "cli/lockctl", "--timeout=30s", *arguments], capture_output=True,
                              encoding="utf-8")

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

    def waiters(self, name):
        return len(self.show(name).get("waiters", []))

    def is_held(self, name):
        return bool(self.show(name))
