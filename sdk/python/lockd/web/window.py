# SPDX-License-Identifier: Apache-2.0
"""Limits the unanswered requests of one kind, so that a burst reuses a few connections."""

from __future__ import annotations

import asyncio
import collections
from collections.abc import Callable


class Window:
    """An overdue request makes room for the next, so that a stalled gateway or Raft group delays others only briefly.

    With `backs_off`, the time until then doubles for each full window of overdue requests. If they are late because
    this host is overloaded, further handshakes would only add to the load.
    """

    def __init__(self, size: int = 32, seconds: float = 0.25, *, backs_off: bool = True) -> None:
        self._size, self._seconds, self._backs_off = size, seconds, backs_off
        self._waiting: collections.OrderedDict[object, Callable[[], None]] = collections.OrderedDict()
        self._inside: dict[object, asyncio.TimerHandle] = {}
        self._overdue: set[object] = set()

    def enter(self, key: object, start: Callable[[], None]) -> None:
        """Call `start` as soon as there is room."""
        self._waiting[key] = start
        self._admit()

    def leave(self, key: object) -> None:
        """End the wait or the stay. Repeating this has no effect."""
        self._waiting.pop(key, None)
        self._overdue.discard(key)
        if timer := self._inside.pop(key, None):
            timer.cancel()
            self._admit()

    def _admit(self) -> None:
        while self._waiting and len(self._inside) < self._size:
            key, start = self._waiting.popitem(last=False)
            seconds = self._seconds * 2 ** (len(self._overdue) // self._size)
            self._inside[key] = asyncio.get_running_loop().call_later(seconds, self._expire, key)
            start()

    def _expire(self, key: object) -> None:
        del self._inside[key]
        if self._backs_off:
            self._overdue.add(key)
        self._admit()
