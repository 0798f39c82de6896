# SPDX-License-Identifier: Apache-2.0
"""The thread of a client that uses HTTP, and the operations that run on it."""

from __future__ import annotations

import asyncio
import collections
import contextlib
import math
import sys
from collections.abc import Awaitable, Callable, Coroutine
from functools import partial
from typing import Any, TypeVar

from lockd.core import log
from lockd.core.asyncio_engine import check_detached
from lockd.core.callbacks import Job
from lockd.core.clock import now
from lockd.core.engine import CHECK_SECONDS, Engine, Operation, Part, open_engines
from lockd.core.green_threads import SimpleQueue, begin_turn, end_turn, start_thread
from lockd.errors import Closed, Deadline, Error, NoMemory
from lockd.web.failure import Failure
from lockd.web.gateways import Gateways
from lockd.web.waiters import Waiters
from lockd.web.window import GradualStart, Window

if sys.platform == "win32":
    from asyncio import ProactorEventLoop as SystemLoop  # select() is limited to 512 sockets
else:
    from asyncio import SelectorEventLoop as SystemLoop

_Result = TypeVar("_Result")

_CLOSE_SECONDS = 2.0
_LOG_INTERVAL = 10.0


class Loop(SystemLoop):
    def __init__(self) -> None:
        def select(timeout: float | None) -> object:
            end_turn()  # any callback can use OpenSSL, so a fork must happen in this wait
            events = wait(timeout)
            begin_turn()
            return events

        super().__init__()
        selector = vars(self)["_selector"]
        wait, selector.select = selector.select, select

    def time(self) -> float:
        return now()


class WebEngine(Engine):
    """After close(), the thread continues until the code of each lock has returned or its lease has ended."""

    loop: Loop
    _changed: asyncio.Event  # ends the sleep of _serve()

    def __init__(self, gateways: Gateways, for_asyncio: bool) -> None:
        super().__init__(None, None, None)
        self.closed = WebOperation(self, self.closed.doing)
        self.gateways = gateways
        self.acquires, self.withdrawals = Window(gateways.budget.window_size), Window(gateways.budget.window_size)
        self.windows: dict[str, Window] = collections.defaultdict(Window)  # by the path of the other requests
        self.waiters, self.gradual_start = Waiters(gateways.budget), GradualStart()
        self.loan: asyncio.Future[Any] | None = None  # the result of the last acquire to use the holders' connections
        self.has_leases = False  # that are renewed in the background
        self.retries = Window(4, 0.1, backs_off=False)  # paces the acquires that a limit has refused
        self.recent_waits: collections.deque[tuple[str, float, float]] = collections.deque(maxlen=32)
        """The name, start and end of the acquires that were granted during a long poll."""
        self.polls: set[Job] = set()  # like `checks`, but called on this thread
        self.last_failure = ""
        self.next_logs: dict[str, float] = {}  # by topic
        self._for_asyncio = for_asyncio
        self._callers_loop: asyncio.AbstractEventLoop | None = None
        self._tasks: set[asyncio.Task[Any]] = set()
        self._cleanups = 0
        self._releases: dict[str, set[asyncio.Task[Any]]] = {}
        self._close_by = self._clean_up_by = math.inf
        self._pauses = 0.0, math.inf  # their sum, and the time from which this thread counts as paused
        self._has_ended = False

    def open_handle(self) -> None:
        pass

    # ---- For any thread ----

    def start(self) -> None:
        started = SimpleQueue()
        start_thread(partial(self._run_loop, started.put))
        if error := started.get():
            raise NoMemory("creating a client", text=f"cannot create a thread or an event loop: {error!r}") from error
        open_engines.add(self)

    def post(self, job: Job) -> None:
        self.jobs.put(job)
        self.wake()

    def wake(self) -> None:
        """If a signal handler prevents this call, _serve() finds the job."""
        if not self.jobs.empty() and not self.is_forked():
            with contextlib.suppress(RuntimeError):  # the loop is closed
                self.loop.call_soon_threadsafe(self._run_jobs)

    def post_barrier(self) -> None:
        """This engine makes no direct calls."""

    def post_at_exit(self, job: Job) -> None:
        if self._callers_loop and not self._callers_loop.is_running():
            self._callers_loop = None
        self.post(job)

    def has_ended(self) -> bool:
        return self._has_ended or self.is_forked()

    def check_may_wait(self, doing: str) -> None:
        if not self._for_asyncio:
            super().check_may_wait(doing)
            return
        self.check_may_release(doing)
        if asyncio.get_running_loop() is not self._callers_loop:
            check_detached(self._callers_loop, doing)
            self._callers_loop = asyncio.get_running_loop()

    def last_error(self) -> str:
        return self.last_failure

    def deliver(self, notify: Job) -> None:
        """The waiters of the asyncio API must be woken on their own event loop."""
        loop = self._callers_loop
        if loop is None or loop is asyncio._get_running_loop():
            notify()
        else:
            with contextlib.suppress(RuntimeError):  # the loop is closed
                loop.call_soon_threadsafe(notify)

    def paused_seconds(self) -> float:
        """Return the total time for which this thread was unable to run."""
        total, due = self._pauses
        return total + max(0, now() - due)

    # ---- For this thread ----

    def spawn(self, work: Coroutine[Any, Any, _Result]) -> asyncio.Task[_Result]:
        task = self.loop.create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        return task

    def clean_up(self, work: Coroutine[Any, Any, _Result], limit: float) -> asyncio.Task[_Result]:
        """Start a release or a withdrawal, for which close() waits. It continues for at least a minute, because the
        cluster restarts the TTL of all leases after an outage."""

        def forget(_task: object) -> None:
            timer.cancel()
            self._cleanups -= 1
            if self.closing and not self._cleanups:
                self._changed.set()

        task = self.spawn(work)
        timer = self.loop.call_later(max(limit, 60), task.cancel)
        task.add_done_callback(forget)
        self._cleanups += 1
        self._clean_up_by = now() + _CLOSE_SECONDS
        return task

    def add_release(self, name: str, release: asyncio.Task[Any]) -> None:
        """Order the later acquires and reads of this name after a release that its caller does not await."""

        def forget(_task: object) -> None:
            self._releases[name].discard(release)
            if not self._releases[name]:
                del self._releases[name]

        self._releases.setdefault(name, set()).add(release)
        release.add_done_callback(forget)

    async def await_releases(self, name: str) -> None:
        if releases := self._releases.get(name):
            await asyncio.wait(releases)

    def close(self) -> None:
        if self._close_by == math.inf:
            self._close_by = self._clean_up_by = now() + _CLOSE_SECONDS
        super().close()
        self._changed.set()

    def _run_loop(self, report_start: Callable[[Exception | None], None]) -> None:
        try:
            self.gateways.start()
            self.loop = Loop()  # gevent ties a loop to the thread that creates it
        except Exception as error:
            self.gateways.workers.stop_spare()
            report_start(error)
            return
        try:
            with contextlib.closing(self.loop):
                self.loop.set_debug(False)
                self.loop.run_until_complete(self._serve(report_start))
                while asyncio.all_tasks(self.loop):  # a timer can start a task in the loop's last iterations
                    self.loop.run_until_complete(self._end_tasks())
        finally:
            self._has_ended = True
            self.gateways.workers.stop_spare()
            self.gateways.budget.update(is_acquiring=False)
            open_engines.discard(self)
            self.closed.finish(0)

    async def _serve(self, report_start: Callable[[None], None]) -> None:
        self._changed = asyncio.Event()
        report_start(None)
        while not self.closing or self.parts or (self._cleanups and now() < self._clean_up_by):
            with contextlib.suppress(MemoryError):
                if now() >= self._close_by:
                    self.closed.finish(0)
                self._pauses = self.paused_seconds(), now() + CHECK_SECONDS
                timer = self.loop.call_later(CHECK_SECONDS, self._changed.set)
                await self._changed.wait()
                self._changed.clear()
                timer.cancel()
                self.loop.call_soon(self._poll)
        self._has_ended = True
        self._run_jobs()  # a caller that posts a job after this sees has_ended()
        await self._end_tasks()

    async def _end_tasks(self) -> None:
        while tasks := asyncio.all_tasks() - {asyncio.current_task()}:
            for task in tasks:
                task.cancel()
            await asyncio.sleep(0)
        self.gateways.close_idle(0)
        await asyncio.sleep(0)  # the transports close their sockets in callbacks

    def _poll(self) -> None:
        self._run_jobs()
        for poll in list(self.polls):
            poll()
        if self.checks and self._callers_loop and self._callers_loop.is_running():
            self.deliver(self.run_checks)
        if self.parts:
            self.gateways.credentials.read_if_due()
        self.gateways.budget.update(is_acquiring=bool(self.waiters))
        self.gateways.close_idle()
        self.close_if_unused()

    def _run_jobs(self) -> None:
        while not self.jobs.empty():
            self.jobs.get()()


class WebOperation(Operation, Part):
    """An operation that a task performs. It can precede a native operation as a base class, to reuse its checks."""

    engine: WebEngine
    error: Exception | None = None
    _task: asyncio.Task[None] | None = None
    _timer: asyncio.TimerHandle | None = None
    _last_failure = ""
    _is_outage = True  # according to the latest attempt, and before the first answer

    def notify(self) -> None:
        self.engine.deliver(super().notify)

    def check(self) -> None:
        if self.error:
            raise self.error
        Operation.check(self)

    def launch(self, work: Callable[[], Awaitable[None]], timeout: float | None = None) -> None:
        """The operation finishes when `work` does. A negative timeout means no limit."""
        if self.engine.closing:
            self.fail(Closed(self.doing))
        elif not self.is_done():
            self.engine.parts.add(self)
            self._task = self.engine.spawn(self._perform(work))
            if timeout is not None and timeout >= 0:
                self._timer = self.engine.loop.call_later(float(timeout), self._time_out)

    async def _perform(self, work: Callable[[], Awaitable[None]]) -> None:
        try:
            await work()
        except Exception as error:
            self.fail(error.to_error(self.doing) if isinstance(error, Failure) else error)
        else:
            self.conclude(0)

    def _time_out(self) -> None:
        text = "no gateway served the request in time" if self._last_failure else ""
        self.fail(self.deadline_error(self.doing, reason=self._last_failure, text=text, unavailable=self._is_outage))

    def report(self, failure: Failure) -> None:
        self._last_failure, self._is_outage = str(failure), failure.is_outage()

    def report_queued(self) -> None:
        self._last_failure, self._is_outage = "", False

    def fail(self, error: Exception) -> None:
        if not self.is_done():
            self.error = error
            if self._task:
                self._task.cancel()
            self.conclude(error.status if isinstance(error, Error) else Deadline.number)

    def conclude(self, status: int) -> None:
        """Called once, with the result of the task or with the error that has ended it."""
        self.finish(status)

    def finish(self, status: int, reason: str = "") -> None:
        if self._timer:
            self._timer.cancel()
        super().finish(status, reason)
        if not self.holds_locks():
            self.engine.parts.discard(self)

    def prepare_close(self) -> None:
        self.fail(Closed(self.doing))


class Warnings:
    """Passes messages to the caller of an operation, because a logging handler could delay the renewals."""

    def __init__(self, engine: WebEngine) -> None:
        self._next_logs = engine.next_logs
        self._messages: collections.deque[str] = collections.deque(maxlen=64)

    def add(self, message: str, topic: str = "") -> None:
        """A client logs each topic at most once in an interval."""
        if not topic or now() >= self._next_logs.get(topic, 0):
            self._next_logs[topic] = now() + _LOG_INTERVAL
            self._messages.append(message)

    def log(self) -> None:
        with contextlib.suppress(IndexError):  # another thread has taken the message
            while self._messages:
                log.warn("%s", self._messages.popleft())
