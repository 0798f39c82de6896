# SPDX-License-Identifier: Apache-2.0
"""The Sentinel clients that the manual prints leave a gateway that is killed, hangs or is cut off from the cluster."""
import contextlib
import os
import re
import select
import socket
import subprocess
import time
from pathlib import Path

from driver import REDIS_PYTHON, run_each
from fixture import BUILD, FOLDER, SELECTED, Gateway, start_cluster, take_port
from processes import PATIENCE, eventually, expect_fast, frozen, killed, run_tests

DOCS = Path(__file__).resolve().parents[3] / "docs"

# These loops follow the printed code. Each sends a line of its input as a command, and prints the reply.
PYTHON_LOOP = """
for line in sys.stdin:
    try:
        print(locks.execute_command(*line.split()), flush=True)
    except redis.RedisError as error:
        print(repr(error), flush=True)
"""
NODE_LOOP = """
require("node:readline").createInterface({input: process.stdin}).on("line", (line) => {
  const words = line.split(" ");
  (locks.call ? locks.call(...words) : locks.sendCommand(false, words)).catch(String).then(console.log);
});
"""


def block(page, text):
    [found] = [code for code in re.findall(r"^```\w+\n(.*?)^```", (DOCS / page).read_text(), re.M | re.S)
               if text in code]
    return found


PROGRAMS = {"redis-py": [*REDIS_PYTHON, "-c", "import redis, sys\n" + block("REDIS.md", "master_for") + PYTHON_LOOP],
            "ioredis": ["node", "-e", block("REDIS.md", "ioredis") + NODE_LOOP],
            "node-redis": ["node", "-e", block("REDIS.md", "createSentinel") + NODE_LOOP]}


@contextlib.contextmanager
def clients(*gateways):
    """Yields a function that repeats a command in every client until it succeeds. KEY stands for the client's key."""
    def succeeds(name, command):
        process = processes[name]
        print(command.replace("KEY", f"{name}-{process.pid}"), file=process.stdin, flush=True)
        assert select.select([process.stdout], [], [], PATIENCE)[0], f"{name} hangs in {command}"
        replies[name] = process.stdout.readline().strip()
        return replies[name] in ("OK", "1", "True")

    def run(command):
        began = time.monotonic()
        run_each(lambda name: eventually(lambda: succeeds(name, command), lambda: (command, replies)), PROGRAMS)
        expect_fast(command, 1000 * (time.monotonic() - began), 15000)

    processes, replies = {}, {}
    with contextlib.ExitStack() as stack:
        for name, (*words, code) in PROGRAMS.items():
            code = re.sub("738([01])", lambda match: str(gateways[int(match[1])].port), code)
            processes[name] = stack.enter_context(subprocess.Popen(
                [*words, code], text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL))
            stack.callback(processes[name].kill)
        yield run


def test_killed_gateway():
    first = Gateway(f"--listen=127.0.0.1:{take_port()}")
    with Gateway() as second, clients(first, second) as run:
        run("SET KEY mine EX 900")
        first.process.kill()
        run("EXPIRE KEY 900")
    for gateway in first, second:
        assert "unknown" not in gateway.log.read_text(), gateway.log.read_text()


def test_gateway_that_hangs():
    with Gateway() as first, Gateway() as second, clients(first, second) as run:
        run("SET KEY mine EX 900")
        with frozen(first):
            run("EXPIRE KEY 900")
            with clients(first, second) as run_new:
                run_new("SET KEY mine EX 900")


def test_gateway_that_is_cut_off():
    """The first gateway has a cluster of its own, so that it alone can lose its connection."""
    with Gateway(f"--endpoints={other.endpoints}", "--timeout=2s") as first, Gateway() as second:
        with clients(first, second) as run:
            run("SET KEY mine EX 900")
            with killed(*other.nodes):
                run("SET KEY mine EX 900")
                with clients(first, second) as run_new:
                    run_new("SET KEY mine EX 900")


def test_program_of_setup_asks_a_silent_gateway_once():
    password, files = "manual-0123456789abcdef", FOLDER / "lockd-certs/gateways/127.0.0.1"
    subprocess.run([BUILD / "cli/lockctl", "cert", "gateway", "127.0.0.1"], cwd=FOLDER, check=True, capture_output=True)
    (files / "users").touch(0o600)
    (files / "users").write_text(f"visitor = app {password}\n")
    options = f"--visitors={files}/users", f"--server-cert={files}/gateway.crt", f"--server-key={files}/gateway.key"
    with socket.create_server(("127.0.0.1", 0)) as silent, Gateway(*options) as gateway:
        sentinels = f"127.0.0.1:{silent.getsockname()[1]},127.0.0.1:{gateway.port}"
        subprocess.run([*REDIS_PYTHON, "-c", block("SETUP.md", "master_for")], cwd=files, input=b"\n", check=True,
                       env={**os.environ, "LOCKD_BEARER_TOKEN": password, "LOCKD_REDIS_SENTINELS": sentinels})
        attempts = 0
        while select.select([silent], [], [], 0)[0]:
            silent.accept()[0].close()
            attempts += 1
        assert attempts == 1, f"the program has asked the silent gateway {attempts} times"


other = start_cluster()
start_cluster()
run_tests(globals(), SELECTED)
