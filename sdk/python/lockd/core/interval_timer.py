# SPDX-License-Identifier: Apache-2.0
"""A timer descriptor. Unlike a timer of asyncio, it repeats even if its handler fails."""

import ctypes
import os
import time


def open_timer(seconds: float) -> int:
    """Return a descriptor that becomes readable at this interval, which is below one second, or -1."""
    libc = ctypes.PyDLL(None)
    descriptor: int = libc.timerfd_create(time.CLOCK_MONOTONIC, os.O_CLOEXEC | os.O_NONBLOCK)
    libc.timerfd_settime(descriptor, 0, (ctypes.c_long * 4)(*(0, int(seconds * 1e9)) * 2), None)
    return descriptor
