# SPDX-License-Identifier: Apache-2.0
"""The requests for one lease, from its acquire to its release. They serve both locks and leases by name."""

from __future__ import annotations

import asyncio
import math
import os
import re
import socket
import sys
from collections.abc import Callable
from functools import lru_cache, partial
from typing import Optional

from lockd.core.clock import now
from lockd.errors import Deadline, WaitDeadline
from lockd.web.connection import Document
from lockd.web.engine import Warnings, WebEngine, WebOperation
from lockd.web.failover import ACQUIRE, BACKOFF_MIN, HEDGE_MAX, HEDGE_MIN, RELEASE, RENEW, SHORT_POLL, Call
from lockd.web.failure import Failure, printable
from lockd.web.waiters import Waiter

Report = Callable[[Failure], None]
Release = asyncio.Task[Optional[Failure]]  # or a withdrawal; it is cancelled if no gateway answers

CLEANUP_SECONDS = 0.5  # for which a caller awaits a withdrawal, or the release of a lost lease
_POSITION_POLL = 0.01  # only keeps the queue position; this is the shortest wait of lockd-web
_DEFAULT_TTL = 10.0
_QUEUE_TTL = 10.0  # the cluster keeps the position of a silent waiter for this time or the TTL, whichever is shorter


class Terms:
    """What an acquire asks for. `fields` are those of the route, without the name, the request ID and the wait."""

    is_campaign = False

    def __init__(self, wait: float | None, timeout: float | None, margin: float | None, **fields: object) -> None:
        self.fields: Document = {"label": _default_label(os.getpid())}
        self.fields.update((key, value) for key, value in fields.items() if value)
        self.mode = "shared" if fields["shared"] else "semaphore" if fields["of"] else ""
        self.margin = margin if margin is None else float(margin)
        self.may_wait, self.wait_until = wait != 0, math.inf if wait is None else now() + float(wait)
        self.timeout, self.deadline_error = timeout, WaitDeadline if wait and timeout is None else Deadline
        if timeout is None and wait is not None:  # allows for a response that is on its way, and for a failover
            self.timeout = max(float(wait) + 0.5, 5)


@lru_cache(maxsize=1)
def _default_label(pid: int) -> str:
    """`lockctl why` recognizes a process by this form. It fits the limit of 256 bytes."""
    directory, program = os.path.split(sys.argv[0] if getattr(sys, "argv", None) else "")
    program = {"__main__.py": os.path.basename(directory), "-c": "", "-": ""}.get(program, program) or "python"
    host = re.sub(r"[^\w.-]|^$", "_", socket.gethostname(), flags=re.ASCII)
    return f"{''.join(c if c.isprintable() else '_' for c in program[:40])} (pid {pid} on {host[:64]})"


class RemoteLease:
    def __init__(self, engine: WebEngine, name: str, token: int = 0, request_id: str | None = None) -> None:
        """Another process may repeat a request whose ID the caller has chosen."""
        self.engine, self.name, self.token = engine, name, token
        self.ttl, self.margin, self.end, self.recalled = _DEFAULT_TTL, 0.0, 0.0, False
        self._id, self._owns_id, self._sends_id = request_id, request_id is None, request_id is not None
        self.continues = False  # the call holds an earlier name, so this request is not new
        self._version = 0  # the highest ttl_version seen
        self._poll: Call | None = None  # the latest
        self._was_accepted = False  # the cluster has given the ID a queue position or a grant
        self._may_arrive = False  # a copy of the acquire is unanswered, and could reach the cluster later
        self._changing: asyncio.Lock | None = None

    @property
    def hedge_delay(self) -> float:
        return max(HEDGE_MIN, min(self.ttl / 10, HEDGE_MAX))

    def identity(self, **more: object) -> Document:
        """Shared holders have the same token, so they need the ID too."""
        return {"name": self.name, "token": str(self.token), **({"request_id": self._id} if self._sends_id else {}),
                **more}

    def adopt(self, response: Document, sent: float) -> None:
        self.ttl, self.recalled = response["ttl_ms"] / 1000, bool(response.get("recalled"))
        self.end = sent + response["lease_ms"] / 1000
        self._version = max(self._version, response.get("ttl_version") or 0)

    async def acquire(self, terms: Terms, caller: WebOperation, warnings: Warnings, hold_ms: int) -> None:
        """After a failure or a cancellation, the caller must call withdraw()."""
        self.ttl, self._sends_id = terms.fields.get("ttl_ms", 0) / 1000 or self.ttl, terms.mode == "shared"
        fields = {**terms.fields, "name": self.name, "hold_ms": hold_ms}
        await self.engine.await_releases(self.name)
        while True:
            if self._owns_id:
                self._id = os.urandom(16).hex()
            try:
                with self.engine.waiters.enter(self.name, min(self.ttl, _QUEUE_TTL)) as waiter:
                    return await self._await_grant(terms, {**fields, "request_id": self._id}, waiter, caller, warnings)
            except Failure as failure:
                # The request can lose its position or its grant, for example while this process is paused.
                if not self._owns_id or failure.status not in ("CANCELLED", "RECALLED"):
                    raise
                warnings.add(f"acquiring the lock {self.name!r} again: {str(failure).partition(';')[0]}")
            finally:
                self.engine.gradual_start.leave(self)
                if self._poll:
                    self._poll.return_connection()
            self.withdraw()
            self._poll = None
            await asyncio.sleep(BACKOFF_MIN)

    async def _await_grant(
        self, terms: Terms, fields: Document, waiter: Waiter, caller: WebOperation, warnings: Warnings
    ) -> None:
        def report(failure: Failure) -> None:
            if failure.status:  # an outage of the cluster ends no queue position
                waiter.answered_at = now()
            caller.report(failure)

        if terms.may_wait and self._owns_id and self.engine.waiters.is_full(self.name):  # another ID may be queued
            caller.report_queued()
            await self.engine.waiters.wait_in_backlog(waiter, terms.wait_until)
        long_poll = waiter.queue_ttl / 3  # leaves time for a failover before the position expires
        if (wait := self._take_first_poll()) <= SHORT_POLL:
            timeout = math.inf if terms.timeout is None else terms.timeout
            await self.engine.gradual_start.await_turn(self, min(timeout, terms.wait_until - now()))
        began, warning, late_token = now(), "", None
        while True:
            wait = max(0.001, min(wait, terms.wait_until - now())) if terms.may_wait else 0
            poll = self._poll = Call(self.engine, ACQUIRE, lambda: fields, self.hedge_delay, report=report,
                                     wait=wait, previous=self._poll, needs_upgrade=bool(terms.mode),
                                     is_campaign=terms.is_campaign, window=self.engine.acquires, lane=waiter.lane)
            poll.is_new &= not self.continues
            waiter.hurry_poll, poll.on_response = poll.hurry, partial(self.engine.gradual_start.note_response, self)
            response = await poll.run()
            self._was_accepted, self._may_arrive = True, self._may_arrive or poll.copies > 1
            if late_token not in (None, response.get("token")):
                warnings.add(f"lost the lock {self.name!r} before the code started: the grant arrived too late")
            late_token = response.get("token")
            if response["held"]:
                if self._is_usable(terms, response, poll.sent):
                    break
                wait = long_poll
            else:
                caller.report_queued()
                if not warning and (warning := printable(response.get("warning") or "")):
                    warnings.add(f"{warning}; still trying", "wait")
                if now() >= terms.wait_until:
                    status, text = ("WAIT_EXPIRED", "") if self._owns_id else ("QUEUED", ", and the request is queued")
                    raise Failure(f"the wait ended before the lock was granted{text}{warning and f' ({warning})'}",
                                  status)
                is_long = await self._await_next_poll(waiter, poll, wait, terms.wait_until)
                wait = long_poll if is_long else _POSITION_POLL
        if wait > SHORT_POLL:
            self.engine.recent_waits.append((self.name, began, now()))
        self.adopt(response, poll.sent)
        self.token = int(response["token"])

    async def _await_next_poll(self, waiter: Waiter, last: Call, last_wait: float, until: float) -> bool:
        """Return whether it is a long one."""
        waiters = self.engine.waiters
        waiters.note_queued(waiter, last.sent + last_wait)
        if waiters.choose_poll(waiter):
            await asyncio.sleep(last.sent + min(last_wait, BACKOFF_MIN) - now())
            return True
        last.return_connection()
        await waiters.pause(waiter, until)
        return waiters.choose_poll(waiter)

    def _take_first_poll(self) -> float:
        """A recent long poll has left an idle connection, and shows that the lock is contended."""
        for name, began, ended in self.engine.recent_waits:
            if name == self.name and now() - ended <= 1 and not self.engine.waiters.exceed_budget():
                self.engine.recent_waits.remove((name, began, ended))
                return max(SHORT_POLL, min(4 * (ended - began), 0.2))
        return SHORT_POLL

    def _is_usable(self, terms: Terms, grant: Document, sent: float) -> bool:
        """If the response was delayed for most of the lease, repeating the request renews it."""
        if terms.mode and grant.get("mode") != terms.mode:
            raise Failure(f"the lock was not granted in {terms.mode} mode; upgrade lockd-web", "TOO_OLD")
        ttl, length = float(grant["ttl_ms"] / 1000), float(grant["lease_ms"] / 1000)
        self.margin = ttl / 10 if terms.margin is None else terms.margin
        if length <= self.margin + ttl / 10:
            raise Failure(f"the margin is too long for a lease of {length} s; shorten it or raise the TTL", "MISUSE")
        return sent + length - now() > self.margin + ttl / 10

    async def renew(self, report: Report, **change: object) -> None:
        """Calls take effect in their order. Each increases the version, which keeps earlier ones from arriving late."""
        self._changing = self._changing or asyncio.Lock()
        async with self._changing:
            if not change or not self._version:
                await self._send_renewal(report)
            while change:
                try:
                    return await self._send_renewal(report, **change, ttl_version=self._version)
                except Failure as failure:
                    if failure.status != "MISMATCH":
                        raise
                await self._send_renewal(report)  # another renewal has overtaken the change

    async def _send_renewal(self, report: Report, **change: object) -> None:
        call = Call(self.engine, RENEW, lambda: self.identity(**change), report=report, needs_upgrade=True)
        self.adopt(await call.run(), call.sent)

    def release(self, cooldown_ms: Callable[[], int], report: Report | None = None) -> Release:
        """`cooldown_ms` is called for each attempt."""

        async def send() -> Failure | None:
            call = Call(self.engine, RELEASE, lambda: self.identity(cooldown_ms=cooldown_ms()), HEDGE_MIN,
                        report=report)
            result = None
            try:
                await call.run()
            except Failure as failure:
                if failure.status != "NOT_HOLDER" or not call.copies:  # another copy may have released the lock
                    result = failure
            if self._may_arrive:  # it would take the lock again; an earlier withdrawal would skip the cooldown
                self.withdraw()
            return result

        return self.engine.clean_up(send(), max(self.ttl, cooldown_ms() / 1000))

    def withdraw(self) -> Release | None:
        """Leave the queue or release the grant, and make the cluster refuse late copies of the acquire.

        An ID that the caller has chosen is never withdrawn, because that could end the lease of a later call with it.
        """

        async def send(fields: Document) -> Failure | None:
            try:
                await Call(self.engine, RELEASE, lambda: fields, HEDGE_MIN, window=self.engine.withdrawals).run()
            except Failure as failure:
                return failure
            return None

        if not self._owns_id or not self._poll or not (self._was_accepted or self._poll.copies):
            return None
        self._poll.return_connection()
        self._poll, self._was_accepted, self._may_arrive = None, False, False
        return self.engine.clean_up(send({"name": self.name, "request_id": self._id}), self.ttl)
