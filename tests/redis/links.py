# SPDX-License-Identifier: Apache-2.0
"""TCP proxies in front of the nodes that can delay data and lose replies."""
import contextlib
import queue
import socket
import threading
import time


class _Connection:
    def __init__(self, client, node, link):
        self.lag = 0  # seconds; a delayed request is delivered even if its client has disconnected
        self.link, self.sockets, self.finished = link, (client, node), threading.Semaphore(0)
        for source, target in (client, node), (node, client):
            source.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            pending = queue.SimpleQueue()
            threading.Thread(target=self._receive, args=(source, pending), daemon=True).start()
            threading.Thread(target=self._deliver, args=(pending, target), daemon=True).start()

    def _receive(self, source, pending):
        with contextlib.suppress(OSError):
            while (data := source.recv(65536)) and not (source is self.sockets[1] and self.link.loses_reply()):
                self.link.replies += source is self.sockets[1]
                pending.put((time.monotonic() + self.lag, data))
        pending.put(None)

    def _deliver(self, pending, target):
        with contextlib.suppress(OSError):
            for due, data in iter(pending.get, None):
                if due > time.monotonic():
                    time.sleep(max(0, due - time.monotonic()))
                target.sendall(data)
            target.shutdown(socket.SHUT_WR)
        self.finished.release()


class Link:
    """The path to one node."""

    def __init__(self, port):
        self.loses_reply = lambda: False  # if it returns true, the connection ends instead
        self.replies = 0  # how often the node has sent data
        self._connections, self._listener = set(), socket.create_server(("127.0.0.1", 0))
        self.port = self._listener.getsockname()[1]
        threading.Thread(target=self._accept, args=(port,), daemon=True).start()

    def delay(self, seconds):
        """Affects only the open connections, so a new one can overtake them."""
        for connection in list(self._connections):
            connection.lag = seconds

    def _accept(self, port):
        while True:
            threading.Thread(target=self._serve, args=(self._listener.accept()[0], port), daemon=True).start()

    def _serve(self, client, port):
        with client, contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port)) as node:
            connection = _Connection(client, node, self)
            self._connections.add(connection)
            connection.finished.acquire()
            connection.finished.acquire()
            self._connections.remove(connection)


class Links(list):
    """Takes the place of a Proxy in a cluster, and has one link per node."""

    def forward_to(self, port):
        self.append(Link(port))
        return self[-1].port
