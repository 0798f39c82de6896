# SPDX-License-Identifier: Apache-2.0
"""The state of a lock request, from the acquire to the release."""

from __future__ import annotations

import ctypes
import enum
from collections.abc import Callable
from functools import partial

from lockd.core.callbacks import Job, callback, receivers
from lockd.core.engine import Operation
from lockd.core.session_state import DEFAULT_TIMEOUT, Lease
from lockd.core.green_threads import get_native_id
from lockd.errors import Cancelled, Closed, NotHolder, WaitDeadline
from lockd.library import NAME_RULE, GrantFunction, atomic, check_timeout, queries, to_bytes, to_ms

_ANSWER_MIN = 1.0  # seconds that the cluster gets to answer, however short `wait` is
_WAIT_GRACE = 0.5  # seconds for the cluster to report the end of the wait


def timeout_of_wait(wait: float) -> float:
    """Return the default timeout of an acquire that waits for at most `wait` seconds."""
    return max(wait, _ANSWER_MIN) + _WAIT_GRACE


class Recall(enum.IntEnum):
    WANTED = 1  # release soon: another session or an operator wants the lock, or `longest` has passed
    TAKEN = 2  # the lock is lost, and another session may already hold it


class Claim(Operation):
    """As an Operation, this is the acquire. Its waiters are also notified of recalls and of the release."""

    def __init__(
        self,
        lease: Lease,
        subject: str,
        wait: float | None,
        timeout: float | None,
        on_recall: Callable[[Recall], object] | None,
        misuse: str,
    ) -> None:
        super().__init__(lease.engine, f"acquiring {subject}", misuse)
        self.wait_ms = to_ms(wait, "wait")
        self.timeout = check_timeout(timeout)
        if timeout is None and wait:
            self.timeout = timeout_of_wait(wait)
            self.deadline_error = WaitDeadline
        elif timeout is None and wait == 0:
            self.timeout = DEFAULT_TIMEOUT
        self.lease, self.subject = lease, subject
        self.thread = get_native_id()
        self.sequence = ctypes.c_uint64()
        self.abandoned = self.released = self._exiting = False
        self.left = self.new_release()
        """The release by leave(). It also finishes if there is nothing to release."""
        self._on_recall = lease.engine.wrap_callback(on_recall)

    def new_release(self) -> Operation:
        return Operation(self.engine, f"releasing {self.subject}")

    def get_recall(self) -> Recall | None:
        recall = Recall.TAKEN if self.released else self.query_recall()
        return Recall(recall) if recall else None

    def is_lost(self) -> bool:
        return self.get_recall() is Recall.TAKEN

    def is_in_use(self) -> bool:
        """Whether the program has received the lock and may still rely on it."""
        return self.status == 0 and not self.abandoned and not self.is_lost()

    def query_recall(self) -> int:
        raise NotImplementedError

    def get_tokens(self) -> dict[str, int]:
        raise NotImplementedError

    def new_value_change(self, value: str) -> tuple[Operation, Job]:
        """Return the operation and the job that starts it."""
        operation = Operation(self.engine, f"changing the value of {self.subject}", NAME_RULE)
        return operation, partial(self._set_value, operation, to_bytes(value, "value"))

    def check_left(self, error: BaseException | None) -> None:
        """Raise the release error of a `with` block. An exception from the block takes precedence."""
        released_before = self.released and not self.left.is_done() and self.engine.has_ended()
        if error is None and not released_before:
            self.left.check()

    # ---- Jobs ----

    def acquire(self) -> None:
        if self.lease.closing or not self.lease.handle:
            self.answer(Closed.number)
            return
        self.lease.claims.add(self)
        self.send_acquire()

    def send_acquire(self) -> None:
        raise NotImplementedError

    def answer(self, status: int) -> None:
        self.finish(Closed.number if self._exiting and status == Cancelled.number else status)
        if self.status != 0:
            self.forget()
            self.left.finish(0)
        elif self.abandoned:
            self.leave()

    def abandon(self) -> None:
        """Cancel the acquire, or release the lock if it is granted, because the caller will not receive it."""
        self.abandoned = True
        if self.status == 0:
            self.leave()
        elif self.sequence and self.status is None:
            atomic.lockd_cancel(self.lease.handle, self.sequence)
        else:
            self.answer(Cancelled.number)

    def cancel_at_exit(self) -> None:
        """End the acquire with Closed, unless another result comes first."""
        self._exiting = True
        atomic.lockd_cancel(self.lease.handle, self.sequence)

    def leave(self) -> None:
        """Release the lock unless that has been requested before."""
        if not self.released:
            self.release(self.left)
        elif self.left.number not in receivers:
            self.left.finish(0)

    def release(self, operation: Operation, rest_ms: int = 0) -> None:
        self.released = True
        self.forget()
        if self.lease.closing or not self.lease.handle:
            operation.finish(Closed.number)
        else:
            self.send_release(operation, rest_ms)

    def send_release(self, operation: Operation, rest_ms: int) -> None:
        raise NotImplementedError

    def _set_value(self, operation: Operation, value: bytes | None) -> None:
        if self.lease.closing or not self.lease.handle:
            operation.finish(Closed.number)
            return
        if self.released:
            operation.finish(NotHolder.number)
            return
        changes = {lock: Operation(self.engine, operation.doing) for lock in self.get_tokens().items()}

        def finish_if_complete() -> None:
            if all(change.is_done() for change in changes.values()):
                operation.finish(next((change.status for change in changes.values() if change.status), 0))

        for (name, token), change in changes.items():
            change.wakers.add(finish_if_complete)
            request = name.encode(), token, value
            change.start(atomic.lockd_set_value_async, self.lease.handle, *request, on_release, change.number)

    def recalled(self, recall: int) -> None:
        if self._on_recall and not (self.released or self.abandoned or self.lease.closing):
            self._on_recall(Recall(recall))
        self.notify()
        self.engine.close_if_unused()

    def forget(self) -> None:
        receivers.pop(self.number, None)
        self.lease.claims.discard(self)
        self.notify()

    def detach(self) -> None:
        """The session's handles are about to be freed."""
        self.notify()

    def end(self) -> None:
        """The session has been closed."""
        if self.status is None:
            self.answer(Closed.number)
        self.forget()


class GrantClaim(Claim):
    """A request for one exclusive lock without options."""

    def __init__(
        self,
        lease: Lease,
        name: str,
        value: str | None = None,
        wait: float | None = None,
        timeout: float | None = None,
        on_recall: Callable[[Recall], object] | None = None,
    ) -> None:
        self._name, self._value = to_bytes(name, "a name") or b"", to_bytes(value, "value")
        super().__init__(lease, f"the lock {name!r}", wait, timeout, on_recall, NAME_RULE)
        self.name = name
        self.token = self.revision = 0

    def query_recall(self) -> int:
        recall: int = queries.lockd_grant_recall(self.lease.handle, self._name, self.token)
        return recall

    def get_tokens(self) -> dict[str, int]:
        return {self.name: self.token}

    def send_acquire(self) -> None:
        request = self._name, self._value, self.wait_ms
        self.start(atomic.lockd_acquire_async, self.lease.handle, *request, _on_grant, self.number, self.sequence)

    def granted(self, status: int, token: int, revision: int) -> None:
        if status == 0 and not self.lease.handle:
            status = Closed.number
        if status == 0:
            self.token, self.revision = token, revision
            self.lease.grants[self._name, token] = self
        self.answer(status)

    def send_release(self, operation: Operation, rest_ms: int) -> None:
        request = self._name, self.token
        operation.start(atomic.lockd_release_async, self.lease.handle, *request, on_release, operation.number, None)

    def forget(self) -> None:
        self.lease.grants.pop((self._name, self.token), None)
        super().forget()


_on_grant = callback(
    GrantFunction, lambda claim, status, grant: partial(claim.granted, status, grant[0].token, grant[0].revision)
)
on_release = callback(GrantFunction, lambda operation, status, _grant: partial(operation.answer, status))


class ClaimBase:
    """The attributes that all kinds of held locks share."""

    _claim: Claim

    @property
    def recall(self) -> Recall | None:
        """The recall state, or None if there was no recall.

        It is TAKEN once the lock is revoked or released, the lease has ended, or the session is closed.
        """
        return self._claim.get_recall()
