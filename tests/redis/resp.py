# SPDX-License-Identifier: Apache-2.0
"""A client of the Redis protocol, versions 2 and 3, that keeps the types of replies apart."""
import socket

from processes import PATIENCE


class Status(str):
    pass


class Error(str):
    @property
    def code(self):
        return self.split(" ")[0]


def encode(*words):
    words = [word if isinstance(word, bytes) else str(word).encode() for word in words]
    return b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(word), word) for word in words)


def refused(reply, text):
    assert isinstance(reply, Error) and text in reply, f"expected an error with {text!r}, got {reply!r}"


class Connection:
    """Calling it runs a command. Bulk strings are bytes, and an error is returned and not raised."""

    def __init__(self, port, tls=None):
        self.socket = socket.create_connection(("127.0.0.1", port), timeout=PATIENCE)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_hostname="127.0.0.1")
        self.input = self.socket.makefile("rb")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        self.input.close()
        self.socket.close()

    def __call__(self, *words):
        self.send(*words)
        return self.receive()

    def send(self, *words):
        self.socket.sendall(encode(*words))

    def pipeline(self, *commands):
        self.socket.sendall(b"".join(encode(*words) for words in commands))
        return [self.receive() for _ in commands]

    def has_ended(self):
        """Waits for more input or the end of the stream."""
        return self.input.read(1) == b""

    def receive(self):
        line = self.input.readline()
        if not line:
            raise EOFError("the server has closed the connection")
        assert line.endswith(b"\r\n") and b"\r" not in line[:-2], line
        kind, text = chr(line[0]), line[1:-2].decode(errors="replace")
        if kind == "_" or (kind in "$*" and text == "-1"):
            return None
        if kind in "$=":
            data = self.input.read(int(text) + 2)
            assert data.endswith(b"\r\n"), data
            return data[4 if kind == "=" else 0:-2]
        if kind == "*":
            return [self.receive() for _ in range(int(text))]
        if kind == "%":
            return dict((self.receive(), self.receive()) for _ in range(int(text)))
        return {"+": Status, "-": Error, ":": int, ",": float, "#": "t".__eq__}[kind](text)
