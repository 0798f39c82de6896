# SPDX-License-Identifier: Apache-2.0
"""Starts lockd-web for a test, and sends it requests over raw connections."""
import http.client
import json
import re
import resource
import socket
import ssl
import subprocess
import time
from pathlib import Path
from typing import Any, Callable


def eventually(condition: Callable[[], Any], what: str, seconds: float = 30) -> None:
    end = time.monotonic() + seconds
    while not condition():
        assert time.monotonic() < end, what
        time.sleep(0.05)


def receive(connection: socket.socket) -> tuple[int, Any, http.client.HTTPMessage]:
    response = http.client.HTTPResponse(connection)
    response.begin()
    return response.status, json.loads(response.read()), response.headers


def read_to_end(connection: socket.socket) -> bytes:
    received, end = b"", time.monotonic() + 30
    while piece := connection.recv(65536):
        assert time.monotonic() < end, "the response does not end"
        received += piece
    return received


def read_until(connection: socket.socket, text: bytes) -> bytes:
    received = b""
    while text not in received:
        piece = connection.recv(65536)
        assert piece, f"the connection ended before {text!r}: {received!r}"
        received += piece
    return received


class Instance:
    """A lockd-web process. As a context manager, it checks that the process exits cleanly."""

    def __init__(self, build: str, log: Path, *options: str, files: int | None = None) -> None:
        def limit_files() -> None:
            if files:
                resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))

        self.log = log
        with log.open("w") as output:
            self.process = subprocess.Popen([f"{build}/web/lockd-web", "--listen", "127.0.0.1:0", *options],
                                            stderr=output, preexec_fn=limit_files)
        self.await_log("listening on")
        self.port = int(re.findall(r"listening on .*:(\d+)", log.read_text())[0])

    def __enter__(self) -> "Instance":
        return self

    def __exit__(self, error: Any, *_: Any) -> None:
        self.process.terminate()
        try:
            assert self.process.wait(30) == 0 or error, self.log.read_text()
        finally:
            self.process.kill()

    def await_log(self, text: str, count: int = 1) -> None:
        eventually(lambda: self.log.read_text().count(text) >= count, f"lockd-web does not log '{text}'")

    def connect(self, tls: ssl.SSLContext | None = None) -> socket.socket:
        connection = socket.create_connection(("127.0.0.1", self.port), timeout=60)
        return tls.wrap_socket(connection) if tls else connection

    def send(self, line: str, *headers: str, body: bytes = b"", on: socket.socket | None = None) -> socket.socket:
        connection = on or self.connect()
        connection.sendall("\r\n".join([line, "Host: localhost", *headers, "", ""]).encode() + body)
        return connection

    def begin(self, path: str, on: socket.socket | None = None, **fields: Any) -> socket.socket:
        """Sends a POST request without waiting for the response."""
        body = json.dumps(fields).encode()
        return self.send(f"POST /v1/{path} HTTP/1.1", "Content-Type: application/json",
                         f"Content-Length: {len(body)}", body=body, on=on)

    def post(self, path: str, status: int = 200, **fields: Any) -> Any:
        with self.begin(path, **fields) as connection:
            got, document, _ = receive(connection)
        assert got == status, f"{path} {fields}: {got} {document}"
        return document

    def get(self, path: str, *headers: str, tls: ssl.SSLContext | None = None) -> Any:
        with self.send(f"GET /v1/{path} HTTP/1.1", *headers, on=self.connect(tls)) as connection:
            return receive(connection)[1]


def run_tests(names: dict[str, Any]) -> None:
    for name, test in list(names.items()):
        if name.startswith("test_"):
            began = time.monotonic()
            test()
            print(f"{name[5:]}: {time.monotonic() - began:.1f} s", flush=True)
