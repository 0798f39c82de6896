# SPDX-License-Identifier: Apache-2.0
"""ctypes declarations for liblockd.so.0, and argument conversion."""

from __future__ import annotations

import _thread
import ctypes
import functools
import math
import operator
import os
import re
import sys
from collections.abc import Callable
from ctypes import POINTER, Structure, c_char_p, c_int, c_int64, c_size_t, c_uint32, c_uint64, c_void_p
from typing import Any

FOREVER = -1
RELEASE_NOWAIT = 1
_COOLDOWN_MS_MAX = 31 * 24 * 60 * 60 * 1000 - 1
NAME_RULE = "a name must be 1 to 512 bytes without control characters, and a value at most 4096 bytes"


class Options(Structure):
    _fields_ = [("endpoints", c_char_p), ("owner", c_char_p), ("host", c_char_p)]


class Grant(Structure):
    _fields_ = [("token", c_uint64), ("revision", c_uint64), ("sequence", c_uint64)]


class EventRecord(Structure):
    _fields_ = [
        ("kind", c_int),
        ("revision", c_uint64),
        ("token", c_uint64),
        ("value", c_char_p),
        ("owner", c_char_p),
        ("host", c_char_p),
        ("pid", c_uint32),
    ]


class NewsRecord(Structure):
    _fields_ = [
        ("kind", c_int),
        ("name", c_char_p),
        ("value", c_char_p),
        ("token", c_uint64),
        ("session", c_char_p),
        ("owner", c_char_p),
        ("host", c_char_p),
        ("pid", c_uint32),
        ("age_ms", c_uint64),
        ("resume", c_char_p),
        ("age_is_minimum", c_int),
        ("label", c_char_p),
        ("cause", c_char_p),
        ("revoked", c_int),
        ("time_ms", c_uint64),
    ]


class LeaseRequest(Structure):
    _fields_ = [
        ("size", c_size_t),
        ("name", c_char_p),
        ("value", c_char_p),
        ("label", c_char_p),
        ("request_id", c_char_p),
        ("ttl_ms", c_uint32),
        ("wait_ms", c_int),
        ("flags", ctypes.c_uint),
        ("delay_ms", c_uint32),
        ("hold_ms", c_uint32),
        ("host", c_char_p),
        ("permits", c_uint32),
        ("of", c_uint32),
    ]


class LeaseChange(Structure):
    _fields_ = [
        ("size", c_size_t),
        ("name", c_char_p),
        ("token", c_uint64),
        ("value", c_char_p),
        ("ttl_version", c_uint64),
        ("ttl_ms", c_uint32),
        ("flags", c_uint64),
        ("cooldown_ms", c_uint32),
        ("request_id", c_char_p),
    ]


class LeaseResult(Structure):
    _fields_ = [
        ("token", c_uint64),
        ("revision", c_uint64),
        ("lease_ms", c_int64),
        ("ttl_ms", c_uint32),
        ("recalled", c_int),
    ]


# The first argument identifies the receiver; see lockd.core.callbacks.
SessionFunction = ctypes.CFUNCTYPE(None, c_void_p, c_int, c_void_p)
StateFunction = ctypes.CFUNCTYPE(None, c_void_p, c_void_p, c_int)
GrantFunction = ctypes.CFUNCTYPE(None, c_void_p, c_int, POINTER(Grant))
HoldFunction = ctypes.CFUNCTYPE(None, c_void_p, c_int, c_void_p)
LeaseFunction = ctypes.CFUNCTYPE(None, c_void_p, c_int, POINTER(LeaseResult))
RecallFunction = ctypes.CFUNCTYPE(None, c_void_p, c_void_p, c_int)
GrantRecallFunction = ctypes.CFUNCTYPE(None, c_void_p, c_char_p, c_uint64, c_int)
EventFunction = ctypes.CFUNCTYPE(None, c_void_p, POINTER(EventRecord))
RefusedFunction = ctypes.CFUNCTYPE(None, c_void_p, c_int)
NewsFunction = ctypes.CFUNCTYPE(None, c_void_p, POINTER(NewsRecord))
StartFunction = ctypes.CFUNCTYPE(None, c_void_p, c_char_p)


class SessionOptions(Structure):
    _fields_ = [("ttl_ms", c_uint32), ("label", c_char_p), ("on_state", StateFunction), ("user", c_void_p)]


class With(Structure):
    _fields_ = [
        ("size", c_size_t),
        ("names", POINTER(c_char_p)),
        ("n_names", c_size_t),
        ("value", c_char_p),
        ("wait_ms", c_int),
        ("flags", ctypes.c_uint),
        ("permits", c_uint32),
        ("of", c_uint32),
        ("delay_ms", c_uint32),
        ("hold_ms", c_uint32),
        ("on_recall", RecallFunction),
        ("user", c_void_p),
    ]


class Direct(Structure):
    _fields_ = [
        ("size", c_size_t),
        ("timeout_ms", c_int),
        ("unlock", c_void_p),
        ("relock", c_void_p),
        ("done", GrantFunction),
        ("hold_done", HoldFunction),
        ("user", c_void_p),
        ("state", c_int),
        ("status", c_int),
        ("token", c_uint64),
        ("revision", c_uint64),
        ("hold", c_void_p),
    ]


class Observer(Structure):
    _fields_ = [
        ("size", c_size_t),
        ("election", c_char_p),
        ("after_revision", c_uint64),
        ("on_event", EventFunction),
        ("on_refused", RefusedFunction),
        ("user", c_void_p),
    ]


class WatchOptions(Structure):
    _fields_ = [
        ("size", c_size_t),
        ("prefix", c_char_p),
        ("resume", c_char_p),
        ("late_ms", c_uint32),
        ("on_news", NewsFunction),
        ("on_start", StartFunction),
        ("user", c_void_p),
        ("on_refused", RefusedFunction),
    ]


class SessionInfo(Structure):
    _fields_ = [
        ("id", c_char_p),
        ("owner", c_char_p),
        ("host", c_char_p),
        ("label", c_char_p),
        ("pid", c_uint32),
        ("ttl_ms", c_uint32),
        ("held", c_uint32),
        ("waiting", c_uint32),
    ]


class LockInfo(Structure):
    _fields_ = [
        ("name", c_char_p),
        ("value", c_char_p),
        ("token", c_uint64),
        ("granted_revision", c_uint64),
        ("held_ms", c_uint64),
        ("waiting", c_uint32),
        ("holder", SessionInfo),
        ("waiters", POINTER(SessionInfo)),
        ("n_waiters", c_size_t),
    ]


class LockList(Structure):
    _fields_ = [("locks", POINTER(LockInfo)), ("n", c_size_t)]  # later members are not used


class View(Structure):
    _fields_ = [
        ("name", c_char_p),
        ("value", c_char_p),
        ("token", c_uint64),
        ("held_ms", c_uint64),
        ("grants", c_uint32),
        ("n_holders", c_size_t),
        ("holders", c_void_p),
        ("waiting", c_uint64),
        ("n_waiters", c_size_t),
        ("waiters", c_void_p),
        ("shared", c_int),
        ("kept", c_int),
        ("recalled", c_int),
        ("taken", c_uint64),
        ("of", c_uint32),
    ]  # later members are not used


class Views(Structure):
    _fields_ = [("n", c_size_t), ("views", POINTER(POINTER(View)))]  # later members are not used


class SessionList(Structure):
    _fields_ = [("sessions", POINTER(SessionInfo)), ("n", c_size_t)]  # later members are not used


def _load(kind: type[ctypes.CDLL]) -> Any:
    """Return None if the library is absent. A library that is present must work."""
    if sys.platform != "linux":
        return None
    # A wheel contains the library. Other installations use the system's.
    bundled = os.path.join(os.path.dirname(os.path.abspath(__file__)), "lib", "liblockd.so.0")
    if os.path.exists(bundled):
        path, remedy = bundled, "install a wheel that was built for this system"
    else:
        path, remedy = "liblockd.so.0", "reinstall liblockd0 and its dependencies"
    try:
        loaded = kind(path)
    except OSError as error:
        # If the loader has found the library, its message names a path or another library.
        if path != bundled and not re.search(r"/|\.so\b", str(error).replace(path, "")):
            return None
        raise ImportError(f"cannot load the lockd C library: {error}; {remedy}") from error
    lease_call = c_int, LeaseFunction, c_void_p  # timeout_ms, done, user
    functions: dict[str, tuple[Any, ...]] = {  # return type, then argument types
        "lockd_status_name": (c_char_p, c_int),
        "lockd_status_text": (c_char_p, c_int),
        "lockd_status_outcome": (c_int, c_int),
        "lockd_open": (c_int, POINTER(Options), POINTER(c_void_p)),
        "lockd_close": (None, c_void_p),
        "lockd_last_error": (None, c_void_p, c_char_p, c_size_t),
        "lockd_session_last_error": (None, c_void_p, c_char_p, c_size_t),
        "lockd_session_set_margin": (c_int, c_void_p, c_uint32),
        "lockd_is_rejected": (c_int, c_void_p),
        "lockd_is_replaced": (c_int, c_void_p),
        "lockd_poll_fd": (c_int, c_void_p, POINTER(c_int)),
        "lockd_set_batching": (c_int, c_void_p, c_int),
        "lockd_set_async_timeout": (c_int, c_void_p, c_int),
        "lockd_dispatch": (c_int, c_void_p),
        "lockd_session_open": (c_int, c_void_p, POINTER(SessionOptions), c_int, POINTER(c_void_p)),
        "lockd_session_open_async": (c_int, c_void_p, POINTER(SessionOptions), SessionFunction, c_void_p),
        "lockd_session_on_recall": (c_int, c_void_p, GrantRecallFunction, c_void_p),
        "lockd_session_close": (c_int, c_void_p, c_int),
        "lockd_session_get_state": (c_int, c_void_p),
        "lockd_session_remaining_ms": (c_int64, c_void_p),
        "lockd_session_ttl_ms": (c_uint32, c_void_p),
        "lockd_session_id": (c_char_p, c_void_p),
        "lockd_acquire_async": (c_int, c_void_p, c_char_p, c_char_p, c_int, GrantFunction, c_void_p, POINTER(c_uint64)),
        "lockd_release_async": (c_int, c_void_p, c_char_p, c_uint64, GrantFunction, c_void_p, POINTER(c_uint64)),
        "lockd_set_value_async": (c_int, c_void_p, c_char_p, c_uint64, c_char_p, GrantFunction, c_void_p),
        "lockd_cancel": (c_int, c_void_p, c_uint64),
        "lockd_session_abandon": (None, c_void_p),
        "lockd_grant_recall": (c_int, c_void_p, c_char_p, c_uint64),
        "lockd_acquire_with": (c_int, c_void_p, POINTER(With), c_int, POINTER(c_void_p)),
        "lockd_acquire_with_async": (c_int, c_void_p, POINTER(With), HoldFunction, c_void_p, POINTER(c_uint64)),
        "lockd_hold_token": (c_uint64, c_void_p, c_char_p),
        "lockd_hold_name": (c_char_p, c_void_p, c_size_t),
        "lockd_hold_recall": (c_int, c_void_p),
        "lockd_hold_share": (c_int, c_void_p, c_int),
        "lockd_hold_set_release_mode": (c_int, c_void_p, c_int),
        "lockd_hold_release_async": (c_int, c_void_p, c_uint32),
        "lockd_hold_release_async_with": (c_int, c_void_p, c_uint32, GrantFunction, c_void_p),
        "lockd_direct_acquire": (c_int, c_void_p, c_char_p, c_char_p, c_int, POINTER(c_uint64), POINTER(Direct)),
        "lockd_direct_acquire_with": (c_int, c_void_p, POINTER(With), POINTER(c_uint64), POINTER(Direct)),
        "lockd_direct_release": (c_int, c_void_p, c_char_p, c_uint64, POINTER(Direct)),
        "lockd_direct_hold_release": (c_int, POINTER(c_void_p), POINTER(Direct)),
        "lockd_observe_with": (c_int, c_void_p, POINTER(Observer), POINTER(c_void_p)),
        "lockd_observe_stop": (None, c_void_p),
        "lockd_watch_with": (c_int, c_void_p, POINTER(WatchOptions), POINTER(c_void_p)),
        "lockd_watch_stop": (None, c_void_p),
        "lockd_lease_acquire_async": (c_int, c_void_p, POINTER(LeaseRequest), *lease_call, POINTER(c_uint64)),
        "lockd_lease_update_async": (c_int, c_void_p, POINTER(LeaseChange), *lease_call),
        "lockd_lease_withdraw_async": (c_int, c_void_p, c_char_p, c_char_p, c_uint32, *lease_call),
        "lockd_lease_abandon": (c_int, c_void_p, c_char_p, c_char_p, c_uint64),
        "lockd_lease_cancel": (c_int, c_void_p, c_uint64),
        "lockd_show": (c_int, c_void_p, c_char_p, c_void_p, c_int, POINTER(POINTER(LockList))),
        "lockd_list": (c_int, c_void_p, c_char_p, c_void_p, c_int, POINTER(POINTER(LockList))),
        "lockd_lock_list_free": (None, POINTER(LockList)),
        "lockd_look": (c_int, c_void_p, c_char_p, c_void_p, c_int, POINTER(POINTER(Views))),
        "lockd_views_free": (None, POINTER(Views)),
        "lockd_sessions": (c_int, c_void_p, c_void_p, c_int, POINTER(POINTER(SessionList))),
        "lockd_session_list_free": (None, POINTER(SessionList)),
    }
    for name, (result, *arguments) in functions.items():
        function = getattr(loaded, name, None)
        if function is None:
            raise ImportError(f"the lockd C library lacks {name}(); upgrade liblockd0 to the version of this package")
        function.restype = result
        function.argtypes = arguments
    return loaded


library = _load(ctypes.CDLL)

# The same functions, called without releasing the GIL. Use them only for calls that never wait, not even for a
# callback, and for direct calls, which release the GIL themselves.
atomic = _load(ctypes.PyDLL)

HAS_GIL = "t" not in getattr(sys, "abiflags", "")


class _LockedQueries:
    """Replaces the GIL on a free-threaded interpreter."""

    def __init__(self) -> None:
        self._renew_mutex()
        os.register_at_fork(after_in_child=self._renew_mutex)

    def __getattr__(self, name: str) -> Callable[..., Any]:
        function = self.__dict__[name] = functools.partial(self.call, getattr(atomic, name))
        return function

    def call(self, function: Callable[..., Any], *arguments: object) -> Any:
        """No bytecode runs while the mutex is held. A signal handler there could wait for a job that needs it."""
        mutex = self._mutex
        steps = mutex.acquire, functools.partial(function, *arguments), mutex.release
        try:
            return list(map(operator.methodcaller("__call__"), steps))[1]
        except BaseException:
            if mutex._is_owned():
                mutex.release()
            raise

    def _renew_mutex(self) -> None:
        self._mutex = getattr(_thread, "RLock")()


# The functions with which any thread may query a handle. They read their c_void_p argument in the same step as they
# make the call, and the owner frees a handle only after take() has set that c_void_p to NULL.
queries: Any = atomic if HAS_GIL or atomic is None else _LockedQueries()


def to_bytes(text: str | None, what: str) -> bytes | None:
    """Encode as UTF-8. NUL is rejected because it would truncate the C string."""
    if text is None:
        return None
    if not isinstance(text, str):
        raise TypeError(f"{what} must be a string, not {type(text).__name__}")
    if "\0" in text:
        raise ValueError(f"{what} {text!r} contains a NUL character")
    return text.encode()


def take(handle: c_void_p) -> int | None:
    """Set a shared handle to NULL and return its value, which the caller may then free."""
    value = handle.value
    if HAS_GIL:
        handle.value = None
    else:
        queries.call(setattr, handle, "value", None)
    return value


def check_seconds(seconds: object, what: str) -> None:
    """Accept None, and every type that converts to a float as a number does."""
    if seconds is not None and not hasattr(type(seconds), "__float__"):
        remedy = "; use its total_seconds()" if hasattr(seconds, "total_seconds") else ""
        raise TypeError(f"{what} must be a number of seconds, not {type(seconds).__name__}{remedy}")


def to_ms(seconds: float | None, what: str, *, endless: bool = True) -> int:
    """Convert to milliseconds, rounding up because 0 means "do not wait". If `endless`, None means no limit."""
    check_seconds(seconds, what)
    if seconds is None and endless:
        return FOREVER
    if seconds is None or not 0 <= seconds <= 2**31 // 1000 - 1:
        raise ValueError(f"{what} must be from 0 to {2**31 // 1000 - 1} seconds, not {seconds!r}")
    return math.ceil(seconds * 1000)


def to_cooldown_ms(seconds: float, what: str) -> int:
    """Convert a cooldown, lock-delay or max-hold period, which can be longer than a timeout."""
    check_seconds(seconds, what)
    if seconds is None or not 0 <= seconds * 1000 <= _COOLDOWN_MS_MAX:
        raise ValueError(f"{what} must be from 0 to {_COOLDOWN_MS_MAX / 1000} seconds (under 31 days), not {seconds!r}")
    return math.ceil(seconds * 1000)


def check_timeout(timeout: float | None) -> float | None:
    """Check the timeout of a wait that does not involve the C library."""
    check_seconds(timeout, "timeout")
    if timeout is not None and not timeout >= 0:
        raise ValueError(f"timeout must be None or at least 0 seconds, not {timeout!r}")
    return timeout
