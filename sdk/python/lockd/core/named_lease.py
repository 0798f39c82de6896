# SPDX-License-Identifier: Apache-2.0
"""The state and the calls of a lease by name, which the blocking and the asyncio API share."""

from __future__ import annotations

import copy
import ctypes
import functools
from typing import Any, NamedTuple

from lockd.core.callbacks import Job, callback, receivers
from lockd.core.claim import timeout_of_wait
from lockd.core.clock import now
from lockd.core.engine import Engine, Operation, with_grace
from lockd.errors import (
    Deadline, Denied, Invalid, Limit, Mismatch, NotHolder, Recalled, Unreachable, WaitDeadline, about
)
from lockd.library import (
    NAME_RULE,
    LeaseChange,
    LeaseFunction,
    LeaseRequest,
    LeaseResult,
    library,
    to_bytes,
    to_cooldown_ms,
    to_ms,
)

DEFAULT_TIMEOUT = 10.0
_SHARED, _UNLESS_COOLDOWN, _RELEASE, _SEMAPHORE = 1, 1 << 2, 1 << 18, 1 << 20
_STATUSES_WITH_REASON = (Deadline.number, Denied.number, Invalid.number, Unreachable.number)
_ARGUMENT_RULE = f"{NAME_RULE}; a request ID must be 1 to 256 bytes, and a token positive"


class LeaseState:
    """What this process knows about a lease. Only jobs change it."""

    def __init__(self, engine: Engine, name: str, token: int, request_id: str | None = None) -> None:
        if not isinstance(token, int) or not 0 <= token < 2**64:
            raise ValueError(f"token must be the integer that the acquire returned, not {token!r}")
        self.engine = engine
        self.name, self.c_name = name, to_bytes(name, "a name")
        self.token = token
        self.request_id, self.c_request_id = request_id, to_bytes(request_id, "a request ID")
        self.ttl = 0.0
        self.deadline = 0.0
        self.recalled = False
        self.released = False
        self.ttl_changes_begun = self.ttl_changes_ended = 0

    def new_renewal(self, ttl: float | None, value: str | None, timeout: float | None) -> LeaseRenewal:
        return LeaseRenewal(self, ttl, value, timeout)

    def new_release(self, cooldown: float, timeout: float | None) -> LeaseRelease:
        return LeaseRelease(self, cooldown, timeout)


class LeaseBase:
    """The attributes of lockd.Lease and lockd.aio.Lease."""

    _state: LeaseState

    @property
    def name(self) -> str:
        return self._state.name

    @property
    def token(self) -> int:
        """The fencing token. With the name, it lets any process renew or release a lease that is not shared."""
        return self._state.token

    @property
    def request_id(self) -> str | None:
        """The ID of the acquire, if known. Another process needs it beside the token of a shared lease."""
        return self._state.request_id

    @property
    def ttl(self) -> float:
        """The TTL that the last acquire or renewal reported, or 0 if this object has made neither."""
        return self._state.ttl

    @property
    def remaining(self) -> float:
        """Seconds for which the lock may still be used without a renewal."""
        return 0.0 if self._state.released else max(0.0, self._state.deadline - now())

    @property
    def recalled(self) -> bool:
        """Whether the last acquire or renewal reported that the holder is asked to release the lock."""
        return self._state.recalled

    def __repr__(self) -> str:
        return f"<{type(self).__name__} {self.name!r} token={self.token}>"


class LeaseCall(Operation):
    """One call of <lockd/lease.h>. The caller posts send() and waits for up to `patience` seconds."""

    def __init__(self, state: LeaseState, doing: str, timeout: float | None) -> None:
        super().__init__(state.engine, about(f"{doing} {state.name!r}", state.name), _ARGUMENT_RULE)
        self.state = state
        self.timeout_ms = to_ms(timeout, "timeout")
        self.patience = with_grace(timeout)
        self.started = now()

    def receive(self, status: int, result: LeaseResult) -> None:
        if status in _STATUSES_WITH_REASON:
            self.finish(status, self.engine.last_error())
        self.answer(status)

    def adopt(self, result: LeaseResult) -> None:
        self.state.token = result.token
        self.state.ttl = result.ttl_ms / 1000
        self.state.recalled = bool(result.recalled)
        self.state.deadline = self.started + result.lease_ms / 1000


def _make_job(call: LeaseCall, status: int, result: Any) -> Job:
    return functools.partial(call.receive, status, copy.copy(result.contents))


_on_done = callback(LeaseFunction, _make_job)


class LeaseOptions(NamedTuple):
    """The arguments of Client.acquire_lease()."""

    value: str | None
    ttl: float | None
    wait: float | None
    timeout: float | None
    request_id: str | None
    label: str | None
    lock_delay: float
    max_hold: float
    unless_cooldown: bool
    shared: bool
    permits: tuple[int, int] | None


class LeaseAcquire(LeaseCall):
    def __init__(self, engine: Engine, name: str, options: LeaseOptions) -> None:
        if options.shared and options.request_id is None:
            raise ValueError("shared=True requires a request_id, because shared holders have the same token")
        count, size = _check_permits(options)
        state = LeaseState(engine, name, 0, options.request_id)
        self._request = LeaseRequest(
            size=ctypes.sizeof(LeaseRequest),
            name=state.c_name,
            value=to_bytes(options.value, "a value"),
            label=to_bytes(options.label, "a label"),
            request_id=state.c_request_id,
            ttl_ms=_to_ttl_ms(options.ttl),
            wait_ms=to_ms(options.wait, "wait"),
            flags=(_UNLESS_COOLDOWN if options.unless_cooldown else 0)
            | (_SHARED if options.shared else 0)
            | (_SEMAPHORE if size else 0),
            delay_ms=to_cooldown_ms(options.lock_delay, "lock_delay"),
            hold_ms=to_cooldown_ms(options.max_hold, "max_hold"),
            permits=count,
            of=size,
        )
        timeout = options.timeout
        if timeout is None and options.wait is not None:
            timeout = timeout_of_wait(options.wait) if options.wait > 0 else DEFAULT_TIMEOUT
        super().__init__(state, "acquiring a lease on", timeout)
        if size:
            self.semaphore = (name,), size
        self._call = ctypes.c_uint64()
        self._abandoned = self._has_met_limit = False
        self._ends_with_wait = options.timeout is None and bool(options.wait)

    def send(self) -> None:
        arguments = self._request, self.timeout_ms, _on_done, self.number, self._call
        self.start(library.lockd_lease_acquire_async, self.engine.handle, *arguments)

    def _send_again(self) -> None:
        if self._abandoned:
            self.finish(Limit.number)
        else:
            self.send()

    def receive(self, status: int, result: LeaseResult) -> None:
        if status == Limit.number and not self._has_met_limit:  # a lease counts towards the quota of sessions
            self._has_met_limit = True
            receivers.pop(self.number, None)
            self.engine.close_idle_sessions(self._send_again)
            return
        if status == 0:
            self.adopt(result)
        elif status == Mismatch.number:
            self.finish(status, "this request ID holds or waits for the lock in another mode; use a new one")
        super().receive(status, result)
        if self._abandoned:
            self._discard_grant()

    def check(self) -> None:
        if self._ends_with_wait and self.status in (Deadline.number, Unreachable.number):
            raise WaitDeadline(self.doing, reason=self.reason)
        if self.status == Deadline.number:
            raise self.timeout_error(Deadline, self.reason)
        super().check()

    def may_be_queued(self) -> bool:
        return self._request.wait_ms != 0 and not self.reason

    def abandon(self) -> None:
        """The caller has left without the result."""
        self._abandoned = True
        if self.status is None and not self.engine.closing:
            library.lockd_lease_cancel(self.engine.handle, self._call)
        self._discard_grant()

    def _discard_grant(self) -> None:
        if self.status != 0 or self.engine.closing:
            return
        if self._request.request_id:  # another process may have found the same grant
            library.lockd_lease_abandon(self.engine.handle, self.state.c_name, self._request.request_id, self._call)
        else:
            LeaseRelease(self.state, 0, DEFAULT_TIMEOUT).send()


class LeaseRenewal(LeaseCall):
    def __init__(self, state: LeaseState, ttl: float | None, value: str | None, timeout: float | None) -> None:
        super().__init__(state, "renewing the lease on", timeout)
        self._change = LeaseChange(
            size=ctypes.sizeof(LeaseChange),
            name=state.c_name,
            token=state.token,
            value=to_bytes(value, "a value"),
            ttl_ms=_to_ttl_ms(ttl),
            request_id=state.c_request_id,
        )
        self._others_ended = 0

    def send(self) -> None:
        self._begin_change()
        arguments = self._change, self.timeout_ms, _on_done, self.number
        self.start(library.lockd_lease_update_async, self.engine.handle, *arguments)

    def _begin_change(self) -> None:
        state = self.state
        self._others_ended = state.ttl_changes_ended
        if self._change.ttl_ms:
            # The new TTL can take effect even if the call fails. Half of it is safe with any drift bound.
            state.deadline = min(state.deadline, self.started + self._change.ttl_ms / 2000)
            state.ttl_changes_begun += 1

    def receive(self, status: int, result: LeaseResult) -> None:
        # A change of the TTL that overlaps this call may have shortened the lease after the reply was sent.
        other_changes = self.state.ttl_changes_begun - bool(self._change.ttl_ms) - self._others_ended
        if status == 0 and other_changes == 0:
            self.adopt(result)
        elif status in (NotHolder.number, Recalled.number):
            self.state.deadline = 0.0
        if status == NotHolder.number and not self.state.released:
            self.finish(status, "the lease has expired, or was released or revoked by another process; "
                                "'lockctl history' shows which")
        super().receive(status, result)

    def answer(self, status: int) -> None:
        self.state.ttl_changes_ended += bool(self._change.ttl_ms)
        super().answer(status)


class LeaseRelease(LeaseCall):
    def __init__(self, state: LeaseState, cooldown: float, timeout: float | None) -> None:
        super().__init__(state, "releasing the lease on", timeout)
        self._cooldown_ms = to_cooldown_ms(cooldown, "cooldown")

    def send(self) -> None:
        self.state.released = True
        release = LeaseChange(
            size=ctypes.sizeof(LeaseChange),
            name=self.state.c_name,
            token=self.state.token,
            flags=_RELEASE,
            cooldown_ms=self._cooldown_ms,
            request_id=self.state.c_request_id,
        )
        arguments = release, self.timeout_ms, _on_done, self.number
        self.start(library.lockd_lease_update_async, self.engine.handle, *arguments)

    def send_unless_released(self) -> None:
        if self.state.released:
            self.finish(0)
        else:
            self.send()


class LeaseWithdrawal(LeaseCall):
    def __init__(self, engine: Engine, name: str, request_id: str, timeout: float | None) -> None:
        super().__init__(LeaseState(engine, name, 0), "withdrawing a request for", timeout)
        self._request_id = to_bytes(request_id, "a request ID")

    def send(self) -> None:
        arguments = self.state.c_name, self._request_id, 0, self.timeout_ms, _on_done, self.number
        self.start(library.lockd_lease_withdraw_async, self.engine.handle, *arguments)


def _check_permits(options: LeaseOptions) -> tuple[int, int]:
    if options.permits is None:
        return 0, 0
    if options.shared:
        raise ValueError("shared and permits cannot be combined; pass only one of them")
    count, size = options.permits
    if not 1 <= count <= size < 2**32 - 1:
        raise ValueError(f"permits must be (count, size) with 1 <= count <= size < 2**32 - 1, not {options.permits!r}")
    return count, size


def _to_ttl_ms(ttl: float | None) -> int:
    if ttl is not None and not ttl > 0:
        raise ValueError(f"ttl must be positive, not {ttl!r}")
    return 0 if ttl is None else to_ms(ttl, "ttl")
