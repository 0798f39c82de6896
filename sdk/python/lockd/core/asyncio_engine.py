# SPDX-License-Identifier: Apache-2.0
"""An engine that runs on an asyncio event loop, driven by the descriptor of lockd_poll_fd()."""

from __future__ import annotations

import asyncio
import contextlib
import ctypes
import functools
from collections.abc import Callable
from typing import Any

from lockd.core import size_check
from lockd.core.callbacks import Job, dispatch
from lockd.core.clock import now
from lockd.core.engine import CHECK_SECONDS, Engine, Notifier, Operation, open_engines
from lockd.core.green_threads import posix, start_thread
from lockd.core.interval_timer import open_timer
from lockd.core.program_callbacks import Callback, call_on_loop, check_callable
from lockd.errors import Forked, Misuse, NoMemory, check
from lockd.library import atomic, library

_BURST_MIN = 32  # results of one dispatch; after fewer, a delay would leave the loop idle


class LoopEngine(Engine):
    def __init__(self, endpoints: str | None, owner: str | None, host: str | None) -> None:
        super().__init__(endpoints, owner, host)
        self._loop: asyncio.AbstractEventLoop | None = None
        self._busy = False  # a job or a dispatch is in progress
        self._has_thread = False  # no loop will run the remaining jobs
        descriptor = ctypes.c_int()
        status = library.lockd_poll_fd(self.handle, descriptor)
        if status == 0:
            self._timer = open_timer(CHECK_SECONDS)
            status = NoMemory.number if self._timer < 0 else 0
        if status != 0:
            library.lockd_close(self.handle)
        check(status, "creating a client")
        self._descriptor = descriptor.value

    def start(self) -> None:
        open_engines.add(self)

    def start_checks(self) -> None:
        """They run whenever the engine has a loop."""

    def _on_timer(self) -> None:
        """After a failure, the timer stays readable. A forked child must leave it to the parent."""
        if self.is_forked():
            return
        self.run_checks()
        with contextlib.suppress(BlockingIOError):
            posix.read(self._timer, 8)

    def check_may_wait(self, doing: str) -> None:
        """Attach to the running loop, unless another loop that is not closed uses this client."""
        if self.is_forked():
            raise Forked(doing)
        loop = asyncio.get_running_loop()
        if loop is self._loop:
            return
        check_detached(self._loop, doing)
        if self.handle:
            loop.add_reader(self._descriptor, self._run_jobs, True)
            loop.add_reader(self._timer, self._on_timer)
        self._loop = loop
        self._set_batching(False)  # the previous loop may have ended during a burst
        loop.call_soon(self._run_jobs)

    def post(self, job: Job) -> None:
        self.jobs.put(job)
        if self._loop is None or self.is_forked():
            return
        if asyncio._get_running_loop() is self._loop:
            self._run_jobs()
        else:
            with contextlib.suppress(RuntimeError):  # the loop is closed; the next loop or the exit runs the job
                self._loop.call_soon_threadsafe(self._run_jobs)

    def post_barrier(self) -> None:
        """The asyncio API makes no direct calls."""

    def post_at_exit(self, job: Job) -> None:
        if self._loop is not None and self._loop.is_running():
            self.post(job)
        else:
            self._post_to_thread(job)

    def post_from_finalizer(self, job: Job) -> None:
        if self._loop is not None:
            with contextlib.suppress(RuntimeError):  # the loop is closed
                self._loop.call_soon_threadsafe(self.post, job)
                return
        self._post_to_thread(job)

    def _post_to_thread(self, job: Job) -> None:
        self._loop = None
        self.jobs.put(job)
        if self._has_thread:
            return
        self._has_thread = True
        try:
            start_thread(self.run)
        except RuntimeError:  # Python 3.12 starts no threads at exit
            self.run()

    def wrap_callback(self, callback: Callback | None) -> Callable[[Any], None] | None:
        if callback is None:
            return None
        check_callable(callback)
        return functools.partial(self._call_soon, callback)

    def detach(self) -> None:
        super().detach()
        if self._loop is not None and not self._loop.is_closed():
            self._loop.remove_reader(self._descriptor)
            self._loop.remove_reader(self._timer)
        posix.close(self._timer)

    def _call_soon(self, callback: Callback, argument: object) -> None:
        if self._loop is not None:
            self._loop.call_soon(call_on_loop, self._loop, callback, argument)

    def _set_batching(self, enabled: bool) -> None:
        atomic.lockd_set_batching(self.handle, enabled)

    def _run_jobs(self, readable: bool = False) -> None:
        if self._busy or self.is_forked():
            return
        try:
            self._busy = True
            if readable:
                dispatch(self.handle)
            is_burst = readable and self.jobs.qsize() >= _BURST_MIN
            while not self.jobs.empty():
                self.jobs.get()()
            if is_burst and self._loop is not None:
                # The tasks that the jobs have woken run before this callback, and their requests are sent together.
                self._loop.call_soon(self._set_batching, False)
                self._set_batching(True)
        finally:
            self._busy = False
            if self._loop is not None and not self.jobs.empty():  # a signal handler has raised an exception
                self._loop.call_soon(self._run_jobs)


def check_detached(previous: asyncio.AbstractEventLoop | None, doing: str) -> None:
    if previous is not None and not previous.is_closed():
        raise Misuse(doing, text="the client belongs to another event loop; create a client for each loop")


async def wait_for(notifier: Notifier, ready: Callable[[], object], timeout: float | None) -> bool:
    """The asynchronous form of Notifier.wait_for()."""
    loop = asyncio.get_running_loop()
    deadline = None if timeout is None else loop.time() + timeout
    while not ready() and not notifier.engine.has_ended() and (deadline is None or loop.time() < deadline):
        woken: asyncio.Future[None] = loop.create_future()
        wake = functools.partial(_wake, woken)
        timer = None if deadline is None else loop.call_at(deadline, wake)
        try:
            notifier.wakers.add(wake)
            await woken
        finally:
            notifier.wakers.discard(wake)
            if timer:
                timer.cancel()
    return bool(ready())


async def wait_for_signal(notifier: Notifier, ready: Callable[[], object], timeout: float | None) -> bool:
    """Like wait_for(), but it also ends if the notification fails."""

    def check_signal() -> None:
        if ready():
            notifier.notify()
        notifier.engine.checks[check_signal] = now() + notifier.until_expiry()

    try:
        notifier.engine.checks[check_signal] = 0
        return await wait_for(notifier, ready, timeout)
    finally:
        notifier.engine.checks.pop(check_signal, None)


async def run(operation: Operation, job: Job, timeout: float | None) -> None:
    """The asynchronous form of Operation.run(). Cancellation does not withdraw the job."""
    operation.engine.check_may_wait(operation.doing)
    operation.engine.post(job)
    await wait_for(operation, operation.is_done, timeout)
    operation.check()


def _wake(woken: asyncio.Future[None]) -> None:
    if not woken.done() and woken.get_loop().is_running():
        woken.set_result(None)


async def explain_sizes(acquire: Operation, error: BaseException) -> None:
    """See size_check.explain()."""
    if check := size_check.start_after(acquire, error):
        await wait_for(check, check.is_done, size_check.SECONDS)
        check.amend(error)
