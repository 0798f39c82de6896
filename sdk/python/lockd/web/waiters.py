# SPDX-License-Identifier: Apache-2.0
"""Decides which of a client's waiters may occupy a connection with a long poll.

Waiters join the cluster's queue, which decides the order of grants. If there are too many for the budget,
the first ones of each lock get the long polls. The others keep their positions with short polls and pause between them.
If a lock has too many even for that, the rest wait in a local backlog, and join the cluster's queue in their order.
"""

from __future__ import annotations

import asyncio
import collections
import contextlib
import enum
import itertools
from collections.abc import Iterator

from lockd.core.callbacks import Job
from lockd.core.clock import now
from lockd.web.descriptors import Budget
from lockd.web.window import SIZE

_PAUSE_MIN = 0.05
_CLAIM_PAUSE = 1.0  # half of the time for which the cluster keeps an unclaimed grant
_POLLS_PER_SECOND = 200  # above this rate, the waiters at the back pause for longer
_QUEUED_PER_LONG_POLL = 8  # with more, their short polls could wait in the window until the positions expire
_FRONT = SIZE  # any of these can be next, because the requests in a window can reach the cluster in any order


class Lane(enum.Enum):
    """In the window of acquires, so that a request for a free lock does not wait for the waiters of another."""

    FIRST = enum.auto()  # not yet queued
    FURTHER = enum.auto()  # not yet queued, and the earlier calls for its lock could fill the window
    FRONT = enum.auto()
    BACK = enum.auto()


class Waiter:
    def __init__(self, name: str, lane: Lane, queue_ttl: float) -> None:
        self.name, self.lane, self.queue_ttl = name, lane, queue_ttl
        self.advanced_at = self.answered_at = now()
        self.is_long_polling = False
        self.woken = asyncio.Event()
        self.hurry_poll: Job | None = None

    async def sleep(self, seconds: float) -> None:
        timer = asyncio.get_running_loop().call_later(seconds, self.woken.set)
        try:
            await self.woken.wait()
        finally:
            self.woken.clear()
            timer.cancel()


class Waiters:
    def __init__(self, budget: Budget) -> None:
        self._budget, self._count = budget, 0
        self._calls: collections.Counter[str] = collections.Counter()  # by lock, whether queued or not
        self._queues: dict[str, collections.OrderedDict[Waiter, None]] = {}  # in the order of their first answers
        self._backlogs: dict[str, collections.OrderedDict[Waiter, None]] = {}

    def __len__(self) -> int:
        return self._count

    def exceed_budget(self) -> bool:
        return self._count > self._budget.long_polls_max()

    @contextlib.contextmanager
    def enter(self, name: str, queue_ttl: float) -> Iterator[Waiter]:
        """The cluster keeps the position of a silent waiter for `queue_ttl` seconds."""
        lane = Lane.FURTHER if self._calls[name] >= self._budget.window_size() else Lane.FIRST
        waiter = Waiter(name, lane, queue_ttl)
        self._calls[name] += 1
        self._count += 1
        try:
            self._budget.update(is_acquiring=True)
            yield waiter
        finally:
            self._count -= 1
            self._calls[name] -= 1
            if not self._calls[name]:
                del self._calls[name]
            waiter.hurry_poll = None  # ends a reference cycle
            self._dequeue(waiter)
            self._admit_backlog(name)

    def is_full(self, name: str) -> bool:
        """Whether the call that has just entered belongs in the backlog."""
        return name in self._backlogs or self._calls[name] > self._queued_max()

    async def wait_in_backlog(self, waiter: Waiter, until: float) -> None:
        backlog = self._backlogs.setdefault(waiter.name, collections.OrderedDict())
        backlog[waiter] = None
        try:
            await waiter.sleep(until - now())
        finally:
            backlog.pop(waiter, None)

    def note_queued(self, waiter: Waiter, poll_end: float) -> None:
        """After a pause of this process, an answer can be much older than its arrival, but not than `poll_end`."""
        queue = self._queues.setdefault(waiter.name, collections.OrderedDict())
        if now() - waiter.answered_at > waiter.queue_ttl:  # the cluster has queued it again
            queue.pop(waiter, None)
        queue[waiter], waiter.answered_at = None, min(now(), poll_end)

    def choose_poll(self, waiter: Waiter) -> bool:
        """Return whether the next poll of a queued waiter may be a long one."""
        budget = self._budget
        budget.end_long_poll(waiter)
        waiter.lane = Lane.FRONT if waiter in self._first(waiter.name, _FRONT) else Lane.BACK
        is_eligible = not self.exceed_budget() or waiter in self._first(waiter.name, self._long_polls_per_lock())
        waiter.is_long_polling = is_eligible and budget.begin_long_poll(waiter)
        return waiter.is_long_polling

    async def pause(self, waiter: Waiter, until: float) -> None:
        """Wait until the next short poll is due, or until a long poll may have become available."""
        if waiter in self._first(waiter.name, 1):
            seconds = max(_PAUSE_MIN, min((now() - waiter.advanced_at) / 2, _CLAIM_PAUSE))
        else:
            seconds = max(_CLAIM_PAUSE, self._count / _POLLS_PER_SECOND if waiter.lane is Lane.BACK else 0)
        await waiter.sleep(min(seconds, waiter.queue_ttl / 3, until - now()))

    def _queued_max(self) -> int:
        return _QUEUED_PER_LONG_POLL * self._budget.long_polls_max()

    def _admit_backlog(self, name: str) -> None:
        backlog = self._backlogs.get(name)
        while backlog and self._calls[name] - len(backlog) < self._queued_max():
            backlog.popitem(last=False)[0].woken.set()
        if not backlog:
            self._backlogs.pop(name, None)

    def _first(self, name: str, count: int) -> Iterator[Waiter]:
        return itertools.islice(self._queues[name], count)

    def _long_polls_per_lock(self) -> int:
        return max(1, self._budget.long_polls_max() // len(self._queues))

    def _dequeue(self, waiter: Waiter) -> None:
        self._budget.end_long_poll(waiter)
        if not (queue := self._queues.get(waiter.name)) or waiter not in queue:
            return
        del queue[waiter]
        if not queue:
            del self._queues[waiter.name]
            return
        for successor in self._first(waiter.name, min(self._long_polls_per_lock(), 2 * _FRONT)):
            if not successor.is_long_polling and not successor.woken.is_set():
                successor.advanced_at = now()
                successor.woken.set()
                if successor.hurry_poll:
                    successor.hurry_poll()
                break
