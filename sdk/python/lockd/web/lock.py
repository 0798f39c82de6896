# SPDX-License-Identifier: Apache-2.0
"""One lock of Client.lock() or Client.lead(), which has a lease for each of its names."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from functools import partial

from lockd import errors
from lockd.core import log, nesting
from lockd.core.attempt import LOSS_TEXTS, Attempt, StopReason, Wait
from lockd.core.callbacks import Job
from lockd.core.claim_with_options import NAMES_RULE
from lockd.core.clock import now
from lockd.core.engine import GRACE, Operation
from lockd.core.green_threads import get_native_id
from lockd.core.lock_options import LockOptions
from lockd.library import check_timeout, to_bytes, to_ms
from lockd.web.engine import Warnings, WebEngine, WebOperation
from lockd.web.failover import BACKOFF_MIN
from lockd.web.failure import Failure
from lockd.web.lease import CLEANUP_SECONDS, Release, Terms
from lockd.web.renewed_lease import ENDED_EARLY, Loss, Renewals, RenewedLease

_RELEASE_SECONDS = 3.0  # after this time, the release continues in the background
_LOG_SECONDS = 1.0  # by which a waiting caller can delay a warning
_NAMES_MAX = 64
_ENDED = "the lock was lost or released"


class WebLockRequest:
    """See attempt.Request."""

    def __init__(
        self,
        engine: WebEngine,
        renewals: Renewals,
        options: LockOptions,
        wait: float | None = None,
        timeout: float | None = None,
        *,
        is_campaign: bool = False,
    ) -> None:
        if len(options.names) > _NAMES_MAX:
            raise errors.Misuse(options.subject.after("acquiring"), reason=NAMES_RULE)
        wait, (ttl, label), (permits, size) = options.check_wait(wait), options.session_key, options.permits or (0, 0)
        terms = Terms(wait, check_timeout(timeout), options.margin, ttl_ms=to_ms(ttl or 0, "ttl"), label=label,
                      value=options.value, delay_ms=options.lock_delay_ms, unless_cooldown=options.period_ms > 0,
                      shared=bool(options.shared), permits=permits, of=size)
        terms.is_campaign, self._timeout = is_campaign, terms.timeout
        self._new_attempt = partial(WebLock, engine, renewals, options, terms)
        self.attempt = self._new_attempt()
        nesting.check(engine, options.names, wait)

    def steps(self, *, may_block: bool = False) -> Iterator[Wait]:
        """A grant can be recalled or lost before the caller runs again, for example if its event loop is blocked."""
        started, timeout = now(), self._timeout
        while True:
            yield from self.attempt.steps(timeout)
            if not self.attempt.was_deposed():
                break
            self.abandon()
            yield Wait(self.attempt.left, self.attempt.left.is_done, CLEANUP_SECONDS)
            self.attempt.log_unused_grant()
            self.attempt = self._new_attempt()
            if self._timeout is not None:
                timeout = max(0.0, started + float(self._timeout) - now())
        if self.attempt.options.shared or self.attempt.options.permits:
            nesting.remember(self.attempt)

    def abandon(self) -> None:
        self.attempt.abandon()


class WebLock(WebOperation, Attempt):
    def __init__(self, engine: WebEngine, renewals: Renewals, options: LockOptions, terms: Terms) -> None:
        Attempt.__init__(self, engine, options)
        self._terms, self.deadline_error = terms, terms.deadline_error
        self.left = WebOperation(engine, self.left.doing)
        self.names: tuple[str, ...] = options.names
        self.released: bool = False
        self._thread, self._warnings, self._renewals = get_native_id(), Warnings(engine), renewals
        self._leases: list[RenewedLease] = []
        self._losses: list[Loss] = []  # any thread may append, and the first is final
        self._changes: set[WebOperation] = set()
        self._notified_signals = 0
        self._is_confirmed = self._was_closed = False

    # ---- For any thread ----

    def steps(self, timeout: float | None) -> Iterator[Wait]:
        self.engine.check_may_wait(self.doing)
        self.engine.post(partial(self.launch, self._acquire, timeout))
        while not self.is_done() and not self.engine.has_ended():
            self._warnings.log()
            yield Wait(self, self.is_done, _LOG_SECONDS)
        if self.error:
            yield Wait(self.left, self.left.is_done, CLEANUP_SECONDS)
        self.check()
        self._warnings.log()

    def abandon(self) -> None:
        self.engine.post(self._give_up)

    def remaining(self) -> float:
        return 0.0 if self.is_ending() else max(0.0, min(lease.end for lease in self._leases) - now())

    def until_margin(self) -> float:
        return min(lease.until_margin() for lease in self._leases)

    def _update_signals(self) -> None:
        if "ending" in self._signals:
            return
        for lease in self._leases:
            if loss := lease.loss():
                self._lose(loss)
        if self.engine.has_ended():
            self._lose(Loss(StopReason.LOST, "the client was closed"))
        if any(lease.recalled for lease in self._leases):
            self._signals.setdefault("stop", StopReason.RECALLED)

    def _lose(self, loss: Loss) -> None:
        self._losses.append(loss)
        self._signal_ending(loss.reason)

    def _loss(self) -> Loss | None:
        self._update_signals()
        return self._losses[0] if self._losses else None

    def was_deposed(self) -> bool:
        return self._was_closed or super().was_deposed()

    def is_released(self) -> bool:
        return self.released

    def is_in_use(self) -> bool:
        return self.status == 0 and not self.is_ending()

    def holds_locks(self) -> bool:
        return self.status == 0 and not self.released

    def is_release_unconfirmed(self) -> bool:
        return not self._loss() and not self._is_confirmed

    def release_timeout(self, error: BaseException | None) -> float:
        if self._loss():
            return CLEANUP_SECONDS
        return _RELEASE_SECONDS if error is None or (self.needs_cooldown and isinstance(error, Exception)) else GRACE

    def check_kept(self) -> None:
        if loss := self._loss():
            raise errors.LockLost(self.options.subject.after("holding"), reason=loss.cause,
                                  text=LOSS_TEXTS[loss.reason], unavailable=loss.is_outage)

    def log_lost_leadership(self) -> None:
        if (loss := self._loss()) and not self.engine.closing:
            log.warn("lost the leadership of %s: %s", self.options.subject, loss.cause)

    def log_unused_grant(self) -> None:
        if not self.engine.closing:
            cause = loss.cause if (loss := self._loss()) else "the lock was recalled"
            log.warn("acquiring %s again, because its grant ended before the code started: %s", self.options.subject,
                     cause)

    def new_value_change(self, value: str) -> tuple[Operation, Job]:
        to_bytes(value, "value")
        change = WebOperation(self.engine, self.options.subject.after("changing the value of"))
        return change, partial(change.launch, partial(self._set_value, change, value or ""))

    # ---- For the engine's thread ----

    async def _acquire(self, delay: float = 0) -> None:
        if delay:
            await asyncio.sleep(delay)
        if self.names[1:]:
            self.engine.polls.add(self._poll)
        names = sorted(self.names)  # the order of code points is that of their UTF-8 bytes
        for name in names:
            lease = RenewedLease(self.engine, name)
            lease.continues = name != names[0]
            self._leases.append(lease)
            # Max-hold must not run while the call waits for a later lock.
            hold_ms = self.options.max_hold_ms if name == names[-1] else 0
            await lease.acquire(self._terms, self, self._warnings, hold_ms)
            self._renewals.start(lease, self._poll)
        if self._restart_if_disturbed():
            raise asyncio.CancelledError
        self.tokens = {lease.name: lease.token for lease in self._leases}

    def _restart_if_disturbed(self) -> bool:
        """Taking an earlier lock again while holding a later one could deadlock, so the call starts again."""
        lease = next((lease for lease in self._leases[:-1] if lease.loss() or lease.recalled), None)
        if not lease or not self._task:
            return False
        if loss := lease.loss():
            self._warnings.add(f"lost the lock {lease.name!r} before the code started: {loss.cause}")
        self._task.cancel()
        self._release_leases(is_awaited=False)
        self._leases = []
        self.launch(partial(self._acquire, BACKOFF_MIN))
        return True

    def _poll(self) -> None:
        """Called after each single renewal, and periodically if this thread must react to an expiry."""
        if not self.is_done():
            self._restart_if_disturbed()
            return
        if self.is_ending():
            for change in self._changes:
                change.fail(errors.NotHolder(change.doing, text=_ENDED))
            if self.released or self.engine.closing:
                self._detach()
        elif not self._changes and not self.engine.closing:
            self.engine.polls.discard(self._poll)
        if self._notified_signals < len(self._signals):
            self._notified_signals = len(self._signals)
            self.notify()

    def _detach(self) -> None:
        self.engine.polls.discard(self._poll)
        self.engine.parts.discard(self)

    def report(self, failure: Failure) -> None:
        super().report(failure)
        self._warnings.add(f"{self.doing}: {failure}; still trying", "failure")
        self.cancel_acquires(self.engine.exiting_threads)

    async def _set_value(self, change: WebOperation, value: str) -> None:
        if self.options.shared or self._terms.fields.get("of", 0) > 1:
            raise Failure("only an exclusive lock can change its value", "NOT_HOLDER")
        if self.is_ending():
            raise Failure(_ENDED, "NOT_HOLDER")
        self._changes.add(change)
        self.engine.polls.add(self._poll)
        try:
            for lease in self._leases:
                await lease.renew(change.report, value=value)
        except Failure as failure:
            lease.note(failure)
            raise
        finally:
            self._changes.discard(change)

    def fail(self, error: Exception) -> None:
        if not self.is_done():
            if self.options.period_ms and isinstance(error, (errors.Held, errors.InCooldown)):
                error = errors.skipped(self.doing, error.status)
            super().fail(error)
            self.leave()

    def _give_up(self) -> None:
        """Withdraw the request, or release the lock, because the caller will not receive it."""
        if not self.released:
            self.needs_cooldown = False
            self.fail(errors.Cancelled(self.doing))
            self.leave()

    def leave(self) -> None:
        if self.released:
            return
        self._update_signals()
        self.released = True
        self._signal_ending(StopReason.RELEASED)
        self._poll()
        is_awaited = self.status == 0 and not self.options.release_nowait
        releases = self._release_leases(is_awaited)
        if not releases or (self.status == 0 and not is_awaited):
            self.left.finish(0)
            return
        for release in releases:
            release.add_done_callback(partial(self._released, releases))

    def _release_leases(self, is_awaited: bool) -> list[Release]:
        # A periodic job that the cluster has ended on one lock must not block the others for the period.
        has_ended_early = any(lease.loss() == ENDED_EARLY for lease in self._leases)
        needs_cooldown, releases = self.needs_cooldown and self.status == 0, []

        def find_cooldown_ms(lease: RenewedLease) -> int:
            if not needs_cooldown or has_ended_early:
                return self.options.lock_delay_ms if needs_cooldown else 0
            # After a job that outlasts the period, 1 ms still dismisses the waiters of `lockctl lock --once-per`.
            return max(1, self.options.period_ms - int((now() - lease.granted_at) * 1000))

        for lease in self._leases:
            self._renewals.stop(lease)
            if release := lease.release(partial(find_cooldown_ms, lease)) if lease.token else lease.withdraw():
                releases.append(release)
                if lease.token and not is_awaited:
                    self.engine.add_release(lease.name, release)
        return releases

    def _released(self, releases: list[Release], _latest: object) -> None:
        results = [release.result() for release in releases if release.done() and not release.cancelled()]
        if any(failure and failure.status == "NOT_HOLDER" for failure in results):
            self._losses.append(ENDED_EARLY)
        if all(release.done() for release in releases):
            self._is_confirmed = results.count(None) == len(releases)
            self.left.finish(0)

    def prepare_close(self) -> None:
        super().prepare_close()
        if self.holds_locks():
            for lease in self._leases:
                self._renewals.stop(lease)
            self.engine.polls.add(self._poll)
            self._was_closed |= self.stop_reason() is None
            self.cancel()

    def cancel_acquires(self, threads: set[int | None]) -> None:
        if self._thread in threads:
            self.fail(errors.Closed(self.doing))

    def prepare_exit(self, running: set[int | None]) -> None:
        """A daemon thread may still be using its lock, which must then stay held until the lease expires."""
        self.fail(errors.Closed(self.doing))
        if self._thread in running:
            self._detach()
        else:
            self._give_up()
