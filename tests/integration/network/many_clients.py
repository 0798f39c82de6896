# SPDX-License-Identifier: Apache-2.0
"""The clients of many_clients.sh. They speak just enough of TLS and of the protocol to occupy a connection."""

import contextlib
import os
import signal
import socket
import ssl
import struct
import sys

BURST = 1000
PATIENCE_S = 60
HELLO = struct.pack("<IBQ", 15, 1, 0) + b"\x08\x01\x10\x01\x30\x01"


def client_hello():
    output = ssl.MemoryBIO()
    with contextlib.suppress(ssl.SSLWantReadError):
        ssl.create_default_context().wrap_bio(ssl.MemoryBIO(), output, server_hostname="127.0.0.1").do_handshake()
    return output.read()


def burst(port, frozen_pid):
    """While the node is frozen, only its listen backlog accepts connections. All clients but the first give up."""
    hello = client_hello()
    links = [socket.create_connection(("127.0.0.1", int(port)), PATIENCE_S / 6) for _ in range(BURST)]
    for link in links:
        link.settimeout(PATIENCE_S)
        link.sendall(hello)
    for link in links[1:]:
        link.shutdown(socket.SHUT_WR)
    os.kill(int(frozen_pid), signal.SIGCONT)
    assert links[0].recv(1), "the node does not answer the client that has stayed"
    answered = 0
    for link in links[1:]:
        with contextlib.suppress(ConnectionResetError):
            answered += len(link.recv(1))
    assert answered == 0, f"the node has begun {answered} abandoned handshakes"


def fill(port, user):
    """Connects until the node refuses, and keeps the connections."""
    context = ssl.create_default_context(cafile=f"{user}/ca.crt")
    context.load_cert_chain(f"{user}/user.crt", f"{user}/user.key")
    links = []
    while len(links) < BURST:
        link = context.wrap_socket(socket.create_connection(("127.0.0.1", int(port))), server_hostname="127.0.0.1")
        link.sendall(HELLO)
        reply = link.recv()[13:]
        if reply.startswith(b"\x08"):  # The first field is a status other than OK.
            print(f"{len(links)} connections; then: {reply!r}", flush=True)
            signal.pause()
        links.append(link)


{"burst": burst, "fill": fill}[sys.argv[1]](*sys.argv[2:])
