# SPDX-License-Identifier: Apache-2.0
"""The state of a session."""

from __future__ import annotations

import ctypes
import enum
from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING

from lockd.core.callbacks import callback, receivers
from lockd.core.engine import Engine, Operation, Part
from lockd.core.green_threads import new_native_lock
from lockd.errors import Closed, Limit, SessionExpired
from lockd.library import (
    GrantRecallFunction,
    SessionFunction,
    SessionOptions,
    StateFunction,
    atomic,
    library,
    queries,
    take,
    to_bytes,
    to_ms,
)

if TYPE_CHECKING:
    from lockd.core.claim import Claim

DEFAULT_TIMEOUT = 10.0
CLOSE_BRIEFLY_MS = 2000  # the timeout for closing a session that the program did not ask to close
_POLLED_CLAIMS_MAX = 16  # so few are checked without a notification, which a blocked event loop delays


class SessionState(enum.IntEnum):
    SAFE = 0  # the lease is valid
    JEOPARDY = 1  # the lease is still valid, but renewals are failing; prepare to stop
    EXPIRED = 2  # final: stop using the session's locks


class Lease(Operation, Part):
    """A session. As an Operation, it is the request that opens the session."""

    def __init__(
        self,
        engine: Engine,
        ttl: float | None,
        label: str | None,
        on_state: Callable[[SessionState], object] | None,
        timeout: float | None,
    ) -> None:
        super().__init__(engine, "opening a session", "label is limited to 256 bytes")
        self.ttl_ms = 0 if ttl is None else to_ms(ttl, "ttl", endless=False)
        if ttl is not None and self.ttl_ms == 0:
            raise ValueError(f"ttl must be a number of seconds above 0, not {ttl!r}")
        self._timeout_ms = to_ms(timeout, "timeout")
        self._label = to_bytes(label, "label")
        self._on_state = engine.wrap_callback(on_state)
        self._expiry_report = new_native_lock()  # acquired by the thread that passes EXPIRED to on_state
        if on_state:
            engine.start_checks()
        self.id = ""
        self.handle = ctypes.c_void_p()
        self.claims: set[Claim] = set()  # waiting or granted
        self.grants: dict[tuple[bytes, int], Claim] = {}  # those of acquire(), by name and token
        self.downgrades = 0  # blocking calls that use the handle
        self.pooled = False  # the session belongs to a SessionPool
        self.closing = False
        self.closed = Operation(engine, "closing a session")
        self._close_ms = 0
        self._open: Callable[[Lease], None] = Lease.open_async  # the method that repeats the request
        self._has_met_limit = False
        self._last_error = ""  # saved before the handle is freed
        self._margin = -1.0
        self._has_revocation = False  # since the last report_revocation()

    def declare_margin(self, margin: float) -> None:
        """Tell the library when the holder will stop, so that it reconnects in time. 0 would mean undeclared."""
        if margin != self._margin:
            queries.lockd_session_set_margin(self.handle, max(1, int(margin * 1000)))
            self._margin = margin

    def last_error(self) -> str:
        """Why the session has expired, or else why its renewal is or last was overdue."""
        text = ctypes.create_string_buffer(512)
        queries.lockd_session_last_error(self.handle, text, len(text))
        return text.value.decode(errors="replace") or self._last_error

    def is_confirmed_closed(self) -> bool:
        return self.closed.status in (0, SessionExpired.number)

    def report_revocation(self) -> None:
        """Expire the session if the program has a revoked lock that it does not watch."""
        if self._has_revocation or len(self.claims) <= _POLLED_CLAIMS_MAX:
            self._has_revocation = False
            if any(claim.is_revoked_unnoticed() for claim in list(self.claims)):
                queries.lockd_session_abandon(self.handle)

    def note_revocation(self) -> None:
        """Without on_state, the program's next question decides, because it may still be about the lock."""
        self._has_revocation = True
        if self._on_state:
            self.report_revocation()

    def _report_expiry(self) -> None:
        is_expired = queries.lockd_session_get_state(self.handle) == SessionState.EXPIRED
        if self._on_state and is_expired and self.handle and not self.closing and self._expiry_report.acquire(False):
            try:
                self._on_state(SessionState.EXPIRED)
            except BaseException:
                self._expiry_report.release()
                raise

    # ---- Jobs ----

    def open_blocking(self) -> None:
        """Open the session with the blocking call, which can distinguish UNREACHABLE from DEADLINE."""
        options, handle = SessionOptions(self.ttl_ms, self._label, _on_state, self.number), ctypes.c_void_p()
        receivers[self.number] = self
        self._open = Lease.open_blocking
        self.engine.offload_in_attempts(
            lambda timeout_ms: library.lockd_session_open(self.engine.handle, options, timeout_ms, handle),
            self._timeout_ms,
            lambda: self.closing,
            lambda status: self.opened(status, handle.value),
        )

    def open_async(self) -> None:
        """Open the session without a thread.

        The request cannot be cancelled, so an abandoned one is reused. Otherwise they would accumulate in an outage.
        """
        abandoned = _abandoned.get(self._options_key())
        if abandoned:
            self.number = abandoned.pop()
            receivers[self.number] = self
        else:
            options = SessionOptions(self.ttl_ms, self._label, _on_state, self.number)
            self.start(atomic.lockd_session_open_async, self.engine.handle, options, _on_open, self.number)

    def abandon_async(self) -> None:
        if not self.is_done() and receivers.get(self.number) is self:
            _abandoned.setdefault(self._options_key(), set()).add(self.number)
        self.close()

    def opened(self, status: int, handle: int | None) -> None:
        current = receivers.get(self.number, self)
        if current is not self:  # the request was reused after its callback had posted this job
            current.opened(status, handle)
            return
        abandoned = _abandoned.get(self._options_key(), set())
        abandoned.discard(self.number)
        if not abandoned:
            _abandoned.pop(self._options_key(), None)
        if status == Limit.number and not self._has_met_limit and not self.closing:
            self._has_met_limit = True
            receivers.pop(self.number, None)  # there is no request for abandon_async() to pass on
            self.engine.close_idle_sessions(self._open_again)
            return
        if status != 0 or not self.engine.handle:
            self.finish(status or Closed.number, self.engine.last_error())
            self.end()
            return
        self.engine.parts.add(self)
        self.handle.value = handle
        self.ttl_ms = atomic.lockd_session_ttl_ms(handle)
        self.id = atomic.lockd_session_id(handle).decode()
        atomic.lockd_session_on_recall(handle, _on_grant_recall, self.number)
        if self._on_state:
            self.engine.checks[self._report_expiry] = 0
        self.finish(0)
        self.close_if_idle()

    def _open_again(self) -> None:
        if self.closing or self.engine.closing:
            self.opened(Closed.number, None)
        else:
            self._open(self)

    def state_changed(self, state: int) -> None:
        if state == SessionState.EXPIRED:
            self._report_expiry()
            for claim in list(self.claims):
                claim.notify()
            self.engine.close_if_unused()
        elif self._on_state and not self.closing and not self._expiry_report.locked():
            self._on_state(SessionState(state))

    def grant_recalled(self, name: bytes, token: int, recall: int) -> None:
        claim = self.grants.get((name, token))
        if claim:
            claim.recalled(recall)

    def close(self, timeout_ms: int = int(DEFAULT_TIMEOUT * 1000)) -> None:
        """Close the session, or arrange to close it as soon as it is open."""
        self._close_ms = timeout_ms
        self.closing = True
        self.close_if_idle()

    def close_if_idle(self) -> None:
        if self.closing and self.handle and self.downgrades == 0:
            handle = self.handle.value
            self.detach()
            self.engine.offload(partial(library.lockd_session_close, handle, self._close_ms), self._confirmed)

    def _confirmed(self, status: int) -> None:
        self.closed.finish(status)
        self.end()

    def detach(self) -> None:
        self._last_error = self.last_error()
        take(self.handle)
        for claim in list(self.claims):
            claim.detach()

    def end(self) -> None:
        receivers.pop(self.number, None)
        self.engine.parts.discard(self)
        self.engine.checks.pop(self._report_expiry, None)
        for claim in list(self.claims):
            claim.end()
        self.closed.finish(Closed.number)

    def holds_locks(self) -> bool:
        return any(claim.is_in_use() for claim in list(self.claims))

    def prepare_close(self) -> None:
        if self.pooled and not self.holds_locks():
            self.close(CLOSE_BRIEFLY_MS)

    def cancel_acquires(self, threads: set[int | None]) -> None:
        for claim in list(self.claims):
            if claim.status is None and claim.thread in threads:
                claim.cancel_at_exit()

    def prepare_exit(self, running: set[int | None]) -> None:
        """A daemon thread may still be using its lock, which must then stay held until the lease expires."""
        if not any(claim.status == 0 and claim.thread in running for claim in list(self.claims)):
            self.close(CLOSE_BRIEFLY_MS)

    def _options_key(self) -> tuple[Engine, int, bytes | None]:
        return self.engine, self.ttl_ms, self._label


# The numbers of pending open_async() requests for which no caller is waiting.
_abandoned: dict[tuple[Engine, int, bytes | None], set[int]] = {}

_on_open = callback(SessionFunction, lambda lease, status, handle: partial(lease.opened, status, handle))
_on_state = callback(StateFunction, lambda lease, _handle, state: partial(lease.state_changed, state))
_on_grant_recall = callback(GrantRecallFunction, lambda lease, *recall: partial(lease.grant_recalled, *recall))


class SessionBase:
    """The attributes that blocking and asynchronous sessions share."""

    _lease: Lease

    @property
    def id(self) -> str:
        """The session ID, as shown by lockctl."""
        return self._lease.id

    @property
    def ttl(self) -> float:
        """The length of the lease in seconds."""
        return self._lease.ttl_ms / 1000

    @property
    def state(self) -> SessionState:
        """The state of the lease. A closed session reports EXPIRED."""
        self._lease.report_revocation()
        return SessionState(queries.lockd_session_get_state(self._lease.handle))

    @property
    def remaining(self) -> float:
        """Seconds until the lease ends, or 0 if it has ended. Read it again after any blocking operation."""
        self._lease.report_revocation()
        remaining_ms: int = queries.lockd_session_remaining_ms(self._lease.handle)
        return remaining_ms / 1000
