# SPDX-License-Identifier: Apache-2.0
"""A lease that is renewed in the background, and the cause of its loss."""

from __future__ import annotations

import asyncio
import math
from typing import NamedTuple

from lockd.core.attempt import StopReason
from lockd.core.callbacks import Job
from lockd.core.clock import now
from lockd.web.connection import Document
from lockd.web.engine import WebEngine
from lockd.web.failover import RENEW, Call
from lockd.web.failure import Failure
from lockd.web.lease import RemoteLease


class Loss(NamedTuple):
    reason: StopReason
    cause: str
    is_outage: bool = False


ENDED_EARLY = Loss(StopReason.LOST, "the cluster ended the grant early")
_VERDICTS = {"NOT_HOLDER": ENDED_EARLY, "RECALLED": Loss(StopReason.REVOKED, ENDED_EARLY.cause)}
# By the rank of a failure. A gateway also stays silent while it waits for the cluster.
_CAUSES = "no connection: ", "no connection or no quorum: ", ""
_NO_FAILURE = -1, "", False  # the rank, the text, and whether it shows an outage


class RenewedLease(RemoteLease):
    def __init__(self, engine: WebEngine, name: str) -> None:
        super().__init__(engine, name)
        self.granted_at = 0.0
        self._start = 0.0  # of the interval until the next renewal
        self._losses: list[Loss] = []  # any thread may append, and the first is final
        self._failure = _NO_FAILURE  # the most informative one since the last renewal
        self._paused_before = 0.0
        self._next_step: asyncio.TimerHandle | asyncio.Task[None] | None = None

    # ---- For any thread ----

    def until_margin(self) -> float:
        return self.end - self.margin - now()

    def loss(self) -> Loss | None:
        if not self._losses and self.token and self.until_margin() <= 0:
            self._losses.append(self._explain_expiry())
        return self._losses[0] if self._losses else None

    def _explain_expiry(self) -> Loss:
        if self.engine.closing:
            return Loss(StopReason.LOST, "the lease was not renewed, because the client is closed")
        text, (rank, failure, is_outage) = "the lease could not be renewed in time", self._failure
        paused = self.engine.paused_seconds() - self._paused_before
        if paused >= self.ttl / 5:
            text += f"; this process did not run for {paused:.1f} s, was overloaded, or had a thread that held the GIL"
        if failure and (not _CAUSES[rank] or paused < self.ttl / 2):  # a long pause makes any request overdue
            return Loss(StopReason.LOST, f"{text}; {_CAUSES[rank]}{failure}", is_outage)
        return Loss(StopReason.LOST, text)

    # ---- For the engine's thread ----

    def adopt(self, response: Document, sent: float) -> None:
        """Responses can arrive in any order, and the TTL never changes."""
        self.loss()
        has_queued = response["lease_ms"] > response["ttl_ms"]
        self._start = max(self._start, now() if has_queued else sent)
        lease_ms = max(response["lease_ms"], (self.end - sent) * 1000)
        super().adopt({**response, "lease_ms": lease_ms, "recalled": self.recalled or response.get("recalled")}, sent)

    def note(self, failure: Failure) -> None:
        rank = 2 if failure.status else int(failure.is_silence)
        if failure.is_verdict and failure.status in _VERDICTS:
            self._losses.append(self.loss() or _VERDICTS[failure.status])
        elif rank >= self._failure[0]:
            self._failure = rank, str(failure), failure.is_outage()

    def start_renewals(self, on_result: Job) -> None:
        """They continue after the lock counts as lost. If the lease has survived, the next holder then does not start
        while this one is still stopping."""
        self.granted_at, self._paused_before = now(), self.engine.paused_seconds()
        self._schedule(on_result)

    def stop_renewals(self) -> None:
        if self._next_step:
            self._next_step.cancel()

    def _schedule(self, on_result: Job) -> None:
        def start() -> None:
            self._next_step = self.engine.spawn(self._keep_alive(on_result))

        pause = min(self._start + self.ttl / 5 - now(), math.inf if self.loss() else self.until_margin() / 3)
        self._next_step = self.engine.loop.call_later(pause, start)

    async def _keep_alive(self, on_result: Job) -> None:
        paused = self.engine.paused_seconds()
        call = Call(self.engine, RENEW, lambda: self.identity(keep_alive=True), self.hedge_delay, report=self.note,
                    valid_until=self.end - self.margin)
        try:
            self.adopt(await call.run(), call.sent)
        except Failure as failure:
            self.note(failure)
        else:
            self._failure, self._paused_before = _NO_FAILURE, paused
            self._schedule(on_result)
        on_result()
