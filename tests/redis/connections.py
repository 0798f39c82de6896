# SPDX-License-Identifier: Apache-2.0
"""The limits and the lifetime of connections: bad requests, slow and vanishing clients, and shutdown."""
import contextlib
import socket
import struct

from fixture import HOUR_MS, SELECTED, Gateway, start_cluster
from processes import PATIENCE, eventually, frozen, run_tests
from resp import encode, refused

LOCK = ("NX", "PX", HOUR_MS)


def count_connections(connection):
    return int(connection("INFO").split(b"connected_clients:")[1].split()[0])


def test_invalid_requests():
    for request, text in [
        (b"*257\r\n", "at most 255 arguments"),
        (b"a " * 257 + b"\n", "at most 255 arguments"),
        (b"*1\r\n$131072\r\n", "at most 128 KiB"),
        (encode("SET", "k", "v" * 300000), "at most 128 KiB"),
        (encode("MGET", *["k" * 1000] * 200), "at most 128 KiB"),
        (b"a" * 4096, "at most 4 KiB"),
        (b"*1\r\n$-1\r\n", "invalid length"),
        (b"*x\r\n", "invalid length"),
        (b"*1\r\n:1\r\n", "expected '$'"),
        (b"*1\r\n$1\r\nPING\r\n", "longer than its stated length"),
        (b'GET "a b"\r\n', "cannot contain quotes"),
        (b"\x16\x03\x01", "does not use TLS"),
        (b"POST / HTTP/1.1\r\n\r\nSET posted v PX 600000\r\n", "lockd-web serves HTTP"),
    ]:
        with gateway.connect() as connection:
            connection.socket.sendall(b"PING\r\n" + request)
            assert connection.receive() == "PONG"
            refused(connection.receive(), text)
            assert connection.has_ended()
    assert redis("EXISTS", "posted") == 0


def test_largest_request():
    text = b"x" * (131072 - len(encode("PING", b"x" * 100000)) + 100000)
    assert redis("PING", text) == text


def test_connection_limit():
    with Gateway(files=64) as small, contextlib.ExitStack() as stack:
        small.await_log("allows only 32 connections")
        connections = [stack.enter_context(small.connect()) for _ in range(32)]
        with small.connect() as excess:
            refused(excess.receive(), "max number of clients reached")
        connections.pop().close()
        eventually(lambda: count_connections(connections[0]) == 31, "the connection is not freed")
        with small.connect() as connection:
            assert connection("PING") == "PONG"


def test_half_closed_client_gets_its_replies():
    with gateway.connect() as connection:
        assert connection("SET", "half", "v", *LOCK) == "OK"
        with frozen(*cluster.nodes):
            connection.socket.sendall(encode("GET", "half") + encode("DEL", "half") + b"*2\r\n$3\r\nGET")
            connection.socket.shutdown(socket.SHUT_WR)
            gateway.await_idle()
        assert connection.input.read() == b"$1\r\nv\r\n:1\r\n"


def test_slow_reader():
    """The gateway stops reading from a client that does not read, and continues when it does."""
    text = b"x" * 50000
    request, sent = encode("PING", text), 0
    with gateway.connect() as connection:
        connection.socket.settimeout(0.5)
        with contextlib.suppress(TimeoutError):
            while True:
                sent += connection.socket.send(request[sent % len(request):])
                assert sent < 256 << 20, "the gateway buffers without a limit"
        connection.socket.settimeout(PATIENCE)
        gateway.await_idle()
        assert redis("PING") == "PONG"
        for _ in range(sent // len(request)):
            assert connection.receive() == text


def test_clients_vanish_during_commands():
    with Gateway() as own, own.connect() as observer:
        assert observer("EXISTS", "vanished") == 0
        with frozen(*cluster.nodes):
            for i in range(20):
                with own.connect() as connection:
                    connection.socket.sendall(b"PING\r\n" + encode("MGET", *range(i + 1)) + b"PING\r\n" * 5000)
                    assert connection.receive() == "PONG"
                    connection.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", i % 2, 0))
            own.await_idle()
        eventually(lambda: count_connections(observer) == 1, "the connections are not freed")


def test_client_that_ignores_quit_is_closed():
    with Gateway() as own, own.connect() as observer, own.connect() as connection:
        assert connection.pipeline(("QUIT",)) == ["OK"] and connection.has_ended()
        eventually(lambda: count_connections(observer) == 1, "the connection is not freed")


def test_shutdown_completes_the_current_command():
    with Gateway() as own, own.connect() as idle, own.connect() as busy:
        assert idle("PING") == "PONG"
        with frozen(*cluster.nodes):
            busy.socket.sendall(b"PING\r\n" + encode("SET", "last", "v", *LOCK) + encode("DEL", "last"))
            assert busy.receive() == "PONG"
            # A connection can lose its turn between two requests. It is served again before a later event.
            assert idle("PING") == idle("PING") == "PONG"
            own.process.terminate()
            assert idle.has_ended()
        assert busy.receive() == "OK"
        refused(busy.receive(), "has not run the command")
        assert busy.has_ended()
    assert redis("GET", "last") == b"v"


cluster = start_cluster()
with Gateway() as gateway, gateway.connect() as redis:
    run_tests(globals(), SELECTED)
