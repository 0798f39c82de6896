# SPDX-License-Identifier: Apache-2.0
"""leases.py BUILD DIRECTORY: the checks of leases.sh."""
import contextlib
import resource
import select
import socket
import sys
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from harness import LONG_TTL_MS, Instance, receive
from processes import PATIENCE, eventually, expect_fast, frozen, run_tests

build, directory = sys.argv[1], Path(sys.argv[2])
nodes = [int(path.read_text()) for path in directory.glob("node*.pid")]
files_max = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
ACQUIRE, RENEW, RELEASE = "lease/acquire", "lease/renew", "lease/release"
TRY_PATIENCE = 0.6  # seconds after which a closed connection cancels a try-lock
LONG: dict[str, Any] = {"ttl_ms": LONG_TTL_MS, "wait_ms": 600000}


def start(name: str, timeout: str = "20s") -> Instance:
    return Instance(build, directory / f"web-{name}.log", "--act", "--timeout", timeout)


def error_of(document: Any) -> tuple[str, str]:
    return document["error"]["status"], document["error"]["outcome"]


def await_waiters(name: str, count: int) -> None:
    eventually(lambda: one.get(f"lock?name={name}").get("waiting") == count, f"{name}: not {count} waiters")


def is_free(name: str) -> bool:
    return not one.get(f"lock?name={name}").get("holders")


def test_keep_alive() -> None:
    lease = one.post(ACQUIRE, name="kept", **LONG)
    held = {"name": "kept", "token": lease["token"]}
    # The first keep-alive after a slot move is logged.
    eventually(lambda: len({one.post(RENEW, keep_alive=True, **held)["ttl_version"] for _ in range(2)}) == 1,
               "every keep-alive is written to the log")
    refusal = one.post(RENEW, 400, keep_alive=True, value="new", ttl_version=lease["ttl_version"], **held)
    assert refusal["error"]["field"] == "keep_alive", refusal
    one.post("recall", **held)
    assert one.post(RENEW, keep_alive=True, **held)["recalled"]
    one.post("break", **held)
    assert error_of(one.post(RENEW, 409, keep_alive=True, **held))[0] == "RECALLED"
    one.post(RELEASE, **held)
    assert error_of(one.post(RENEW, 409, keep_alive=True, **held))[0] == "NOT_HOLDER"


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


def test_standard_and_older_field_names() -> None:
    held = {"name": "aliases", "token": one.post(ACQUIRE, name="aliases", **LONG)["token"]}
    assert "older name" in one.post(RELEASE, 400, cooldown_ms=1, rest_ms=2, **held)["error"]["message"]
    for field in "cooldown_ms", "rest_ms":
        assert one.post(RELEASE, 400, **held, **{field: -1})["error"]["field"] == field
    one.post(RELEASE, cooldown_ms=600000, rest_ms=None, **held)
    assert error_of(one.post(ACQUIRE, 409, name="aliases", unless_cooldown=True))[0] == "RESTING"
    own = {"session": one.post("open", ttl_ms=LONG_TTL_MS)["session"], "name": "aliases/own"}
    one.post("acquire", **own)
    assert error_of(one.post("acquire", 409, **own, unless_deadlock=True))[0] == "DEADLOCK"
    assert "unless_deadlock" in one.post("acquire", 400, **own, unless_circle=True)["error"]["message"]


def test_refusal_names_both_sizes() -> None:
    one.post(ACQUIRE, name="sizes", permits=1, of=3, **LONG)
    session = {"session": one.post("open", ttl_ms=LONG_TTL_MS)["session"]}
    for route, fields in (ACQUIRE, {}), ("acquire", session):
        for wait_ms in 0, 20:
            eventually(lambda: "has size 3, not 5" in one.post(
                route, 409, name="sizes", permits=1, of=5, wait_ms=wait_ms, **fields)["error"]["message"])

    def explains_burst() -> bool:
        with contextlib.ExitStack() as stack:
            with frozen(*nodes):
                burst = [stack.enter_context(one.begin(ACQUIRE, name="sizes", permits=1, of=5, wait_ms=0))
                         for _ in range(100)]
            return all("has size 3, not 5" in receive(connection)[1]["error"]["message"] for connection in burst)

    eventually(explains_burst)
    assert "size" not in one.post(ACQUIRE, 409, name="sizes", permits=3, of=3, wait_ms=0)["error"]["message"]


def test_shared_leases() -> None:
    first, second = (one.post(ACQUIRE, name="read", request_id=each, shared=True, value=each, **LONG) for each in "ab")
    assert (first["mode"], first["token"]) == ("shared", second["token"]), (first, second)
    held = {"name": "read", "token": first["token"]}
    assert error_of(two.post(ACQUIRE, 409, name="read", request_id="a", **LONG))[0] == "MISMATCH"
    for route in RENEW, RELEASE:
        assert "request ID" in two.post(route, 400, **held)["error"]["message"]
        assert error_of(two.post(route, 409, request_id="c", **held))[0] == "NOT_HOLDER"
    keep_alive = {"request_id": "b", "keep_alive": True, **held}
    eventually(lambda: len({two.post(RENEW, **keep_alive)["ttl_version"] for _ in range(2)}) == 1,
               "every keep-alive is written to the log")
    change = {"request_id": "b", "ttl_version": two.post(RENEW, request_id="b", **held)["ttl_version"], **held}
    assert "exclusive" in two.post(RENEW, 400, value="new", **change)["error"]["message"]
    assert two.post(RENEW, ttl_ms=7200000, **change)["ttl_ms"] == 7200000
    assert two.post(RENEW, request_id="a", **held)["ttl_ms"] == LONG_TTL_MS

    with one.begin(ACQUIRE, name="read", request_id="writer", **LONG) as writer:
        await_waiters("read", 1)
        assert error_of(two.post(ACQUIRE, 409, name="read", request_id="d", shared=True, wait_ms=0))[0] == "HELD"
        two.post(RELEASE, request_id="a", **held)
        assert error_of(two.post(RENEW, 409, request_id="a", **held))[0] == "NOT_HOLDER"
        one.post("recall", **held)
        assert two.post(RENEW, request_id="b", **held)["recalled"]
        two.post(RELEASE, request_id="b", **held)
        lease = receive(writer)[1]
    assert lease["mode"] == "exclusive" and int(lease["token"]) > int(first["token"]), lease
    two.post(RELEASE, name="read", token=lease["token"], request_id="writer", rest_ms=600000)
    assert error_of(one.post(ACQUIRE, 409, name="read", request_id="e", shared=True, wait_ms=0))[0] == "RESTING"


def test_semaphore_leases_and_sessions() -> None:
    session = one.post("open", ttl_ms=LONG_TTL_MS)["session"]
    one.post("acquire", session=session, name="pool", permits=1, of=4)
    small, large = (one.post(ACQUIRE, name="pool", permits=permits, of=4, **LONG) for permits in (1, 2))
    assert small["mode"] == "semaphore" and int(small["token"]) < int(large["token"]), (small, large)
    assert error_of(two.post(ACQUIRE, 409, name="pool", permits=1, of=4, wait_ms=0))[0] == "HELD"
    assert two.post(RENEW, name="pool", token=large["token"])["token"] == large["token"]
    with two.begin(ACQUIRE, name="pool", permits=3, of=4, **LONG) as waiter:
        await_waiters("pool", 1)
        two.post(RELEASE, name="pool", token=large["token"])
        assert one.get("lock?name=pool")["waiting"] == 1
        one.post("close", session=session)
        assert receive(waiter)[0] == 200
    two.post(RENEW, name="pool", token=small["token"])


def test_recall_and_revocation() -> None:
    token = one.post(ACQUIRE, name="recalled", hold_ms=2000, **LONG)["token"]
    eventually(lambda: two.post(RENEW, name="recalled", token=token)["recalled"], "hold_ms does not recall the lock")
    one.post("break", name="recalled", token=token)
    assert error_of(two.post(RENEW, 409, name="recalled", token=token))[0] == "RECALLED"
    two.post(RELEASE, name="recalled", token=token)


def end_grant(how: str, name: str) -> None:
    lock = eventually(lambda: (lock := two.get(f"lock?name={name}")).get("holders") and lock)
    two.post(how, name=name, token=lock["token"])


def test_acquire_returns_no_ending_lease() -> None:
    """A recall or a revocation precedes the repetition of a request whose first response was lost."""
    for how in "recall", "break":
        request = {"name": f"ending/{how}", "request_id": "a", **LONG}
        token = one.post(ACQUIRE, **request)["token"]
        end_grant(how, request["name"])
        assert error_of(one.post(ACQUIRE, 409, **request))[0] == "RECALLED"
        two.post(RELEASE, name=request["name"], token=token)  # the first caller may have been working


def test_acquire_returns_no_ending_hold() -> None:
    """The lock is granted and then recalled or revoked between two polls."""
    for how in "recall", "break":
        name, session = f"hold/{how}", one.post("open", ttl_ms=20000)["session"]
        first = two.post(ACQUIRE, name=name, **LONG)["token"]
        assert not one.post("acquire", 202, session=session, name=name, hold="h")["held"]
        two.post(RELEASE, name=name, token=first)
        end_grant(how, name)
        one.post("acquire", 409, session=session, name=name, hold="later", wait_ms=50)  # its reply follows the event
        assert error_of(one.post("acquire", 409, session=session, name=name, hold="h"))[0] == "RECALLED"
        eventually(lambda: is_free(name))

        one.post("acquire", session=session, name=name, hold="h")
        end_grant(how, name)
        eventually(lambda: one.post("renew", session=session)["holds"][0]["recall"])
        assert error_of(one.post("acquire", 409, session=session, name=name, hold="h"))[0] == "RECALLED"
        one.post("release", session=session, hold="h")
        one.post("close", session=session)


def test_ended_waiter_gets_no_grant() -> None:
    session = {"session": one.post("open", ttl_ms=LONG_TTL_MS)["session"]}
    for path, fields in (ACQUIRE, {"request_id": "a", **LONG}), (ACQUIRE, LONG), ("acquire", session):
        name = f"ended/{uuid.uuid4()}"
        token = two.post(ACQUIRE, name=name, **LONG)["token"]
        with one.begin(path, name=name, **fields) as waiter:
            await_waiters(name, 1)
            two.post("end-session", id=two.get(f"lock?name={name}")["waiters"][0]["session"])
            two.post(RELEASE, name=name, token=token)
            status, document, _ = receive(waiter)
        assert status == 409 and error_of(document)[0] in ("RECALLED", "CANCELLED"), (path, document)


def test_session_survives_an_immediate_revocation() -> None:
    """The revoked lock is granted between two polls, so that no response has reported it."""
    session = one.post("open", ttl_ms=20000)["session"]
    first = two.post(ACQUIRE, name="unpolled", **LONG)["token"]
    one.post("acquire", 202, session=session, name="unpolled", hold="revoked")
    two.post(RELEASE, name="unpolled", token=first)
    one.post("acquire", session=session, name="unaffected", hold="kept")
    two.post("break", name="unpolled", token=two.get("lock?name=unpolled")["token"], now=True)
    one.post("acquire", 409, session=session, name="unaffected", wait_ms=50)  # its reply follows the event
    eventually(lambda: any(hold["recall"] == "taken" for hold in one.post("renew", session=session)["holds"]))
    assert not one.post("renew", session=session)["jeopardy"]
    one.post("release", session=session, hold="kept")
    one.post("close", session=session)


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
        token = one.post(ACQUIRE, name="gone", **LONG)["token"]


def test_disconnected_caller_never_starts_its_ttl() -> None:
    hour: dict[str, Any] = {"request_id": "left", "ttl_ms": 3600000}
    names = [f"left{i}" for i in range(3)]
    for name in names:
        token = one.post(ACQUIRE, name=name, **LONG)["token"]
        with two.begin(ACQUIRE, name=name, wait_ms=600000, **hour):
            await_waiters(name, 1)
        one.post(RELEASE, name=name, token=token)
    for name in names:
        eventually(lambda: is_free(name), f"{name} is held for a caller that has left")


def test_closed_connection_starts_no_acquire() -> None:
    with frozen(two):
        connection = two.begin(ACQUIRE, name="closed", request_id="a", ttl_ms=3600000, wait_ms=0)
        connection.shutdown(socket.SHUT_WR)
        time.sleep(TRY_PATIENCE)
    with connection:
        assert b" 200 " not in connection.recv(65536)
    assert is_free("closed")


def test_try_lock_serves_a_client_that_closes_its_sending_side() -> None:
    def is_granted() -> bool:
        with web.begin(ACQUIRE, name=f"half-closed-{uuid.uuid4()}", wait_ms=0) as connection:
            connection.shutdown(socket.SHUT_WR)
            return b" 200 " in connection.recv(65536)

    with start("half-closed") as web:
        eventually(is_granted, "no try-lock was granted")


def test_try_lock_of_a_disconnected_caller_is_given_up() -> None:
    for name, fields in ("{try}a", {"request_id": "a"}), ("{try}b", {}):
        with frozen(*nodes), two.begin(ACQUIRE, name=name, ttl_ms=3600000, wait_ms=0, **fields):
            time.sleep(TRY_PATIENCE)
        one.post(ACQUIRE, name=name + "-later", **LONG)
        time.sleep(0.5)  # lets a claim commit
        eventually(lambda: is_free(name), f"{name} is held for a caller that has left")


def test_withdrawal() -> None:
    token = one.post(ACQUIRE, name="withdrawn", request_id="holder", **LONG)["token"]
    with one.begin(ACQUIRE, name="withdrawn", request_id="waiter", **LONG) as connection:
        await_waiters("withdrawn", 1)
        two.post(RELEASE, name="withdrawn", request_id="waiter")
        status, document, _ = receive(connection)
    assert (status, error_of(document)[0]) == (409, "CANCELLED"), document
    two.post(RELEASE, name="withdrawn", request_id="unknown", rest_ms=600000)
    lock = one.get("lock?name=withdrawn")
    assert (lock["token"], lock["waiting"]) == (token, 0), lock
    two.post(RELEASE, name="withdrawn", request_id="holder", rest_ms=600000)
    assert error_of(one.post(ACQUIRE, 409, name="withdrawn", unless_resting=True))[0] == "RESTING"


def test_workers_with_short_waits_keep_getting_grants() -> None:
    tokens: list[int] = []
    withdrawn: list[str] = []
    end = time.monotonic() + PATIENCE

    def work(web: Instance) -> None:
        while len(tokens) < 30:
            assert time.monotonic() < end, f"{len(tokens)} grants and {len(withdrawn)} withdrawals"
            request_id = str(uuid.uuid4())
            with web.begin(ACQUIRE, name="workers", request_id=request_id, ttl_ms=LONG_TTL_MS,
                           wait_ms=300) as connection:
                status, document, _ = receive(connection)
            assert status in (200, 202, 504), document
            if status == 200:
                tokens.append(int(document["token"]))
                time.sleep(0.1)
                web.post(RELEASE, name="workers", token=document["token"])
            else:
                web.post(RELEASE, name="workers", request_id=request_id)
                withdrawn.append(request_id)

    with ThreadPoolExecutor(6) as pool:
        list(pool.map(work, [one, two] * 3))
    assert withdrawn and tokens == sorted(set(tokens)), (withdrawn, tokens)


def test_change_of_ttl_and_value() -> None:
    lease = one.post(ACQUIRE, name="changed", value="first", **LONG)
    held = {"name": "changed", "token": lease["token"]}
    longer = two.post(RENEW, **held, ttl_ms=7200000, value="second", ttl_version=lease["ttl_version"])
    assert longer["token"] == lease["token"] and 600000 < longer["lease_ms"] < longer["ttl_ms"] == 7200000, longer
    lock = one.get("lock?name=changed")
    assert (lock["value"], lock["holders"][0]["ttl_version"]) == ("second", longer["ttl_version"]), lock

    renewed = one.post(RENEW, **held)
    for version in 0, lease["ttl_version"], longer["ttl_version"]:
        error = two.post(RENEW, 409, **held, ttl_ms=3000, ttl_version=version)["error"]
        assert (error["status"], error["field"]) == ("MISMATCH", "ttl_version"), error
    emptied = two.post(RENEW, **held, value="", ttl_version=renewed["ttl_version"])
    assert emptied["ttl_ms"] == 7200000 and one.get("lock?name=changed")["value"] is None, emptied
    assert two.post(RENEW, **held, ttl_ms=3000, ttl_version=emptied["ttl_version"])["lease_ms"] < 3000
    eventually(lambda: is_free("changed"), "the shorter TTL does not apply")


def test_grant_after_a_long_wait_is_usable() -> None:
    token = one.post(ACQUIRE, name="slow", **LONG)["token"]
    other = one.post(ACQUIRE, name="slow-id", **LONG)["token"]
    short: dict[str, Any] = {"ttl_ms": 3000, "wait_ms": 600000}
    with two.begin(ACQUIRE, name="slow", **short) as plain, \
            two.begin(ACQUIRE, name="slow-id", request_id="a", **short) as with_id:
        await_waiters("slow", 1)
        await_waiters("slow-id", 1)
        queued = time.monotonic()
        time.sleep(16)  # the allowance for clock drift during this time exceeds the TTL
        waited_ms = (time.monotonic() - queued) * 1000
        one.post(RELEASE, name="slow", token=token)
        lease = receive(plain)[1]
        assert lease["ttl_ms"] > 3000 and lease["lease_ms"] > waited_ms + 1000, lease
        one.post(RELEASE, name="slow-id", token=other)
        assert receive(with_id)[0] == 202
    lease = one.post(ACQUIRE, name="slow-id", request_id="a", **short)
    assert lease["ttl_ms"] == 3000 and lease["lease_ms"] > 1000, lease


def test_wait_ends_on_time_in_an_outage() -> None:
    one.post(ACQUIRE, name="outage", **LONG)
    with frozen(*nodes):
        # Both start at once. After 1.5 s, the gateway closes the silent connection, and a new request is not sent.
        sent = time.monotonic()
        connections = [one.begin(ACQUIRE, name="outage", wait_ms=100, request_id="a"),
                       one.begin(ACQUIRE, name="outage", wait_ms=100)]
        for connection in connections:
            status, document, _ = receive(connection)
            assert (status, error_of(document)[0]) == (504, "DEADLINE"), document
            expect_fast("a wait of 100 ms with a --timeout of 20 s", (time.monotonic() - sent) * 1000, 20000)
    one.post(RELEASE, name="outage", request_id="a")


def test_renew_and_release_beside_4096_waiters() -> None:
    if files_max < 13312:
        print("skipped: 4096 waiters need a limit of 13312 open files")
        return
    web, name, limit = two, "overload", 4096
    token = web.post(ACQUIRE, name=name, **LONG)["token"]
    connections = {each.fileno(): each for each in (web.begin(ACQUIRE, name=name, **LONG) for _ in range(limit + 1))}
    responses = select.poll()
    for fd in connections:
        responses.register(fd, select.POLLIN)
    ((fd, _),) = responses.poll(PATIENCE * 1000)
    status, document, headers = receive(connections[fd])
    assert (status, error_of(document)[0], headers["Retry-After"]) == (503, "BUSY", "1"), document
    responses.unregister(fd)
    await_waiters(name, limit)
    web.post(RENEW, name=name, token=token)
    web.post(RELEASE, name=name, token=token)
    ((fd, _),) = responses.poll(PATIENCE * 1000)
    assert receive(connections[fd])[0] == 200
    for connection in connections.values():
        connection.close()
    await_waiters(name, 0)


def test_unknown_outcome_is_an_error() -> None:
    with start("impatient", "500ms") as web:
        token = one.post(ACQUIRE, name="{unknown}held", **LONG)["token"]
        eventually(lambda: receive(web.begin(RENEW, name="{unknown}held", token=token))[0] == 200, "no renewal")
        with frozen(*nodes):
            connections = [web.begin(ACQUIRE, name="{unknown}a", request_id="a", wait_ms=1),
                           web.begin(ACQUIRE, name="{unknown}b", wait_ms=1),
                           web.begin(ACQUIRE, name="{unknown}c", wait_ms=0),
                           web.begin(RENEW, name="{unknown}held", token=token)]
            for connection in connections:
                status, document, _ = receive(connection)
                assert (status, error_of(document)) == (504, ("DEADLINE", "UNKNOWN")), document
    two.post(ACQUIRE, name="{unknown}a", request_id="a", wait_ms=0)


with start("one") as one, start("two") as two:
    run_tests(globals())
