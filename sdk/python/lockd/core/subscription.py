# SPDX-License-Identifier: Apache-2.0
"""The state of an event stream."""

from __future__ import annotations

import collections
import ctypes
from collections.abc import Callable
from functools import partial
from typing import Generic, TypeVar

from lockd.core.callbacks import callback, receivers
from lockd.core.engine import Engine, Operation, Part
from lockd.errors import Closed, Forked, Unreachable, WrongCluster, error_of
from lockd.library import RefusedFunction, queries, take

Item = TypeVar("Item")

_CHECK_SECONDS = 0.5  # the C library has no callback for a rejected certificate or a replaced cluster, so readers poll

on_refused = callback(RefusedFunction, lambda stream, status: partial(stream.refused, status))


def until_next_check(left: float | None) -> float:
    """Return how long a reader with `left` seconds to wait may sleep before it calls Subscription.pop() again."""
    return _CHECK_SECONDS if left is None else min(left, _CHECK_SECONDS)


class Subscription(Operation, Part, Generic[Item]):
    """As an Operation, this is the creation of the stream. Its waiters are also notified of events."""

    def __init__(self, engine: Engine, doing: str, misuse: str, stop: Callable[[int], None]) -> None:
        super().__init__(engine, doing, misuse)
        self.handle = ctypes.c_void_p()
        self.events: collections.deque[Item] = collections.deque()
        self.closed = Operation(engine, "closing an event stream")
        self._stop = stop
        self._refusal: tuple[int, str] | None = None

    def is_readable(self) -> bool:
        return bool(self.events) or self.has_ended()

    def has_ended(self) -> bool:
        return self._refusal is not None or self.closed.is_done() or self.engine.has_ended()

    def raise_if_refused(self) -> None:
        if self._refusal:
            raise error_of(self._refusal[0], self.doing, self._refusal[1])

    def pop(self) -> Item | None:
        """Return the next buffered event, if any. After the last one, raise the error that has ended the stream.

        A rejected certificate raises Unreachable but does not end the stream, because it can be replaced.
        """
        if self.engine.is_forked():
            raise Forked(self.doing)
        refusal = self._refusal  # read first, because no event follows it
        try:
            return self.events.popleft()
        except IndexError:
            pass
        if refusal:
            self.raise_if_refused()
        self.check_connection()
        return None

    def check_connection(self) -> None:
        if not self.has_ended() and queries.lockd_is_rejected(self.engine.handle):
            raise error_of(Unreachable.number, self.doing, self.engine.last_error())
        if not self.has_ended() and queries.lockd_is_replaced(self.engine.handle):
            cause = "the endpoints lead to another cluster, as after a restore or forced recovery; create a new Client"
            raise WrongCluster(self.doing, text=cause)

    # ---- Jobs ----

    def subscribe(self) -> None:
        receivers[self.number] = self
        self.engine.parts.add(self)
        self.finish(Closed.number if self.engine.closing else self.send())
        if self.status != 0:
            self.end()

    def send(self) -> int:
        """Create `handle`, and return the status."""
        raise NotImplementedError

    def received(self, event: Item) -> None:
        self.events.append(event)
        self.notify()

    def refused(self, status: int) -> None:
        self._refusal = status, self.engine.last_error()
        self.notify()

    def close(self) -> None:
        handle = take(self.handle)
        if handle is not None:
            self._stop(handle)
        self.engine.post(self.end)  # after the events that are already queued

    def detach(self) -> None:
        take(self.handle)

    def end(self) -> None:
        receivers.pop(self.number, None)
        self.engine.parts.discard(self)
        self.closed.finish(0)
        self.notify()
