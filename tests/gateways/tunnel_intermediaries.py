# SPDX-License-Identifier: Apache-2.0
"""An HTTP proxy and an ingress. Each leads all requests to one local port, so no name is resolved."""
import base64
import contextlib
import select
import socket
import socketserver
import ssl
import threading
from collections.abc import Callable
from pathlib import Path


def response(status: str, *headers: str, body: str = "") -> bytes:
    return "\r\n".join((f"HTTP/1.1 {status}", f"Content-Length: {len(body)}", *headers, "", body)).encode()


def read_head(connection: socket.socket) -> bytes:
    head = b""
    while not head.endswith(b"\r\n\r\n"):
        if not (byte := connection.recv(1)):
            raise ConnectionResetError
        head += byte
    return head


class Intermediary(socketserver.ThreadingTCPServer):
    """`refuse` returns the response to a request, or None to pass it on. `edit` changes the head of other responses."""
    daemon_threads = True

    def __init__(self, target: int) -> None:
        super().__init__(("127.0.0.1", 0), socketserver.BaseRequestHandler)
        self.target, self.address = target, f"127.0.0.1:{self.server_address[1]}"
        self.requests: list[str] = []
        self.refuse: Callable[[str], bytes | None] = lambda request: None
        self.edit: Callable[[bytes], bytes] = lambda head: head
        self._farewells: list[bytes] = []
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def __exit__(self, *exception: object) -> None:
        self.shutdown()
        self.server_close()

    def disconnect(self, farewell: bytes = b"") -> None:
        """Sends these bytes to the connected clients, and closes their connections."""
        self._farewells.append(farewell)

    def accept(self, connection: socket.socket) -> socket.socket:
        return connection

    def begin(self, request: bytes, target: socket.socket) -> bytes:
        """Returns the head of the response."""
        raise NotImplementedError

    def finish_request(self, connection: socket.socket, _: object) -> None:
        age = len(self._farewells)
        with contextlib.suppress(OSError), self.accept(connection) as client:
            request = read_head(client)
            self.requests.append(request.decode())
            if refusal := self.refuse(request.decode()):
                client.sendall(refusal)
                return
            with socket.create_connection(("127.0.0.1", self.target)) as target:
                client.sendall(self.edit(self.begin(request, target)))
                other = {target: client, client: target}
                while len(self._farewells) == age:
                    for source in select.select(list(other), [], [], 0.05)[0]:
                        if not (data := source.recv(65536)):
                            return
                        other[source].sendall(data)
                client.sendall(self._farewells[age])


class Proxy(Intermediary):
    def __init__(self, target: int, credentials: bytes = b"") -> None:
        super().__init__(target)
        header = f"Proxy-Authorization: Basic {base64.b64encode(credentials).decode()}\r\n" * bool(credentials)
        self.refuse = lambda request: None if header in request else response("407 Proxy Authentication Required")

    def begin(self, request: bytes, target: socket.socket) -> bytes:
        return b"HTTP/1.0 200 Connection established\r\n\r\n"


class Ingress(Intermediary):
    """Serves HTTPS before a gateway without it. `server_names` has the name in each TLS handshake."""

    def __init__(self, target: int, credential: tuple[Path, Path]) -> None:
        super().__init__(target)
        self.url = f"https://{self.address}"
        self.server_names: list[str | None] = []
        self._context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self._context.load_cert_chain(*credential)
        self._context.sni_callback = lambda _, name, __: self.server_names.append(name)

    def accept(self, connection: socket.socket) -> socket.socket:
        return self._context.wrap_socket(connection, server_side=True)

    def begin(self, request: bytes, target: socket.socket) -> bytes:
        target.sendall(request)
        return read_head(target)
