# SPDX-License-Identifier: Apache-2.0
"""Sessions in the blocking API."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING

from lockd.core import direct_call, nesting, size_check
from lockd.core.claim import Claim, GrantClaim, Recall
from lockd.core.engine import GRACE, with_grace
from lockd.core.claim_with_options import HoldClaim
from lockd.core.session_state import DEFAULT_TIMEOUT, Lease, SessionBase
from lockd.core.session_state import SessionState as SessionState
from lockd.core.signal_safe_context import Scope
from lockd.errors import Error
from lockd.hold import Hold
from lockd.hold import Lock as Lock
from lockd.library import to_cooldown_ms, to_ms

if TYPE_CHECKING:
    from lockd.client import Client


class Session(Scope, SessionBase):
    """Holds locks under a lease that is renewed in the background. Created by Client.session()."""

    def __init__(
        self,
        client: Client,
        ttl: float | None,
        label: str | None,
        on_state: Callable[[SessionState], object] | None,
        timeout: float | None,
    ) -> None:
        self._client = client
        lease = self._lease = Lease(client._engine, ttl, label, on_state, timeout)
        super().__init__(lease.engine, lease.close)
        try:
            lease.run(lease.open_blocking, with_grace(timeout))
        except BaseException:
            lease.engine.jobs.put(lease.close)
            raise

    def acquire(
        self,
        name: str,
        value: str | None = None,
        *,
        wait: float | None = None,
        timeout: float | None = None,
        on_recall: Callable[[Recall], object] | None = None,
    ) -> Lock:
        """Acquire an exclusive lock. Use the result in a `with` statement, or call its release() method.

        If the call raises any exception, the request is withdrawn and a late grant is released.

        Args:
            name: Name of the lock.
            value: Text that other clients can read while the lock is held.
            wait: Maximum seconds in the queue. None is unlimited, and 0 does not queue.
            timeout: Maximum seconds for the whole call. The default is `wait` plus 0.5, but at least 1.5. It is 10 if
                `wait` is 0, and unlimited without `wait`.
            on_recall: Called in the background when the lock is recalled or revoked. See also Lock.wait_recalled().

        Raises:
            Held: `wait` is 0 and the lock is not available.
            WaitExpired: The lock was not granted within `wait` seconds.
            Deadline: There was no answer within `timeout` seconds. If `wait` has passed and no `timeout` was given,
                the exception is also a WaitExpired.
            SessionExpired: The lease ended, for example because the cluster was unreachable.
        """
        claim = GrantClaim(self._lease, name, value, wait, timeout, on_recall)
        try:
            _await_grant(claim)
            return Lock(self, name, claim.token, claim.revision, _claim=claim)
        except BaseException as error:
            claim.engine.jobs.put(claim.abandon)
            _await_withdrawal(claim, error)
            raise

    def acquire_with(
        self,
        *names: str,
        value: str | None = None,
        wait: float | None = None,
        timeout: float | None = None,
        shared: bool = False,
        permits: tuple[int, int] | None = None,
        cache: bool = False,
        unless_cooldown: bool = False,
        unless_deadlock: bool = False,
        lock_delay: float = 0,
        max_hold: float = 0,
        on_recall: Callable[[Recall], object] | None = None,
        release_nowait: bool = False,
    ) -> Hold:
        """Acquire one or more locks with options. If the call fails, none of them is held.

        Args:
            names: Up to 64 distinct names, which are acquired in sorted order.
            value, wait, timeout, on_recall: As for acquire().
            shared: Acquire in shared mode, like a read lock.
            permits: (count, size) acquires `count` permits of a semaphore that has `size` permits. Not with `shared`.
            cache: Cache the lock until another session requests it, so that acquiring it again needs no round trip.
            unless_cooldown: Raise InCooldown instead of waiting for a cooldown to end.
            unless_deadlock: Raise Deadlock if waiting would create a wait-for cycle. Detection is per Raft group.
            lock_delay: Seconds for which the locks stay unavailable if the session expires.
            max_hold: Seconds after which the locks are recalled. 0 means never.
            release_nowait: Do not wait for the cluster to confirm a release without a cooldown. Other sessions can
                find the locks held a moment longer, and the release does not raise NotHolder.
        """
        claim = HoldClaim(
            self._lease,
            names,
            value=value,
            wait=wait,
            timeout=timeout,
            shared=shared,
            permits=permits,
            cache=cache,
            unless_cooldown=unless_cooldown,
            unless_deadlock=unless_deadlock,
            lock_delay_ms=to_cooldown_ms(lock_delay, "lock_delay"),
            max_hold_ms=to_cooldown_ms(max_hold, "max_hold"),
            on_recall=on_recall,
            release_nowait=release_nowait,
        )
        nesting.check(claim.engine, names, wait)
        try:
            _await_grant(claim)
            if shared:  # permits are often acquired for other threads
                nesting.remember(claim)
            return Hold(self, claim)
        except BaseException as error:
            claim.engine.jobs.put(claim.abandon)
            _await_withdrawal(claim, error)
            size_check.explain(claim, error)
            raise

    def campaign(
        self,
        election: str,
        value: str,
        *,
        wait: float | None = None,
        timeout: float | None = None,
        on_recall: Callable[[Recall], object] | None = None,
    ) -> Lock:
        """Wait to become leader and publish `value`, such as an address. The options are those of acquire().

        Release the returned lock to resign. Its wait_recalled() and wait_lost() methods wait for the end of the term.
        """
        return self.acquire(election, value, wait=wait, timeout=timeout, on_recall=on_recall)

    def close(self, timeout: float | None = 10.0) -> bool:
        """Close the session and release its locks. Pending calls raise Closed.

        Returns False if the cluster did not confirm the close. The locks may then stay held until the lease expires.
        """
        lease, timeout_ms = self._lease, to_ms(timeout, "timeout")
        if lease.engine.is_forked():
            return True
        if not lease.closed.is_done():
            lease.engine.check_may_release(lease.closed.doing)
            lease.engine.post(partial(lease.close, timeout_ms))
            lease.engine.post_barrier()
            lease.closed.wait_for(lease.closed.is_done, with_grace(timeout))
        return lease.is_confirmed_closed()

    def _exited(self, error: BaseException | None) -> None:
        self.close(DEFAULT_TIMEOUT)


def _await_grant(claim: Claim) -> None:
    """Send the acquire and raise unless it succeeds.

    The caller posts abandon() after any exception. It does so in its own frame and before any Python function call, so
    that no signal handler can prevent it. A timeout posts it here too, because a handler may interrupt that clause.
    """
    claim.engine.check_may_wait(claim.doing)
    timeout = claim.timeout
    if not claim.acquire_directly():
        claim.engine.post(claim.acquire)
    elif claim.status == 0:
        claim.check_grant()
        return
    else:
        timeout = direct_call.shorten(timeout)
    if not claim.wait_for(claim.is_done, timeout):
        claim.engine.post(claim.abandon)
        claim.raise_unanswered()
    claim.check()
    claim.check_grant()


def _await_withdrawal(claim: Claim, error: BaseException) -> None:
    """After an interrupt, wait briefly, because the program may be about to exit."""
    if not isinstance(error, Error):
        claim.engine.post_barrier()
        claim.left.wait_for(claim.left.is_done, GRACE)
