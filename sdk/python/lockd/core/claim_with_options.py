# SPDX-License-Identifier: Apache-2.0
"""The state of a lock request with options."""

from __future__ import annotations

import ctypes
import enum
import operator
from collections.abc import Callable
from functools import partial

from lockd.core import direct_call
from lockd.core.callbacks import Job, callback
from lockd.core.claim import Claim, ClaimBase, Recall, on_release
from lockd.core.engine import Operation
from lockd.core.session_state import Lease
from lockd.errors import Closed, NotHolder, about
from lockd.library import (
    NAME_RULE,
    RELEASE_NOWAIT,
    Direct,
    HoldFunction,
    RecallFunction,
    With,
    atomic,
    library,
    queries,
    take,
    to_bytes,
)

NAMES_RULE = f"{NAME_RULE}; give 1 to 64 distinct names of at most 4096 bytes together"
_RULE = f"{NAMES_RULE}; permits must be (count, size); cache=True requires a single exclusive lock"
_HOLDERS_MAX = 4 << 20  # of one lock; a semaphore that admits this many limits nothing


class Flag(enum.IntFlag):
    SHARED = 1
    KEEP = 2
    UNLESS_RESTING = 4
    UNLESS_CIRCLE = 8
    KEEP_PLACE = 16


def check_permits(permits: tuple[int, int]) -> tuple[int, int]:
    try:
        count, size = map(operator.index, permits)
    except (TypeError, ValueError):
        count = size = 0
    if not 1 <= count <= size < 2**32:
        raise ValueError(f"permits must be (count, size) with 1 <= count <= size < 2**32, not {permits!r}")
    return count, size


class HoldClaim(Claim):
    def __init__(
        self,
        lease: Lease,
        names: tuple[str, ...],
        *,
        value: str | None,
        wait: float | None,
        timeout: float | None,
        shared: bool,
        permits: tuple[int, int] | None,
        cache: bool,
        unless_cooldown: bool,
        unless_deadlock: bool,
        lock_delay_ms: int,
        max_hold_ms: int,
        on_recall: Callable[[Recall], object] | None,
        release_nowait: bool = False,
        keep_place: bool = False,
    ) -> None:
        encoded = (ctypes.c_char_p * len(names))(*[to_bytes(name, "a name") for name in names])
        count, size = check_permits(permits) if permits else (0, 0)
        if shared and count * _HOLDERS_MAX > size:
            raise ValueError("shared and permits cannot be combined; pass only one of them")
        subject = about(f"the locks {', '.join(map(repr, names))}", names[0] if names else None)
        super().__init__(lease, subject, wait, timeout, on_recall, _RULE)
        flags = zip(_FLAGS, (shared, cache, unless_cooldown, unless_deadlock, keep_place))
        self._request = With(
            size=ctypes.sizeof(With),
            names=encoded,
            n_names=len(names),
            value=to_bytes(value, "value"),
            flags=sum([flag for flag, wanted in flags if wanted]),
            permits=count,
            of=size,
            delay_ms=lock_delay_ms,
            hold_ms=max_hold_ms,
            on_recall=_on_recall,
            user=self.number,
        )
        self.names = tuple(sorted(names))  # code points sort like their UTF-8 encodings
        if size:
            self.semaphore = names, size
        self._release_nowait = release_nowait
        self._tokens: dict[str, int] = {}
        self._tokens_may_change = False  # a downgrade was requested, and it can take effect after its timeout
        self._handle = ctypes.c_void_p()
        self._sent_release: Operation | None = None  # receives the library's result
        self._last_release: Operation | None = None  # _sent_release, or the latest repeated release
        self._deferred: list[Job] | None = None  # jobs that wait for a downgrade; None: no downgrade is running

    def new_value_change(self, value: str) -> tuple[Operation, Job]:
        operation, job = super().new_value_change(value)
        if self._request.flags & Flag.SHARED or self._request.of:
            raise NotHolder(operation.doing, text="only an exclusive lock can change its value")
        return operation, job

    def new_downgrade(self) -> Operation:
        self.leave_by_job()
        doing = about(f"downgrading {self.subject} to shared mode", self.subject.lock_name)
        return Operation(self.engine, doing, "requires a single held lock", self.lease)

    def query_recall(self) -> int:
        recall: int = queries.lockd_hold_recall(self._handle)
        return recall

    def get_tokens(self) -> dict[str, int]:
        return self._query_tokens() if self._tokens_may_change else self._tokens

    def _query_tokens(self) -> dict[str, int]:
        """The library returns 0 after a fork or once the handle is NULL. The saved tokens then apply."""
        query = partial(queries.lockd_hold_token, self._handle)
        return {name: query(name.encode()) or self._tokens[name] for name in self.names}

    # ---- Direct calls ----

    def _send_acquire_directly(self) -> int:
        if len(self.names) != 1:  # the call returns only one token
            return 0
        call = self._acquire_call = _new_acquire_call()
        call.user = self.number
        self._request.wait_ms = self.wait_ms
        is_sent: int = atomic.lockd_direct_acquire_with(self.lease.handle, self._request, self.sequence, call)
        return is_sent

    def _granted_directly(self, call: Direct) -> None:
        """A job can close the session at any point. It clears the session's handle first, and then the hold's."""
        status = call.status
        if status == 0:
            self._tokens = {self.names[0]: call.token}
            self._handle.value = call.hold
            if not self.lease.handle:
                take(self._handle)
                status = Closed.number
        self.answer(status)

    def bind_recall_query(self) -> Callable[[], int]:
        """Return query_recall() as a C callable."""
        return partial(queries.lockd_hold_recall, self._handle)

    def _bind_release(self, call: Direct) -> Callable[[], int]:
        return partial(atomic.lockd_direct_hold_release, self._handle, call)

    # ---- Jobs ----

    def send_acquire(self) -> None:
        self._request.wait_ms = self.wait_ms
        completion = _on_hold, self.number, self.sequence
        self.start(atomic.lockd_acquire_with_async, self.lease.handle, self._request, *completion)

    def granted(self, status: int, handle: int | None) -> None:
        if status == 0 and not self.lease.handle:
            status = Closed.number
        if status == 0:
            self._handle.value = handle
            self._tokens = {name: atomic.lockd_hold_token(handle, name.encode()) for name in self.names}
        self.answer(status)

    def answer(self, status: int) -> None:
        if status == 0 and self._release_nowait:
            self.set_nowait_mode()
        super().answer(status)

    def set_nowait_mode(self) -> None:
        """Make the library order later requests after the release, and wait for it when the client closes."""
        atomic.lockd_hold_set_release_mode(self._handle, RELEASE_NOWAIT)

    def _take_handle(self) -> int | None:
        self._tokens = self.get_tokens()
        return take(self._handle)

    def release(self, operation: Operation, cooldown_ms: int = 0) -> None:
        if self._deferred is None:
            super().release(operation, cooldown_ms)
            self._take_handle()  # if the session is closing, it frees the hold
        else:
            self._deferred.append(partial(self.release, operation, cooldown_ms))

    def send_release(self, operation: Operation, cooldown_ms: int) -> None:
        """The library frees the hold with the first release, so a repetition waits for the result of that one."""
        if self._sent_release is None and self._is_released_directly():
            self._sent_release = self._last_release = self._direct_release
        handle, sent, last = self._take_handle(), self._sent_release, self._last_release
        self._last_release = operation
        if handle is not None and self._release_nowait and cooldown_ms == 0:
            self._sent_release = operation
            operation.finish(library.lockd_hold_release_async(handle, 0))
        elif handle is not None:
            self._sent_release = operation
            operation.start(library.lockd_hold_release_async_with, handle, cooldown_ms, on_release, operation.number)
        elif sent and last and (last.timed_out or not sent.is_done()):
            operation.follow(sent)
        else:
            operation.finish(0)

    def downgrade(self, operation: Operation, timeout_ms: int) -> None:
        if self._deferred is not None:
            self._deferred.append(partial(self.downgrade, operation, timeout_ms))
        elif self.lease.closing or self.engine.closing:
            operation.finish(Closed.number)
        else:
            self._deferred = []
            self._tokens_may_change = True
            self.lease.downgrades += 1
            call = partial(library.lockd_hold_share, self._handle.value, timeout_ms)
            self.engine.offload(call, partial(self._downgraded, operation))

    def _downgraded(self, operation: Operation, status: int) -> None:
        deferred, self._deferred = self._deferred or [], None
        self.lease.downgrades -= 1
        operation.finish(status)
        for job in deferred:
            job()
        self.lease.close_if_idle()

    def detach(self) -> None:
        self._take_handle()
        super().detach()


_FLAGS = [flag.value for flag in Flag]
_on_hold = callback(HoldFunction, lambda claim, status, handle: partial(claim.granted, status, handle))
_on_recall = callback(RecallFunction, lambda claim, _handle, recall: partial(claim.recalled, recall))
_new_acquire_call = direct_call.factory(hold_done=_on_hold)


class HoldBase(ClaimBase):
    """The attributes that blocking and asynchronous holds share."""

    _claim: HoldClaim

    @property
    def names(self) -> tuple[str, ...]:
        """The lock names, sorted."""
        return self._claim.names

    @property
    def tokens(self) -> dict[str, int]:
        """Fencing tokens by name. Overlapping shared holds have the same token; permits are not fenced."""
        return self._claim.get_tokens()

    @property
    def token(self) -> int:
        """The fencing token of the first name in sorted order."""
        return self.tokens[self.names[0]]
