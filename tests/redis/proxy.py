# SPDX-License-Identifier: Apache-2.0
"""A TCP proxy in front of a node that can lose the reply to a chosen request."""
import contextlib
import select
import socket
import threading


class Proxy:
    def __init__(self):
        self.muted = False  # every reply ends its connection
        self._marker, self._skipped, self._stays_muted = None, 0, False
        self._lock = threading.Lock()

    def forward_to(self, port):
        """Returns the proxy's port."""
        listener = socket.create_server(("127.0.0.1", 0))
        threading.Thread(target=self._accept, args=(listener, port), daemon=True).start()
        return listener.getsockname()[1]

    def lose_reply(self, marker, skipped=0, mute=False):
        """Ends the connection instead of forwarding the reply to a request that contains `marker`, after `skipped` such
        requests. With `mute`, it also sets `muted`."""
        with self._lock:
            self._marker, self._skipped, self._stays_muted = marker, skipped, mute

    @property
    def armed(self):
        return self._marker is not None

    def _triggers(self, request):
        with self._lock:
            if not self.armed or self._marker not in request:
                return False
            self._skipped -= 1
            if self._skipped >= 0:
                return False
            self._marker, self.muted = None, self._stays_muted
            return True

    def _accept(self, listener, port):
        while True:
            threading.Thread(target=self._serve, args=(listener.accept()[0], port), daemon=True).start()

    def _serve(self, client, port):
        with client, contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port)) as node:
            ending = False
            while True:
                source = select.select([client, node], [], [])[0][0]
                data = source.recv(65536)
                if not data or (source is node and (ending or self.muted)):
                    return
                ending = ending or (source is client and self._triggers(data))
                (node if source is client else client).sendall(data)
