# SPDX-License-Identifier: Apache-2.0
"""The HTTP check of `campaign --listen`."""
import contextlib
import http.client
import json
import signal
import socket
import time

from candidates import PORTS, Lockctl, await_waiters, cluster, main
from processes import PATIENCE, eventually, frozen

FIRST, SECOND = PORTS[:2]


def ask(port):
    """Returns the status and the body, or (None, None) if the port is closed."""
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=PATIENCE)) as connection:
        try:
            connection.request("GET", "/")
            response = connection.getresponse()
        except ConnectionError:
            return None, None
        return response.status, json.load(response)


def await_status(port, status):
    eventually(lambda: ask(port)[0] == status, lambda: f"{ask(port)} instead of status {status}")


@contextlib.contextmanager
def candidate(name, port, *options, script=None, host="127.0.0.1"):
    process = Lockctl("campaign", name, f"at {port}", "--forever", f"--listen={host}:{port}", *options, script=script)
    eventually(lambda: ask(port)[0], process.errors)
    yield process
    process.send(signal.SIGKILL)
    process.expect_exit(-signal.SIGKILL)
    assert ask(port) == (None, None)


def test_body_names_the_leader():
    with candidate("body", FIRST, "--ttl=10m", script="idle"):
        await_status(FIRST, 200)
        token = cluster.show("body")["token"]
        leader = {"value": f"at {FIRST}", "token": token}
        assert ask(FIRST) == (200, {"name": "body", "leading": True, "token": token, "leader": leader})
        with candidate("body", SECOND, host="*"):
            expected = (503, {"name": "body", "leading": False, "token": None, "leader": leader})
            eventually(lambda: ask(SECOND) == expected, lambda: ask(SECOND))


def test_recall_fails_the_check_before_the_release():
    with candidate("recall", FIRST, "--ttl=10m", "--kill-after=2m", script="trap '' TERM; note ready; idle") as leader:
        leader.await_lines("ready")
        assert ask(FIRST)[0] == 200
        cluster.lockctl("recall", "recall")
        await_status(FIRST, 503)
        assert cluster.is_held("recall")


def test_pollers_have_time_before_the_successor_leads():
    for name, script in ("plain", None), ("command", "idle"):
        with candidate(name, FIRST, "--ttl=10m", "--kill-after=1500ms", script=script):
            await_status(FIRST, 200)
            with candidate(name, SECOND, "--ttl=10m"):
                await_waiters(name, 1)
                recalled = time.monotonic()
                cluster.lockctl("recall", name)
                await_status(SECOND, 200)
                assert time.monotonic() - recalled >= 1.5
                assert ask(FIRST)[0] == 503


def test_stall_fails_the_check_only_at_the_margin():
    with candidate("short", FIRST, "--ttl=10m"), candidate("long", SECOND) as expiring:
        await_status(FIRST, 200)
        await_status(SECOND, 200)
        with frozen(cluster.nodes[0]):
            await_status(SECOND, 503)
            expiring.await_error("the lease is lost")
            assert ask(FIRST)[0] == 200
        await_status(SECOND, 200)


def exchange(port, *parts):
    with socket.create_connection(("127.0.0.1", port), PATIENCE) as connection:
        for part in parts:
            connection.sendall(part)
        return connection.makefile("rb").read()


def test_request_forms_and_idle_clients():
    with candidate("forms", FIRST, "--ttl=10m"), contextlib.ExitStack() as idle:
        await_status(FIRST, 200)
        for _ in range(300):
            idle.enter_context(socket.create_connection(("127.0.0.1", FIRST), PATIENCE)).sendall(b"GET /")
        for parts in ([b"OPTIONS / HTTP/1.0\r\n\r\n"], [b"GET /any HTTP/1.1\n", b"Host: h\n", b"\n"],
                      [b"POST / HTTP/1.1\r\nContent-Length: 100000\r\n\r\n", bytes(100000)]):
            response = exchange(FIRST, *parts)
            assert response.startswith(b"HTTP/1.1 200 ") and response.endswith(b"}\n"), response
        response = exchange(FIRST, b"HEAD / HTTP/1.0\r\n\r\n")
        assert response.startswith(b"HTTP/1.1 200 ") and response.endswith(b"\r\n\r\n"), response


def test_burst_of_requests():
    with candidate("burst", FIRST, "--ttl=10m"), contextlib.ExitStack() as stack:
        await_status(FIRST, 200)
        clients = [stack.enter_context(socket.create_connection(("127.0.0.1", FIRST), PATIENCE)) for _ in range(500)]
        await_status(FIRST, 200)
        for client in clients:
            client.sendall(b"GET / HTTP/1.1\r\n\r\n")
        assert all(client.recv(12) == b"HTTP/1.1 200" for client in clients)


def test_unhealthy_candidate_without_a_command():
    options = "--check=test ! -e sick", "--check-interval=50ms", "--check-start-period=0", "--kill-after=2m"
    sidecar = Lockctl("campaign", "sidecar", "a", "--ttl=10m", f"--listen=127.0.0.1:{FIRST}", *options)
    sidecar.await_lines("out")
    await_status(FIRST, 200)
    sidecar.touch("sick")
    await_status(FIRST, 503)
    assert cluster.is_held("sidecar")
    sidecar.send(signal.SIGKILL)
    sidecar.expect_exit(-signal.SIGKILL)


def test_port_in_use():
    with candidate("used", FIRST):
        second = Lockctl("campaign", "unused", "value", f"--listen=127.0.0.1:{FIRST}", script="note ran")
        second.expect_exit(70)
        assert "choose another" in second.errors() and not second.lines("ran")


main(globals())
