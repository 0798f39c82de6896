# SPDX-License-Identifier: Apache-2.0
"""The state of one lock of Client.lock() or Client.lead(), from opening its session to the release.

With an idle session, the blocking API acquires and releases on the caller's thread; see direct_call.py. The methods
that it uses can be interrupted anywhere and can run beside a job, so repeating them must be harmless.
"""

from __future__ import annotations

import operator
from collections.abc import Callable
from functools import partial
from typing import Any

from lockd.core import direct_call, log
from lockd.core.attempt import LOSS_TEXTS, Attempt, StopReason
from lockd.core.callbacks import Job
from lockd.core.claim import Recall
from lockd.core.claim_with_options import HoldClaim
from lockd.core.clock import now
from lockd.core.engine import GRACE, Operation
from lockd.core.green_threads import get_native_id
from lockd.core.lock_options import LockOptions
from lockd.core.session_pool import Offer, SessionPool
from lockd.core.session_state import CLOSE_BRIEFLY_MS, Lease
from lockd.errors import Cancelled, Closed, Deadline, LockLost, NotHolder, SessionExpired, WrongCluster
from lockd.library import queries

_RELEASE_SECONDS = 5.0  # after this time, the release continues in the background

_call = operator.methodcaller("__call__")
_start_leave = operator.methodcaller("start_leave")

_STATE_STEPS, _ALL_STEPS = 3, 5  # lengths of LockAttempt._exit_results


class LockAttempt(Attempt):
    session: Lease  # set by begin() or begin_directly()
    claim: HoldClaim  # set once the session is open
    _next_offer: Offer  # set with `claim`; returns the session to the pool

    def __init__(self, pool: SessionPool, options: LockOptions, wait_until: float | None) -> None:
        """`wait_until` is the time at which to leave the queue. With 0, the attempt does not queue."""
        super().__init__(pool.engine, options)
        if options.permits:
            self.semaphore = options.names, options.permits[1]
        self.margin = 0.0
        self.has_session = self.is_reused = False
        self._pool, self._wait_until = pool, wait_until
        self._thread = get_native_id()
        self._opening = False
        self._granted_at = 0.0
        self._offer: Offer | None = None  # the last one that this attempt has tried to take
        # When the code returns: the time, the recall state and the remaining lease in ms. prepare_leave() adds more.
        self._exit_results: list[Any] = []
        self._revealed_loss: StopReason | None = None  # by the result of the release

    def may_be_queued(self) -> bool:
        return self.has_session and not self.is_done() and self.claim.may_be_queued()

    def has_lease(self) -> bool:
        return self.has_session and self._lease_remaining() > 0

    # ---- For any thread, after the grant ----

    def remaining(self) -> float:
        return 0.0 if self.claim.is_lost() else self._lease_remaining()

    def until_margin(self) -> float:
        return self._lease_remaining() - self.margin

    def is_released(self) -> bool:
        return self.claim.released

    def is_release_unconfirmed(self) -> bool:
        return not self._loss() and self.claim.left.status != 0

    def new_value_change(self, value: str) -> tuple[Operation, Job]:
        return self.claim.new_value_change(value)

    def release_timeout(self, error: BaseException | None) -> float:
        """A job that has failed still needs its cooldown, but an interrupt should end the program soon."""
        needs_cooldown = self.needs_cooldown and isinstance(error, Exception)
        return _RELEASE_SECONDS if error is None or needs_cooldown else GRACE

    def check_kept(self) -> None:
        doing = self.options.subject.after("holding")
        loss = self._loss()
        if self.engine.has_ended() and (loss is StopReason.LOST or not self._has_returned()):
            raise LockLost(doing, text="the client was closed before the code returned")
        if loss:
            raise LockLost(doing, reason=self._explain(loss), text=LOSS_TEXTS[loss])
        if self._has_returned():
            self._update_signals()
        if self._signals.get("ending") is StopReason.LOST:
            raise LockLost(doing, reason=self._explain(StopReason.LOST),
                           text="the lease was about to end before the code returned")

    def log_lost_leadership(self) -> None:
        loss = self._loss() or self._signals.get("ending")
        if loss and loss in LOSS_TEXTS and not self.engine.closing:
            log.warn("lost the leadership of %s: %s", self.options.subject, self._explain(loss))

    def log_lost_grant(self) -> None:
        """The caller requests the lock again, because it was lost before the code could start."""
        if not self.engine.closing:
            loss = StopReason.REVOKED if self._lease_remaining() > self.margin else StopReason.LOST
            log.warn("lost %s before the code started: %s", self.options.subject, self._explain(loss))

    def _explain(self, loss: StopReason) -> str:
        return "the cluster ended the grant early" if loss is StopReason.REVOKED else self.session.last_error()

    def _has_returned(self) -> bool:
        return len(self._exit_results) >= _STATE_STEPS

    def _loss(self) -> StopReason | None:
        """How the lock was lost before the code returned."""
        if self._has_returned():
            _, recall, remaining_ms = self._exit_results[:_STATE_STEPS]
            if remaining_ms <= 0:
                return StopReason.LOST
            if recall == Recall.TAKEN:
                return StopReason.REVOKED
        return self._revealed_loss

    def _lease_remaining(self) -> float:
        remaining_ms: int = queries.lockd_session_remaining_ms(self.session.handle)
        return remaining_ms / 1000

    def _update_signals(self) -> None:
        """The signals follow from the clock and the recall state, so they cannot be late after a pause."""
        if "ending" in self._signals:
            return
        recall, remaining = self.claim.get_recall(), self._lease_remaining()
        has_returned = self._has_returned()  # read last, because the release makes the recall state TAKEN
        if has_returned:
            recall, remaining = self._exit_results[1], self._exit_results[2] / 1000
        if recall == Recall.TAKEN and remaining > 0:
            self._signal_ending(StopReason.REVOKED)
        elif remaining <= self.margin:
            self._signal_ending(StopReason.LOST)
        elif recall == Recall.WANTED:
            self._signals.setdefault("stop", StopReason.RECALLED)
        if has_returned:
            self._signal_ending(StopReason.RELEASED)

    # ---- Direct calls, on the thread of the caller ----

    def begin_directly(self) -> bool:
        """Return False if the caller must post begin() instead. After any exception, it posts abandon()."""
        engine = self.engine
        if engine.closing or not direct_call.is_available() or queries.lockd_is_replaced(engine.handle):
            return False
        if not self._take_idle_session():
            return False
        if self._pool.find_release(self.options.names, self.session):
            self._opening = True
            engine.post(self._opened)
            return True
        self._create_claim()
        if not self.claim.acquire_directly():
            engine.post(self.claim.acquire)
        return True

    def prepare_leave(self) -> Callable[[], object]:
        options, claim = self.options, self.claim
        if options.period_ms or options.release_nowait or not direct_call.is_available():
            return super().prepare_leave()
        claim.prepare_leave()
        steps = (
            now,
            claim.bind_recall_query(),
            partial(queries.lockd_session_remaining_ms, self.session.handle),
            partial(self._pool.collectors.add, self.collect_release),
            partial(_start_leave, claim),
        )
        return partial(self._exit_results.extend, map(_call, steps))

    def collect_release(self) -> None:
        """Take over the result of prepare_leave()'s steps. A job calls this too, in case the caller was interrupted."""
        if len(self._exit_results) < _ALL_STEPS:
            return
        if self._exit_results[-1] == 0:  # the library has declined the direct call
            self.engine.post(self.claim.leave)
        else:
            self.claim.collect_release()
        self._advance()
        self._pool.collectors.discard(self.collect_release)

    # ---- For jobs and direct calls ----

    def _take_idle_session(self) -> bool:
        while offer := self._pool.newest_offer(self.options.session_key):
            self._offer = offer
            if self._pool.take(offer, self.number):
                self.session, self.is_reused = offer.session, True
                return True
        return False

    def _create_claim(self) -> None:
        session, options = self.session, self.options
        self.margin = session.ttl_ms / 10000 if options.margin is None else options.margin
        session.declare_margin(self.margin)
        claim = self.claim = HoldClaim(
            session,
            options.names,
            value=options.value,
            wait=self._wait_until and max(0.001, self._wait_until - now()),
            timeout=None,
            shared=options.shared,
            permits=options.permits,
            cache=False,
            unless_cooldown=options.period_ms > 0,
            unless_deadlock=False,
            lock_delay_ms=options.lock_delay_ms,
            max_hold_ms=options.max_hold_ms,
            on_recall=None,
            keep_place=self._wait_until != 0,
        )
        claim.thread, claim.subject = self._thread, options.subject
        claim.wakers.add(self._advance)
        claim.left.wakers.add(self._advance)
        self._next_offer = Offer(options.session_key, session)
        self.has_session = True

    def _advance(self) -> None:
        """Follow a change of the claim."""
        claim = self.claim
        if claim.status == 0 and self.status is None:
            self.tokens, self._granted_at = claim.get_tokens(), now()
            # A client that is closing may have found the session without a lock, and then releases this one.
            self.finish(Closed.number if self.engine.closing else 0)
        elif claim.status:
            self._in_session = self.session
            self.finish(claim.status, claim.reason)
        if claim.left.is_done() and not self.left.is_done():
            self._released()
        self.notify()

    def _released(self) -> None:
        status = self.claim.left.status
        # The release can reveal a loss. However, a lease that runs out while the release is unanswered is none.
        if status == NotHolder.number:
            self._revealed_loss = StopReason.REVOKED
        elif status == SessionExpired.number and self._has_returned():
            returned, _, remaining_ms = self._exit_results[:_STATE_STEPS]
            if now() < returned + remaining_ms / 1000:
                self._revealed_loss = StopReason.LOST
        may_be_ended = self.claim.status == Cancelled.number and not self.claim.abandoned  # by an operator
        may_be_queued = self.claim.status == Deadline.number  # its cancellation is unconfirmed
        self._end(is_reusable=status == 0 and not may_be_ended and not may_be_queued)

    def _end(self, *, is_reusable: bool) -> None:
        if is_reusable:
            self._pool.give_back(self._next_offer)
        else:
            self.engine.post(partial(self.session.close, CLOSE_BRIEFLY_MS))
        self.left.finish(0)
        self.claim.wakers.discard(self._advance)
        self.claim.left.wakers.discard(self._advance)

    # ---- Jobs ----

    def begin(self) -> None:
        if self.engine.closing:
            self._fail(Closed.number)
        elif queries.lockd_is_replaced(self.engine.handle):
            self._fail(self._pool.open_successor() or WrongCluster.number)
        else:
            self._pool.collect()
            if not self._take_idle_session():
                self.session = self._pool.open(self.options.session_key)
            self._opening = True
            self.session.when_done(self._opened)

    def abandon(self) -> None:
        """Withdraw the request, or release the lock, because the caller will not receive it."""
        if self.has_session:
            self.claim.abandon()
            self._advance()
            return
        offer, self._offer = self._offer, None
        if self._opening:
            self._opening = False
            self.session.abandon_async()
        elif offer and offer.is_taken_by(self.number):
            self._pool.give_back(Offer(offer.key, offer.session))
        self._fail(Cancelled.number)

    def leave(self) -> None:
        if self._has_returned():
            return
        self._exit_results += now(), self.claim.get_recall(), queries.lockd_session_remaining_ms(self.session.handle)
        if self.options.release_nowait:
            self._release_without_waiting()
        elif self.needs_cooldown and not self.claim.released:
            self.claim.release(self.claim.left, self._find_cooldown_ms())
        else:
            self.claim.leave()

    def _find_cooldown_ms(self) -> int:
        self._update_signals()
        if self._signals["ending"] is not StopReason.RELEASED:
            # The cluster may still have the lease. The release then starts the lock-delay, as the expiry would have.
            return self.options.lock_delay_ms
        # After a job that outlasts the period, 1 ms still dismisses the waiters of `lockctl lock --once-per`.
        return max(1, self.options.period_ms - int((now() - self._granted_at) * 1000))

    def _release_without_waiting(self) -> None:
        """The library orders the session's next acquire after the release, so the session can be reused at once."""
        self.claim.set_nowait_mode()
        self.claim.leave()
        if not self.left.is_done():
            for name in self.options.names:
                self._pool.add_release(name, self.session, self.claim.left)
            self._end(is_reusable=self._loss() is None)

    def _fail(self, status: int, reason: str = "") -> None:
        self.finish(status, reason)
        self.left.finish(0)

    def _opened(self) -> None:
        session = self.session
        if not self._opening:
            return
        if not session.status and (release := self._pool.find_release(self.options.names, session)):
            release.when_done(self._opened)
            return
        self._opening = False
        if session.status:
            self.misuse = session.misuse
            self._fail(session.status, session.reason)
            return
        self._create_claim()
        self.claim.acquire()
