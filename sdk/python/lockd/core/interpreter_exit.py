# SPDX-License-Identifier: Apache-2.0
"""Closes the clients when the program has finished all of its work.

At exit, CPython joins the non-daemon threads and executors, and then calls the atexit handlers in reverse order of
registration. Any handler may still work under a lock; that of multiprocessing waits for the child processes. No handler
can make sure that it is called last. However, CPython drops its references to the handlers only after it has called all
of them, and before it finalizes anything else. The clients are therefore closed by the finalizer of a handler.
"""

from __future__ import annotations

import atexit
import functools
import sys
import threading
import time
from collections.abc import Callable

from lockd.core.engine import open_engines
from lockd.core.green_threads import NATIVE, get_native_id
from lockd.errors import Closed

_EXIT_SECONDS = 5.0


def register_exit_handlers() -> None:
    atexit.register(_AfterAllHandlers().arm)
    atexit.register(_cancel_waiting_acquires)


class _AfterAllHandlers:
    """Only atexit may refer to the instance."""

    armed = False  # atexit._clear() drops the handlers without calling them

    def arm(self) -> None:
        self.armed = True

    def __del__(self) -> None:
        if self.armed:
            _close_engines()


def _cancel_waiting_acquires() -> None:
    """End the acquires of daemon threads with Closed, because one of the remaining handlers may join such a thread."""
    threading.excepthook = functools.partial(_ignore_closed, threading.excepthook)
    running = set(_other_threads())
    for engine in list(open_engines):
        engine.post(functools.partial(engine.cancel_acquires, running))


def _ignore_closed(previous: Callable[[threading.ExceptHookArgs], object], uncaught: threading.ExceptHookArgs) -> None:
    if not isinstance(uncaught.exc_value, Closed):
        previous(uncaught)


def _close_engines() -> None:
    """Release the locks that are no longer in use, and prevent callbacks during interpreter shutdown."""
    threads, engines = _other_threads(), list(open_engines)
    # Ctrl-C can interrupt the wait for threads and children. They may rely on any lock, so all leases must run out.
    unfinished = any(not thread.daemon for thread in threads.values()) or _has_children()
    for engine in engines:
        if unfinished:
            engine.post_at_exit(engine.close)
        else:
            engine.post_at_exit(functools.partial(engine.close_at_exit, set(threads)))
    deadline = time.monotonic() + _EXIT_SECONDS
    for engine in engines:
        # A native wait keeps green threads from running after their locks have been released.
        engine.closed.wait_for(engine.closed.is_done, deadline - time.monotonic(), NATIVE)


def _other_threads() -> dict[int | None, threading.Thread]:
    """Return the program's running threads by native ID, without the main thread and the calling one."""
    main = threading.main_thread()  # after a fork, it can still have the native ID of the parent's thread
    threads = {getattr(thread, "native_id", None): thread for thread in threading.enumerate() if thread is not main}
    threads.pop(get_native_id(), None)
    return threads


def _has_children() -> bool:
    multiprocessing = sys.modules.get("multiprocessing")
    return multiprocessing is not None and bool(multiprocessing.active_children())
