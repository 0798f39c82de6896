# SPDX-License-Identifier: Apache-2.0
"""A refusal at a limit or quota names it, even while other requests of the same user reach another one."""
import json
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from fixture import SELECTED, start_cluster, start_redis, start_web
from harness import LONG_TTL_MS, receive
from processes import eventually, run_tests
from resp import Connection, refused


def post(path: str, **fields: Any) -> Any:
    body = json.dumps(fields).encode()
    with web.send(f"POST /v1/{path} HTTP/1.1", "Content-Type: application/json", f"Content-Length: {len(body)}",
                  body=body) as connection:
        return receive(connection)[1]


def expect_limit(text: str, path: str, **fields: Any) -> None:
    error = post(path, **fields)["error"]
    assert error["status"] == "LIMIT" and text in error["message"], (text, error)


def set_quotas(quotas: str) -> None:
    cluster.lockctl("rule", "set", "anybody", "all", f"--limit={quotas}")


def test_each_quota() -> None:
    with start_redis() as redis:
        for quota in "locks", "sessions":
            set_quotas(f"{quota}=1")
            expect_limit(f"quota of {quota}", "lease/acquire", name="free", ttl_ms=LONG_TTL_MS)
            refused(Connection(redis.port)("SET", "free", "v", "NX", "PX", LONG_TTL_MS), f"quota of {quota}")
    expect_limit("quota of sessions", "open")


def test_concurrent_refusals() -> None:
    set_quotas("sessions=2,locks=3,waiters=1")
    session = post("open", ttl_ms=LONG_TTL_MS)["session"]
    with ThreadPoolExecutor(16) as pool:
        pool.submit(post, "acquire", session=session, name="held")
        eventually(lambda: json.loads(cluster.lockctl("show", "held", "--json"))["waiters"], "no waiter")
        calls = [call for _ in range(100) for call in (
            pool.submit(expect_limit, "quota of waiters", "acquire", session=session, name="held"),
            pool.submit(expect_limit, "quota of locks", "acquire", session=session, names=["a", "b"]),
            pool.submit(expect_limit, "quota of sessions", "lease/acquire", name="free", ttl_ms=LONG_TTL_MS))]
        failures = [call.exception() for call in calls if call.exception()]
        post("close", session=session)
    assert not failures, failures[0]


def test_holds_of_a_session() -> None:
    set_quotas("locks=2000")
    session = post("open", ttl_ms=LONG_TTL_MS)["session"]
    with ThreadPoolExecutor(16) as pool:
        assert all(pool.map(lambda i: post("acquire", session=session, name=str(i))["held"], range(1024)))
    expect_limit("limit of 1024 holds", "acquire", session=session, name="free")
    post("close", session=session)


cluster = start_cluster()
with start_web() as web:
    assert post("lease/acquire", name="held", ttl_ms=LONG_TTL_MS)["held"]
    run_tests(globals(), SELECTED)
