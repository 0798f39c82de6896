# SPDX-License-Identifier: Apache-2.0
"""The blocking interface of event streams."""

from __future__ import annotations

import time
from collections.abc import Iterator
from typing import TYPE_CHECKING, Generic

from lockd.core.signal_safe_context import Scope
from lockd.core.subscription import Item, Subscription, until_next_check
from lockd.library import check_timeout

if TYPE_CHECKING:
    from lockd.client import Client


class Stream(Scope, Generic[Item]):
    """An ordered stream that buffers events until they are read.

    Iterate over it or call next_event(). Iteration ends when the stream or its client is closed.
    """

    def __init__(self, client: Client, subscription: Subscription[Item]) -> None:
        super().__init__(subscription.engine, subscription.close)
        self._client, self._subscription = client, subscription
        try:
            subscription.run(subscription.subscribe, None)
            self._await_start()
        except BaseException:
            subscription.engine.jobs.put(subscription.close)
            raise

    def next_event(self, timeout: float | None = None) -> Item | None:
        """Return the next event, or None if `timeout` seconds pass or the stream is closed.

        Raises Denied if the access rules do not allow, or no longer allow, observing the election. Raises Unreachable
        while the nodes reject the client's certificate, and WrongCluster after a restore or forced recovery.
        """
        subscription, left = self._subscription, check_timeout(timeout)
        started = time.monotonic()
        while True:
            is_last = subscription.has_ended() or left == 0
            event = subscription.pop()  # another thread may have taken the event that ended the wait
            if event is not None or is_last:
                return event
            subscription.engine.check_may_wait(subscription.doing)
            subscription.wait_for(subscription.is_readable, until_next_check(left))
            left = None if timeout is None else max(0, started + timeout - time.monotonic())

    def __iter__(self) -> Iterator[Item]:
        while (event := self.next_event()) is not None:
            yield event

    def close(self) -> None:
        """Stop the stream. Buffered events can still be read."""
        self._subscription.engine.post(self._subscription.close)
        self._exited(None)

    def _await_start(self) -> None:
        """Wait until the cluster has confirmed the stream, if events could be missed otherwise."""

    def _exited(self, error: BaseException | None) -> None:
        closed = self._subscription.closed
        if not closed.engine.has_ended():
            closed.engine.check_may_release(closed.doing)
            closed.wait_for(closed.is_done, None)
