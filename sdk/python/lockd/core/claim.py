# SPDX-License-Identifier: Apache-2.0
"""The state of a lock request, from the acquire to the release."""

from __future__ import annotations

import ctypes
import enum
import itertools
import operator
import weakref
from collections.abc import Callable
from functools import partial

from lockd.core import direct_call
from lockd.core.callbacks import Job, callback, receivers
from lockd.core.engine import Operation
from lockd.core.session_state import DEFAULT_TIMEOUT, Lease
from lockd.core.green_threads import get_native_id
from lockd.errors import Cancelled, Closed, Deadline, NotHolder, Phrase, SessionExpired, WaitDeadline, about
from lockd.library import NAME_RULE, Direct, GrantFunction, atomic, check_timeout, queries, to_bytes, to_ms

_ANSWER_MIN = 1.0  # seconds that the cluster gets to answer, however short `wait` is
_WAIT_GRACE = 0.5  # seconds for the cluster to report the end of the wait

# Reads the attribute and calls it in one step, so that no other thread can call leave_by_job() in between.
_call_direct_release = operator.methodcaller("_start_direct_release")


def timeout_of_wait(wait: float) -> float:
    """Return the default timeout of an acquire that waits for at most `wait` seconds."""
    return max(wait, _ANSWER_MIN) + _WAIT_GRACE


class Recall(enum.IntEnum):
    WANTED = 1  # release soon: another session or an operator wants the lock, or `max_hold` has passed
    TAKEN = 2  # the lock is lost, and another session may already hold it


class Claim(Operation):
    """As an Operation, this is the acquire. Its waiters are also notified of recalls and of the release."""

    abandoned = False
    _exiting = False
    _is_released_by_job = False
    _acquire_call: Direct | None = None
    _release_call: Direct | None = None
    _direct_release: Operation  # receives the result of _release_call
    _start_direct_release: Callable[[], int]
    start_leave: Callable[[], int | None]
    """Set by prepare_leave(). Posts leave() and returns None, or makes a direct call and returns whether it has."""

    def __init__(
        self,
        lease: Lease,
        subject: Phrase,
        wait: float | None,
        timeout: float | None,
        on_recall: Callable[[Recall], object] | None,
        misuse: str,
    ) -> None:
        super().__init__(lease.engine, subject.after("acquiring"), misuse, lease)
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
        self.left = self.new_release()
        """The release by leave(). It also finishes if there is nothing to release."""
        self._on_recall = lease.engine.wrap_callback(on_recall)
        self.is_watched = on_recall is not None
        """Whether the program has asked for recalls. Otherwise its session reports a revocation."""

    @property
    def released(self) -> bool:
        """Whether a release has begun."""
        return self._is_released_by_job or self._is_released_directly()

    def new_release(self) -> Operation:
        return Operation(self.engine, self.subject.after("releasing"), "", self.lease)

    def may_be_queued(self) -> bool:
        return self.wait_ms != 0 and not self.lease.last_error()  # which reports an overdue renewal

    def get_recall(self) -> Recall | None:
        recall = Recall.TAKEN if self.released else self.query_recall()
        return Recall(recall) if recall else None

    def is_lost(self) -> bool:
        return self.get_recall() is Recall.TAKEN

    def is_revoked_unnoticed(self) -> bool:
        return self.status == 0 and not (self.is_watched or self.abandoned) and self.is_lost() and not self.released

    def check_grant(self) -> None:
        """Raise if the lock was lost while its grant waited for the caller, which must then post abandon()."""
        if not self.is_lost():
            return
        if self.lease.closing or not self.lease.handle:
            raise Closed(self.doing)
        if queries.lockd_session_remaining_ms(self.lease.handle) == 0:
            raise SessionExpired(self.doing, reason=self.lease.last_error())
        raise Cancelled(self.doing, text="an operator has revoked the lock")

    def until_expiry(self) -> float:
        if self.status != 0:
            return super().until_expiry()
        return int(queries.lockd_session_remaining_ms(self.lease.handle) + 1) / 1000

    def is_in_use(self) -> bool:
        """Whether the program has received the lock and may still rely on it."""
        return self.status == 0 and not self.abandoned and not self.is_lost()

    def query_recall(self) -> int:
        raise NotImplementedError

    def get_tokens(self) -> dict[str, int]:
        raise NotImplementedError

    def new_value_change(self, value: str) -> tuple[Operation, Job]:
        """Return the operation and the job that starts it."""
        operation = Operation(self.engine, self.subject.after("changing the value of"), NAME_RULE, self.lease)
        job = partial(self._set_value, operation, to_bytes(value, "value"))
        self.leave_by_job()
        return operation, job

    def check_left(self, error: BaseException | None) -> None:
        """Raise the release error of a `with` block. An exception from the block takes precedence."""
        released_before = self.released and not self.left.is_done() and self.engine.has_ended()
        if error is None and not released_before:
            self.left.check()

    # ---- Direct calls, on the thread of the caller ----

    def acquire_directly(self) -> bool:
        """Return False if the caller must post acquire() instead. After any exception, it posts abandon()."""
        if not (direct_call.fits(self.timeout) and self._may_call_directly()):
            return False
        receivers[self.number] = self
        self.lease.claims.add(self)
        if not self._send_acquire_directly():
            return False
        self._collect_grant()
        return True

    def prepare_leave(self) -> None:
        """Called before the program receives the lock."""
        if self.status != 0 or self._on_recall or not direct_call.is_available():
            self.leave_by_job()
            return
        self._direct_release = self.left
        call = self._release_call = _new_release_call()
        call.user = self.number
        self.start_leave = self._start_direct_release = self._bind_release(call)

    def leave_by_job(self) -> None:
        """Called before posting a job that uses the lock, which a direct release must not overtake."""
        self._start_direct_release = int  # returns 0
        # Each call posts self.leave. Binding that method here would create a reference cycle.
        jobs = map(operator.attrgetter("leave"), itertools.repeat(weakref.proxy(self)))
        self.start_leave = map(self.engine.jobs.put, jobs).__next__

    def release_directly(self) -> Operation | None:
        """Return the release, or None if the caller must post release() instead."""
        if not self._may_call_directly() or not _call_direct_release(self):
            return None
        self.left = self.new_release()  # the end of a `with` block does not report this result again
        self.collect_release()
        return self._direct_release

    def collect_release(self) -> None:
        """Take over the result of a direct release. Jobs call this too, in case the caller was interrupted."""
        call = self._release_call
        if call is not None and call.state == direct_call.FINISHED:
            self.released_directly(call.status)
        else:
            self.notify()

    def released_directly(self, status: int) -> None:
        self._direct_release.finish(status)
        self.forget()

    def _may_call_directly(self) -> bool:
        """A job could call `on_recall` before a direct acquire or after a direct release has returned."""
        engine = self.engine
        is_excluded = self._on_recall or engine.barriers or engine.closing or self.lease.closing
        return not is_excluded and direct_call.is_available()

    def _is_released_directly(self) -> bool:
        return self._release_call is not None and self._release_call.state != direct_call.UNUSED

    def _is_releasing_directly(self) -> bool:
        return self._is_released_directly() and not self._direct_release.is_done()

    def _collect_grant(self) -> None:
        """Take over the result of a direct acquire. abandon() calls this too, in case the caller was interrupted."""
        call = self._acquire_call
        if call is not None and call.state == direct_call.FINISHED and self.status is None:
            self._granted_directly(call)

    def _send_acquire_directly(self) -> int:
        """Set _acquire_call, make the call and return its result."""
        raise NotImplementedError

    def _granted_directly(self, call: Direct) -> None:
        raise NotImplementedError

    def _bind_release(self, call: Direct) -> Callable[[], int]:
        """Return the direct release as a C callable."""
        raise NotImplementedError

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
        self.finish(Closed.number if self._exiting and status in (Cancelled.number, Deadline.number) else status)
        if self.status != 0:
            self.forget()
            self.left.finish(0)
        elif self.abandoned:
            self.leave()

    def abandon(self) -> None:
        """Cancel the acquire, or release the lock if it is granted, because the caller will not receive it."""
        self._collect_grant()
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
        elif self._is_released_directly() and self.left is self._direct_release:
            self.collect_release()
        elif self.left.number not in receivers:
            self.left.finish(0)

    def release(self, operation: Operation, cooldown_ms: int = 0) -> None:
        self._is_released_by_job = True
        self.collect_release()
        self.forget()
        if self.lease.closing or not self.lease.handle:
            operation.finish(Closed.number)
        else:
            self.send_release(operation, cooldown_ms)

    def send_release(self, operation: Operation, cooldown_ms: int) -> None:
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
            change.when_done(finish_if_complete)
            request = name.encode(), token, value
            change.start(atomic.lockd_set_value_async, self.lease.handle, *request, on_release, change.number)

    def recalled(self, recall: int) -> None:
        if self._on_recall and not (self.released or self.abandoned or self.lease.closing):
            self._on_recall(Recall(recall))
        if recall == Recall.TAKEN and not self.is_watched:
            self.lease.note_revocation()
        self.notify()
        self.engine.close_if_unused()

    def forget(self) -> None:
        if not self._is_releasing_directly():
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
        self.collect_release()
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
        super().__init__(lease, about(f"the lock {name!r}", name), wait, timeout, on_recall, NAME_RULE)
        self.name = name
        self.token = self.revision = 0

    def query_recall(self) -> int:
        recall: int = queries.lockd_grant_recall(self.lease.handle, self._name, self.token)
        return recall

    def get_tokens(self) -> dict[str, int]:
        return {self.name: self.token}

    def _send_acquire_directly(self) -> int:
        call = self._acquire_call = _new_acquire_call()
        call.user = self.number
        request = self._name, self._value, self.wait_ms
        is_sent: int = atomic.lockd_direct_acquire(self.lease.handle, *request, self.sequence, call)
        return is_sent

    def _granted_directly(self, call: Direct) -> None:
        self.granted(call.status, call.token, call.revision)

    def _bind_release(self, call: Direct) -> Callable[[], int]:
        return partial(atomic.lockd_direct_release, self.lease.handle, self._name, self.token, call)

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

    def send_release(self, operation: Operation, cooldown_ms: int) -> None:
        request = self._name, self.token
        operation.start(atomic.lockd_release_async, self.lease.handle, *request, on_release, operation.number, None)

    def forget(self) -> None:
        self.lease.grants.pop((self._name, self.token), None)
        super().forget()


_on_grant = callback(
    GrantFunction, lambda claim, status, grant: partial(claim.granted, status, grant[0].token, grant[0].revision)
)
on_release = callback(GrantFunction, lambda operation, status, _grant: partial(operation.answer, status))
_on_direct_release = callback(GrantFunction, lambda claim, status, _grant: partial(claim.released_directly, status))
_new_acquire_call = direct_call.factory(done=_on_grant)
_new_release_call = direct_call.factory(done=_on_direct_release)


class ClaimBase:
    """The attributes that all kinds of held locks share."""

    _claim: Claim

    @property
    def recall(self) -> Recall | None:
        """The recall state, or None if there was no recall.

        It is TAKEN once the lock is revoked or released, the lease has ended, or the session is closed.
        """
        self._claim.is_watched = True
        return self._claim.get_recall()
