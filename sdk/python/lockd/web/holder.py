# SPDX-License-Identifier: Apache-2.0
"""Reads the holder of a lock, once or at each change."""

from __future__ import annotations

import asyncio
import json

from lockd.core.read import Holder, HolderRead
from lockd.core.subscription import Subscription
from lockd.errors import Closed, about
from lockd.observation import Event, EventKind, check_arguments
from lockd.web.connection import Connection, Document
from lockd.web.engine import Warnings, WebEngine, WebOperation
from lockd.web.failover import Call, Failures
from lockd.web.failure import SILENCE, Failure, of_exception, of_response
from lockd.web.gateways import ATTEMPT_SECONDS, Target

# lockd-web starts a stream within a second, and then writes at least every 5.5 s.
_START_SECONDS, _IDLE_SECONDS = 2.0, 7.0
_LINE_MAX = 1 << 16


class WebHolderRead(WebOperation, HolderRead):
    def send(self) -> None:
        self.launch(self._read, self._timeout_ms / 1000)

    def report(self, failure: Failure) -> None:
        super().report(failure)
        if self.abandoned:
            self.fail(failure)

    async def _read(self) -> None:
        name = (self._name or b"").decode()
        await self.engine.await_releases(name)
        try:
            lock = await Call(self.engine, "lock", lambda: {"name": name}, report=self.report).run()
        except Failure as failure:
            if failure.status == "NOT_FOUND":
                return
            raise
        if lock["holders"]:
            texts = {key: lock[key] or "" for key in ("name", "value", "session", "label", "owner", "host")}
            self.rows = [Holder(token=int(lock["token"]), revision=int(lock["revision"]), waiting=lock["waiting"],
                                pid=lock["pid"], **texts)]


class WebObservation(WebOperation, Subscription[Event]):
    """Follows the server-sent events of one gateway at a time."""

    _last: Failure  # the one that has ended the observation

    def __init__(self, engine: WebEngine, election: str, after: int) -> None:
        Subscription.__init__(self, engine, about(f"observing {election!r}", election), "", lambda _handle: None)
        self._query: Document = {"name": check_arguments(election, after) or "", **({"since": after} if after else {})}
        self._warnings, self._failures = Warnings(engine), Failures(engine, self.report, is_endless=True)
        self._fields: dict[str, str] = {}  # of the incomplete event
        self._state: object = None  # of the last event
        self._used = engine.gateways.credentials.current  # by the latest attempt

    def raise_if_refused(self) -> None:
        if self._refusal:
            raise self._last.to_error(self.doing)

    def check_connection(self) -> None:
        self._warnings.log()

    def report(self, failure: Failure) -> None:
        self._warnings.add(f"{self.doing}: {failure}; still trying", "observation")

    def subscribe(self) -> None:
        self.finish(Closed.number if self.engine.closing else 0)
        if self.status == 0:
            self.engine.parts.add(self)
            self._task = self.engine.spawn(self._observe())

    def close(self) -> None:
        if self._task:
            self._task.cancel()
        self.end()

    prepare_close = close

    async def _observe(self) -> None:
        target, credentials = self.engine.gateways.preferred, self.engine.gateways.credentials
        while True:
            token, failure = credentials.current.token, await self._follow(target)
            if self.closed.is_done():
                return
            if failure.is_verdict:
                break
            if credentials.note_response(target.gateway, self._used.token, failure) and self._state:
                continue  # with the other token
            if (token, self._used.tls) != credentials.current and not failure.is_misconfiguration:
                continue  # a stream ends with its credentials
            if failure.rank == SILENCE:  # the idle connections may be broken too
                self.engine.gateways.pool(target).close()
            self._failures.add(target, failure, self._used)
            if await self._failures.are_permanent():
                failure = self._failures.last
                break
            await asyncio.sleep(self._failures.backoff())
            target = self.engine.gateways.after(target)
        self._last = failure
        self._refusal = failure.to_error(self.doing).status, str(failure)
        self.notify()

    async def _follow(self, target: Target) -> Failure:
        """A timer cancels the task when the gateway is silent for too long."""
        timer: asyncio.TimerHandle | None = None

        def allow(seconds: float) -> None:
            nonlocal timer
            assert self._task
            if timer:
                timer.cancel()
            timer = self.engine.loop.call_later(seconds, self._task.cancel)

        gateways, rest, self._fields = self.engine.gateways, b"", {}
        start_seconds = _START_SECONDS + min(self._failures.count, ATTEMPT_SECONDS)
        connection: Connection | None = None
        self._used = gateways.credentials.choose(target.gateway, may_fall_back=self._state is not None)
        try:
            allow(start_seconds)  # for the handshakes of other requests
            connection = await gateways.connect(target, gateways.pool(target), lambda: allow(start_seconds))
            self._used = self._used._replace(tls=connection.tls)
            status = await connection.send(gateways.format_request(target.gateway, "observe", self._query, self._used))
            if status != 200:
                return of_response(status, await connection.read_document())
            while len(rest) < _LINE_MAX and (part := await connection.read()):
                allow(_IDLE_SECONDS)
                target.gateway.resolver.note_response()
                *lines, rest = (rest + part).split(b"\n")
                for line in lines:
                    self._read_line(target, line.rstrip(b"\r").decode())
            return Failure("the event stream has ended")
        except (Exception, asyncio.CancelledError) as error:
            return of_exception(error)
        finally:
            if timer:
                timer.cancel()
            if connection:
                connection.close()

    def _read_line(self, target: Target, line: str) -> None:
        key, _, value = line.partition(":")
        if key in ("id", "data"):
            self._fields[key], target.gateway.has_answered = value.strip(), True
        elif line.startswith(": unavailable") and self.engine.gateways.targets()[1:]:
            raise Failure("the gateway cannot reach the cluster")
        elif line == ":":  # a heartbeat; a resumed stream may have no event for days
            self._failures = Failures(self.engine, self.report, is_endless=True)
        elif not line:
            self._dispatch(target, self._fields.pop("id", ""), json.loads(self._fields.pop("data", "{}")))

    def _dispatch(self, target: Target, position: str, change: Document) -> None:
        kind = EventKind.__members__.get(str(change.get("event")).upper())
        if kind is EventKind.GAP:
            self._query.pop("since", None)  # the current state follows, and must not be skipped after a reconnect
        elif position:
            self._query["since"] = position
        if kind is None:
            return
        self._failures = Failures(self.engine, self.report, is_endless=True)
        self.engine.gateways.credentials.note_response(target.gateway, self._used.token)
        token = int(change.get("token") or 0)
        value, owner, host = (change.get(key) or "" for key in ("value", "owner", "host"))
        if self._state != (kind, token, value):
            self._state = kind, token, value
            revision = int(change.get("revision") or position or 0)
            self.received(Event(kind, revision, token, value, owner, host, change.get("pid") or 0))
