# SPDX-License-Identifier: Apache-2.0
"""The calls of a lease by name. They reuse the argument checks and the bookkeeping of the native calls."""

from __future__ import annotations

import asyncio
import math

from lockd.core.named_lease import LeaseAcquire, LeaseOptions, LeaseRelease, LeaseRenewal, LeaseState, LeaseWithdrawal
from lockd.errors import Cancelled
from lockd.library import LeaseResult
from lockd.web.engine import Warnings, WebEngine, WebOperation
from lockd.web.failover import HEDGE_MIN, RELEASE, Call
from lockd.web.failure import Failure
from lockd.web.lease import CLEANUP_SECONDS, Release, RemoteLease, Terms


class WebLeaseState(LeaseState):
    def __init__(self, engine: WebEngine, name: str, token: int, request_id: str | None) -> None:
        super().__init__(engine, name, token, request_id)
        self.remote = RemoteLease(engine, name, token, request_id)
        self.release: Release | None = None  # until a caller has received its result
        self.cooldown_ms = 0  # of that release

    def new_renewal(self, ttl: float | None, value: str | None, timeout: float | None) -> LeaseRenewal:
        return WebLeaseRenewal(self, ttl, value, timeout)

    def new_release(self, cooldown: float, timeout: float | None) -> LeaseRelease:
        return WebLeaseRelease(self, cooldown, timeout)

    def result_since(self, started: float) -> LeaseResult:
        lease = self.remote
        return LeaseResult(token=lease.token, lease_ms=math.floor((lease.end - started) * 1000),
                           ttl_ms=round(lease.ttl * 1000), recalled=lease.recalled)


class WebLeaseAcquire(WebOperation, LeaseAcquire):
    state: WebLeaseState

    def __init__(self, engine: WebEngine, name: str, options: LeaseOptions) -> None:
        LeaseAcquire.__init__(self, engine, name, options)
        request = self._request
        self._terms = Terms(options.wait, options.timeout, None, ttl_ms=request.ttl_ms, label=options.label,
                            value=options.value, delay_ms=request.delay_ms, shared=bool(options.shared),
                            unless_cooldown=bool(options.unless_cooldown), permits=request.permits, of=request.of)
        self.state = WebLeaseState(engine, name, 0, options.request_id)
        self.deadline_error, self.patience = self._terms.deadline_error, None
        self.semaphore = None  # the gateway compares the sizes

    def send(self) -> None:
        self.launch(self._acquire, self._terms.timeout)

    async def _acquire(self) -> None:
        try:
            await self.state.remote.acquire(self._terms, self, Warnings(self.engine), self._request.hold_ms)
        except Failure:
            if withdrawal := self.state.remote.withdraw():
                await asyncio.wait([withdrawal], timeout=CLEANUP_SECONDS)
            raise
        self.adopt(self.state.result_since(self.started))

    def fail(self, error: Exception) -> None:
        super().fail(error)
        self.state.remote.withdraw()

    def abandon(self) -> None:
        self.fail(Cancelled(self.doing))


class WebLeaseRenewal(WebOperation, LeaseRenewal):
    state: WebLeaseState

    def send(self) -> None:
        self._begin_change()
        self.launch(self._renew, self.timeout_ms / 1000)

    async def _renew(self) -> None:
        change = {"ttl_ms": self._change.ttl_ms} if self._change.ttl_ms else {}
        if self._change.value is not None:
            change["value"] = self._change.value.decode()
        await self.state.remote.renew(self.report, **change)

    def conclude(self, status: int) -> None:
        self.receive(status, self.state.result_since(self.started))


class WebLeaseRelease(WebOperation, LeaseRelease):
    """After a timeout, the release continues in the background, and the next call awaits it."""

    state: WebLeaseState

    def send(self) -> None:
        state = self.state
        state.released = True
        if not self.engine.closing and (not state.release or state.release.cancelled()):
            state.release = state.remote.release(lambda: self._cooldown_ms, self.report)
            state.cooldown_ms = self._cooldown_ms
        self.launch(self._await_release, self.timeout_ms / 1000)

    async def _await_release(self) -> None:
        if release := self.state.release:
            await asyncio.wait([release])
            self.state.release = None
            if failure := Failure(self.engine.last_error(), "DEADLINE") if release.cancelled() else release.result():
                raise failure
            if self._cooldown_ms > self.state.cooldown_ms:
                raise Failure("an earlier call has released the lease with another cooldown", "NOT_HOLDER")


class WebLeaseWithdrawal(WebOperation, LeaseWithdrawal):
    def send(self) -> None:
        self.launch(self._withdraw, self.timeout_ms / 1000)

    async def _withdraw(self) -> None:
        fields = {"name": self.state.name, "request_id": (self._request_id or b"").decode()}
        await Call(self.engine, RELEASE, lambda: fields, HEDGE_MIN, report=self.report).run()
