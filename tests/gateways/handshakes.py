# SPDX-License-Identifier: Apache-2.0
"""An unfinished TLS handshake costs a gateway nothing while it waits, and ends like any idle connection."""
import contextlib
import re
import shutil
import socket
import ssl
import subprocess
import time
from collections.abc import Callable, Iterator
from pathlib import Path

from fixture import FOLDER, SELECTED, await_metric, start_cluster, start_redis, start_web
from harness import Instance, read_to_end, receive
from identities import Authority
from processes import PATIENCE, GatewayProcess, eventually, run_tests
from resp import Connection

VERSIONS = ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3
CONNECTIONS = 'limit_used{limit="connections"}'
authority = Authority(FOLDER)
# This certificate exceeds the socket buffers of a client with small segments.
CERTIFICATE, KEY = authority.issue("IP:127.0.0.1", extensions=["nsComment=" + "x" * 90000])
HTTPS = f"--https-cert={CERTIFICATE}", f"--https-key={KEY}"


def context(version: ssl.TLSVersion = ssl.TLSVersion.TLSv1_3) -> ssl.SSLContext:
    tls = ssl.create_default_context(cafile=authority.certificate)
    tls.check_hostname = False
    tls.minimum_version = tls.maximum_version = version
    return tls


class Handshake:
    """A client that has sent its ClientHello, and has got the beginning of the answer. If `blocks`, the gateway cannot
    send all of it."""

    def __init__(self, gateway: GatewayProcess, version: ssl.TLSVersion, blocks: bool) -> None:
        self.socket, self.input, self.output = socket.socket(), ssl.MemoryBIO(), ssl.MemoryBIO()
        self.tls = context(version).wrap_bio(self.input, self.output)
        self.socket.settimeout(PATIENCE)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if blocks:
            self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 2048)
            self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 536)
        self.socket.connect(("127.0.0.1", gateway.port))
        with contextlib.suppress(ssl.SSLWantReadError):
            self.tls.do_handshake()
        self.socket.sendall(self.output.read())
        assert self.socket.recv(1, socket.MSG_PEEK)

    def run(self, step: Callable[[], object]) -> object:
        """Sends in small pieces, so that the gateway also waits in the middle of a record."""
        while True:
            with contextlib.suppress(ssl.SSLWantReadError):
                return step()
            while piece := self.output.read(7):
                self.socket.sendall(piece)
                time.sleep(0.001)
            assert (piece := self.socket.recv(65536)), "the gateway has closed the connection"
            self.input.write(piece)

    def ask(self, request: bytes) -> object:
        self.run(lambda: self.tls.write(request))
        return self.run(lambda: self.tls.read(5))


@contextlib.contextmanager
def unfinished(gateway: GatewayProcess) -> Iterator[list[Handshake]]:
    handshakes = [Handshake(gateway, version, blocks) for version in VERSIONS for blocks in (False, True)]
    try:
        yield handshakes
    finally:
        for each in handshakes:
            each.socket.close()


def expect_no_work(gateway: GatewayProcess, handshakes: list[Handshake], request: Callable[[], object]) -> None:
    """Counts the system calls on the sockets of the handshakes during 50 requests of another client."""
    if not shutil.which("strace") or subprocess.run(["strace", "-qq", "-o", "/dev/null", "true"]).returncode:
        return print("skipped: counting system calls needs strace")
    threads = Path(f"/proc/{gateway.process.pid}/task")
    with subprocess.Popen(["strace", "-f", "-qq", "-yy", "-o", "calls", "-p", str(gateway.process.pid)]) as tracer:
        try:
            eventually(lambda: all("TracerPid:\t0\n" not in each.read_text() for each in threads.glob("*/status")))
            for _ in range(50):
                request()
        finally:
            tracer.terminate()
    ports = re.findall(r"->127\.0\.0\.1:(\d+)\]", Path("calls").read_text())
    counts = [ports.count(str(each.socket.getsockname()[1])) for each in handshakes]
    assert len(ports) >= 50 and max(counts) < 25, (len(ports), counts)  # the last answer can still be on its way


def ask_web(web: Instance, connection: socket.socket) -> None:
    assert receive(web.send("GET /v1/visitor HTTP/1.1", on=connection))[0] == 200


def test_web_waits_without_work() -> None:
    with start_web(*HTTPS) as web, web.connect(context()) as other, unfinished(web) as handshakes:
        expect_no_work(web, handshakes, lambda: ask_web(web, other))
        for each in handshakes:
            assert each.ask(b"GET /readyz HTTP/1.1\r\nHost: localhost\r\n\r\n") == b"HTTP/"


def test_redis_waits_without_work() -> None:
    with start_redis(f"--server-cert={CERTIFICATE}", f"--server-key={KEY}") as redis, \
            Connection(redis.port, context()) as other, unfinished(redis) as handshakes:
        expect_no_work(redis, handshakes, lambda: other("PING"))
        for each in handshakes:
            assert each.ask(b"PING\r\n") == b"+PONG"


def test_departed_clients_are_closed() -> None:
    with start_web(*HTTPS) as web:
        for leave in (socket.socket.close, lambda each: each.sendall(bytes(64)),
                      lambda each: each.sendall(b"!" * 64, socket.MSG_OOB)):
            with unfinished(web) as handshakes:
                await_metric(web, CONNECTIONS, len(handshakes))
                for each in handshakes:
                    leave(each.socket)
            await_metric(web, CONNECTIONS, 0)


def test_replaced_at_the_limit() -> None:
    def sockets() -> str:
        return subprocess.check_output(["ss", "-tnpH", "state", "all", f"sport = :{web.port}"], text=True)

    with start_web(*HTTPS, files=256) as web, web.connect(context()) as older, contextlib.ExitStack() as stack:
        ask_web(web, older)
        handshakes = stack.enter_context(unfinished(web))
        for _ in range(256):
            stack.enter_context(web.connect())
        for each in handshakes:
            eventually(lambda: not re.search(rf":{each.socket.getsockname()[1]} +users:", sockets()), sockets)
        ask_web(web, older)  # The reserve spares it, and the idle timeout would have closed it first.


def test_shutdown() -> None:
    with contextlib.ExitStack() as stack:
        with start_web(*HTTPS) as web:
            handshakes = stack.enter_context(unfinished(web))
        for each in handshakes:
            read_to_end(each.socket)


def test_timeout() -> None:
    with start_web(*HTTPS) as web, unfinished(web) as handshakes, web.connect(context()) as established:
        for _ in range(4):  # Input does not extend the time of a handshake, and an established connection has no limit.
            time.sleep(10)
            handshakes[0].socket.sendall(b"\x16")
            ask_web(web, established)
        await_metric(web, CONNECTIONS, 1)
        time.sleep(1)
        ask_web(web, established)


cluster = start_cluster()
run_tests(globals(), SELECTED)
