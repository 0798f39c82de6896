# SPDX-License-Identifier: Apache-2.0
"""wait_graph.py BUILD DIRECTORY: the checks of wait_graph.sh that need waiters."""
import contextlib
import json
import subprocess
import sys
from pathlib import Path
from typing import Any

from harness import Instance
from processes import PATIENCE, eventually, run_tests

build, directory = sys.argv[1], Path(sys.argv[2])
LONG_MS = 600000
TOKEN = "0123456789abcdef"


def lockctl(*words: str) -> str:
    return subprocess.check_output([f"{build}/cli/lockctl", f"--timeout={PATIENCE}s", *words], encoding="utf-8")


def process(pid: int) -> str:
    return f"worker.js (pid {pid} on build1)"


def hold(name: str, label: str, **fields: Any) -> None:
    web.post("lease/acquire", name=name, label=label, request_id=label, ttl_ms=LONG_MS, **fields)


def enqueue(path: str, name: str, *headers: str, **fields: Any) -> None:
    before = web.get(f"lock?name={name}")["waiting"]
    body = json.dumps({"name": name, "wait_ms": LONG_MS, **fields}).encode()
    stack.enter_context(web.send(f"POST /v1/{path} HTTP/1.1", "Content-Type: application/json",
                                 f"Content-Length: {len(body)}", *headers, body=body))
    eventually(lambda: web.get(f"lock?name={name}")["waiting"] > before, f"{name} has no new waiter")


def wait(name: str, label: str, *headers: str) -> None:
    enqueue("lease/acquire", name, *headers, label=label, ttl_ms=LONG_MS)


def expect_waits(name: str, *expected: tuple[str, str, bool]) -> None:
    """The search has a time limit, which a busy machine can reach. A cycle counts only after a second."""
    def settled(lock: Any) -> Any:
        assert all(each["waiter"]["waited_ms"] >= 1000 for each in lock["waits"] if each["in_cycle"]), lock
        is_young = any(each["waiter"]["waited_ms"] < 1000 for each in lock["waits"]) or lock["held_ms"] < 1000
        return not lock["waits_incomplete"] and not (lock["waits"] and is_young) and lock

    for read in lambda: json.loads(lockctl("why", name, "--json")), lambda: web.get(f"lock?name={name}&waits=true"):
        lock = eventually(lambda: settled(read()), "the search is incomplete", interval=0.2)
        assert tuple((each["holds"], each["awaits"], each["in_cycle"]) for each in lock["waits"]) == expected, lock
        assert lock["possible_deadlock"] == any(each[2] for each in expected)


def test_cycle_across_groups_and_modes() -> None:
    lockctl("cluster", "move", "readers", "--to", "1")
    lockctl("cluster", "move", "pool", "--to", "2")
    hold("entry", process(1), value="left\u202eright")
    for pid in 2, 3:
        hold("readers", process(pid), shared=True)
        hold("pool", process(pid + 2), permits=1, of=2)
    wait("readers", process(1))
    wait("pool", process(3))
    expect_waits("entry", ("entry", "readers", False), ("readers", "pool", False))
    wait("readers", process(5))
    expect_waits("entry", ("entry", "readers", False), ("readers", "pool", True), ("pool", "readers", True))
    text = eventually(lambda: "possible deadlock" in (found := lockctl("why", "entry")) and found)
    print(text, lockctl("why", "pool"))
    assert "held by worker.js on build1, pid 1 " in text and r"value: left\xe2\x80\xaeright" in text
    for verb in "ls", "history":
        assert "{owner} {host} 1 ".format(**web.get("lock?name=entry")) in " ".join(lockctl(verb, "entry").split())


def test_process_of_the_library() -> None:
    hold("second", process(6))
    job = stack.enter_context(subprocess.Popen([f"{build}/cli/lockctl", "lock", "first", "second", "--ttl=10m", "--",
                                                "true"]))
    stack.callback(job.terminate)
    eventually(lambda: web.get("lock?name=second")["waiting"])
    wait("first", process(6))
    expect_waits("first", ("first", "second", True), ("second", "first", True))


def test_threads_that_contend_for_one_lock() -> None:
    hold("contended", process(7))
    wait("contended", process(7))
    expect_waits("contended")


def test_unrelated_clients_of_a_gateway() -> None:
    hold("busy", "other")
    for i, label in enumerate(["billing", "Redis client", "x (pid 0 on h)", "x (pid 8 on h) 2", "x (pid 8 on )"]):
        hold(f"own{i}", label)
        wait("busy", label)
        expect_waits(f"own{i}")
    hold("container", process(9))
    wait("busy", process(9), "X-Forwarded-For: 192.0.2.1", f"Authorization: Bearer {TOKEN}")
    expect_waits("container")
    first, second = (web.post("open", ttl_ms=LONG_MS)["session"] for _ in range(2))
    web.post("acquire", session=first, name="session")
    enqueue("acquire", "busy", session=second)
    expect_waits("session")
    enqueue("acquire", "busy", session=first)
    expect_waits("session", ("session", "busy", False))


def test_waiting_time_spans_polls() -> None:
    def poll() -> Any:
        web.post("lease/acquire", 202, name="polled", request_id="same", wait_ms=50)
        return any(waiter["waited_ms"] > 1000 for waiter in web.get("lock?name=polled")["waiters"])

    hold("polled", "other")
    eventually(poll, "each poll restarts the waiting time")


def test_limit() -> None:
    for i in range(66):
        hold(f"chain{i}", process(100 + i))
        wait(f"chain{i}", process(99 + i))
    assert "the search reached its limit" in lockctl("why", "chain0")
    assert len(web.get("lock?name=chain0&waits=true")["waits"]) < 64


users = directory / "users"
users.touch(0o600)
users.write_text(f"user = ann {TOKEN}\n")
with Instance(build, directory / "web.log", "--act", f"--users={users}", "--timeout=20s") as web, \
        contextlib.ExitStack() as stack:
    run_tests(globals())
