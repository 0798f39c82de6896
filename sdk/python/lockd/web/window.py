# SPDX-License-Identifier: Apache-2.0
"""Limits the unanswered requests of one kind, so that a burst reuses a few connections."""

from __future__ import annotations

import asyncio
import collections
from collections.abc import Callable

SIZE = 32


class Window:
    """An overdue request makes room for the next, so that a stalled gateway or Raft group delays others only briefly.

    With `backs_off`, the time until then doubles for each full window of overdue requests. If they are late because
    this host is overloaded, further handshakes would only add to the load.

    The requests of one lane enter in their order, and the lanes take turns.
    """

    def __init__(self, size: int | Callable[[], int] = SIZE, seconds: float = 0.25, *, backs_off: bool = True) -> None:
        self._size, self._seconds, self._backs_off = size, seconds, backs_off
        self._lanes: dict[object, collections.OrderedDict[object, Callable[[], None]]] = {}  # the next is first
        self._inside: dict[object, asyncio.TimerHandle] = {}
        self._overdue: set[object] = set()

    def enter(self, key: object, start: Callable[[], None], lane: object = None) -> None:
        """Call `start` as soon as there is room."""
        self._lanes.setdefault(lane, collections.OrderedDict())[key] = start
        self._admit()

    def hurry(self, key: object) -> None:
        """Make a waiting request the next of its lane."""
        for waiting in self._lanes.values():
            if key in waiting:
                waiting.move_to_end(key, last=False)

    def leave(self, key: object) -> None:
        """End the wait or the stay. Repeating this has no effect."""
        for waiting in self._lanes.values():
            waiting.pop(key, None)
        self._overdue.discard(key)
        if timer := self._inside.pop(key, None):
            timer.cancel()
            self._admit()

    def _admit(self) -> None:
        size = self._size() if callable(self._size) else self._size
        while self._lanes and len(self._inside) < size:
            lane = next(iter(self._lanes))
            if not (waiting := self._lanes.pop(lane)):
                continue
            self._lanes[lane] = waiting
            key, start = waiting.popitem(last=False)
            seconds = self._seconds * 2 ** (len(self._overdue) // size)
            self._inside[key] = asyncio.get_running_loop().call_later(seconds, self._expire, key)
            start()

    def _expire(self, key: object) -> None:
        del self._inside[key]
        if self._backs_off:
            self._overdue.add(key)
        self._admit()
