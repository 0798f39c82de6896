# SPDX-License-Identifier: Apache-2.0
"""Recognizes the threads on which a client's calls depend, and which must therefore never wait for a call.

The garbage collector runs the program's finalizers on any thread that allocates memory, including these.
"""

from __future__ import annotations

import ctypes
import sys
import traceback

from lockd.core.green_threads import thread_state
from lockd.library import library

_PR_GET_NAME = 16


def allow_waits() -> None:
    """For a thread from start_thread(), if no call depends on it."""
    thread_state.is_internal = False


def is_internal() -> bool:
    if not hasattr(thread_state, "is_internal"):
        thread_state.is_internal = library is not None and _runs_c_callbacks()
    return bool(thread_state.is_internal)


def _runs_c_callbacks() -> bool:
    """That thread cannot mark itself, because a finalizer can run before the first statement of a callback."""
    name = ctypes.create_string_buffer(16)
    library.prctl(_PR_GET_NAME, name, 0, 0, 0)  # of the libc that the library links
    if name.value != b"lockd-callback":
        return False
    *_, (outermost, _line) = traceback.walk_stack(sys._getframe())
    return outermost.f_globals.get("__name__") != "threading"  # a thread that a finalizer starts inherits the name
