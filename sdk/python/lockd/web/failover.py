# SPDX-License-Identifier: Apache-2.0
"""Repeats a request through the gateways until it has an answer."""

from __future__ import annotations

import asyncio
import math
import random
from collections.abc import Callable, Iterable
from functools import partial

from lockd.core.clock import now
from lockd.web.connection import Connection, Document
from lockd.web.credentials import Snapshot
from lockd.web.engine import WebEngine
from lockd.web.failure import SILENCE, STATUS, Failure, of_exception, of_response
from lockd.web.gateways import ATTEMPT_SECONDS, Gateway, Pool, Target
from lockd.web.window import Window

ACQUIRE, RENEW, RELEASE = "lease/acquire", "lease/renew", "lease/release"

SHORT_POLL = 0.02  # for an acquire that may need a new connection, so that it soon leaves its window
BACKOFF_MIN = 0.05
HEDGE_MIN, HEDGE_MAX = 0.3, 1.0
_LONG_LIST = 100  # entries, above which a copy adds much to the load of a slow cluster


class Failures:
    """The consecutive failed attempts of one request."""

    last: Failure

    def __init__(self, engine: WebEngine, report: Callable[[Failure], None] | None, is_endless: bool) -> None:
        """`is_endless` is for a campaign or an observation, which waits for new credentials as in an outage."""
        self.count, self._is_endless = 0, is_endless
        self._engine, self._gateways, self._report = engine, engine.gateways, report
        self._misconfigured: dict[Gateway, Snapshot] = {}  # with the credentials of the attempt
        self._causes: dict[Target, tuple[int, int, str]] = {}  # the rank, number and text of the latest failure

    def add(self, target: Target, failure: Failure, used: Snapshot | None = None, *, avoids: bool = True) -> None:
        """The failure gets the text and the rank of the most specific cause, which another gateway may have given."""
        self.count += 1
        if failure.is_misconfiguration:
            self._gateways.note_refusal(target)
        if avoids and self._gateways.preferred == target:
            self._gateways.preferred = self._gateways.after(target)
        target.gateway.resolver.look_up()
        may_need_tls = failure.is_disconnect and not (target.gateway.uses_tls or target.gateway.has_answered)
        text = f"{target}: {failure}" + may_need_tls * "; if the gateway uses TLS, write https://"
        if (failure.rank, self._causes.get(target, [0])[0]) != (SILENCE, STATUS):  # it may still await the cluster
            self._causes[target] = failure.rank, self.count, text
        # Only the URL decides, because a name such as localhost can have an address at which nothing ever listens.
        if target.address:
            if target.gateway in self._misconfigured:
                return
        elif used and failure.is_misconfiguration and not self._may_pass(target, failure):
            self._misconfigured[target.gateway] = used
        else:
            self._misconfigured.pop(target.gateway, None)
        failure.rank, _, text = max(self._causes.values())
        self.last, failure.args, self._engine.last_failure = failure, (text,), text
        if self._report:
            self._report(failure)

    def _may_pass(self, target: Target, failure: Failure) -> bool:
        if failure.is_unauthenticated and self._is_endless and self._gateways.credentials.has_identity_files:
            return any(gateway.has_answered for gateway in self._gateways.all)
        return failure.is_unrouted and target.gateway.has_answered

    async def are_permanent(self) -> bool:
        """Whether every gateway has refused the settings, and the files contain no other credentials."""
        if self._are_all_refused():
            await self._gateways.credentials.await_read()
        return self._are_all_refused()

    def _are_all_refused(self) -> bool:
        gateways = self._gateways
        return (all(self._misconfigured.get(gateway) == gateways.credentials.current for gateway in gateways.all)
                and self.count >= len(gateways.targets()))

    def backoff(self, longest: float = 1.0) -> float:
        """Return the pause before the next attempt. There is one only after each round through the gateways."""
        rounds, rest = divmod(self.count, len(self._gateways.targets()))
        return 0 if rest else min(BACKOFF_MIN * 2.0 ** min(rounds - 1, 8), longest) * random.uniform(0.5, 1)


class Call:
    """A slow attempt continues when the next one starts. The hedge delay between them can therefore be short enough for
    a frozen gateway, without making a slow cluster unusable."""

    def __init__(
        self,
        engine: WebEngine,
        path: str,
        fields: Callable[[], Document],
        hedge_delay: float = HEDGE_MAX,
        *,
        report: Callable[[Failure], None] | None = None,
        wait: float = 0,
        previous: Call | None = None,
        needs_upgrade: bool = False,
        validities: Callable[[], Iterable[float]] | None = None,
        entries: int = 1,
        is_campaign: bool = False,
        window: Window | None = None,
        lane: object = None,
    ) -> None:
        """
        Args:
            fields: Called for each attempt.
            report: Receives each failed attempt.
            wait: How long an acquire waits for the lock.
            previous: The last poll of a waiter, which must keep its queue position.
            needs_upgrade: An older cluster cannot serve the request, so TOO_OLD ends it.
            validities: Makes this a background renewal, which only the cluster's verdict on the lease ends.
            entries: Above 1, the renewal is a list, which also ends if lists are refused.
            is_campaign: The request belongs to lead().
            window: Replaces the window of the path.
            lane: In that window.
        """
        self.copies = 0  # that were sent and not refused, so that they may take effect
        self.sent = 0.0  # when the attempt that succeeded was sent
        self.on_response: Callable[[float], None] = lambda _seconds: None  # follows each response to an attempt
        self._engine, self._path, self._fields, self._hedge_delay = engine, path, fields, hedge_delay
        self._wait, self._needs_upgrade, self._validities, self._entries = wait, needs_upgrade, validities, entries
        self.is_new = path == ACQUIRE and not previous
        self._is_persistent, self._is_for_holder = validities is not None, path in (RENEW, RELEASE)
        self._window, self._lane = window or engine.windows[path], lane
        self._failures = Failures(engine, report, is_campaign)
        self._result: asyncio.Future[Document | Failure] = engine.loop.create_future()
        self._running: dict[int, asyncio.Task[None]] = {}  # by their number, from 1
        self._target, self._attempts = engine.gateways.preferred, 0
        self._has_latest_failed = self._is_at_limit = self._is_borrower = False
        self._is_short_poll = path == ACQUIRE and wait <= SHORT_POLL
        self._latest_at: dict[tuple[Target, bool], int] = {}  # the number of the latest ordinary or urgent attempt
        self._turn: object = None  # the latest key in engine.retries
        self._timer: asyncio.TimerHandle | None = None
        self._began: dict[int, float] = {}  # of the running attempts that no longer await other handshakes
        # A waiter keeps its connection between polls. Otherwise a burst of new acquires would take it.
        self._kept: tuple[Target, Connection] | None = None
        if previous:
            self._kept, previous._kept = previous._kept, None

    def return_connection(self) -> None:
        """Call this after the last poll of an acquire, and before a pause."""
        if self._kept:
            self._pool(self._kept[0]).put(self._kept[1])
            self._kept = None

    def hurry(self) -> None:
        self._window.hurry((self, self._attempts + 1))

    def _pool(self, target: Target) -> Pool:
        return self._engine.gateways.pool(target, self._is_for_holder or self._is_borrower)

    async def run(self) -> Document:
        """Return the body of the successful response, or raise Failure. Only a cancellation limits the time."""
        try:
            self._enter_window()
            result = await self._result
        finally:
            if self._timer:
                self._timer.cancel()
            self._engine.retries.leave(self._turn)
            self._window.leave((self, self._attempts + 1))
            for number, attempt in self._running.items():
                self._window.leave((self, number))
                if not ((self._is_persistent or self._is_short_poll) and number in self._began):
                    attempt.cancel()  # this closes its connection, which the next request would have to replace
        if isinstance(result, Failure):
            raise result
        return result

    def _enter_window(self) -> None:
        if self._wait > SHORT_POLL:  # an earlier poll has left a connection
            self._start()
        else:
            self._window.enter((self, self._attempts + 1), self._start, self._lane)

    def _start(self) -> None:
        if self._result.done():
            return
        engine, gateways, wait = self._engine, self._engine.gateways, self._wait
        # A lock is granted on a connection that can renew it, and a renewal waits behind one short poll at most.
        may_borrow = self._path == ACQUIRE and (self._is_short_poll or not engine.has_leases)
        if may_borrow and not (self._attempts or self._kept) and (not engine.loan or engine.loan.done()):
            self._is_borrower, engine.loan = True, self._result
        first = self._kept[0] if self._kept else gateways.preferred
        self._target = gateways.after(self._target) if self._attempts else first
        self._attempts = self._latest_at[self._target, self._ends_within(2)] = self._attempts + 1
        self._has_latest_failed, self._wait = False, min(wait, SHORT_POLL)
        self._running[self._attempts] = self._engine.spawn(self._attempt(self._attempts, self._target, wait))
        are_all_busy = self.is_new and self._is_short_poll and 1 < self._attempts == len(gateways.targets())
        patience = wait + self._current_hedge_delay() * (3 if are_all_busy else 1)  # they are unlikely to be all hung
        self._set_timer(patience, partial(self._check_progress, patience, self._engine.paused_seconds()))

    def _current_hedge_delay(self) -> float:
        """A load balancer can send every second attempt to a hung gateway, so a lease needs many before it ends."""
        is_urgent = self._attempts > 2 and self._ends_within(2 if self._entries > _LONG_LIST else 6)
        return self._hedge_delay / 5 if is_urgent else self._hedge_delay

    def _ends_within(self, hedge_delays: int) -> bool:
        return bool(self._validities and any(0 < x < hedge_delays * self._hedge_delay for x in self._validities()))

    def _set_timer(self, seconds: float, then: Callable[[], None]) -> None:
        if self._timer:
            self._timer.cancel()
        self._timer = self._engine.loop.call_later(seconds, then)

    def _check_progress(self, patience: float, paused_before: float) -> None:
        """If the delay is in this process, a copy of the request would only add to it."""
        if self._result.done():
            return
        pool, paused = self._pool(self._target), self._engine.paused_seconds() - paused_before
        since = self._began.get(self._attempts, pool.answered)
        if (left := since + patience + paused - now()) > 0.001 and self._attempts in self._running:
            self._set_timer(min(left, patience), partial(self._check_progress, patience, paused_before))
            return
        if not self._is_persistent and self._attempts in self._running.keys() - self._began:
            self._running[self._attempts].cancel()  # or copies would accumulate behind hung handshakes
        self._has_latest_failed = True
        # An acquire may only be waiting for a handshake, and must not lead the renewals away from their connection.
        self._failures.add(self._target, of_exception(asyncio.TimeoutError()), avoids=self._path != ACQUIRE)
        pool.overdue = since
        self._retry()

    def _retry(self) -> None:
        if not self._is_persistent and self._attempts % len(self._engine.gateways.targets()) == 0:
            self._hedge_delay = min(2 * self._hedge_delay, HEDGE_MAX)
            if self._is_at_limit:
                self._is_at_limit, self._turn = False, object()
                self._engine.retries.enter(self._turn, self._enter_window)
                return
        if self._awaits_connection(target := self._engine.gateways.after(self._target)):
            self._target, self._attempts = target, self._attempts + 1  # the attempt is not sent
            self._set_timer(self._current_hedge_delay(), self._retry)
        else:
            self._enter_window()

    def _awaits_connection(self, target: Target) -> bool:
        """Whether an attempt would repeat a renewal at a target to which the client is still connecting.

        Another handshake would delay a busy gateway further. It can help only if a load balancer has chosen a hung
        gateway, so it is left for the end of the lease. Even then, it must not wait behind another urgent copy.
        """
        is_queued = self._latest_at.get((target, self._ends_within(2))) in self._running.keys() - self._began
        return (self._is_persistent and self._attempts >= len(self._engine.gateways.targets())
                and (is_queued or (self._pool(target).is_connecting and not self._ends_within(2))))

    async def _attempt(self, number: int, target: Target, wait: float) -> None:
        limit: asyncio.TimerHandle | None = None

        def begin() -> None:
            nonlocal limit
            limit = limit or self._engine.loop.call_later(wait + ATTEMPT_SECONDS, self._running[number].cancel)
            self._began[number] = now()

        gateways = self._engine.gateways
        stay = self._hedge_delay / 4 * len(gateways.targets()) if self._ends_within(2) else 0
        try:
            if number == 1:
                self.return_connection()  # the pool hands out its latest connection first
            while not self._result.done():  # repeats the request with the other token
                used = gateways.credentials.choose(target.gateway, self._may_fall_back())
                connection = await gateways.connect(target, self._pool(target), begin, self._dns_patience(), stay)
                used = Snapshot(used.token, connection.tls)
                if self._result.done():
                    self._pool(target).put(connection)
                else:
                    await self._exchange(connection, target, wait, used)
        except Exception as error:
            if limit:
                limit.cancel()  # it must not interrupt _fail(), which schedules the next attempt
            if not self._result.done():
                await self._fail(number, target, of_exception(error), used)
        finally:
            if limit:
                limit.cancel()
            del self._running[number]
            self._began.pop(number, None)
            self._window.leave((self, number))

    def _may_fall_back(self) -> bool:
        return self._is_for_holder or (self._path == ACQUIRE and (self.copies > 0 or not self.is_new))

    def _dns_patience(self) -> float | None:
        """A DNS outage must not prevent a renewal or a release; see Resolver.resolve()."""
        return 2 * (self._hedge_delay if self._is_persistent else HEDGE_MAX) if self._is_for_holder else None

    async def _exchange(self, connection: Connection, target: Target, wait: float, used: Snapshot) -> None:
        gateways, pool = self._engine.gateways, self._pool(target)
        if self._is_borrower:  # meanwhile, it counts as a waiter's, which a holder can close to get a descriptor
            gateways.budget.add(connection)
        try:
            fields, sent = self._fields(), now()
            if self._path == ACQUIRE:
                wait = min(wait, SHORT_POLL) if pool.is_scarce() else wait
                fields = {**fields, "wait_ms": math.ceil(round(wait * 1000, 3))}
            self.copies += 1
            http_status = await connection.send(gateways.format_request(target.gateway, self._path, fields, used))
            document = await connection.read_document()
        except BaseException:
            connection.close()
            raise
        finally:
            if self._is_borrower:
                gateways.budget.remove(connection)
        self.on_response(now() - sent)
        is_queued = self._path == ACQUIRE and (document or {}).get("held") is False
        if is_queued and not (self._is_borrower or self._result.done() or pool.is_scarce()):
            self._kept, self._pool(target).answered = (target, connection), now()
        else:
            self._pool(target).put(connection)
        if http_status not in (200, 202) or document is None or not _is_answer(self._path, self._entries, document):
            self.copies -= 400 <= http_status < 500 and http_status != 408
            failure = of_response(http_status, document)
            if not (gateways.credentials.note_response(target.gateway, used.token, failure) and self._may_fall_back()):
                raise failure
        elif not self._result.done():
            gateways.credentials.note_response(target.gateway, used.token)
            self.sent = sent
            self._finish(target, document)

    def _finish(self, target: Target, result: Document | Failure) -> None:
        if self._failures.count:  # a late answer must not bring the client back to a gateway that it has left
            self._engine.gateways.preferred = target
        target.gateway.has_answered = True
        target.gateway.resolver.note_response()
        self._result.set_result(result)

    async def _fail(self, number: int, target: Target, failure: Failure, used: Snapshot) -> None:
        if failure.status:
            target.gateway.resolver.note_response()
        # A gateway can refuse the user by mistake, which must not end the renewals.
        is_final = failure.is_verdict and (not self._is_persistent or failure.status in ("NOT_HOLDER", "RECALLED"))
        if refuses_lists := self._entries > 1 and failure.refuses_lists:
            is_final = bool(failure.status)  # a gateway that refuses a list has not failed
        if is_final or (self._needs_upgrade and (failure.http_status, failure.status) == (503, "TOO_OLD")):
            self._finish(target, failure)
            return
        self._failures.add(target, failure, used)
        if number == self._attempts and not self._has_latest_failed and self._timer:
            self._timer.cancel()  # a slow read of the files is no silence of the gateway
        is_permanent = refuses_lists or (not self._is_persistent and await self._failures.are_permanent())
        if self._result.done():  # for example, the receiver of the report has cancelled the call
            return
        self._is_at_limit |= self.is_new and failure.status in ("LIMIT", "BUSY")
        if is_permanent:
            self._result.set_result(failure if refuses_lists else self._failures.last)
        elif number == self._attempts and not self._has_latest_failed:
            self._has_latest_failed = True
            pause = self._failures.backoff(self._hedge_delay / 4 if self._is_persistent else 1)
            is_throttled = pause > 0 and failure.http_status == 429
            self._set_timer(pause + is_throttled * self._current_hedge_delay(), self._retry)


def _is_answer(path: str, entries: int, document: Document) -> bool:
    """Reject a successful response that does not come from lockd-web."""
    if entries > 1:
        lengths = document.get("leases_ms")
        return isinstance(lengths, list) and len(lengths) == entries and set(map(type, lengths)) == {int}
    if path == RELEASE or (path == ACQUIRE and document.get("held") is False):
        return True
    if path not in (ACQUIRE, RENEW):
        return "holders" in document
    return (document.get("held") is True and str(document.get("token")).isdecimal()
            and all(isinstance(document.get(key), int) for key in ("ttl_ms", "lease_ms")) and document["ttl_ms"] > 0)
