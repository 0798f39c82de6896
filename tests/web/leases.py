# SPDX-License-Identifier: Apache-2.0
"""leases.py BUILD DIRECTORY: the checks of leases.sh."""
import os
import resource
import select
import signal
import sys
import time
from pathlib import Path
from typing import Any

from harness import Instance, eventually, receive, run_tests

build, directory = sys.argv[1], Path(sys.argv[2])
files_max = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
ACQUIRE, RENEW, RELEASE = "lease/acquire", "lease/renew", "lease/release"
LONG: dict[str, Any] = {"ttl_ms": 600000, "wait_ms": 600000}


def start(name: str, timeout: str = "20s") -> Instance:
    return Instance(build, directory / f"web-{name}.log", "--act", "--timeout", timeout)


def error_of(document: Any) -> tuple[str, str]:
    return document["error"]["status"], document["error"]["outcome"]


def await_waiters(name: str, count: int, seconds: float = 30) -> None:
    eventually(lambda: one.get(f"lock?name={name}").get("waiting") == count, f"{name}: not {count} waiters", seconds)


def test_any_instance_serves_any_request() -> None:
    fields = {"name": "any", "request_id": "a", "value": "10.0.0.1:80", "label": "report", **LONG}
    lease = one.post(ACQUIRE, **fields)
    assert lease["held"] and not lease["recalled"] and 400000 < lease["lease_ms"] < lease["ttl_ms"] == 600000, lease
    assert two.post(ACQUIRE, **fields)["token"] == lease["token"]
    assert two.post(RENEW, name="any", token=lease["token"])["token"] == lease["token"]
    lock = two.get("lock?name=any")
    assert (lock["value"], lock["holders"][0]["label"]) == ("10.0.0.1:80", "report"), lock
    assert error_of(two.post(ACQUIRE, 409, name="any", wait_ms=0)) == ("HELD", "NOT_DONE")
    assert error_of(two.post(ACQUIRE, 409, name="any", wait_ms=50)) == ("WAIT_EXPIRED", "NOT_DONE")
    two.post(RELEASE, name="any", token=lease["token"], rest_ms=600000)
    assert error_of(one.post(ACQUIRE, 409, name="any", unless_resting=True))[0] == "RESTING"


def test_recall_and_revocation() -> None:
    token = one.post(ACQUIRE, name="recalled", hold_ms=1, **LONG)["token"]
    eventually(lambda: two.post(RENEW, name="recalled", token=token)["recalled"], "hold_ms does not recall the lock")
    one.post("break", name="recalled", token=token)
    assert error_of(two.post(RENEW, 409, name="recalled", token=token))[0] == "RECALLED"
    two.post(RELEASE, name="recalled", token=token)


def test_queue_position_survives_an_instance() -> None:
    token = one.post(ACQUIRE, name="queue", **LONG)["token"]
    with start("stopped") as stopped:
        connection = stopped.begin(ACQUIRE, name="queue", request_id="early", **LONG)
        await_waiters("queue", 1)
    with connection:
        status, document, _ = receive(connection)
    assert (status, error_of(document)) == (504, ("DEADLINE", "UNKNOWN")), document
    late = one.begin(ACQUIRE, name="queue", request_id="late", **LONG)
    await_waiters("queue", 2)
    assert two.post(ACQUIRE, 202, name="queue", request_id="early", ttl_ms=600000, wait_ms=1) == {"held": False}
    with late, two.begin(ACQUIRE, name="queue", request_id="early", **LONG) as early:
        for connection in (early, late):
            one.post(RELEASE, name="queue", token=token)
            granted = receive(connection)[1]["token"]
            assert int(granted) > int(token)
            token = granted


def test_lease_counts_from_the_request_and_ends_with_a_lock_delay() -> None:
    token = one.post(ACQUIRE, name="timed", **LONG)["token"]
    sent = time.monotonic()
    with two.begin(ACQUIRE, name="timed", ttl_ms=3000, wait_ms=600000, delay_ms=600000) as connection:
        await_waiters("timed", 1)
        time.sleep(0.5)
        one.post(RELEASE, name="timed", token=token)
        lease = receive(connection)[1]
    assert 2800 < lease["lease_ms"] < (time.monotonic() - sent) * 1000 + 3000, lease
    eventually(lambda: not one.get("lock?name=timed")["holders"], "the lease does not expire")
    assert time.monotonic() > sent + lease["lease_ms"] / 1000
    assert error_of(one.post(ACQUIRE, 409, name="timed", unless_resting=True))[0] == "RESTING"


def test_disconnect_cancels_a_long_poll() -> None:
    token = one.post(ACQUIRE, name="gone", **LONG)["token"]
    with two.begin(ACQUIRE, name="gone", **LONG):
        await_waiters("gone", 1)
    await_waiters("gone", 0)

    # The grant normally arrives before lockd-web has noticed the disconnect.
    for _ in range(3):
        with two.begin(ACQUIRE, name="gone", **LONG):
            await_waiters("gone", 1)
        one.post(RELEASE, name="gone", token=token)
        token = one.post(ACQUIRE, name="gone", ttl_ms=600000, wait_ms=30000)["token"]


def test_renew_and_release_beside_4096_waiters() -> None:
    if files_max < 9216:
        print("skipped: 4096 waiters need a limit of 9216 open files")
        return
    web, name, limit = two, "overload", 4096
    token = web.post(ACQUIRE, name=name, **LONG)["token"]
    connections = {each.fileno(): each for each in (web.begin(ACQUIRE, name=name, **LONG) for _ in range(limit + 1))}
    responses = select.poll()
    for fd in connections:
        responses.register(fd, select.POLLIN)
    ((fd, _),) = responses.poll(30000)
    status, document, headers = receive(connections[fd])
    assert (status, error_of(document)[0], headers["Retry-After"]) == (503, "BUSY", "1"), document
    responses.unregister(fd)
    await_waiters(name, limit)
    web.post(RENEW, name=name, token=token)
    web.post(RELEASE, name=name, token=token)
    ((fd, _),) = responses.poll(30000)
    assert receive(connections[fd])[0] == 200
    for connection in connections.values():
        connection.close()
    await_waiters(name, 0)


def test_unknown_outcome_is_an_error() -> None:
    nodes = [int(path.read_text()) for path in directory.glob("node*.pid")]
    with start("impatient", "500ms") as web:
        token = one.post(ACQUIRE, name="{unknown}held", **LONG)["token"]
        eventually(lambda: receive(web.begin(RENEW, name="{unknown}held", token=token))[0] == 200, "no renewal")
        for node in nodes:
            os.kill(node, signal.SIGSTOP)
        try:
            connections = [web.begin(ACQUIRE, name="{unknown}a", request_id="a", wait_ms=1),
                           web.begin(ACQUIRE, name="{unknown}b", wait_ms=1),
                           web.begin(ACQUIRE, name="{unknown}c", wait_ms=0),
                           web.begin(RENEW, name="{unknown}held", token=token)]
            for connection in connections:
                status, document, _ = receive(connection)
                assert (status, error_of(document)) == (504, ("DEADLINE", "UNKNOWN")), document
        finally:
            for node in nodes:
                os.kill(node, signal.SIGCONT)
    two.post(ACQUIRE, name="{unknown}a", request_id="a", wait_ms=0)


with start("one") as one, start("two") as two:
    run_tests(globals())
