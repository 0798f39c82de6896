# SPDX-License-Identifier: Apache-2.0
"""Clients that only greet a node, as the user whose files are in $XDG_CONFIG_HOME/lockd.

crowd.py COUNT HOST...   keeps COUNT connections to each host
crowd.py probe HOST      succeeds if the node answers the greeting, and nothing after it
"""

import contextlib
import os
import resource
import selectors
import socket
import ssl
import struct
import sys
import threading
import time

HELLO = struct.pack("<IBQ", 15, 1, 0) + b"\x08\x01\x10\x01\x30\x01"
FILES = os.environ["XDG_CONFIG_HOME"] + "/lockd"
CONTEXT = ssl.create_default_context(cafile=f"{FILES}/ca.crt")
CONTEXT.load_cert_chain(f"{FILES}/user.crt", f"{FILES}/user.key")


def greet(host):
    connection = CONTEXT.wrap_socket(socket.create_connection((host, 7600), 4), server_hostname=host)
    connection.sendall(HELLO)
    if not connection.recv():
        raise ConnectionResetError
    return connection


def is_open(connection):
    try:
        return bool(connection.recv(65536))
    except OSError as error:
        return isinstance(error, ssl.SSLWantReadError)


def stay_connected(host, count):
    selector = selectors.DefaultSelector()
    while True:
        try:
            while len(selector.get_map()) < count:
                connection = greet(host)
                connection.setblocking(False)
                selector.register(connection, selectors.EVENT_READ)
        except OSError:
            time.sleep(0.2)
        for key, _ in selector.select(0.2):
            if not is_open(key.fileobj):
                selector.unregister(key.fileobj).fileobj.close()


def probe(host):
    connection = greet(host)
    connection.sendall(HELLO)  # A node that receives a second greeting closes the connection.
    with contextlib.suppress(socket.timeout):
        connection.recv()
        sys.exit("the node has reacted after the greeting")


if sys.argv[1] == "probe":
    probe(sys.argv[2])
else:
    _, limit = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))
    for node in sys.argv[2:]:
        threading.Thread(target=stay_connected, args=(node, int(sys.argv[1]))).start()
