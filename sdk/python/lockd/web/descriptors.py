# SPDX-License-Identifier: Apache-2.0
"""Divides the process's limit on open files, so that waiters leave enough for the holders and for the program.

Long polls get a quarter of the limit, and the windows of acquires and of withdrawals a sixteenth each. The clients that
are acquiring share these equally. Their threads use the sets below without a mutex, so each can exceed a bound by one.
"""

from __future__ import annotations

import math
import os
import sys

from lockd.core.clock import now
from lockd.web.connection import Connection
from lockd.web.window import SIZE

_UNLIMITED = 1 << 20
_SHORTAGE_SECONDS = 30
_WINDOW_MIN = 2

_acquiring: set[Budget] = set()
_long_polls: set[object] = set()
_connections: set[Connection] = set()  # except for those of holders

if sys.platform == "win32":
    def _read_limit() -> int:
        return _UNLIMITED
else:
    import resource

    def _read_limit() -> int:
        limit = resource.getrlimit(resource.RLIMIT_NOFILE)[0]
        return _UNLIMITED if limit == resource.RLIM_INFINITY else limit

    for _clear in _acquiring.clear, _long_polls.clear, _connections.clear:
        os.register_at_fork(after_in_child=_clear)


class Budget:
    """The share of one client. Only its thread calls the methods."""

    def __init__(self) -> None:
        self._limit, self._shortage_until = _read_limit(), -math.inf
        self._long_polls: set[object] = set()
        self._connections: dict[Connection, None] = {}  # the newest is last

    def update(self, is_acquiring: bool) -> None:
        (_acquiring.add if is_acquiring else _acquiring.discard)(self)
        if now() >= self._shortage_until:
            self._limit = _read_limit()

    def note_shortage(self) -> None:
        """The program has used up the descriptors, so the waiters must manage with those that they have."""
        self._limit, self._shortage_until = min(self._limit, 2 * len(_connections)), now() + _SHORTAGE_SECONDS

    def _share(self) -> int:
        return self._limit // max(1, len(_acquiring))

    def window_size(self) -> int:
        return max(_WINDOW_MIN, min(self._share() // 16, SIZE))

    def long_polls_max(self) -> int:
        return max(1, self._share() // 4)

    def begin_long_poll(self, key: object) -> bool:
        """Return False if there is no room. Every client can have one."""
        if self._long_polls and (len(self._long_polls) >= self.long_polls_max() or len(_long_polls) >= self._limit / 4):
            return False
        self._long_polls.add(key)
        _long_polls.add(key)
        return True

    def end_long_poll(self, key: object) -> None:
        self._long_polls.discard(key)
        _long_polls.discard(key)

    def is_exceeded(self) -> bool:
        """Whether the process has more connections than its long polls and windows need."""
        return len(_connections) > self._limit * 3 / 8

    def add(self, connection: Connection) -> None:
        if connection.is_reusable():
            self._connections[connection], connection.on_lost = None, self.remove
            _connections.add(connection)

    def close_newest(self) -> bool:
        """Free a descriptor for a holder, if there is one. The request on that connection is repeated."""
        if connection := next(reversed(self._connections), None):
            self.remove(connection)
            connection.close()
        return connection is not None

    def remove(self, connection: Connection) -> None:
        self._connections.pop(connection, None)
        _connections.discard(connection)
