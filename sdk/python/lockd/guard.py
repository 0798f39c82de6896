# SPDX-License-Identifier: Apache-2.0
"""Running code under a lock in the blocking API: Client.lock() and Client.lead()."""

from __future__ import annotations

import inspect
import itertools
import math
import operator
from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, NoReturn, TypeVar

from lockd.core import size_check
from lockd.core.attempt import Attempt, GuardBase, Request
from lockd.core.attempt import StopReason as StopReason
from lockd.core.callbacks import Job
from lockd.core.clock import now
from lockd.core.decorator_refusal import NoDecorator
from lockd.core.engine import Notifier
from lockd.core.internal_threads import is_internal
from lockd.core.lock_options import LockOptions
from lockd.core.signal_safe_context import DirectScope, Scope
from lockd.errors import Cancelled, Error, Misuse
from lockd.library import check_timeout

if TYPE_CHECKING:
    from lockd.client import Client

Result = TypeVar("Result")

_WITHDRAWAL_SECONDS = 0.25  # a reachable cluster confirms within this time; otherwise the withdrawal continues
_NEEDS_ASYNCIO = "the blocking lead() cannot run a coroutine; pass a plain function, or use lockd.aio.Client.lead()"


class Cancellation:
    """Cancels each Client.lock() and Client.lead() to which it is passed."""

    def __init__(self) -> None:
        self._cancelled = False
        self._wakers: set[Job] = set()

    @property
    def cancelled(self) -> bool:
        return self._cancelled

    def cancel(self) -> None:
        """End the waits for a lock, and ask the code that holds one to stop. This is final, and it does not block.

        Any thread, callback or signal handler may call this method.
        """
        self._cancelled = True
        for wake in list(self._wakers):
            wake()

    def _wait(self, notifier: Notifier, ready: Callable[[], object], seconds: float) -> None:
        """Wait for a change of `notifier`. `ready` must notice the cancellation."""
        wake = partial(notifier.notify)  # a distinct object for each waiting thread
        try:
            self._wakers.add(wake)
            notifier.wait_for(ready, seconds)
        finally:
            self._wakers.discard(wake)


def to_cancellation(cancellation: Cancellation | None) -> Cancellation:
    if cancellation is None:
        return Cancellation()
    if not isinstance(cancellation, Cancellation):
        raise TypeError(f"cancellation must be a lockd.Cancellation, not {type(cancellation).__name__}")
    return cancellation


def _refuse_entry() -> NoReturn:
    raise Misuse("entering a lock's block", text="it was entered before; call lock() for each block")


class Guard(DirectScope, GuardBase, NoDecorator):
    """The lock that Client.lock() or Client.lead() holds. Its lease is renewed until the code has returned."""

    def __init__(self, client: Client | None, attempt: Attempt, cancellation: Cancellation) -> None:
        super().__init__(attempt.prepare_leave(), partial(_finish_block, client, attempt))
        self._client, self._attempt, self._cancellation = client, attempt, cancellation
        # Only the first entry succeeds, and it ends the reference cycle. As Scope requires, it calls only C functions.
        first_entry = map(operator.methodcaller("pop"), [[self]])
        self._enter = partial(next, itertools.chain(first_entry, iter(_refuse_entry, None)))

    if not TYPE_CHECKING:
        __enter__ = Scope.__enter__  # calls _enter

    @property
    def stop_reason(self) -> StopReason | None:
        """The first reason for which the code should stop, or None. It never changes afterwards."""
        if self._cancellation.cancelled:
            self._attempt.cancel()
        return self._attempt.stop_reason()

    def wait_stop(self, timeout: float | None = None) -> StopReason | None:
        """Wait until the code should stop, and return `stop_reason`. Returns None after `timeout` seconds."""
        self._wait(lambda: self.stop_reason, timeout)
        return self.stop_reason

    def wait_ending(self, timeout: float | None = None) -> bool:
        """Wait until the lock is lost or its lease is within the safety margin. Returns False after `timeout` seconds.

        Code that drains after a recall or a cancellation must stop at once when this returns True.
        """
        self._wait(self._attempt.is_ending, timeout)
        return self._attempt.is_ending()

    def set_value(self, value: str, *, timeout: float | None = 10.0) -> None:
        """Publish another value. After Deadline, the change continues in the background."""
        operation, job = self._attempt.new_value_change(value)
        operation.run(job, check_timeout(timeout))

    def _release_unused(self, error: TypeError) -> None:
        with self:
            self._attempt.needs_cooldown = False  # the job has not run
            raise error

    def _wait(self, ready: Callable[[], object], timeout: float | None) -> None:
        attempt = self._attempt
        deadline = math.inf if check_timeout(timeout) is None else now() + (timeout or 0)
        attempt.engine.check_may_wait(attempt.options.subject.after("waiting for the end of"))
        while not ready() and (left := deadline - now()) > 0:
            self._cancellation._wait(attempt, ready, min(left, attempt.until_margin()))


def _finish_block(_client: Client | None, attempt: Attempt, _result: object, error: BaseException | None) -> None:
    """The first argument keeps the client open while a block without a reference to its guard runs."""
    if not attempt.engine.is_forked():
        attempt.collect_release()
        if not attempt.left.is_done():
            attempt.left.wait_for(attempt.left.is_done, attempt.release_timeout(error))
        if not is_internal():
            attempt.check_cooldown()
        if error is None:
            attempt.check_kept()


def acquire(client: Client, request: Request, cancellation: Cancellation) -> Guard:
    def check_cancellation() -> None:
        if cancellation.cancelled:
            raise Cancelled(request.attempt.doing)

    jobs, abandon = client._engine.jobs, request.abandon
    try:
        check_cancellation()
        for step in request.steps(may_block=True):
            cancellation._wait(step.notifier, lambda: cancellation.cancelled or step.ready(), step.seconds)
            check_cancellation()
        check_cancellation()
        return Guard(client, request.attempt, cancellation)
    except BaseException as error:
        jobs.put(abandon)  # calls no Python function, so a signal handler cannot prevent it
        if isinstance(error, Cancelled) or not isinstance(error, Error):
            request.attempt.left.wait_for(request.attempt.left.is_done, _WITHDRAWAL_SECONDS)
        size_check.explain(request.attempt, error)
        raise


def lead(
    client: Client, options: LockOptions, work: Callable[[Guard], Result], cancellation: Cancellation
) -> Result | None:
    if not callable(work):
        raise TypeError(f"work must be a function that takes a Guard, not {type(work).__name__}")
    if inspect.iscoroutinefunction(work):
        raise TypeError(_NEEDS_ASYNCIO)
    backend = client._backend  # a child that `work` forks must not continue the campaign
    while not cancellation.cancelled:
        request, guard = backend.new_request(options, is_campaign=True), None
        abandon = request.abandon
        try:
            with acquire(client, request, cancellation) as guard:
                result = work(guard)
                if inspect.iscoroutine(result):
                    result.close()
                    raise TypeError(_NEEDS_ASYNCIO)
        except Error:
            if not cancellation.cancelled and not (guard and request.attempt.was_deposed()):
                raise
        else:
            if not request.attempt.was_deposed():
                return result
        finally:
            backend.engine.jobs.put(abandon)  # a signal handler can raise just outside the `with` statement
        if guard:
            request.attempt.log_lost_leadership()
    return None
