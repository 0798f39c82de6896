#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""dev.py BUILD [TEST...]: tests `lockctl dev -- COMMAND`, which uses free ports."""
import contextlib
import json
import os
import pty
import select
import signal
import socket
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections.abc import Iterator
from pathlib import Path

from processes import PATIENCE, eventually, expect_fast, run_tests

LOCKCTL = str(Path(sys.argv[1], "cli/lockctl").resolve())
REPORT = 'echo "$LOCKD_ENDPOINTS $LOCKD_GATEWAYS $LOCKD_REDIS_URL"'


class Run:
    """One `lockctl dev`. All its processes inherit its TMPDIR, which identifies them."""

    def __init__(self, directory: Path, script: str, environment: dict[str, str]) -> None:
        self.directory = directory
        self.process = subprocess.Popen(
            [LOCKCTL, "dev", "--", "sh", "-c", script], env={**os.environ, **environment, "TMPDIR": str(directory)},
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, start_new_session=True)

    def read_line(self) -> str:
        assert select.select([self.process.stdout], [], [], PATIENCE)[0], "the command prints nothing"
        return self.process.stdout.readline().strip()

    def finish(self, status: int, errors: str = "") -> None:
        """Checks the status and standard error. No process or file may outlast lockctl."""
        self.process.stdin.close()
        self.process.wait(PATIENCE)
        assert not (left := remains(self.directory)), left
        assert (result := (self.process.returncode, self.process.stderr.read())) == (status, errors), result


def processes_of(directory: Path) -> dict[int, str]:
    found = {}
    for process in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            if b"TMPDIR=" + bytes(directory) in (process / "environ").read_bytes().split(b"\0"):
                found[int(process.name)] = (process / "comm").read_text().strip()
    return found


def remains(directory: Path) -> list[object]:
    return [*processes_of(directory).items(), *directory.iterdir()]


@contextlib.contextmanager
def temporary_directory() -> Iterator[Path]:
    with tempfile.TemporaryDirectory(suffix=" # $odd \\name") as name:
        try:
            yield Path(name)
        finally:
            for pid in processes_of(Path(name)):
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)


@contextlib.contextmanager
def dev(script: str, **environment: str) -> Iterator[Run]:
    with temporary_directory() as directory:
        yield Run(directory, script, environment)


def acquire_over_http(url: str, name: str) -> bool:
    body = json.dumps({"name": name, "wait_ms": 0, "ttl_ms": 600000}).encode()
    request = urllib.request.Request(f"{url}/v1/lease/acquire", body, {"Content-Type": "application/json"})
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=PATIENCE) as response:
        return json.load(response)["held"]


def acquire_over_redis(url: str, key: str) -> bool:
    host, port = url.removeprefix("redis://").split(":")
    with socket.create_connection((host, int(port)), PATIENCE) as connection:
        connection.sendall(f"SET {key} mine NX PX 600000\r\n".encode())
        return connection.recv(100) == b"+OK\r\n"


def test_all_addresses_serve_one_cluster() -> None:
    began = time.monotonic()
    with dev(f"{REPORT}; cat") as run:
        endpoints, web, redis = run.read_line().split()
        expect_fast("ready", (time.monotonic() - began) * 1000, 1000)
        assert acquire_over_http(web, "web")
        assert acquire_over_redis(redis, "key")
        for name, status in (("web", 75), ("redis/0/key", 75), ("free", 0)):
            command = [LOCKCTL, "--endpoints", endpoints, "--tls-ca", "off", "lock", name, "--try", "--", "true"]
            assert subprocess.run(command, capture_output=True, timeout=PATIENCE).returncode == status, name
        run.finish(0)


def test_exit_status() -> None:
    for script, status in (("exit 7", 7), ("kill -TERM $$", -signal.SIGTERM)):
        with dev(script) as run:
            run.finish(status)
    for program, status in (("/no/such/program", 127), ("/", 126)):
        result = subprocess.run([LOCKCTL, "dev", "--", program], capture_output=True, text=True, timeout=PATIENCE)
        assert result.returncode == status and f"cannot run '{program}'" in result.stderr, result


def test_slow_disk_is_not_reported() -> None:
    with tempfile.NamedTemporaryFile(buffering=0) as delay_ms:
        delay_ms.write(b"0")
        script = 'echo 200 1<>"$1"; "$0" lock a -- true'
        result = subprocess.run([Path(sys.argv[1], "bench/load/sync-delay"), delay_ms.name, LOCKCTL, "dev", "--",
                                 "sh", "-c", script, LOCKCTL, delay_ms.name], capture_output=True, timeout=PATIENCE)
        assert result.returncode == 0 and b"disk is slow" not in result.stderr, result


def test_cluster_outlasts_a_signalled_command() -> None:
    script = f"trap '\"$LOCKCTL\" lock last -- true && exit 9' TERM; {REPORT}; while :; do sleep 0.05; done"
    with dev(script, LOCKCTL=LOCKCTL) as run:
        run.read_line()
        run.process.terminate()
        run.finish(9)


def test_background_processes_end() -> None:
    with dev("setsid sleep 600 & sleep 600 &") as run:
        run.finish(0)


def test_sigkill_leaves_nothing() -> None:
    for kill in (os.kill, os.killpg):
        with dev(f"setsid sleep 600 & {REPORT}; sleep 600") as run:
            run.read_line()
            assert {"lockd", "lockd-web", "lockd-redis"} <= set(processes_of(run.directory).values())
            kill(run.process.pid, signal.SIGKILL)
            eventually(lambda: not remains(run.directory), lambda: f"{kill.__name__}: {remains(run.directory)}")


def test_sigkill_during_the_start_leaves_nothing() -> None:
    with dev("sleep 600") as run:
        eventually(lambda: any(run.directory.glob("*/data")), interval=0.001)
        os.killpg(run.process.pid, signal.SIGKILL)
        eventually(lambda: not remains(run.directory), lambda: str(remains(run.directory)))


def test_failed_service_is_reported() -> None:
    with dev(f"{REPORT}; cat; exit 3") as run:
        run.read_line()
        pid, = (pid for pid, name in processes_of(run.directory).items() if name == "lockd-web")
        os.kill(pid, signal.SIGKILL)
        eventually(lambda: not Path(f"/proc/{pid}").exists())
        run.finish(3, "lockctl: dev: lockd-web was killed by signal 9\n")


def test_parallel_runs_are_independent() -> None:
    with contextlib.ExitStack() as stack:
        runs = [stack.enter_context(dev(f"{REPORT}; cat")) for _ in range(4)]
        for run in runs:
            assert acquire_over_http(run.read_line().split()[1], "same")
        for run in runs:
            run.finish(0)


def test_settings_of_another_cluster_are_ignored() -> None:
    with tempfile.TemporaryDirectory() as other:
        Path(other, "lockd").mkdir()
        Path(other, "lockd/lockctl.conf").write_text(
            f"endpoints = {other}/socket\ntls-ca = ca.crt\ntls-cert = user.crt\ntls-key = user.key\n")
        script = '"$LOCKCTL" lock a -- true && echo "token:$LOCKD_BEARER_TOKEN$LOCKD_BEARER_TOKEN_FILE"'
        script += ' && [ "redis://$LOCKD_REDIS_SENTINELS" = "$LOCKD_REDIS_URL" ]'
        with dev(script, LOCKCTL=LOCKCTL, XDG_CONFIG_HOME=other, LOCKD_ENDPOINTS=f"{other}/socket",
                 LOCKD_CONF_TLS="require", LOCKD_TLS_CERT="user.crt", LOCKD_BEARER_TOKEN="secret",
                 LOCKD_BEARER_TOKEN_FILE="token",
                 LOCKD_REDIS_SENTINELS="127.0.0.2:7379", RUNTIME_DIRECTORY=other, STATE_DIRECTORY=other) as run:
            assert (line := run.read_line()) == "token:", line
            run.finish(0)
        assert os.listdir(other) == ["lockd"]


def test_unusable_temporary_directory() -> None:
    with temporary_directory() as directory:
        errors = Run(directory / "missing", "true", {}).process.communicate(timeout=PATIENCE)[1]
        assert "set TMPDIR to a writable directory" in errors, errors


def test_interactive_shell() -> None:
    """A ^C ends the shell's foreground job, but not the cluster."""
    with temporary_directory() as directory:
        pid, terminal = pty.fork()
        if pid == 0:
            signal.signal(signal.SIGINT, signal.SIG_DFL)
            os.execve(LOCKCTL, [LOCKCTL, "dev", "--", "bash", "--norc"],
                      {**os.environ, "TMPDIR": str(directory), "LOCKCTL": LOCKCTL, "HISTFILE": "", "PS1": "prompt>"})

        def type_after(expected: bytes, keys: bytes) -> None:
            shown = b""
            while expected not in shown:
                assert select.select([terminal], [], [], PATIENCE)[0], shown
                shown += os.read(terminal, 4096)
            os.write(terminal, keys)

        type_after(b"prompt>", b"sh -c 'echo job$((1 + 1)); exec sleep 600'\n")
        type_after(b"job2", b"\x03")
        type_after(b"prompt>", b'"$LOCKCTL" lock a -- true && exit 5\n')
        assert os.waitstatus_to_exitcode(eventually(lambda: os.waitpid(pid, os.WNOHANG)[1])) == 5
        assert not remains(directory), remains(directory)


def test_tokens_increase_from_run_to_run() -> None:
    """At least two of three runs begin in the same epoch."""
    script = 'for i in 1 2 3; do "$0" lock bank -- printenv LOCKD_TOKEN; done'
    tokens = [int(token) for _ in range(3) for token in
              subprocess.check_output([LOCKCTL, "dev", "--", "sh", "-ec", script, LOCKCTL], timeout=PATIENCE).split()]
    assert len(tokens) == 9 and tokens == sorted(set(tokens)), tokens


run_tests(globals().copy(), sys.argv[2:])
