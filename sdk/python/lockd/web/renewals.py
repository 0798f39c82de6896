# SPDX-License-Identifier: Apache-2.0
"""Schedules the renewals of a client's leases, and sends those that are due at about the same time as one list."""

from __future__ import annotations

import asyncio
import math

from lockd.core.callbacks import Job
from lockd.core.clock import now
from lockd.web.engine import WebEngine
from lockd.web.failover import BACKOFF_MIN, RENEW, Call
from lockd.web.failure import Failure
from lockd.web.renewed_lease import RenewedLease

_ENTRIES_MAX, _BYTES_MAX = 1000, 127 << 10  # of a list
_FALLBACK_SECONDS = 60  # without lists, after one was refused


class Renewals:
    def __init__(self, engine: WebEngine) -> None:
        self._engine = engine
        self._on_result: dict[RenewedLease, Job] = {}  # each of these leases is in one of the next two
        self._due: dict[RenewedLease, float] = {}
        self._requests: dict[RenewedLease, tuple[asyncio.Task[None], set[RenewedLease]]] = {}
        self._timer: asyncio.TimerHandle | None = None
        self._timer_at, self._single_until = math.inf, -math.inf

    def start(self, lease: RenewedLease, on_result: Job) -> None:
        """`on_result` follows each single renewal, which alone can reveal a recall or a loss.

        Renewals continue after the lock counts as lost. If the lease has survived, the next holder then does not start
        while this one is still stopping.
        """
        lease.granted_at, self._on_result[lease] = now(), on_result
        self._schedule(lease, self._engine.paused_seconds())

    def stop(self, lease: RenewedLease) -> None:
        self._on_result.pop(lease, None)
        self._due.pop(lease, None)
        if lease in self._requests:
            task, needed = self._requests.pop(lease)
            needed.discard(lease)
            if not needed:
                task.cancel()

    def _schedule(self, lease: RenewedLease, paused: float) -> None:
        due = self._due[lease] = lease.begin_interval(paused)
        self._wake_by(due)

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
        parts: list[list[RenewedLease]] = []
        room, entries_max = 0, 1 if now() < self._single_until else _ENTRIES_MAX
        for lease in leases:
            if room < lease.entry_bytes or len(parts[-1]) == entries_max:
                parts.append([])
                room = _BYTES_MAX
            parts[-1].append(lease)
            room -= lease.entry_bytes
        for part in parts:
            needed = set(part)
            request = self._engine.spawn(self._renew(part, needed, not_before)), needed
            for lease in part:
                self._requests[lease] = request
                self._due.pop(lease, None)

    async def _renew(self, leases: list[RenewedLease], needed: set[RenewedLease], not_before: float) -> None:
        """stop() removes a lease from `needed`."""

        def report(failure: Failure) -> None:
            for lease in needed:
                lease.note(failure)

        def time_left() -> float:
            return min((left for lease in needed if (left := lease.until_margin()) > 0), default=math.inf)

        if not_before > now():
            await asyncio.sleep(not_before - now())
        first, is_list, paused = leases[0], len(leases) > 1, self._engine.paused_seconds()
        fields = {"leases": [lease.identity() for lease in leases]} if is_list else first.identity(keep_alive=True)
        call = Call(self._engine, RENEW, lambda: fields, min(leases, key=lambda lease: lease.ttl).hedge_delay,
                    report=report, time_left=time_left, entries=len(leases))
        try:
            response = await call.run()
        except Failure as failure:
            if is_list:
                self._single_until = now() + _FALLBACK_SECONDS
                self._send([lease for lease in leases if lease in needed])
            else:
                first.note(failure)
                del self._requests[first]
                self._on_result.pop(first)()
            return
        if not is_list:
            first.adopt(response, call.sent)
            del self._requests[first]
            self._schedule(first, paused)
            self._on_result[first]()
            return
        unanswered = []
        for lease, lease_ms in zip(leases, response["leases_ms"]):
            if not self._requests.pop(lease, None):
                continue
            if lease_ms > 0:
                lease.extend(lease_ms, call.sent)
                self._schedule(lease, paused)
            elif lease_ms == 0:
                self._send([lease])
            else:
                unanswered.append(lease)
        self._send(unanswered, call.sent + BACKOFF_MIN)
