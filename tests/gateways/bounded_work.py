# SPDX-License-Identifier: Apache-2.0
"""One client or user cannot occupy the thread of the tunnels or the memory of a gateway, and idle tunnels get pings."""
import contextlib
import json
import resource
import socket
import ssl
import struct
import time
from collections.abc import Callable

from fixture import SELECTED, await_metric, scrape, start_redis
from harness import read_until, receive
from processes import GatewayProcess, eventually, frozen, run_tests
from resp import Connection, encode
from tunnel_fixture import (BINARY, CLOSE, HELLO, JOB, KEY, OPERATOR, PING, PONG, REQUEST, TEXT, UPGRADE, VERSION_1,
                            Gateway, frame, message, start_cluster)

TOKENS = {JOB: KEY.token(JOB), OPERATOR: KEY.token(OPERATOR)}
STATUS, RECALL = b"\xba\x01\x00", b"\xb2\x02\x03\x12\x01x"  # the bodies of two requests
USED, REACHED = 'limit_used{limit="buffered_kib"}', 'limit_reached_total{limit="buffered_kib"}'
LIMIT_KIB, LARGE_KIB = 256 << 10, 127
resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)


def padded(body: bytes, n: int) -> bytes:
    """Adds an unknown option of `n` bytes, which the gateway forwards."""
    return body + b"\xc2\x0c" + bytes([n & 127 | 128, n >> 7 & 127 | 128, n >> 14]) + bytes(n)


class Tunnel:
    def __init__(self, web: Gateway, workload: str = JOB, tls: ssl.SSLContext | None = None) -> None:
        self.socket = web.send("GET /v1/tunnel HTTP/1.1", *UPGRADE, f"Authorization: Bearer {TOKENS[workload]}",
                               on=web.connect(tls))
        assert b" 101 " in read_until(self.socket, b"\r\n\r\n")
        self.input, self.pings = self.socket.makefile("rb"), 0
        assert self.ask(frame(HELLO, 0, VERSION_1))[0] == BINARY

    def receive(self) -> tuple[int, bytes]:
        """Answers and counts pings."""
        while True:
            first, n = self.input.read(2)
            payload = self.input.read(n if n < 126 else int.from_bytes(self.input.read(2), "big"))
            if first & 15 != PING:
                return first & 15, payload
            self.pings += 1
            assert self.pings < 4, "the gateway sends only pings"
            with contextlib.suppress(OSError):  # the close frame may have followed
                self.socket.sendall(message(PONG, payload))

    def ask(self, messages: bytes) -> tuple[int, bytes]:
        self.socket.sendall(messages)
        return self.receive()

    def expect_end(self, cause: str) -> None:
        while (answer := self.receive())[0] != CLOSE:
            pass
        assert cause in answer[1][2:].decode(), answer


def test_users_take_turns() -> None:
    """The audit log shows the order in which the gateway has read the requests."""
    tls = ssl.create_default_context(cafile=cluster.ca)
    tls.check_hostname = False
    with Gateway(cluster) as web:
        crowd, other = [Tunnel(web, JOB, tls) for _ in range(40)], Tunnel(web, OPERATOR, tls)
        with frozen(web):
            for each in crowd:
                each.socket.sendall(frame(REQUEST, 1, padded(RECALL, 4096)) * 12)
            other.socket.sendall(frame(REQUEST, 1, RECALL))
        before = web.await_log(r'event=audit user="(\w+)"', 40 * 12 + 1).index("operator")
        assert before <= 8 * 4, f"{before} requests of one user came first"  # 8 tunnels, and 16 KiB of each


def test_one_token_at_a_time() -> None:
    with Gateway(cluster, https=False) as web:
        tunnel = Tunnel(web)
        for _ in range(20):
            assert tunnel.ask(message(TEXT, b"wrong")) == (TEXT, b"unknown bearer token")
        assert tunnel.ask(message(TEXT, TOKENS[JOB].encode())) == (TEXT, b"accepted")
        tunnel.socket.sendall(message(TEXT, b"wrong") * 100 + message(CLOSE, b""))
        tunnel.expect_end("before the answer to the previous one")
        assert scrape(web)["sign_ins_failed_total"] == 21


def test_pings_and_unfinished_requests() -> None:
    request = frame(REQUEST, 1, padded(STATUS, 50))[6:]  # without the header of its message
    with Gateway(cluster, https=False) as web:
        idle, busy, dripping, token = (Tunnel(web) for _ in range(4))
        busy.socket.sendall(message(BINARY, request[:5]))
        dripping.socket.sendall(message(BINARY, struct.pack("<I", 1000)))
        token.socket.sendall(bytes([TEXT]) + message(TEXT, b"e")[1:])

        time.sleep(18)
        for _ in range(2):  # The gateway checks its timers between these answers.
            assert idle.ask(message(PING, b""))[0] == PONG
        assert idle.pings > 0, "a proxy would close the tunnel after 20 seconds"

        assert busy.ask(message(BINARY, request[5:] + request[:5]))[0] == BINARY
        dripping.socket.sendall(message(BINARY, b"x"))
        for each in dripping, token:
            each.expect_end("unfinished for 15 seconds")
        assert busy.ask(message(BINARY, request[5:]))[0] == BINARY


def fill(gateway: GatewayProcess, stack: contextlib.ExitStack, begin: Callable[[], socket.socket]) -> socket.socket:
    """Begins large requests up to the limit. Returns the connection of a further one."""
    n = LIMIT_KIB // LARGE_KIB
    for _ in range(n):
        stack.enter_context(begin())
    await_metric(gateway, USED, n * LARGE_KIB)
    excess = stack.enter_context(begin())
    eventually(lambda: scrape(gateway)[REACHED] > 0)
    assert scrape(gateway)[USED] <= LIMIT_KIB
    return excess


def test_memory_of_web() -> None:
    body = json.dumps({"name": "large", "ttl_ms": 3000, "wait_ms": 0}).encode().ljust((LARGE_KIB << 10) + 1)
    large = frame(REQUEST, 1, padded(STATUS, 48000))

    def begin(workload: str = JOB, line: str = "POST /v1/lease/acquire HTTP/1.1") -> socket.socket:
        return web.send(line, f"Authorization: Bearer {TOKENS[workload]}", "Content-Type: application/json",
                        f"Content-Length: {len(body)}", body=body[:-1])

    def finish(connection: socket.socket) -> tuple[int, str]:
        with connection:
            connection.sendall(body[-1:])
            status, document, _ = receive(connection)
        return status, json.dumps(document)

    with Gateway(cluster, https=False) as web:
        with contextlib.ExitStack() as stack:
            status, text = finish(fill(web, stack, begin))
            assert status == 503 and "too many large bodies" in text, (status, text)
            web.await_log("limit on buffered_kib.*largest user: app")
            assert finish(begin(OPERATOR))[0] == 200
            assert finish(begin(JOB, "GET /v1/visitor HTTP/1.1"))[0] == 200  # its body is not kept

            own, other = Tunnel(web, JOB), Tunnel(web, OPERATOR)
            assert own.ask(frame(REQUEST, 1, padded(STATUS, 9000)))[0] == BINARY
            own.socket.sendall(large[:-1])
            own.expect_end("too many large requests")
            other.socket.sendall(large[:-1])
            eventually(lambda: scrape(web)[USED] > LIMIT_KIB)
            assert other.ask(large[-1:])[0] == BINARY
        await_metric(web, USED, 0)


def test_memory_of_redis() -> None:
    request = encode("ECHO", bytes(LARGE_KIB << 10))

    def begin() -> socket.socket:
        connection = socket.create_connection(("127.0.0.1", redis.port))
        connection.sendall(request[:-1])
        return connection

    with start_redis(f"--endpoints={cluster.endpoints}", *cluster.gateway_options("redis", False)) as redis:
        with contextlib.ExitStack() as stack, Connection(redis.port) as user:
            assert b"too many large requests" in read_until(fill(redis, stack, begin), b"\r\n")
            assert user("AUTH", cluster.bearer_token()) == "OK"
            assert user("ECHO", bytes(100000)) == bytes(100000)
        await_metric(redis, USED, 0)


cluster = start_cluster()
run_tests(globals(), SELECTED)
