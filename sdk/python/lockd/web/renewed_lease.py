# SPDX-License-Identifier: Apache-2.0
"""A lease that is renewed in the background, and the cause of its loss."""

from __future__ import annotations

import functools
import json
from typing import NamedTuple

from lockd.core.attempt import StopReason
from lockd.core.clock import now
from lockd.web.connection import Document
from lockd.web.engine import WebEngine
from lockd.web.failure import SILENCE, Failure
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

    @functools.cached_property
    def entry_bytes(self) -> int:
        return len(json.dumps(self.identity()) + ", ")

    def adopt(self, response: Document, sent: float) -> None:
        if response["lease_ms"] > response["ttl_ms"]:  # the request has waited in the queue
            self._start = now()
        self.extend(response["lease_ms"], sent)
        self.adopt_terms({**response, "recalled": self.recalled or response.get("recalled")})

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
