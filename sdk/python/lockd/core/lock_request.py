# SPDX-License-Identifier: Apache-2.0
"""The wait of Client.lock() and Client.lead() for a grant, which continues through outages."""

from __future__ import annotations

import math
import random
from collections.abc import Generator, Iterator

from lockd import errors
from lockd.core import direct_call, log, nesting, size_check
from lockd.core.attempt import Wait
from lockd.core.claim import timeout_of_wait
from lockd.core.clock import now
from lockd.core.green_threads import get_native_id
from lockd.core.lock_attempt import LockAttempt
from lockd.core.lock_options import LockOptions
from lockd.core.session_pool import SessionPool
from lockd.core.session_state import DEFAULT_TIMEOUT
from lockd.library import check_timeout, queries

_CHECK_SECONDS = 0.5  # the C library has no callback for a rejected certificate or a replaced cluster
_RENEWAL_CHECK_SECONDS = 0.01  # nor for a renewal
_BACKOFF_MIN, _BACKOFF_MAX = 0.02, 2.0
_WARNING_SECONDS = 10.0
_STALE_END_SECONDS = 2.0  # with the default TTL, a keep-alive reveals an ended session within this time
_SIZE_CHECK_SECONDS = 3.0

# An outage causes these errors, so every request tries again.
_TRANSIENT = (
    errors.Busy,
    errors.Deadline,
    errors.LeaderChanged,
    errors.NotLeader,
    errors.SessionExpired,
    errors.Stale,
    errors.Unreachable,
    errors.WrongCluster,
)
# A campaign tries again after all errors but these.
_PERMANENT = errors.Closed, errors.Denied, errors.Forked, errors.Invalid, errors.Misuse, errors.Protocol, errors.TooOld


class LockRequest:
    """See attempt.Request."""

    def __init__(
        self,
        pool: SessionPool,
        options: LockOptions,
        wait: float | None = None,
        timeout: float | None = None,
        *,
        is_campaign: bool = False,
    ) -> None:
        wait = options.check_wait(wait)
        self._deadline_error = errors.WaitDeadline if wait and timeout is None else errors.Deadline
        if check_timeout(timeout) is None and wait is not None:
            timeout = timeout_of_wait(wait) if wait else DEFAULT_TIMEOUT
        started = now()
        self._pool, self._options, self._is_campaign = pool, options, is_campaign
        self._wait_until = wait and started + wait
        self._deadline = math.inf if timeout is None else started + timeout
        self._has_warned = False
        self._next_size_check = started + _SIZE_CHECK_SECONDS
        self._size_check: size_check.SizeCheck | None = None
        self.attempt = self._new_attempt()
        nesting.check(self.attempt.engine, options.names, wait)

    def steps(self, *, may_block: bool = False) -> Iterator[Wait]:
        """`may_block` permits direct calls."""
        backoff = 0.0  # the usual cause of a first failure is an idle session that has expired
        started = now()
        while not (yield from self._try_once(may_block)):
            if now() - started > _BACKOFF_MAX:  # a standby can wait for days between two outages
                backoff = 0.0
            self.attempt.engine.post(self.attempt.abandon)
            yield Wait(self.attempt, lambda: False, self._limit(backoff * random.uniform(0.5, 1)))
            backoff = min(max(2 * backoff, _BACKOFF_MIN), _BACKOFF_MAX)
            self.attempt, started = self._new_attempt(), now()
        if self._options.shared or self._options.permits:
            nesting.remember(self.attempt.claim)

    def abandon(self) -> None:
        """A job of the client's first engine."""
        self.attempt.engine.post(self.attempt.abandon)

    def _new_attempt(self) -> LockAttempt:
        return LockAttempt(self._pool.newest(), self._options, self._wait_until)

    def _try_once(self, may_block: bool) -> Generator[Wait, None, bool]:
        """Return whether the lock is held. Raise if another attempt would not help."""
        attempt, engine, started = self.attempt, self.attempt.engine, now()
        engine.check_may_wait(attempt.doing)
        if not (may_block and direct_call.fits(self._deadline - started) and attempt.begin_directly()):
            engine.post(attempt.begin)
        while not attempt.is_done():
            yield Wait(attempt, attempt.is_done, self._limit(_CHECK_SECONDS))
            if attempt.is_done() or engine.has_ended():
                break
            if queries.lockd_is_rejected(engine.handle):
                raise errors.Unreachable(attempt.doing, reason=engine.last_error())
            if not attempt.has_session:
                if get_native_id() in engine.exiting_threads:
                    raise errors.Closed(attempt.doing)
                if queries.lockd_is_replaced(engine.handle):
                    return False
            elif attempt.semaphore and not self._has_warned:
                self._check_size()
            if now() - started > _WARNING_SECONDS and not attempt.has_lease():
                self._warn(f"{attempt.doing}: the cluster does not answer ({engine.last_error()})")
        try:
            attempt.check()
        except errors.Error as error:
            # A session that has ended while it was idle had no place, and an operator did not mean this request.
            may_be_stale = attempt.is_reused and not self._options.names[1:] and now() - started < _STALE_END_SECONDS
            if isinstance(error, errors.SessionExpired) and attempt.has_session and not may_be_stale:
                log.warn("%s; starting again at the back of the queue", error)
            if isinstance(error, errors.WrongCluster) and attempt.has_session:  # the local node is in another one
                raise
            if isinstance(error, _TRANSIENT):
                return False
            if isinstance(error, errors.Cancelled) and may_be_stale:
                return False
            if self._options.period_ms and isinstance(error, (errors.Held, errors.InCooldown)):
                raise errors.skipped(attempt.doing, error.status) from None
            if not self._is_campaign or isinstance(error, _PERMANENT):
                raise
            self._warn(str(error))
            return False
        return (yield from self._await_renewal())

    def _await_renewal(self) -> Generator[Wait, None, bool]:
        """At the end of an outage, a grant can overtake the renewal. The code would then have to stop at once."""
        attempt = self.attempt
        limit = now() + attempt.margin
        while attempt.until_margin() <= 0 and not attempt.claim.is_lost() and now() < limit:
            yield Wait(attempt, attempt.claim.is_lost, self._limit(_RENEWAL_CHECK_SECONDS))
        if not (is_held := attempt.remaining() > attempt.margin):
            attempt.log_lost_grant()
        return is_held

    def _check_size(self) -> None:
        if (check := self._size_check) and check.rows:
            self._has_warned, check.is_logged = check.is_logged, True
            self._warn(check.rows[0])
        elif now() >= self._next_size_check:
            self._size_check, self._next_size_check = size_check.start(self.attempt), now() + _SIZE_CHECK_SECONDS

    def _limit(self, seconds: float) -> float:
        """Shorten a wait to the deadline, or raise if that has passed."""
        left = self._deadline - now()
        if left <= 0:
            raise self.attempt.timeout_error(self._deadline_error, self.attempt.engine.last_error())
        return min(seconds, left)

    def _warn(self, problem: str) -> None:
        if not self._has_warned:
            self._has_warned = True
            log.warn("%s; still trying", problem)
