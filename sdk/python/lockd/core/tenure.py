# SPDX-License-Identifier: Apache-2.0
"""The state of one lock of Client.lock() or Client.lead(), from opening its session to the release."""

from __future__ import annotations

import enum
import logging
import time
from collections.abc import Callable

from lockd.core.claim import Recall
from lockd.core.claim_with_options import NAMES_RULE, HoldClaim
from lockd.core.engine import GRACE, Operation
from lockd.core.green_threads import get_native_id
from lockd.core.lock_options import LockOptions
from lockd.core.session_pool import SessionPool
from lockd.core.session_state import CLOSE_BRIEFLY_MS, Lease
from lockd.errors import Cancelled, Closed, LockLost, NotHolder, SessionExpired, WrongCluster
from lockd.library import NAME_RULE, queries

_RELEASE_SECONDS = 5.0  # after this time, the release continues in the background

_log = logging.getLogger("lockd")


def now() -> float:
    """Read the clock of the leases, which counts the time for which the machine is suspended."""
    return time.clock_gettime(time.CLOCK_BOOTTIME)


class StopReason(enum.Enum):
    """Why the code under a Guard should stop."""

    RECALLED = "recalled"  # the holder is asked to release the lock, which is still valid
    REVOKED = "revoked"  # an operator has taken the lock away
    LOST = "lost"  # the lease has ended, or less than the safety margin of it remains
    CANCELLED = "cancelled"  # the program has cancelled the call; the lock is still valid
    RELEASED = "released"  # the code has returned, and there was no other reason before


_LOSS_TEXTS = {
    StopReason.REVOKED: "the lock was revoked before the code returned",
    StopReason.LOST: "the lease ended before the code returned",
}


class Tenure(Operation):
    """As an Operation, this is one attempt to acquire the lock. Its waiters are also notified of recalls and losses."""

    session: Lease  # set by begin()
    claim: HoldClaim  # set once the session is open

    def __init__(self, pool: SessionPool, options: LockOptions, wait_until: float | None) -> None:
        """`wait_until` is the time at which to leave the queue. With 0, the attempt does not queue."""
        super().__init__(pool.engine, f"acquiring {options.subject}", NAMES_RULE if options.names[1:] else NAME_RULE)
        self.options = options
        self.tokens: dict[str, int] = {}
        self.margin = 0.0
        self.has_session = False
        self.left = Operation(self.engine, f"releasing {options.subject}")
        """Finishes when the lock is released or the request is withdrawn, or when a release need not wait."""
        self._pool, self._wait_until = pool, wait_until
        self._thread = get_native_id()
        self._opening = False
        self._granted_at = 0.0
        self._signals: dict[str, StopReason] = {}  # "stop" and "ending"; setdefault() keeps the first of any thread
        self._has_returned = False
        self._loss: StopReason | None = None  # the lock was lost before the code returned
        self._lease_end = 0.0  # as known when the code returned

    # ---- For any thread, after the grant ----

    def remaining(self) -> float:
        return 0.0 if self.claim.is_lost() else self._lease_remaining()

    def until_margin(self) -> float:
        return self._lease_remaining() - self.margin

    def stop_reason(self) -> StopReason | None:
        self._update_signals()
        return self._signals.get("stop")

    def is_ending(self) -> bool:
        self._update_signals()
        return "ending" in self._signals

    def cancel(self) -> None:
        if self.stop_reason() is None:
            self._signals.setdefault("stop", StopReason.CANCELLED)
            self.notify()

    def was_deposed(self) -> bool:
        """Whether the cluster or the lease, and not the program, asked the code to stop."""
        return self.stop_reason() in (StopReason.RECALLED, StopReason.REVOKED, StopReason.LOST)

    def release_timeout(self, error: BaseException | None) -> float:
        """A job that has failed still needs its cooldown, but an interrupt should end the program soon."""
        needs_cooldown = self.options.period_ms and isinstance(error, Exception)
        return _RELEASE_SECONDS if error is None or needs_cooldown else GRACE

    def check_cooldown(self) -> None:
        """Called after the wait for `left`. An exception would suggest that the job has not run."""
        if self.options.period_ms and not self._loss and self.claim.left.status != 0:
            _log.warning("the cluster has not confirmed the cooldown of %s, so another host may run the job again",
                         self.options.subject)

    def check_kept(self) -> None:
        """Raise LockLost unless the lock was safe until the code returned. Called after the wait for `left`."""
        doing = f"holding {self.options.subject}"
        if self._loss:
            raise LockLost(doing, text=_LOSS_TEXTS[self._loss])
        if not self._has_returned and self.engine.has_ended():
            raise LockLost(doing, text="the client was closed before the code returned")
        if self._signals.get("ending") is StopReason.LOST:
            raise LockLost(doing, text="the lease was about to end before the code returned")

    def _lease_remaining(self) -> float:
        remaining_ms: int = queries.lockd_session_remaining_ms(self.session.handle)
        return remaining_ms / 1000

    def _update_signals(self) -> None:
        """The signals follow from the clock and the recall state, so they cannot be late after a pause."""
        if "ending" in self._signals:
            return
        recall, remaining = self.claim.get_recall(), self._lease_remaining()
        if recall is Recall.TAKEN and remaining > 0:
            self._signal_ending(StopReason.REVOKED)
        elif remaining <= self.margin:
            self._signal_ending(StopReason.LOST)
        elif recall is Recall.WANTED:
            self._signals.setdefault("stop", StopReason.RECALLED)

    def _signal_ending(self, reason: StopReason) -> None:
        self._signals.setdefault("stop", reason)
        self._signals.setdefault("ending", reason)

    # ---- Jobs ----

    def begin(self) -> None:
        if self.engine.closing:
            self._fail(Closed.number)
        elif queries.lockd_is_replaced(self.engine.handle):
            self._fail(self._pool.open_successor() or WrongCluster.number)
        else:
            self._opening = True
            self.session = self._pool.take(self.options.session_key)
            _when_done(self.session, self._opened)

    def abandon(self) -> None:
        """Withdraw the request, or release the lock, because the caller will not receive it."""
        if self.has_session:
            self.claim.abandon()
            return
        if self._opening:
            self._opening = False
            self.session.abandon_async()
        self._fail(Cancelled.number)

    def leave(self) -> None:
        """Release the lock, because the code has returned."""
        if self._has_returned:
            return
        self._update_signals()
        returned = now()
        is_lost, remaining = self.claim.is_lost(), self._lease_remaining()
        if is_lost or remaining <= 0:
            self._loss = StopReason.REVOKED if remaining > 0 else StopReason.LOST
        self._lease_end = returned + remaining
        self._has_returned = True
        self._signal_ending(StopReason.RELEASED)
        if self.options.release_nowait:
            self._release_without_waiting()
        elif self.options.period_ms and not self._loss:
            # After a job that outlasts the period, 1 ms still dismisses the waiters of `lockctl lock --once-per`.
            held_ms = int((now() - self._granted_at) * 1000)
            self.claim.release(self.claim.left, max(1, self.options.period_ms - held_ms))
        else:
            self.claim.leave()

    def _release_without_waiting(self) -> None:
        """The library orders the session's next acquire after the release, so the session can be reused at once."""
        self.claim.set_nowait_mode()
        self.claim.leave()
        if not self.left.is_done():
            for name in self.options.names:
                self._pool.add_release(name, self.session, self.claim.left)
            self._end(is_reusable=self._loss is None)

    def _fail(self, status: int, reason: str = "") -> None:
        self.finish(status, reason)
        self.left.finish(0)

    def _opened(self) -> None:
        session, options = self.session, self.options
        if not self._opening:
            return
        if not session.status and (release := self._pool.find_release(options.names, session)):
            _when_done(release, self._opened)
            return
        self._opening = False
        if session.status:
            self.misuse = session.misuse
            self._fail(session.status, session.reason)
            return
        self.margin = session.ttl_ms / 10000 if options.margin is None else options.margin
        claim = self.claim = HoldClaim(
            session,
            options.names,
            value=options.value,
            wait=self._wait_until and max(0.001, self._wait_until - now()),
            timeout=None,
            shared=options.shared,
            permits=options.permits,
            keep=False,
            unless_resting=options.period_ms > 0,
            unless_circle=False,
            delay=options.lock_delay,
            longest=options.max_hold,
            on_recall=None,
        )
        claim.thread, claim.subject = self._thread, options.subject
        self.has_session = True
        claim.wakers.add(self.notify)
        _when_done(claim, self._answered)
        _when_done(claim.left, self._released)
        claim.acquire()

    def _answered(self) -> None:
        if self.claim.status == 0:
            self.tokens, self._granted_at = self.claim.get_tokens(), now()
        self.finish(self.claim.status or 0, self.claim.reason)

    def _released(self) -> None:
        if self.left.is_done():
            return
        status = self.claim.left.status
        # The release can reveal a loss. However, a lease that runs out while the release is unanswered is none.
        if status == NotHolder.number:
            self._loss = self._loss or StopReason.REVOKED
        elif status == SessionExpired.number and now() < self._lease_end:
            self._loss = self._loss or StopReason.LOST
        self._end(is_reusable=status == 0)

    def _end(self, *, is_reusable: bool) -> None:
        self.claim.wakers.discard(self.notify)
        if is_reusable:
            self._pool.give_back(self.options.session_key, self.session)
        else:
            self.session.close(CLOSE_BRIEFLY_MS)
        self.left.finish(0)


def _when_done(operation: Operation, then: Callable[[], None]) -> None:
    def check() -> None:
        if operation.is_done() and check in operation.wakers:
            operation.wakers.discard(check)
            then()

    operation.wakers.add(check)
    check()


class GuardBase:
    """The attributes of lockd.Guard and lockd.aio.Guard."""

    _tenure: Tenure

    @property
    def name(self) -> str:
        """The name of the lock, or the first of the names that were passed."""
        return self._tenure.options.names[0]

    @property
    def token(self) -> int:
        """The fencing token of `name`, which increases with each grant. The protected resource should reject older
        tokens. Overlapping shared holders have the same token; permits are not fenced."""
        return self._tenure.tokens[self.name]

    @property
    def tokens(self) -> dict[str, int]:
        """The fencing tokens by name."""
        return dict(self._tenure.tokens)

    @property
    def remaining(self) -> float:
        """Seconds for which the lock may still be used if no renewal succeeds. It is 0 once the lock is lost."""
        return self._tenure.remaining()

    @property
    def valid(self) -> bool:
        """Whether the lock is still held. This reads the clock, so it is correct even after the process was paused."""
        return self._tenure.remaining() > 0

    def __repr__(self) -> str:
        return f"<{type(self).__name__} {self.name!r} token={self.token}>"
