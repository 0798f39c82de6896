# SPDX-License-Identifier: Apache-2.0
"""Held locks in the blocking API."""

from __future__ import annotations

import operator
from functools import partial
from typing import TYPE_CHECKING

from lockd.core import direct_call
from lockd.core.claim import Claim, ClaimBase, GrantClaim
from lockd.core.claim import Recall as Recall
from lockd.core.decorator_refusal import NoDecorator
from lockd.core.engine import GRACE, with_grace
from lockd.core.claim_with_options import Flag as Flag  # noqa: F401
from lockd.core.claim_with_options import HoldBase, HoldClaim
from lockd.core.internal_threads import is_internal
from lockd.core.session_state import DEFAULT_TIMEOUT
from lockd.core.signal_safe_context import DirectScope
from lockd.library import check_timeout, to_cooldown_ms, to_ms

if TYPE_CHECKING:
    from lockd.session import Session

_start_leave = operator.methodcaller("start_leave")


class _Held(DirectScope, ClaimBase, NoDecorator):
    _exit_timeout: float | None

    def __init__(self, session: Session, claim: Claim) -> None:
        claim.prepare_leave()
        super().__init__(partial(_start_leave, claim), partial(_finish_block, session, claim, self._exit_timeout))
        self.session = session
        self._claim = claim

    def wait_recalled(self, timeout: float | None = None) -> Recall | None:
        """Wait until the lock is recalled or lost, and return `recall`. Returns None after `timeout` seconds."""
        self._claim.engine.check_may_wait(self._claim.subject.after("waiting for a recall of"))
        self._claim.is_watched = True
        self._claim.wait_for(self._claim.get_recall, check_timeout(timeout))
        return self.recall

    def wait_lost(self, timeout: float | None = None) -> bool:
        """Wait until `recall` is TAKEN and return True. Returns False after `timeout` seconds."""
        self._claim.engine.check_may_wait(self._claim.subject.after("waiting for the loss of"))
        self._claim.is_watched = True
        return self._claim.wait_for(self._claim.is_lost, check_timeout(timeout))

    def set_value(self, value: str, *, timeout: float | None = 10.0) -> None:
        """Publish another value for each held lock. The tokens stay the same, and observers receive the value.

        Raises NotHolder unless the locks are held exclusively. Raises Deadline after `timeout` seconds, and the change
        continues in the background. Changes take effect in the order of the calls.
        """
        operation, job = self._claim.new_value_change(value)
        operation.run(job, check_timeout(timeout))

    def _release(self, cooldown_ms: int, timeout: float | None) -> None:
        claim = self._claim
        claim.engine.check_may_release(claim.left.doing)
        is_direct = direct_call.fits(check_timeout(timeout)) and cooldown_ms == 0 and not is_internal()
        if is_direct and (operation := claim.release_directly()):
            if not operation.is_done():
                operation.wait_for(operation.is_done, direct_call.shorten(timeout))
            operation.check()
            return
        claim.leave_by_job()
        operation = claim.new_release()
        operation.run_release(partial(claim.release, operation, cooldown_ms), timeout)


def _finish_block(
    _session: Session, claim: Claim, timeout: float | None, result: int | None, error: BaseException | None
) -> None:
    """The first argument keeps the client open while a block without a reference to its lock runs."""
    left = claim.left
    if result:
        claim.collect_release()
        if left.status == 0:
            return
    elif result is not None:  # the library has declined the direct call
        claim.leave_by_job()
        claim.start_leave()
    if not left.engine.is_forked():
        if not left.wait_for(left.is_done, timeout if error is None else GRACE):
            left.engine.post_barrier()
        if not is_internal():
            claim.check_left(error)


class Lock(_Held):
    """A held lock, or the leadership of an election. Leaving its `with` block releases it."""

    _exit_timeout = None

    def __init__(
        self, session: Session, name: str, token: int, revision: int, *, _claim: GrantClaim | None = None
    ) -> None:
        claim = _claim or GrantClaim(session._lease, name)
        claim.token = token
        super().__init__(session, claim)
        self.name = name
        self.token = token
        """The fencing token, which increases with each grant. The protected resource should reject older tokens."""
        self.revision = revision
        """The revision of the grant."""

    def release(self, *, timeout: float | None = None) -> None:
        """Release the lock.

        Raises SessionExpired or NotHolder if the lock had already been lost. Another session may have held it since.
        Raises Deadline after `timeout` seconds, and the release continues in the background. With None, the call ends
        at the latest when the lease does. Repeat the call to wait for the confirmation. After a confirmed release, it
        raises NotHolder.
        """
        self._release(0, timeout)


class Hold(_Held, HoldBase):
    """The locks granted by Session.acquire_with(). Leaving the `with` block releases them."""

    _claim: HoldClaim
    _exit_timeout = DEFAULT_TIMEOUT

    def share(self, timeout: float | None = 10.0) -> None:
        """Downgrade to shared mode and get a new token. Raises NotHolder unless this is a single exclusive lock.

        Raises Deadline after `timeout` seconds. The downgrade then continues in the background, and `token` changes
        when the cluster confirms it. Repeat the call to wait for that.
        """
        operation = self._claim.new_downgrade()
        job = partial(self._claim.downgrade, operation, to_ms(timeout, "timeout"))
        operation.run(job, with_grace(timeout))

    def release(self, cooldown: float = 0, *, timeout: float | None = 10.0) -> None:
        """Release the locks, and keep them unavailable for `cooldown` seconds.

        Raises NotHolder or SessionExpired if the locks had already been lost. Raises Deadline after `timeout` seconds,
        and the release continues in the background. Repeat the call to wait for its result; that ignores `cooldown`.
        After a confirmed release, the call does nothing.

        With `release_nowait` and no cooldown, the call returns at once and never raises NotHolder.
        """
        self._release(to_cooldown_ms(cooldown, "cooldown"), timeout)
