# SPDX-License-Identifier: Apache-2.0
"""Limits the unanswered requests of one kind, so that a burst reuses a few connections."""

from __future__ import annotations

import asyncio
import collections
import math
import sys
from collections.abc import Callable

from lockd.core.callbacks import Job
from lockd.core.clock import now

SIZE = 32
_START_SECONDS, _START_STAY, _PROMPT_SECONDS, _SLOW_SECONDS, _SMALL_BURST = 30, 5, 0.1, 0.4, 8


class Window:
    """An overdue request makes room for the next, so that a stalled gateway or Raft group delays others only briefly.

    With `backs_off`, the time until then doubles for each full window of overdue requests. If they are late because
    this host is overloaded, further handshakes would only add to the load.

    The requests of one lane enter in their order, and the lanes take turns.
    """

    def __init__(self, size: int | Callable[[], int] = SIZE, seconds: float = 0.25, *, backs_off: bool = True) -> None:
        self._size, self.seconds, self._backs_off = size, seconds, backs_off
        self._lanes: dict[object, collections.OrderedDict[object, tuple[Job, float]]] = {}  # the next is first
        self._inside: dict[object, asyncio.TimerHandle] = {}
        self._overdue: set[object] = set()

    def enter(self, key: object, start: Job, lane: object = None, stay: float = 0) -> None:
        """Call `start` as soon as there is room. `stay` replaces the time after which the request is overdue."""
        self._lanes.setdefault(lane, collections.OrderedDict())[key] = start, stay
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
            key, (start, stay) = waiting.popitem(last=False)
            seconds = stay or self.seconds * 2 ** (len(self._overdue) // size)
            self._inside[key] = asyncio.get_running_loop().call_later(seconds, self._expire, key)
            start()

    def _expire(self, key: object) -> None:
        del self._inside[key]
        if self._backs_off:
            self._overdue.add(key)
        self._admit()


class GradualStart(Window):
    """Adapts the number of a new client's unanswered acquires to the response times. Clients that start together would
    otherwise repeat thousands of overdue requests, and open a connection for each."""

    def __init__(self) -> None:
        super().__init__(self._find_size, _START_STAY, backs_off=False)
        self._limit, self._fastest, self._end = 1, math.inf, math.inf

    async def await_turn(self, key: object, time_limit: float) -> None:
        """A call that could run out of time here does not wait."""
        self._end = min(self._end, now() + _START_SECONDS)
        if now() < self._end and time_limit >= _START_SECONDS + _START_STAY:
            self.enter(key, (turn := asyncio.Event()).set)
            await turn.wait()

    def note_response(self, key: object, took: float) -> None:
        if key in self._inside:
            waiting = len(self._lanes.get(None, ()))
            if self._fastest == math.inf and waiting < _SMALL_BURST:
                self._limit += waiting  # so far, these calls would have waited for the connection
            elif took < _PROMPT_SECONDS or abs(took - self._fastest) <= took / 10:  # distance, not load
                self._limit += 1
            elif self._limit > 1:
                self._limit -= 1
            elif took > _SLOW_SECONDS and waiting:  # even one at a time is too much
                pause, seconds = object(), min(2 * took, _START_STAY)
                self._inside[pause] = asyncio.get_running_loop().call_later(seconds, self.leave, pause)
            self._fastest = min(self._fastest, took)
            self.leave(key)

    def _find_size(self) -> int:
        """A large burst must also progress over a link on which no response is prompt."""
        return max(self._limit, len(self._lanes.get(None, ())) // SIZE) if now() < self._end else sys.maxsize
