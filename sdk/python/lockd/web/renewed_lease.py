# SPDX-License-Identifier: Apache-2.0
"""The leases that are renewed in the background: their schedule, and the causes of their losses."""

from __future__ import annotations

import asyncio
import json
import math
import random
from collections.abc import Callable
from typing import NamedTuple

from lockd.core.attempt import StopReason
from lockd.core.clock import now
from lockd.web.connection import Document
from lockd.web.engine import WebEngine
from lockd.web.failover import BACKOFF_MIN, RENEW, Call
from lockd.web.failure import SILENCE, Failure
from lockd.web.gateways import ATTEMPT_SECONDS, Target
from lockd.web.lease import RemoteLease


class Loss(NamedTuple):
    reason: StopReason
    cause: str
    is_outage: bool = False


ENDED_EARLY = Loss(StopReason.LOST, "the cluster ended the grant early")
_VERDICTS = {"NOT_HOLDER": ENDED_EARLY, "RECALLED": Loss(StopReason.REVOKED, ENDED_EARLY.cause)}
# By the rank of a failure. A gateway also stays silent while it waits for the cluster.
_CAUSES = "no connection: ", "no connection or no quorum: ", "", ""
_NO_FAILURE = -1, "", False  # the rank, the text, and whether it shows an outage
_ENTRIES_MAX, _BYTES_MAX, _ENTRY_BYTES = 1000, 127 << 10, 100  # of a list, and of an entry without its name
_FALLBACK_SECONDS = 60  # without lists, after one was refused
_SPARE_SECONDS, _SPARE_TTL = 20, 50  # with a longer TTL, renewals keep no connection open, and have time to open one


class RenewedLease(RemoteLease):
    def __init__(self, engine: WebEngine, name: str) -> None:
        super().__init__(engine, name)
        self.granted_at = 0.0
        self._start = 0.0  # of the interval until the next renewal
        self._losses: list[Loss] = []  # any thread may append, and the first is final
        self._failure = _NO_FAILURE  # the most informative one since the last renewal
        self._paused_before = 0.0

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
        self.extend(response["lease_ms"], sent)
        if response["lease_ms"] > response["ttl_ms"]:  # the request has waited in the queue
            self._start = now()
        lease_ms = (self.end - sent) * 1000
        super().adopt({**response, "lease_ms": lease_ms, "recalled": self.recalled or response.get("recalled")}, sent)

    def extend(self, lease_ms: int, sent: float) -> None:
        """Responses can arrive in any order, and the TTL never changes."""
        self.loss()
        self._start, self.end = max(self._start, sent), max(self.end, sent + lease_ms / 1000)

    def begin_interval(self, paused: float) -> float:
        """Return when the next renewal is due. `paused` is the engine's total from before the last request."""
        self._failure, self._paused_before = _NO_FAILURE, paused
        due, time = self._start + self.ttl / 5, now()
        return due if self._losses else min(due, time + (self.end - self.margin - time) / 3)

    def note(self, failure: Failure) -> None:
        if failure.is_verdict and failure.status in _VERDICTS:
            self._losses.append(self.loss() or _VERDICTS[failure.status])
        elif not failure.rank == SILENCE < self._failure[0]:
            self._failure = failure.rank, str(failure), failure.is_outage()


class Renewals:
    """The scheduler of a client. Leases that are due at about the same time are renewed in one list."""

    def __init__(self, engine: WebEngine) -> None:
        self._engine = engine
        self._on_result: dict[RenewedLease, Callable[[], None]] = {}
        self._due: dict[RenewedLease, float] = {}  # of the leases that are not being renewed
        self._requests: dict[RenewedLease, tuple[asyncio.Task[None], set[RenewedLease]]] = {}  # the latest of each
        self._timer: asyncio.TimerHandle | None = None
        self._timer_at, self._single_until, self._spare_at = math.inf, -math.inf, -math.inf
        self._in_use: Target | None = None  # the preferred one after the latest timely renewal

    def start(self, lease: RenewedLease, on_result: Callable[[], None]) -> None:
        """`on_result` follows each single renewal. Renewals continue after the lock counts as lost. If the lease has
        survived, the next holder then does not start while this one is still stopping."""
        lease.granted_at, self._on_result[lease], self._engine.has_leases = now(), on_result, True
        self._schedule(lease, self._engine.paused_seconds())

    def stop(self, lease: RenewedLease) -> None:
        self._on_result.pop(lease, None)
        self._engine.has_leases = bool(self._on_result)
        self._due.pop(lease, None)
        if lease in self._requests:
            task, needed = self._requests.pop(lease)
            needed.discard(lease)
            if not needed:
                task.cancel()

    def _schedule(self, lease: RenewedLease, paused: float) -> None:
        self._wake_by(self._due.setdefault(lease, lease.begin_interval(paused)))

    def _wake_by(self, due: float) -> None:
        if due < self._timer_at:
            if self._timer:
                self._timer.cancel()
            self._timer, self._timer_at = self._engine.loop.call_at(due, self._send_due), due

    def _send_due(self) -> None:
        time, self._timer_at = max(now(), self._timer_at), math.inf
        ttl = max((lease.ttl for lease, due in self._due.items() if due <= time), default=0)
        horizon = time + ttl / (200 if time < self._single_until else 5)
        self._send([lease for lease, due in self._due.items() if due <= horizon])
        self._wake_by(min(self._due.values(), default=math.inf))

    def _send(self, leases: list[RenewedLease], not_before: float = 0) -> None:
        entry_bytes = _ENTRY_BYTES + max((len(json.dumps(lease.name)) for lease in leases), default=0)
        size = 1 if now() < self._single_until else min(_ENTRIES_MAX, _BYTES_MAX // entry_bytes)
        for first in range(0, len(leases), size):
            needed = set(part := leases[first:first + size])
            request = self._engine.spawn(self._renew(part, needed, not_before)), needed
            for lease in part:
                self._requests[lease] = request
                self._due.pop(lease, None)

    def _keep_spare(self) -> None:
        """Keep a connection to the next gateway, so that a crash needs no handshakes."""
        previous, self._in_use = self._in_use, self._engine.gateways.preferred
        if now() > self._spare_at + _SPARE_SECONDS:  # spreads the handshakes of clients that have started together
            self._spare_at = now() + random.SystemRandom().uniform(0, _SPARE_SECONDS)
        elif self._in_use != previous:  # the next gateway may be the one that is draining
            self._spare_at = now() + random.SystemRandom().uniform(_SPARE_SECONDS, 2 * _SPARE_SECONDS)
        if now() >= self._spare_at and (target := self._engine.gateways.spare()):
            self._spare_at = now() + _SPARE_SECONDS
            request = self._engine.spawn(self._engine.gateways.use_spare(target))
            self._engine.loop.call_later(ATTEMPT_SECONDS, request.cancel)

    async def _renew(self, leases: list[RenewedLease], needed: set[RenewedLease], not_before: float) -> None:
        def report(failure: Failure) -> None:
            for lease in needed:  # stop() removes a lease from it
                lease.note(failure)

        await asyncio.sleep(not_before - now())
        first, is_list, paused = leases[0], len(leases) > 1, self._engine.paused_seconds()
        fields = {"leases": [lease.identity() for lease in leases]} if is_list else first.identity(keep_alive=True)
        shortest, began = min(leases, key=lambda lease: lease.ttl), now()
        call = Call(self._engine, RENEW, lambda: fields, shortest.hedge_delay,
                    report=report, entries=len(leases), validities=lambda: map(RenewedLease.until_margin, needed))
        try:
            response = await call.run()
            if now() <= began + shortest.hedge_delay and shortest.ttl < _SPARE_TTL:
                self._keep_spare()
        except Failure as failure:
            if not is_list:
                first.note(failure)
                return self._on_result[first]()
            self._single_until, response = now() + _FALLBACK_SECONDS, {"leases_ms": [0] * len(leases)}
        if not is_list:
            first.adopt(response, call.sent)
            self._schedule(first, paused)
            return self._on_result[first]()
        results = [(lease, lease_ms) for lease, lease_ms in zip(leases, response["leases_ms"]) if lease in needed]
        for lease, lease_ms in results:
            if lease_ms > 0:
                lease.extend(lease_ms, call.sent)
                self._schedule(lease, paused)
            elif lease_ms == 0:  # a single renewal reveals any recall or loss
                self._send([lease])
        self._send([lease for lease, lease_ms in results if lease_ms < 0], call.sent + BACKOFF_MIN)
