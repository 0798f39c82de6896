# SPDX-License-Identifier: Apache-2.0
"""The user `app` fills each limit of a gateway, and the user `operator` must still be served."""
import contextlib
import json
import os
import select
import signal
import socket
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from fixture import BUILD, FOLDER, PORTS, SELECTED, await_metric, start_redis, start_web
from harness import LONG_TTL_MS, Instance, read_to_end, read_until, receive
from processes import GatewayProcess, eventually, frozen, run_tests
from resp import Connection, refused
from secured import SecuredCluster

FILES = 256  # allows 128 connections, 64 waiters, 32 other requests and 16 streams


def options(kind: str) -> list[str]:
    return cluster.gateway_options(kind, serves_tls=False)


def login(user: str) -> str:
    return f"Authorization: Bearer {cluster.bearer_token(user)}"


def get(web: Instance, user: str, path: str, on: socket.socket | None = None) -> socket.socket:
    return web.send(f"GET /v1/{path} HTTP/1.1", login(user), on=on)


def begin(web: Instance, user: str, path: str, **fields: Any) -> socket.socket:
    body = json.dumps(fields).encode()
    return web.send(f"POST /v1/{path} HTTP/1.1", login(user), "Content-Type: application/json",
                    f"Content-Length: {len(body)}", body=body)


def post(web: Instance, user: str, path: str, status: int = 200, **fields: Any) -> Any:
    with begin(web, user, path, **fields) as connection:
        got, document, _ = receive(connection)
    assert got == status, (path, got, document)
    return document


def connect(gateway: GatewayProcess, user: str) -> Connection:
    connection = Connection(gateway.port)
    assert connection("AUTH", cluster.bearer_token(user)) == "OK"
    return connection


def await_use(gateway: GatewayProcess, limit: str, n: int) -> None:
    await_metric(gateway, f'limit_used{{limit="{limit}"}}', n)


def expect_largest(gateway: GatewayProcess, limit: str) -> None:
    gateway.await_log(f"reached the limit on {limit} .*largest user: app with")


def remove_app(gateway: GatewayProcess, kind: str) -> None:
    path = Path(dict(option.partition("=")[::2] for option in options(kind))["--users"])
    text = path.read_text().rpartition("\n")[0] + "\n"
    path.write_text("".join(line for line in text.splitlines(True) if cluster.bearer_token("app") not in line))
    gateway.process.send_signal(signal.SIGHUP)
    gateway.await_log("reloaded users")
    # The next gateway starts with the complete file. This one does not reload it, because the last line may be cut.
    path.write_text(f"{text}user = unfinished 0123456789abcdef")


@contextlib.contextmanager
def app_removed(gateway: GatewayProcess, kind: str) -> Iterator[None]:
    """Also checks that the gateway closes the user's client, whose threads then end."""
    def count_threads() -> int:
        return len(threads & set(os.listdir(f"/proc/{gateway.process.pid}/task")))

    threads = set(os.listdir(f"/proc/{gateway.process.pid}/task"))
    remove_app(gateway, kind)
    yield
    eventually(lambda: count_threads() < len(threads), "the user's client stays open")


def check_waiters(names: list[str], limit: str) -> None:
    with start_web(*options("web"), files=FILES) as web:
        for name in set(names):
            post(web, "app", "lease/acquire", name=name, ttl_ms=LONG_TTL_MS)
        waiting = [begin(web, "app", "lease/acquire", name=name, wait_ms=LONG_TTL_MS) for name in names]
        await_use(web, "waiters", len(waiting))
        post(web, "app", "lease/acquire", 503, name=names[0])
        post(web, "operator", "lease/acquire", name=f"free/{limit}")
        await_use(web, "waiters", len(waiting))
        waiting.append(begin(web, "operator", "lease/acquire", name=names[0], wait_ms=LONG_TTL_MS))
        await_use(web, "waiters", len(waiting))
        expect_largest(web, limit)


def test_waiters() -> None:
    check_waiters([f"held/{i}" for i in range(64)], "waiters")


def test_waiters_of_one_lock() -> None:
    check_waiters(["popular"] * 43, "waiters_per_lock")


def test_streams() -> None:
    with start_web(*options("web"), files=FILES) as web:
        streams = [get(web, "app", "watch") for _ in range(16)]
        await_use(web, "watches", len(streams))
        assert receive(get(web, "app", "watch"))[0] == 503
        for path in "watch", "observe?name=election":
            streams.append(get(web, "operator", path))
            assert b" 200 " in read_until(streams[-1], b"\r\n")
        expect_largest(web, "streams")


def test_requests() -> None:
    with start_web(*options("web"), files=FILES) as web:
        with frozen(*cluster.nodes):
            pending = [begin(web, "app", "open") for _ in range(32)]
            await_use(web, "requests", len(pending))
            post(web, "app", "open", 503)
            pending.append(begin(web, "operator", "open"))
            await_use(web, "requests", len(pending))
        assert receive(pending[-1])[0] == 200
        expect_largest(web, "requests")


def test_idle_http_connections() -> None:
    with start_web(*options("web"), files=FILES) as web:
        connections = []
        for user in ["operator"] + ["app"] * 200:
            connections.append(get(web, user, "unknown"))
            receive(connections[-1])
        assert receive(get(web, "operator", "unknown", on=connections[0]))[0] == 404
        assert connections[1].recv(1) == b""
        expect_largest(web, "connections")


def test_log_of_expiries() -> None:
    with start_web(*options("web")) as web:
        for user, n in ("app", 105), ("operator", 1):
            for i in range(n):
                session = post(web, user, "open", ttl_ms=3000)["session"]
                post(web, user, "acquire", session=session, name=f"expiring/{user}/{i}")
        await_use(web, "sessions", 0)
    web.await_log('event=expired lock="expiring/operator/0"')
    web.await_log('event=expiries-omitted .*unreported=5 largest="app"')


def test_removed_http_user() -> None:
    with start_web(*options("web")) as web:
        post(web, "operator", "lease/acquire", name="awaited", ttl_ms=LONG_TTL_MS)
        session = post(web, "app", "open", ttl_ms=LONG_TTL_MS)["session"]
        connections = [get(web, "app", "unknown"), get(web, "app", "watch"),
                       begin(web, "app", "lease/acquire", name="awaited", wait_ms=LONG_TTL_MS),
                       begin(web, "app", "acquire", name="awaited", session=session)]
        await_use(web, "waiters", 2)
        await_use(web, "watches", 1)
        with app_removed(web, "web"):
            for limit in "waiters", "streams", "sessions", "connections":
                await_use(web, limit, 0)
            responses = [read_to_end(each) for each in connections]
            assert [each.split()[1] for each in responses] == [b"404", b"200", b"504", b"202"]
            assert b"the user was removed" in responses[2]


def test_removed_holder_keeps_its_lease() -> None:
    with start_web(*options("web")) as web:
        post(web, "app", "open", ttl_ms=LONG_TTL_MS)
        post(web, "app", "acquire", name="kept", session=post(web, "app", "open", ttl_ms=LONG_TTL_MS)["session"])
        remove_app(web, "web")
        await_use(web, "sessions", 1)
        post(web, "operator", "lease/acquire", 409, name="kept", wait_ms=0)


def test_redis_connections() -> None:
    with start_redis(*options("redis"), files=FILES) as gateway:
        leaked = [connect(gateway, "app") for _ in range(128)]
        slow_login = Connection(gateway.port)
        for command in ("AUTH",), ("HELLO", 3, "AUTH", "app"):
            with Connection(gateway.port) as excess:
                refused(excess(*command, cluster.bearer_token("app")), "max number of clients reached")
                assert excess.has_ended()
        assert slow_login("AUTH", cluster.bearer_token("operator")) == "OK"
        assert all(connection("ECHO", "a") == b"a" for connection in [slow_login, *leaked])
        expect_largest(gateway, "connections")


def test_anonymous_redis_connections() -> None:
    with start_redis(*options("redis"), "--open", files=FILES) as gateway:
        leaked = [Connection(gateway.port) for _ in range(129)]
        refused(leaked.pop()("ECHO", "a"), "max number of clients reached")
        assert all(connection("ECHO", "a") == b"a" for connection in [connect(gateway, "operator"), *leaked])


def test_slow_scripts() -> None:
    endless = "local s = 'x\\0' for i = 1, 16 do s = s .. s end local t = s .. 'x' while s < t do end"
    with start_redis(*options("redis")) as gateway:
        busy = [connect(gateway, "app") for _ in range(30)]
        for connection in busy:
            connection.send("EVAL", endless, 0)
        assert connect(gateway, "operator")("EVAL", "for i = 1, 5000 do end return 1", 0) == 1
        assert len(select.select([connection.socket for connection in busy], [], [], 0)[0]) < 25


def test_log_of_redis_errors() -> None:
    with start_redis(*options("redis")) as gateway:
        for user in "app", "operator":
            refused(connect(gateway, user)("SET", user, "without a TTL"), "REFUSED")
    gateway.await_log("a command from .* failed", 2)


def test_removed_redis_user() -> None:
    with start_redis(*options("redis")) as gateway:
        app, operator = connect(gateway, "app"), connect(gateway, "operator")
        assert app("SET", "kept", "v", "PX", LONG_TTL_MS) == "OK"
        script = app("SCRIPT", "LOAD", "return redis.call('get', 'kept')")
        with app_removed(gateway, "redis"):
            assert app.has_ended()
            await_use(gateway, "connections", 1)
        assert operator("EVALSHA", script, 0) == b"v"


cluster = SecuredCluster(BUILD, FOLDER, PORTS, 1)
run_tests(globals(), SELECTED)
