# SPDX-License-Identifier: Apache-2.0
"""The time policy of the Python tests, and the processes that they start, stop and wait for.

Each directory that imports this module has a symbolic link to it, so no script needs a search path.
"""
import asyncio
import contextlib
import json
import os
import re
import resource
import signal
import socket
import subprocess
import time
from pathlib import Path

PATIENCE = 60  # seconds; the limit for everything that must happen eventually
TIMING = bool(os.environ.get("LOCKD_TEST_TIMING"))  # the machine is idle; see expect_fast()


def _attempts(what, seconds):
    """The last attempt begins after the limit, so a pause of the test itself cannot cause a failure."""
    assert seconds >= PATIENCE, "a wait cannot be shorter than PATIENCE"
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        yield
    yield
    raise AssertionError(what() if callable(what) else what)


def eventually(condition, what="the condition stays false", seconds=PATIENCE, interval=0.02):
    """Returns the first true result of `condition`. `what` describes a failure, and may be a function."""
    for _ in _attempts(what, seconds):
        if result := condition():
            return result
        time.sleep(interval)


async def eventually_async(condition, what="the condition stays false"):
    for _ in _attempts(what, PATIENCE):
        if result := condition():
            return result
        await asyncio.sleep(0.02)


def expect_fast(what, ms, limit_ms):
    """Prints a duration. Only `scripts/search.sh timing` checks the limit; the test needs the option TIMED."""
    print(f"{what}: {ms:.0f} ms", flush=True)
    assert not TIMING or ms < limit_ms, f"{what}: {ms:.0f} ms exceed the limit of {limit_ms} ms"


def _has_stopped(thread):
    try:
        return re.search(rb"^State:\t[TtZ]", (thread / "status").read_bytes(), re.MULTILINE)
    except (FileNotFoundError, ProcessLookupError):  # the thread has ended
        return True


def freeze(pid):
    """Stops the process and waits for all its threads: kill() returns earlier, and a running thread could reply."""
    os.kill(pid, signal.SIGSTOP)
    eventually(lambda: all(map(_has_stopped, Path(f"/proc/{pid}/task").iterdir())), f"process {pid} does not stop",
               interval=0.001)


@contextlib.contextmanager
def frozen(*targets):
    """A target is a process ID, or an object with the attribute `process`."""
    with contextlib.ExitStack() as stack:
        for target in targets:
            pid = target if isinstance(target, int) else target.process.pid
            stack.callback(os.kill, pid, signal.SIGCONT)
            freeze(pid)
        yield


class Server:
    """A process that listens on a given port, and that can be restarted."""

    def __init__(self, command, port, log, host="127.0.0.1"):
        self.command, self.port, self.log, self.host = command, port, log, host
        self.start()

    def start(self):
        with self.log.open("a") as log:
            self.process = subprocess.Popen(self.command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        eventually(self._listens, f"{self.log.stem} does not listen")

    def _listens(self):
        assert self.process.poll() is None, self.log.read_text()
        with socket.socket() as probe:
            return probe.connect_ex((self.host, self.port)) == 0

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


class GatewayProcess:
    """lockd-web or lockd-redis, on the port that it logs. `files` limits its open files. As a context manager, it
    checks that the process exits cleanly."""

    def __init__(self, program, log, *options, files=None):
        def limit_files():
            if files:
                resource.setrlimit(resource.RLIMIT_NOFILE, (min(files, 1024), files))

        self.log = log
        with log.open("w") as output:
            self.process = subprocess.Popen([program, "--listen", "127.0.0.1:0", *options], stdin=subprocess.DEVNULL,
                                            stdout=output, stderr=output, preexec_fn=limit_files)
        self.port = int(self.await_log(r"listening on .*:(\d+).*\n")[0])

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.terminate()
        try:
            assert self.process.wait(PATIENCE) == 0, self.log.read_text()
        finally:
            self.process.kill()

    def await_log(self, pattern, count=1):
        """Returns the matches of a regular expression, once there are `count` of them."""
        def matches():
            has_ended = self.process.poll() is not None
            found = re.findall(pattern, self.log.read_text())
            assert len(found) >= count or not has_ended, self.log.read_text()
            return len(found) >= count and found

        return eventually(matches, f"{self.log.name} lacks '{pattern}'")

    def segments_to_nodes(self):
        """The number of TCP segments with data that the gateway has sent on its outgoing connections."""
        rows = subprocess.check_output(["ss", "-tinpO", f"sport != :{self.port}"], text=True)
        return sum(map(int, re.findall(rf"pid={self.process.pid},.*data_segs_out:(\d+)", rows)))

    def cpu_seconds(self):
        fields = Path(f"/proc/{self.process.pid}/stat").read_text().split()
        return (int(fields[13]) + int(fields[14])) / os.sysconf("SC_CLK_TCK")


class Cluster:
    """Starts nodes on ports that it removes from `ports`, and sets LOCKD_ENDPOINTS for gateways and lockctl. All
    clients can be made to pass through a proxy. It has no TLS and no access rules; secured.py adds both."""

    def __init__(self, build, directory, ports, size=1, *options, proxy=None):
        self.build = build
        clients, peers = [ports.pop() for _ in range(size)], [ports.pop() for _ in range(size)]
        public = [proxy.forward_to(port) for port in clients] if proxy is not None else clients
        self.endpoints = os.environ["LOCKD_ENDPOINTS"] = ",".join(f"127.0.0.1:{port}" for port in public)
        members = [f"--peer={i + 1} 127.0.0.1:{peers[i]} 127.0.0.1:{public[i]}" for i in range(size)]
        self.nodes = [
            Server([build / "lockd/lockd", f"--node={i + 1}", f"--data={directory}/node{port}", *members, *options,
                    f"--listen-peer=127.0.0.1:{peers[i]}", f"--listen-client=127.0.0.1:{port}",
                    *self.node_options(i + 1)],
                   port, directory / f"node{port}.log")
            for i, port in enumerate(clients)]
        self.await_health()

    def node_options(self, node):
        return []

    def as_user(self, user):
        """Returns the prefix of a command that connects to the nodes as this user."""
        return []

    def command(self, *arguments, user="admin"):
        return [*self.as_user(user), self.build / "cli/lockctl", f"--endpoints={self.endpoints}",
                f"--timeout={PATIENCE}s", *arguments]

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

    def waiters(self, name):
        return len(self.show(name).get("waiters", []))

    def is_held(self, name):
        return bool(self.show(name))


def run_tests(names, selected=()):
    """Runs the functions in `names` that begin with test_, or those that `selected` names without that prefix."""
    for name in selected or [name[5:] for name in names if name.startswith("test_")]:
        began = time.monotonic()
        names[f"test_{name}"]()
        print(f"{name}: {time.monotonic() - began:.1f} s", flush=True)
