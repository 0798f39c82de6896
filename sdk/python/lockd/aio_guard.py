# SPDX-License-Identifier: Apache-2.0
"""Running code under a lock in the asyncio API: Client.lock() and Client.lead(). Import Guard from lockd.aio."""

from __future__ import annotations

import asyncio
import contextvars
import inspect
import sys
from collections.abc import Awaitable, Callable
from types import TracebackType
from typing import TYPE_CHECKING, Any, TypeVar

from lockd.core.asyncio_engine import explain_sizes, run, wait_for, wait_for_signal
from lockd.core.attempt import Attempt, GuardBase, Request, StopReason
from lockd.core.clock import now
from lockd.core.decorator_refusal import NoDecorator
from lockd.core.lock_options import LockOptions
from lockd.errors import Closed, Error, Misuse, Recalled
from lockd.library import check_timeout

if TYPE_CHECKING:
    from lockd.aio import Client

Result = TypeVar("Result")

_LEAD_SECONDS = 0.5  # by which the engine's check precedes the timer, so that renewed leases cause no wake-ups
_REPEAT_SECONDS = 0.25  # between the cancellations of code that has lost its lock
_COUNTS_CANCELLATIONS = sys.version_info >= (3, 11)
_COUNT_CAN_LEAK = (3, 11) <= sys.version_info < (3, 13)  # a failed TaskGroup can leave Task.cancelling() too high


class Guard(GuardBase):
    """See lockd.Guard. The task is cancelled when it should stop, and again if the lock ends while it drains. Once the
    lock is lost, the cancellation is repeated until the code returns."""

    def __init__(self, client: Client | None, attempt: Attempt, owns_task: bool = False) -> None:
        self._client, self._attempt = client, attempt
        self._owns_task = owns_task
        self._task: Any = asyncio.current_task()
        self._loop = asyncio.get_running_loop()
        self._earlier_cancellations = self._count_cancellations()
        self._own_cancellations = 0
        self._message = f"the code must stop holding {attempt.options.subject}"  # of the guard's cancellations
        self._count_before_signal = -1  # when the guard first cancelled the task, if no other request was pending
        self._has_signalled_stop = self._has_signalled_ending = False
        self._cancelled_at = 0.0
        self._timer: asyncio.Handle | None = self._loop.call_soon(self._signal)  # None once the code has returned
        attempt.wakers.add(self._schedule_signal)
        attempt.engine.checks[self._replace_timer] = 0

    @property
    def stop_reason(self) -> StopReason | None:
        """The first reason for which the code should stop, or None.

        In lock(), CANCELLED needs Python 3.11 or later, and applies only while the task's cancellation is pending.
        """
        reason = self._attempt.stop_reason()
        return StopReason.CANCELLED if reason is None and self._is_cancelled_by_others() else reason

    async def wait_stop(self, timeout: float | None = None) -> StopReason | None:
        """Wait until the code should stop, and return `stop_reason`. This is for tasks that the code has started."""
        await self._wait(self._attempt.stop_reason, timeout)
        return self.stop_reason

    async def wait_ending(self, timeout: float | None = None) -> bool:
        """Wait until the lock is lost or its lease is within the safety margin. Returns False after `timeout`."""
        return await self._wait(self._attempt.is_ending, timeout)

    async def set_value(self, value: str, *, timeout: float | None = 10.0) -> None:
        """Publish another value. After Deadline, the change continues in the background."""
        operation, job = self._attempt.new_value_change(value)
        await run(operation, job, check_timeout(timeout))

    async def to_thread(self, function: Callable[..., Result], /, *args: Any, **kwargs: Any) -> Result:
        """Like asyncio.to_thread(), but a cancellation takes effect only after the function has returned.

        The lock is therefore not released while the thread works. The function should return soon after `stop_reason`
        is set, because the lease can still be lost.
        """
        context = contextvars.copy_context()
        thread = asyncio.get_running_loop().run_in_executor(None, lambda: context.run(function, *args, **kwargs))
        cancellation = None
        while not thread.done():
            try:
                await asyncio.wait([thread])
            except asyncio.CancelledError as error:
                cancellation = error
        if cancellation:
            raise cancellation from thread.exception()
        return thread.result()

    async def _wait(self, ready: Callable[[], object], timeout: float | None) -> bool:
        self._attempt.engine.check_may_wait(self._attempt.options.subject.after("waiting for the end of"))
        return await wait_for_signal(self._attempt, ready, check_timeout(timeout))

    def _count_cancellations(self) -> int:
        count: int = self._task.cancelling() if _COUNTS_CANCELLATIONS else 0
        return count

    def _is_cancelled_by_others(self) -> bool:
        expected = self._earlier_cancellations + self._own_cancellations
        return not self._owns_task and self._count_cancellations() > expected

    def _is_sole_cause(self, error: BaseException | None) -> bool:
        """Whether the error is a cancellation that only the guard has requested."""
        if self._own_cancellations == 0 or not isinstance(error, asyncio.CancelledError):
            return False
        if not self._is_cancelled_by_others():
            return True
        if not _COUNT_CAN_LEAK or self._count_cancellations() > self._count_before_signal + self._own_cancellations:
            return False
        while error:  # the code may have been handling another cancellation
            if isinstance(error, asyncio.CancelledError) and not any(text is self._message for text in error.args):
                return False
            error = error.__context__
        return True

    def _schedule_signal(self) -> None:
        """A job can run inside the task. A cancellation from there could be delivered after the block has ended."""
        if self._timer and self._loop.is_running():
            self._timer.cancel()
            self._timer = self._loop.call_soon(self._signal)

    def _replace_timer(self) -> None:
        """It may have failed, or be late: the clock of the event loop stands still while the machine is suspended."""
        if self._timer and self._loop.is_running():
            self._timer.cancel()
            self._signal()

    def _signal(self) -> None:
        attempt = self._attempt
        if attempt.engine.is_forked():
            return
        is_ending = attempt.is_ending()
        if self._has_signalled_ending:
            # Before Python 3.12, asyncio.wait_for() can drop a cancellation.
            is_due = not self.valid and self._loop.time() >= self._cancelled_at + _REPEAT_SECONDS
        else:
            is_due = is_ending or (attempt.stop_reason() is not None and not self._has_signalled_stop)
        if is_due:
            if _COUNT_CAN_LEAK and self._own_cancellations == 0 and not getattr(self._task, "_must_cancel", False):
                self._count_before_signal = self._count_cancellations()
            self._task.cancel(self._message)
            self._own_cancellations += 1
            self._has_signalled_stop, self._has_signalled_ending = True, is_ending
            self._cancelled_at = self._loop.time()
            attempt.notify()  # wakes wait_stop() and wait_ending(), and schedules the next call
        else:
            delay = _REPEAT_SECONDS if is_ending else attempt.until_margin()
            self._timer = self._loop.call_later(delay, self._signal)
            attempt.engine.checks[self._replace_timer] = now() + delay - (0 if is_ending else _LEAD_SECONDS)

    def _end_signals(self) -> None:
        """Take back the guard's cancellations."""
        self._attempt.wakers.discard(self._schedule_signal)
        self._attempt.engine.checks.pop(self._replace_timer, None)
        if self._timer:
            self._timer.cancel()
        self._timer = None
        for _ in range(min(self._own_cancellations, self._count_cancellations() - self._earlier_cancellations)):
            self._task.uncancel()

    async def _exit(self, error: BaseException | None) -> None:
        attempt = self._attempt
        was_interrupted = self._is_sole_cause(error)
        self._end_signals()
        if attempt.engine.is_forked():
            return
        attempt.engine.post(attempt.leave)
        if isinstance(error, GeneratorExit):  # a coroutine that is being destroyed cannot wait
            return
        await wait_for(attempt.left, attempt.left.is_done, attempt.release_timeout(error))
        attempt.check_cooldown()
        if error is None or was_interrupted:
            attempt.check_kept()
        if was_interrupted and attempt.was_deposed():
            doing = attempt.options.subject.after("holding")
            if attempt.stop_reason() is StopReason.RECALLED:
                raise Recalled(doing, text="the code was cancelled because the lock was recalled") from error
            if attempt.engine.closing:
                raise Closed(doing, text="the code was cancelled because the client was closed") from error


class GuardedBlock(NoDecorator):
    """The context manager that Client.lock() returns. Entering it acquires the lock."""

    def __init__(self, client: Client, new_request: Callable[[], Request], owns_task: bool = False) -> None:
        """`owns_task` means that only lockd cancels the task that enters the block."""
        self._client, self._new_request, self._owns_task = client, new_request, owns_task
        self._is_used = False
        self.guard: Guard | None = None

    async def __aenter__(self) -> Guard:
        if self._is_used:
            raise Misuse("entering a lock's block", text="it was entered before; call lock() for each block")
        self._is_used = True
        request = self._new_request()
        try:
            for step in request.steps():
                await wait_for(*step)
            self.guard = Guard(self._client, request.attempt, self._owns_task)
            return self.guard
        except BaseException as error:
            request.abandon()
            await explain_sizes(request.attempt, error)
            raise

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        assert self.guard
        await self.guard._exit(error)


async def lead(client: Client, options: LockOptions, work: Callable[[Guard], Awaitable[Result]]) -> Result:
    """Each term has its own task, so that cancelling the loop is never mistaken for the end of a term."""
    if not callable(work):
        raise TypeError(f"work must be an async function that takes a Guard, not {type(work).__name__}")
    backend = client._backend  # a child that `work` forks must not continue the campaign
    while True:
        block = GuardedBlock(client, lambda: backend.new_request(options, is_campaign=True), owns_task=True)
        term = asyncio.ensure_future(_serve(block, work))
        try:
            await asyncio.wait([term])
        except asyncio.CancelledError:
            await _end_term(block, term)
            raise
        was_deposed = block.guard is not None and block.guard._attempt.was_deposed()
        if not was_deposed or term.cancelled() or _has_own_error(term):
            return term.result()
        assert block.guard
        block.guard._attempt.log_lost_leadership()


async def _serve(block: GuardedBlock, work: Callable[[Guard], Awaitable[Result]]) -> Result:
    async with block as guard:
        running = work(guard)
        if not inspect.isawaitable(running):
            raise TypeError(f"work returned {type(running).__name__}; pass an async function, or use lockd.Client")
        result: Result = await running
        return result


async def _end_term(block: GuardedBlock, term: asyncio.Future[Result]) -> None:
    """Ask the code to stop, and wait until it has. Further cancellations interrupt the code again."""
    if block.guard:
        block.guard._attempt.cancel()
    else:
        term.cancel()
    while not term.done():
        try:
            await asyncio.wait([term])
        except asyncio.CancelledError:
            term.cancel()
    if not term.cancelled() and _has_own_error(term):
        term.result()


def _has_own_error(term: asyncio.Future[Result]) -> bool:
    """After the signal, an error of lockd is part of the loss."""
    return term.exception() is not None and not isinstance(term.exception(), Error)
