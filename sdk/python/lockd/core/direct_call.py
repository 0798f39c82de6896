# SPDX-License-Identifier: Apache-2.0
"""Acquires and releases that the blocking API makes on the calling thread; see lockd_direct_acquire(3).

A request that goes through the jobs and a callback wakes five threads. A direct call waits in C for a short time
instead. If the result takes longer, it arrives as a job like any other.

The C function is one step for Python: it reads the handles and records its progress in a struct while it holds the GIL.
Whenever a signal handler raises an exception, a job can therefore tell from that struct what has happened.
"""

from __future__ import annotations

import ctypes
from collections.abc import Callable
from functools import partial
from typing import Any

from lockd.core.green_threads import NATIVE, current_scheduler
from lockd.library import HAS_GIL, Direct

WAIT = 0.02  # seconds; the longest time for which a direct call delays a signal handler

UNUSED, STARTED, FINISHED = range(3)  # the values of Direct.state


def is_available() -> bool:
    """A direct call relies on the GIL, and it would block all green threads."""
    return HAS_GIL and current_scheduler() is NATIVE


def fits(timeout: float | None) -> bool:
    return timeout is None or timeout >= WAIT


def shorten(timeout: float | None) -> float | None:
    """Return what is left of a timeout after a direct call that has not finished."""
    return None if timeout is None else float(timeout) - WAIT


def factory(**callback: Any) -> Callable[[], Direct]:
    """Return a function that creates structs with this `done` or `hold_done` callback. The caller keeps it alive."""
    template = Direct(
        size=ctypes.sizeof(Direct),
        timeout_ms=int(WAIT * 1000),
        unlock=ctypes.cast(ctypes.pythonapi.PyEval_SaveThread, ctypes.c_void_p),
        relock=ctypes.cast(ctypes.pythonapi.PyEval_RestoreThread, ctypes.c_void_p),
        **callback,
    )
    return partial(Direct.from_buffer_copy, bytes(template))
