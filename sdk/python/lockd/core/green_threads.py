# SPDX-License-Identifier: Apache-2.0
"""Waiting and waking with native threads, gevent and eventlet."""

from __future__ import annotations

import collections
import contextlib
import functools
import importlib
import itertools
import os
import signal
import sys
import weakref
from collections.abc import Callable
from typing import Any

from lockd.core.callbacks import Job
from lockd.core.clock import now

# Monkey patching replaces queue.SimpleQueue with a class that is neither reentrant nor safe for native threads.
_queue = importlib.import_module("_queue")
SimpleQueue, Empty = _queue.SimpleQueue, _queue.Empty
posix = importlib.import_module(os.name)  # the unpatched functions of `os`


def _uses_gevent() -> bool:
    monkey = sys.modules.get("gevent.monkey")
    return monkey is not None and any(map(monkey.is_module_patched, ("socket", "threading")))


def _uses_eventlet() -> bool:
    patcher = sys.modules.get("eventlet.patcher")
    return patcher is not None and any(map(patcher.is_monkey_patched, ("socket", "thread")))


def _unpatched(name: str, module: str = "_thread") -> Any:
    if _uses_gevent():
        return sys.modules["gevent.monkey"].get_original(module, name)
    if _uses_eventlet():
        return getattr(sys.modules["eventlet.patcher"].original(module), name)
    return getattr(importlib.import_module(module), name)


_start_new_thread, _Local = _unpatched("start_new_thread"), _unpatched("_local")
new_native_lock, native_sleep = _unpatched("allocate_lock"), _unpatched("sleep", "time")
NativeRLock = _unpatched("RLock")
get_native_id: Callable[[], int] = _unpatched("get_native_id")
_ALL_SIGNALS = signal.valid_signals()
# This function omits the slow conversion to enums. Windows has no signal masks.
_set_signal_mask = getattr(importlib.import_module("_signal"), "pthread_sigmask", None)
_turns: dict[int, tuple[bool, float]] = {}  # is_fork and the deadline, by thread and in the order of arrival
_TURN_SECONDS = 1.0  # a finalizer or a signal handler can run during a turn, and wait for the other side


def start_thread(run: Job) -> None:
    """Start a native thread. It blocks all signals, so that they interrupt the waits of the program's threads."""

    def main() -> None:
        thread_state.is_internal = True  # see internal_threads.py
        if _set_signal_mask:
            _set_signal_mask(signal.SIG_BLOCK, _ALL_SIGNALS)
        run()
        if len(_turns) > 16:  # the check releases the GIL, which would delay the end of each thread
            for thread in itertools.filterfalse(_is_running, list(_turns)):
                _turns.pop(thread, None)
        begin_turn()  # OpenSSL takes a global lock in its thread destructor, which runs after all Python code

    _start_new_thread(main, ())


def begin_turn(is_fork: bool = False) -> None:
    """Forks and users of OpenSSL take turns, so that no child inherits a lock that is held. This needs /proc."""
    end_turn()
    _turns[get_native_id()] = own = is_fork, now() + _TURN_SECONDS
    for thread, turn in itertools.takewhile(lambda item: item[1] is not own, _turns.copy().items()):
        while turn[0] != is_fork and _turns.get(thread) is turn and now() < turn[1] and _is_running(thread):
            native_sleep(0.001)


def end_turn() -> None:
    _turns.pop(get_native_id(), None)


def _is_running(thread: int) -> bool:
    return os.path.exists(f"/proc/self/task/{thread}")


if sys.platform != "win32":
    os.register_at_fork(before=lambda: begin_turn(is_fork=True), after_in_parent=end_turn, after_in_child=_turns.clear)


class Scheduler:
    """The threading model of a caller. This base class is for native threads."""

    def new_sleeper(self) -> tuple[Callable[[float], object], Job]:
        """Return sleep(seconds) for the calling thread, and wake(), which any thread may call to end a sleep."""
        wakeups = SimpleQueue()

        def sleep(seconds: float) -> None:
            try:
                wakeups.get(timeout=seconds)
            except Empty:
                pass

        return sleep, functools.partial(wakeups.put, None)

    def new_callback_runner(self) -> Callable[[Job], object] | None:
        """Return a function that runs callbacks where they can use the program's locks, or None for any thread."""
        return None


class _GreenScheduler(Scheduler):
    def __init__(self, new_event: Callable[[], Any], spawn: Callable[[Job], object], send: Callable[[Job], object]):
        """`send` passes a function from any native thread to the hub of this thread."""
        self._new_event, self._spawn, self._send = new_event, spawn, send

    def new_sleeper(self) -> tuple[Callable[[float], object], Job]:
        event = self._new_event()

        def sleep(seconds: float) -> None:
            event.wait(seconds)
            event.clear()

        return sleep, functools.partial(self._send, event.set)

    def new_callback_runner(self) -> Callable[[Job], object]:
        return lambda call: self._send(functools.partial(self._spawn, call))


class _GeventScheduler(_GreenScheduler):
    def __init__(self, gevent: Any, loop: Any) -> None:
        super().__init__(importlib.import_module("gevent.event").Event, gevent.spawn, loop.run_callback_threadsafe)
        self._loop = loop

    def new_callback_runner(self) -> Callable[[Job], object]:
        # Without an active watcher, gevent raises LoopExit in a program that waits only for a callback.
        watcher = self._loop.async_()
        watcher.start(lambda: None)
        weakref.finalize(self, self._send, watcher.close).atexit = False
        return super().new_callback_runner()


class _EventletRelay:
    """Runs functions from other native threads in a green thread. Unlike gevent, eventlet has no such facility."""

    def __init__(self, eventlet: Any) -> None:
        self.pid = os.getpid()
        self._eventlet = eventlet
        self._functions: collections.deque[Job] = collections.deque()
        self._reader, self._writer = posix.pipe()
        for descriptor in self._reader, self._writer:
            posix.set_blocking(descriptor, False)
        eventlet.spawn_n(self._run)

    def send(self, function: Job) -> None:
        self._functions.append(function)
        with contextlib.suppress(BlockingIOError):  # a full pipe is already readable
            posix.write(self._writer, b"\0")

    def _run(self) -> None:
        try:
            while os.getpid() == self.pid:  # a forked child must not consume the parent's wake-ups
                with contextlib.suppress(BlockingIOError):
                    posix.read(self._reader, 4096)
                while self._functions:
                    self._functions.popleft()()
                self._eventlet.hubs.trampoline(self._reader, read=True)
        except (Exception, KeyboardInterrupt, SystemExit):  # from a signal handler
            self._eventlet.spawn_n(self._run)
            raise


NATIVE = Scheduler()
thread_state = _Local()


def current_scheduler() -> Scheduler:
    """Return the calling thread's scheduler. A hub cannot yield, so a signal handler that runs there waits natively."""
    if _uses_gevent():
        gevent = importlib.import_module("gevent")
        hub = gevent.get_hub()
        if gevent.getcurrent() is not hub:
            return _GeventScheduler(gevent, hub.loop)
    elif _uses_eventlet():
        eventlet = importlib.import_module("eventlet")
        if eventlet.getcurrent() is not eventlet.hubs.get_hub().greenlet:
            relay = getattr(thread_state, "relay", None)
            if relay is None or relay.pid != os.getpid():
                relay = thread_state.relay = _EventletRelay(eventlet)
            new_event = importlib.import_module("eventlet.green.threading").Event
            return _GreenScheduler(new_event, eventlet.spawn_n, relay.send)
    return NATIVE
