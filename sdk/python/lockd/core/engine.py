# SPDX-License-Identifier: Apache-2.0
"""The job queue of a client, which owns the client's handle."""

from __future__ import annotations

import contextvars
import ctypes
import functools
import os
import sys
import threading
import time
import warnings
import weakref
from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, Any, NoReturn, TypeVar

from lockd.core import green_threads
from lockd.core.callback_thread import CallbackThread
from lockd.core.callbacks import Job, numbers, receivers
from lockd.core.clock import now
from lockd.core.green_threads import NATIVE, Scheduler, SimpleQueue, current_scheduler, get_native_id, start_thread
from lockd.core.internal_threads import is_internal
from lockd.core.process import current_process
from lockd.core.program_callbacks import Callback, bind_to_running_loop, check_callable
from lockd.errors import (
    Closed,
    Deadline,
    Forked,
    Limit,
    Misuse,
    NoMemory,
    SessionExpired,
    Unreachable,
    WrongCluster,
    check,
    error_of,
)
from lockd.library import FOREVER, Options, check_timeout, library, queries, take, to_bytes

if TYPE_CHECKING:
    from lockd.core.session_state import Lease

Result = TypeVar("Result")

GRACE = 1.0  # seconds for which a caller waits after its timeout or an interrupt, so that cleanup can finish
_SLEEP_MAX = 1.0  # a signal that arrives just before a sleep, or a fork in its handler, does not end the sleep
CHECK_SECONDS = 0.25  # see Engine.checks
ATTEMPT_MS = 2000  # the longest time for which an abandoned blocking call can delay closing

# The native ID of the thread that runs a callback. Tasks and threads that a callback starts can inherit the variable.
_callback_thread = contextvars.ContextVar("callback_thread", default=0)


def with_grace(timeout: float | None) -> float | None:
    """Return how long to wait for a call whose timeout the C library enforces."""
    return None if timeout is None else timeout + GRACE


def deadline_after(timeout: float | None) -> float | None:
    check_timeout(timeout)
    return None if timeout is None else time.monotonic() + timeout


def time_until(deadline: float | None) -> float | None:
    return None if deadline is None else deadline - time.monotonic()


class Notifier:
    """An object for whose changes callers can wait."""

    def __init__(self, engine: Engine) -> None:
        self.engine = engine
        self.wakers: set[Job] = set()

    def notify(self) -> None:
        for wake in list(self.wakers):
            wake()

    def until_expiry(self) -> float:
        """Return the seconds after which a waiter must wake by itself, because the jobs can be late."""
        return float("inf")

    def wait_for(self, ready: Callable[[], object], timeout: float | None, scheduler: Scheduler | None = None) -> bool:
        """Block until `ready()` is true, the timeout passes or the engine has ended. Return the last `ready()`.

        An internal thread does not block.
        """
        if is_internal():
            self.engine.wake()
            return bool(ready())
        deadline = time.monotonic() + (float("inf") if timeout is None else timeout)
        sleep, wake = (scheduler or current_scheduler()).new_sleeper()
        try:
            self.wakers.add(wake)
            self.engine.wake()
            while not ready() and not self.engine.has_ended() and (left := deadline - time.monotonic()) > 0:
                sleep(min(left, _SLEEP_MAX, self.until_expiry()))
            return bool(ready())
        finally:
            self.wakers.discard(wake)


Semaphore = tuple[tuple[str, ...], int]
"""The names and the size."""


class Operation(Notifier):
    """A request and its eventual status. `doing` and `misuse` are passed to errors.check()."""

    semaphore: Semaphore | None = None  # of an acquire
    limit_text = ""  # names the limit or quota, after a callback with the status LIMIT

    def __init__(self, engine: Engine, doing: str, misuse: str = "", session: Lease | None = None) -> None:
        super().__init__(engine)
        self._in_session = session
        self.doing, self.misuse = doing, misuse
        self.number = next(numbers)
        self.status: int | None = None
        self.reason = ""
        self.deadline_error = Deadline  # the class to raise after a timeout
        self.timed_out = False  # the caller has received Deadline instead of `status`

    def is_done(self) -> bool:
        return self.status is not None

    def start(self, function: Callable[..., int], *arguments: object) -> None:
        """Call an asynchronous C function whose callback has `number` as its user pointer and ends in answer()."""
        receivers[self.number] = self
        status = Closed.number if self.engine.closing else function(*arguments)
        if status != 0:
            self.answer(status)

    def answer(self, status: int) -> None:
        receivers.pop(self.number, None)
        self.finish(status)

    def finish(self, status: int, reason: str = "") -> None:
        if self.status is None:
            if status == Limit.number:
                reason = self.limit_text or reason or self.engine.last_error()
            elif status == WrongCluster.number:
                reason = reason or self.engine.last_error()
            self.reason = reason
            self.status = status
            self.notify()

    def when_done(self, then: Job) -> None:
        """For jobs: call `then` once, as soon as the operation has a status."""
        if self.is_done():
            then()
        else:
            self.wakers.add(_Continuation(self, then))

    def follow(self, other: Operation) -> None:
        """Finish when `other` does, with the same result."""

        def copy_result() -> None:
            if other.status is not None:
                self.finish(other.status, other.reason)

        other.wakers.add(copy_result)
        copy_result()

    def check(self) -> None:
        """Raise unless the operation has succeeded. Called after a wait."""
        if self.status is None:
            self.raise_unanswered()
        if self.status == SessionExpired.number and self._in_session:
            self.reason = self._in_session.last_error()
        check(self.status, self.doing, self.reason, misuse=self.misuse)

    def raise_unanswered(self) -> NoReturn:
        if self.engine.has_ended():
            raise error_of(Forked.number if self.engine.is_forked() else Closed.number, self.doing)
        self.timed_out = True
        self.engine.post_barrier()
        raise self.timeout_error(self.deadline_error, self.engine.last_error())

    def may_be_queued(self) -> bool:
        """Whether a working cluster may leave the request unanswered, because its lock is taken."""
        return False

    def timeout_error(self, kind: type[Deadline], reason: str) -> Deadline:
        """The C library does not report that a request has entered the queue, so this looks for signs of an outage."""
        has_sign = any(sign in reason for sign in ("no leader", "no quorum", "does not answer"))
        is_outage = kind is not Deadline or has_sign or not self.may_be_queued()
        return kind(self.doing, reason=reason, unavailable=is_outage)

    def run(self, job: Job, timeout: float | None) -> None:
        """Post the job that starts this operation, block until the operation ends, and raise if it has failed."""
        self.engine.check_may_wait(self.doing)
        try:
            self.engine.post(job)
            self.wait_for(self.is_done, timeout)
        except BaseException:
            self.engine.post_barrier()
            raise
        self.check()

    def run_release(self, job: Job, timeout: float | None) -> None:
        """Like run(), but an internal thread only starts the operation."""
        if is_internal():
            self.engine.check_may_release(self.doing)
            self.engine.post(job)
            self.engine.post_barrier()
        else:
            self.run(job, timeout)


class _Continuation:
    """A waker that removes itself. A closure that does so would remain as a reference cycle."""

    def __init__(self, operation: Operation, then: Job) -> None:
        self._operation, self._then = operation, then

    def __call__(self) -> None:
        if self._operation.is_done() and self in self._operation.wakers:
            self._operation.wakers.discard(self)
            self._then()


class Part:
    """A session or a subscription. Closing the client frees its handle."""

    def detach(self) -> None:
        """Set all handles to NULL, because they are about to be freed."""
        raise NotImplementedError

    def end(self) -> None:
        """Wake the remaining waiters. The last callback has been processed."""
        raise NotImplementedError

    def holds_locks(self) -> bool:
        return False

    def prepare_close(self) -> None:
        """Called when the client begins to close, while its handle is still usable."""

    def cancel_acquires(self, threads: set[int | None]) -> None:
        """Called at interpreter exit to end the waiting acquires of the threads with these native IDs."""

    def prepare_exit(self, running: set[int | None]) -> None:
        """Called at interpreter exit with the native IDs of the program's threads that are still running."""


class Engine:
    """Runs the jobs of one client. See the package's docstring."""

    close_idle_sessions: Callable[[Job], None]
    """Set by the engine's SessionPool. Calls its argument once the idle sessions no longer count towards a quota."""

    def __init__(self, endpoints: str | None, owner: str | None, host: str | None) -> None:
        self.jobs = SimpleQueue()
        self.handle = ctypes.c_void_p()
        self.parts: set[Part] = set()
        self.barriers: set[int] = set()  # see post_barrier()
        self.checks: dict[Job, float] = {}  # with the time from which each is due
        """Called periodically, to give the signals whose job or timer has failed or is late. See start_checks()."""
        self._has_checks = False  # the thread or timer for `checks` is running
        self._callbacks = CallbackThread()
        self.closing = False
        self.closed = Operation(self, "closing a client")
        self.exiting_threads: set[int | None] = set()  # see cancel_acquires()
        self.successor: Engine | None = None  # see open_successor()
        self.size_checks: dict[Semaphore, Any] = {}  # see size_check.py
        self.nesting_warning = threading.Lock()  # acquired by the only warning; see nesting.py
        self._arguments = endpoints, owner, host
        self._client: weakref.ref[object] | None = None
        self._is_dropped = False
        self._process = current_process()
        self._workers = 0
        self.open_handle()

    def open_handle(self) -> None:
        """An engine that does not use the C library overrides this method, and its handle stays NULL."""
        endpoints, owner, host = self._arguments
        options = Options(to_bytes(endpoints, "endpoints"), to_bytes(owner, "owner"), to_bytes(host, "host"))
        check(
            library.lockd_open(options, self.handle),
            f"creating a client for {endpoints!r}" if endpoints else "creating a client",
            misuse=("" if endpoints else "lockctl.conf must be readable and valid (see standard error); ") +
            'endpoints must be "HOST:PORT,HOST:PORT"; owner is limited to 128 bytes and host to 256',
        )
        library.lockd_set_async_timeout(self.handle, FOREVER)  # each operation has a timeout of its own

    # ---- For any thread ----

    def post(self, job: Job) -> None:
        self.jobs.put(job)

    def wake(self) -> None:
        """Called before a blocking wait, for an engine that does not notice `jobs.put()` at once."""

    def post_barrier(self) -> None:
        """Prevent direct calls from overtaking the jobs posted so far, for which the caller has stopped waiting."""
        number = next(numbers)
        remove = functools.partial(self.barriers.discard, number)
        try:
            self.barriers.add(number)
        finally:
            self.jobs.put(remove)

    def reopen(self) -> Engine:
        """Return a new engine with the same arguments, which has not been started."""
        return type(self)(*self._arguments)

    def with_successors(self) -> Iterator[Engine]:
        engine: Engine | None = self
        while engine:
            yield engine
            engine = engine.successor

    def is_forked(self) -> bool:
        return current_process() != self._process

    def has_ended(self) -> bool:
        """Whether the engine is closed or forked, so that new jobs might never run."""
        return self.closed.status is not None or self.is_forked()

    def check_may_wait(self, doing: str) -> None:
        self.check_may_release(doing)
        if is_internal():
            raise Misuse(doing, text="a finalizer or hook that runs on a client's own thread can only release or "
                                     "close; make other calls from another thread")

    def check_may_release(self, doing: str) -> None:
        """For a blocking release or close, which is useful even if it cannot wait for its result."""
        if self.is_forked():
            raise Forked(doing)
        if _callback_thread.get() and _callback_thread.get() == get_native_id():
            raise Misuse(doing, text="a callback cannot wait; make blocking calls from another thread")

    def last_error(self) -> str:
        text = ctypes.create_string_buffer(512)
        queries.lockd_last_error(self.handle, text, len(text))
        return text.value.decode(errors="replace")

    def wrap_callback(self, callback: Callback | None) -> Callable[[Any], object] | None:
        """Return the function with which a job calls a callback of the program."""
        if callback is None:
            return None
        check_callable(callback)
        call = bind_to_running_loop(callback)
        run = current_scheduler().new_callback_runner() or self._callbacks.new_runner()
        return lambda argument: run(functools.partial(_call_back, call, argument))

    def start(self) -> None:
        """Run the jobs on a new thread."""
        start_thread(self.run)
        open_engines.add(self)

    def start_checks(self) -> None:
        """Call this before adding to `checks`."""
        if not self._has_checks:
            try:
                start_thread(self._repeat_checks)
                self._has_checks = True
            except RuntimeError:
                if threading.main_thread().is_alive():  # Python 3.12 starts no threads at exit
                    raise NoMemory("opening a session", text="no thread is available for on_state") from None

    def run_checks(self) -> None:
        """Call those that are due. The others take turns, each once per second but at most about eight per call."""
        time, stride = now(), max(4, len(self.checks) // 8)
        turns = list(self.checks)[int(time / CHECK_SECONDS) % stride::stride]
        for check_signal in {*turns, *(job for job, due in self.checks.copy().items() if due <= time)}:
            check_signal()

    def _repeat_checks(self) -> None:
        while self.closed.status is None:
            try:
                green_threads.native_sleep(CHECK_SECONDS)  # needs no memory, so the loop cannot spin
                self.run_checks()
            except Exception:  # without memory, CPython raises other errors than MemoryError too
                pass

    def close_when_dropped(self, client: object) -> None:
        """Every session, lock and stream of the program refers to `client`, so none is reachable once it is freed."""
        self._client = weakref.ref(client, self._client_dropped)

    def _client_dropped(self, _reference: object) -> None:
        """The garbage collector calls this on any thread, between any two statements."""
        if self.closing or self.is_forked():
            return
        for engine in self.with_successors():
            engine.post_from_finalizer(engine._drop)
        warnings.warn("unclosed lockd client; call its close() method or use a `with` statement", ResourceWarning)

    def run(self) -> None:
        # The queue is checked last: a caller that posts a job after that sees has_ended().
        while self.closed.status is None or not self.jobs.empty():
            try:
                _run_reporting_errors(self.jobs.get())
            except BaseException:  # from sys.excepthook; contextlib.suppress() would need memory
                pass

    def post_at_exit(self, job: Job) -> None:
        self.post(job)

    def post_from_finalizer(self, job: Job) -> None:
        self.post(job)

    # ---- For jobs ----

    def post_later(self, seconds: float, job: Job) -> bool:
        """Return False if no thread is available for the wait. Closing the client does not wait for the job."""

        def wait() -> None:
            sleep, _wake = NATIVE.new_sleeper()
            sleep(seconds)
            self.post(job)

        try:
            start_thread(wait)
        except RuntimeError:
            return False
        return True

    def offload(self, call: Callable[[], Result], then: Callable[[Result], object]) -> None:
        """Make a blocking C call on a thread of its own, and pass the result to a job.

        The client's handle stays valid until then. There is no pool, which waiting calls could exhaust.
        """

        def work() -> None:
            self.post(functools.partial(returned, call()))

        def returned(result: Result) -> None:
            self._workers -= 1
            then(result)
            self._close_if_idle()

        self._workers += 1
        try:
            start_thread(work)
        except (RuntimeError, MemoryError):  # the thread limit is reached, or the interpreter is exiting
            work()

    def offload_in_attempts(
        self,
        call: Callable[[int], Any],
        timeout_ms: int,
        abandoned: Callable[[], bool],
        then: Callable[[int], object],
        attempt_ms: int = ATTEMPT_MS,
    ) -> None:
        """Like offload(), for a C call that takes a timeout, may be repeated and cannot be cancelled."""
        started = time.monotonic()

        def attempts() -> int:
            sleep, _wake = NATIVE.new_sleeper()
            while not self.closing:
                left_ms = max(0, timeout_ms - int((time.monotonic() - started) * 1000))
                is_last = timeout_ms >= 0 and left_ms <= attempt_ms
                status: int = call(left_ms if is_last else attempt_ms)
                if is_last or abandoned() or status not in (Deadline.number, Unreachable.number):
                    return status
                sleep(0.01)  # the call can fail at once
            return Closed.number

        if self.closing:
            then(Closed.number)
        else:
            self.offload(attempts, then)

    def open_successor(self) -> Engine:
        """A handle never changes its cluster, so following a restore or forced recovery takes another engine."""
        successor = self.reopen()
        successor.start()
        self.successor = successor
        return successor

    def close(self) -> None:
        self.closing = True
        self._client = None
        for part in list(self.parts):
            part.prepare_close()
        self._close_if_idle()

    def _drop(self) -> None:
        self._is_dropped = True
        self.close_if_unused()

    def close_if_unused(self) -> None:
        """Close a dropped client, unless it holds a lock: a program may rely on a lock without keeping its object."""
        if self._is_dropped and not self.closing and not any(part.holds_locks() for part in self.parts):
            self.close_at_exit(set())

    def detach(self) -> None:
        """Stop using the client's handle, which is about to be freed."""
        for part in self.parts:
            part.detach()

    def _close_if_idle(self) -> None:
        if self.closing and self._workers == 0 and self.handle:
            self.detach()
            self.offload(functools.partial(library.lockd_close, take(self.handle)), self._end)

    def _end(self, _result: object) -> None:
        for part in list(self.parts):
            part.end()
        self._callbacks.stop()
        open_engines.discard(self)
        self.closed.finish(0)

    def cancel_acquires(self, threads: set[int | None]) -> None:
        self.exiting_threads = threads
        for part in list(self.parts):
            part.cancel_acquires(threads)

    def close_at_exit(self, running: set[int | None]) -> None:
        self.closing = True  # a direct acquire that completes from here on must not use its lock
        for part in list(self.parts):
            part.prepare_exit(running)
        self.close()


def _run_reporting_errors(function: Callable[..., object], *arguments: object) -> None:
    try:
        function(*arguments)
    except BaseException as error:
        sys.excepthook(type(error), error, error.__traceback__)


def _call_back(callback: Callable[[Any], None], argument: object) -> None:
    token = _callback_thread.set(get_native_id())
    _run_reporting_errors(callback, argument)
    _callback_thread.reset(token)


open_engines: set[Engine] = set()
if sys.platform != "win32":
    os.register_at_fork(after_in_child=open_engines.clear)
