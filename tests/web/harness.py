# SPDX-License-Identifier: Apache-2.0
"""Starts lockd-web for a test, and sends it requests over raw connections."""
import http.client
import json
import socket
import ssl
import time
from pathlib import Path
from typing import Any

from processes import PATIENCE, GatewayProcess

LONG_TTL_MS = 600000  # outlasts every test


def receive(connection: socket.socket) -> tuple[int, Any, http.client.HTTPMessage]:
    response = http.client.HTTPResponse(connection)
    response.begin()
    return response.status, json.loads(response.read()), response.headers


def read_to_end(connection: socket.socket) -> bytes:
    received, end = b"", time.monotonic() + PATIENCE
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


class Instance(GatewayProcess):
    def __init__(self, build: str, log: Path, *options: str, files: int | None = None) -> None:
        super().__init__(f"{build}/web/lockd-web", log, *options, files=files)

    def connect(self, tls: ssl.SSLContext | None = None) -> socket.socket:
        connection = socket.create_connection(("127.0.0.1", self.port), timeout=PATIENCE)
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
