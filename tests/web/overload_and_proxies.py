# SPDX-License-Identifier: Apache-2.0
"""overload_and_proxies.py BUILD DIRECTORY: the checks of overload_and_proxies.sh."""
import resource
import select
import socket
import sys
import time
from pathlib import Path

from harness import LONG_TTL_MS, Instance, read_to_end, read_until, receive
from processes import eventually, expect_fast, run_tests

build, directory = sys.argv[1], Path(sys.argv[2])
files_max = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))


def start(name: str = "web", files: int | None = None) -> Instance:
    return Instance(build, directory / f"{name}.log", "--act", "--timeout", "20s", files=files)


def open_session(web: Instance) -> str:
    return web.post("open", ttl_ms=LONG_TTL_MS)["session"]


def check_waiters(web: Instance, name: str, limit: int, excess: int) -> None:
    """Starts `excess` more waiters than the limit, and checks that the holder can still renew and release."""
    holder = open_session(web)
    web.post("acquire", session=holder, name=name, hold="h")
    sessions = [open_session(web) for _ in range(8)]
    connections = [web.begin("acquire", session=sessions[i % 8], name=name, hold=str(i))
                   for i in range(limit + excess)]
    by_fd = {connection.fileno(): connection for connection in connections}
    responses = select.poll()
    for fd in by_fd:
        responses.register(fd, select.POLLIN)

    eventually(lambda: len(responses.poll(0)) >= excess, "no waiter is rejected")
    rejected = [fd for fd, _ in responses.poll(0)] if excess else []
    assert len(rejected) == excess, len(rejected)
    for fd in rejected:
        status, document, headers = receive(by_fd[fd])
        assert (status, document["error"]["status"], headers["Retry-After"]) == (503, "BUSY", "1"), document
        responses.unregister(fd)
    assert web.post("renew", session=holder)["holds"][0]["hold"] == "h"
    web.post("acquire", session=holder, name=f"{name}/free", wait_ms=0)
    eventually(lambda: web.get(f"lock?name={name}")["waiting"] == limit, "the waiters are not queued")
    web.post("release", session=holder, hold="h")
    web.post("close", session=holder)

    eventually(lambda: responses.poll(0), "the lock is not passed on")
    web.process.terminate()
    statuses = [receive(connection)[0] for fd, connection in by_fd.items() if fd not in rejected]
    assert set(statuses) <= {200, 202} and statuses.count(200) <= 1, set(statuses)
    for connection in connections:
        connection.close()


def test_4096_waiters() -> None:
    if files_max < 13312:
        print("skipped: 4096 waiters need a limit of 13312 open files")
        return
    with start() as web:
        check_waiters(web, "queue", 4096, 0)


def test_idle_connections_make_room() -> None:
    with start(files=256) as web:
        web.await_log("allows only 128 connections instead of 16384")
        stream = web.send("GET /v1/watch?prefix=crowded HTTP/1.1")
        read_until(stream, b"id: ")
        idle = [web.connect() for _ in range(150)]
        idle += [web.send("POST /v1/open HTTP/1.1", "Content-Length: 2") for _ in range(150)]
        began = time.monotonic()
        assert idle[0].recv(1) == b""
        expect_fast("making room before the idle timeout", (time.monotonic() - began) * 1000, 20000)
        check_waiters(web, "crowded", 43, 8)
        web.await_log("rejecting requests with status 503")
        assert b"event: granted" in read_to_end(stream)


def test_session_of_another_instance() -> None:
    with start() as first, start("web2") as second:
        session = open_session(first)
        for path, fields in ("renew", {}), ("close", {}), ("acquire", {"name": "a"}), ("release", {"hold": "a"}):
            error = second.post(path, 404, session=session, **fields)["error"]
            assert error["status"] == "NOT_FOUND" and "does not know the session" in error["message"], error
        first.post("close", session=session)
        assert first.post("renew", 404, session=session)["error"]["status"] == "SESSION_EXPIRED"


def test_lock_delay_of_a_silent_holder() -> None:
    with start() as web:
        session = web.post("open", ttl_ms=3000)["session"]
        web.post("acquire", session=session, names=["delayed/1", "delayed/2"], delay_ms=600000)
        web.post("acquire", session=session, name="plain")
        public = web.post("renew", session=session)["id"]
        eventually(lambda: web.get(f"sessions?find={public}")["total"] == 0, "the session does not end")
        other = open_session(web)
        web.post("acquire", session=other, name="plain", wait_ms=0)
        for name in "delayed/1", "delayed/2":
            error = web.post("acquire", 409, session=other, name=name, unless_resting=True)["error"]
            assert error["status"] == "RESTING", error


def test_hold_key_of_a_different_request() -> None:
    with start() as web:
        session = open_session(web)
        web.post("acquire", session=session, name="doc", hold="doc", shared=True, value="v")
        for fields in ({}, {"permits": 1, "of": 2}, {"shared": True, "value": "w"}, {"shared": True, "delay_ms": 5}):
            error = web.post("acquire", 409, session=session, name="doc", hold="doc", **fields)["error"]
            assert (error["status"], error["field"]) == ("MISMATCH", "hold"), error
        web.post("acquire", session=session, name="doc", hold="doc", shared=True)
        web.post("acquire", session=session, name="downgraded", hold="d")
        web.post("share", session=session, hold="d")
        web.post("acquire", 409, session=session, name="downgraded", hold="d")


def test_null_and_integral_numbers() -> None:
    with start() as web:
        assert web.post("open", label=None, ttl_ms=12000.0)["ttl_ms"] == 12000
        for ttl_ms in 10000.5, 1e300, -1.0:
            assert web.post("open", 400, ttl_ms=ttl_ms)["error"]["field"] == "ttl_ms"
        assert web.post("renew", 400, session=None)["error"]["message"] == "session is missing"
        assert "unknown field" in web.post("open", 400, labl=None)["error"]["message"]


def test_oversized_body() -> None:
    post = "POST /v1/open HTTP/1.1", "Content-Type: application/json"
    with start() as web:
        for expect in [], ["Expect: 100-continue"]:
            with web.send(*post, "Content-Length: 1000000000", *expect) as connection:
                assert connection.recv(12) == b"HTTP/1.1 413"
        with web.send(*post, f"Content-Length: {16 << 20}", body=b" " * (16 << 20)) as connection:
            assert receive(connection)[0] == 413
        chunks = b"30000\r\n" + b" " * 0x30000 + b"\r\n0\r\n\r\n"
        with web.send(*post, "Transfer-Encoding: chunked", body=chunks) as connection:
            assert receive(connection)[0] == 413


def test_head_has_no_body() -> None:
    with start() as web:
        for path in "/", "/v1/nodes", "/v1/watch", "/v1/observe?name=a", "/v1/open", "/unknown":
            with web.send(f"HEAD {path} HTTP/1.1") as connection:
                web.send("GET /v1/visitor HTTP/1.1", "Connection: close", on=connection)
                _, _, rest = read_to_end(connection).partition(b"\r\n\r\n")
            assert rest.startswith(b"HTTP/1.1 200"), (path, rest[:100])


def test_requests_of_a_proxy() -> None:
    """By default, nginx uses HTTP/1.0, buffers responses, and forwards the password that it has checked."""
    with start() as web:
        password = "Authorization: Basic YW5uOmV4YW1wbGU="
        assert web.get("visitor", password)["name"] is None
        assert "unknown bearer token" in web.get("visitor", "Authorization: Baerer x")["error"]["message"]
        stream = web.send("GET /v1/watch?prefix=proxied HTTP/1.0", password)
        assert b"X-Accel-Buffering: no\r\n" in read_until(stream, b"id: ")
        web.post("acquire", session=open_session(web), name="proxied")
        read_until(stream, b"event: granted")


def test_client_disconnects_while_waiting() -> None:
    with start() as web:
        holder, waiter = (open_session(web) for _ in range(2))
        web.post("acquire", session=holder, name="left", hold="h")
        with web.begin("acquire", session=waiter, name="left", hold="w") as connection:
            eventually(lambda: web.get("lock?name=left")["waiting"] == 1, "the waiter is not queued")
            connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, bytes([1, 0, 0, 0, 0, 0, 0, 0]))
        web.post("release", session=holder, hold="h")
        assert web.post("acquire", session=waiter, name="left", hold="w")["held"]
        web.post("close", session=waiter)


run_tests(globals())
