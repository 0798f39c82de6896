# SPDX-License-Identifier: Apache-2.0
"""The gateways of a client, with their addresses and idle connections."""

from __future__ import annotations

import asyncio
import collections
import contextlib
import errno
import ipaddress
import json
import math
import os
import re
import ssl
from random import SystemRandom
from typing import NamedTuple
from urllib.parse import quote, urlencode, urlsplit

from lockd.backend import WebSettings
from lockd.core.callbacks import Job
from lockd.core.clock import now
from lockd.errors import Misuse
from lockd.web.connection import Connection, Document
from lockd.web.credentials import Credentials, Snapshot
from lockd.web.descriptors import Budget
from lockd.web.failure import Failure
from lockd.web.resolver import Resolver
from lockd.web.window import Window
from lockd.web.workers import Workers

ATTEMPT_SECONDS = 10.0
_DOING = "creating a client"
_HANDSHAKE_SECONDS, _SLOW_HANDSHAKE_SECONDS = 1.0, 0.5
_MIGRATION_SECONDS = 20  # over which connections follow new TLS files; a burst of handshakes would delay renewals
_IDLE_SECONDS = 30  # lockd-web closes idle connections after 45 s
_SURPLUS_SECONDS = 0.1  # replaces it for waiters while the process has too many connections


class Gateway:
    """One URL of the configuration."""

    def __init__(self, url: str, workers: Workers) -> None:
        self.url = url.strip().rstrip("/")
        try:
            parts = urlsplit(self.url)
            self.host, port = (parts.hostname or "").encode("idna").decode(), parts.port
            if parts.scheme not in ("http", "https") or not self.host or re.search(r"[\0- ?#@]", self.url):
                raise ValueError
        except ValueError:  # the message omits the URL, which may contain a password
            raise Misuse(_DOING, text="a gateway's URL is invalid; use the form http[s]://HOST[:PORT][/PATH], and "
                                      "separate several with commas") from None
        self.uses_tls = parts.scheme == "https"
        self.port = (443 if self.uses_tls else 80) if port is None else port
        self.authority = (f"[{self.host}]" if ":" in self.host else self.host) + (f":{port}" if port else "")
        self.path = quote(parts.path, safe="/%:")
        self.has_answered = False  # the URL has led to lockd-web at least once
        self.resolver = Resolver(self.host, self.port, self.uses_tls, workers)

    def is_loopback(self) -> bool:
        try:
            address = ipaddress.ip_address(self.host)
        except ValueError:
            return self.host == "localhost"
        return (getattr(address, "ipv4_mapped", None) or address).is_loopback


class Target(NamedTuple):
    """Where an attempt goes: a gateway's URL, or one of the addresses of its DNS name."""

    gateway: Gateway
    address: str = ""

    def __str__(self) -> str:
        return self.gateway.url + (f" ({self.address})" if self.address else "")


class Pool:
    """Idle connections, with the times of their last responses. The latest is last."""

    def __init__(self, is_for_holders: bool, credentials: Credentials) -> None:
        self.is_for_holders, self._credentials = is_for_holders, credentials
        self._idle: collections.deque[tuple[Connection, float]] = collections.deque()
        self.answered, self.overdue = now(), -math.inf  # the latter is when the latest overdue request began
        self.is_connecting = False  # the latest event is the start of a connection
        self.handshakes, self.urgent_handshakes = Window(1), Window(1)
        self.waiting: dict[asyncio.Future[Connection | Exception], float] = {}  # requests, by their time of arrival

    def is_scarce(self) -> bool:
        """Waiters then share the connections with short polls, so that all keep their positions."""
        return now() - next(iter(self.waiting.values()), math.inf) > _HANDSHAKE_SECONDS

    def take(self) -> Connection | None:
        while self._idle:
            connection, since = self._idle.pop()
            if connection.tls is not self._credentials.current.tls and connection.retire_at == math.inf:
                connection.retire_at = self._credentials.tls_changed_at + SystemRandom().uniform(0, _MIGRATION_SECONDS)
            if connection.is_reusable() and now() < min(since + _IDLE_SECONDS, connection.retire_at):
                return connection
            connection.close()
        return None

    def put(self, connection: Connection) -> None:
        self.answered, self.is_connecting = now(), False
        self._idle.append((connection, self.answered))
        if self.waiting:  # a waiter can first take its own connection back
            asyncio.get_running_loop().call_soon(self._hand_over)

    def _hand_over(self) -> None:
        if (request := next((each for each in self.waiting if not each.done()), None)) and (connection := self.take()):
            request.set_result(connection)

    def close_outdated(self, tls: ssl.SSLContext | None) -> None:
        for connection, _since in self._idle:
            if connection.tls is not tls:
                connection.close()

    def close(self, idle_seconds: float = 0, keep: int = 0) -> None:
        while len(self._idle) > keep and self._idle[0][1] + idle_seconds <= now():
            self._idle.popleft()[0].close()


class Gateways:
    def __init__(self, urls: str, settings: WebSettings, parent: Gateways | None = None) -> None:
        """`parent` is the same client's instance in an ancestor of this process."""
        self.workers, self.budget = Workers(), Budget()
        self.all = [Gateway(url, self.workers) for url in urls.strip().strip(",").split(",")]
        if settings.shuffle_gateways:
            SystemRandom().shuffle(self.all)
        self.preferred = Target(self.all[0])
        self._pools: dict[tuple[Target, bool], Pool] = {}
        uses_tls = any(gateway.uses_tls for gateway in self.all)
        inherited = parent.credentials if parent else None
        self.credentials: Credentials = Credentials(settings, uses_tls, self.workers, inherited)
        exposed = [gateway.url for gateway in self.all if not gateway.uses_tls and not gateway.is_loopback()]
        is_allowed = parent or settings.allow_plaintext or os.environ.get("LOCKD_ALLOW_PLAINTEXT") == "1"
        if exposed and self.credentials.current.token and not is_allowed:
            raise Misuse(_DOING, text=f"the bearer token would reach {exposed[0]} in clear text; use https://, or set "
                                      "allow_plaintext or LOCKD_ALLOW_PLAINTEXT=1 if the network encrypts the traffic")

    def start(self) -> None:
        if self.credentials.has_files or not all(gateway.resolver.addresses for gateway in self.all):
            self.workers.start_spare()

    def targets(self) -> list[Target]:
        """Return the URLs, and then the addresses of those that have several. The URL itself prefers the first."""
        targets = list(map(Target, self.all))
        for gateway in self.all:
            if len(addresses := gateway.resolver.addresses) > 1:
                targets += (Target(gateway, address) for address in addresses[1:] + addresses[:1])
        return targets

    def after(self, target: Target) -> Target:
        targets = self.targets()
        return targets[(targets.index(target) + 1) % len(targets) if target in targets else 0]

    def spare(self) -> Target | None:
        """Return the target that would get the renewals next, if it needs a handshake and is another server."""
        used, spare = self.preferred, self.after(self.preferred)
        old, new = (each.address or "".join(each.gateway.resolver.addresses[:1]) for each in (used, spare))
        is_other = spare.gateway is not used.gateway or (old != new and (":" in old) == (":" in new))
        return spare if is_other and spare.gateway.uses_tls else None

    async def use_spare(self, target: Target) -> None:
        """The result is ignored. A gateway that is down now may be back by the time that it is needed."""
        gateway, pool = target.gateway, self.pool(target, is_for_holders=True)
        with contextlib.suppress(Exception), contextlib.ExitStack() as on_failure:
            on_failure.callback((connection := await self.connect(target, pool, lambda: None)).close)
            await connection.send(f"GET {gateway.path}/readyz HTTP/1.1\r\nHost: {gateway.authority}\r\n\r\n".encode())
            await connection.read_document()
            on_failure.pop_all()
            pool.put(connection)

    def note_refusal(self, target: Target) -> None:
        """After a refusal, connections with earlier TLS files are replaced at once."""
        if self.credentials.has_files:
            self.credentials.read_soon()
            for is_for_holders in False, True:
                self.pool(target, is_for_holders).close_outdated(self.credentials.current.tls)

    def pool(self, target: Target, is_for_holders: bool = False) -> Pool:
        """Waiters occupy connections for seconds, so renewals and releases have their own."""
        key = target, is_for_holders
        return self._pools.get(key) or self._pools.setdefault(key, Pool(is_for_holders, self.credentials))

    async def connect(
        self, target: Target, pool: Pool, on_turn: Job, dns_patience: float | None = None, stay: float = 0
    ) -> Connection:
        """Return an idle or a new connection. `on_turn` is called when the request no longer waits for others.
        An urgent renewal gives the `stay` in its own place.

        A TLS handshake costs as much as dozens of renewals. It outlasts its request, and a pause follows a slow one.
        It keeps its place only briefly if only a new connection can lead past a hung gateway.
        """
        if pool.answered <= pool.overdue:  # a busy gateway would have answered by now, so all connections may be broken
            pool.close()
        pool.overdue = -math.inf
        if (connection := pool.take()) or not target.gateway.uses_tls:
            on_turn()
            return connection or await self._dial(target, pool, dns_patience)

        async def shake_hands() -> None:
            began, pause = now(), 0.0
            try:
                if not request.done():
                    on_turn()
                    connection = await self._dial(target, pool, dns_patience)
                    pause = 2 * took if (took := now() - began) > _SLOW_HANDSHAKE_SECONDS else 0
                    pool.put(connection) if request.done() else request.set_result(connection)
            except Exception as error:
                if not request.done():
                    request.set_result(error)
            finally:
                loop.call_later(pause, places.leave, request)

        def start() -> None:
            loop.call_later(ATTEMPT_SECONDS, loop.create_task(shake_hands()).cancel)

        loop, places = asyncio.get_running_loop(), pool.urgent_handshakes if stay else pool.handshakes
        request: asyncio.Future[Connection | Exception] = loop.create_future()
        pool.waiting[request], pool.handshakes.seconds = now(), _HANDSHAKE_SECONDS * (4 if self.targets()[1:] else 1)
        try:
            places.enter(request, start, stay=stay)
            if isinstance(result := await request, Exception):
                raise result
            on_turn()
            return result
        except asyncio.CancelledError:
            if not request.cancelled() and isinstance(result := request.result(), Connection):
                pool.put(result)
            raise
        finally:
            del pool.waiting[request]

    async def _dial(self, target: Target, pool: Pool, dns_patience: float | None) -> Connection:
        gateway, loop = target.gateway, asyncio.get_running_loop()
        context = self.credentials.current.tls
        tls, name = (context, gateway.host.rstrip(".")) if gateway.uses_tls else (None, None)
        addresses = [each for each in await gateway.resolver.resolve(dns_patience) if target.address in ("", each)]
        if not addresses:
            raise Failure(f"{gateway.host} no longer has this address")
        while True:
            try:
                pool.is_connecting = True
                _, connection = await loop.create_connection(
                    lambda: Connection(context), addresses[0], gateway.port, ssl=tls, server_hostname=name)
                if not pool.is_for_holders:
                    self.budget.add(connection)
                return connection
            except OSError as error:
                if isinstance(error, ssl.SSLError):
                    raise
                if error.errno not in (errno.EMFILE, errno.ENFILE):
                    if not (addresses := addresses[1:]):
                        raise
                elif idle := await self._reclaim(target, pool):
                    return idle
            finally:
                pool.is_connecting = False

    async def _reclaim(self, target: Target, pool: Pool) -> Connection | None:
        """No descriptor is free. A holder takes an idle connection from the waiters, or else closes one of theirs."""
        self.budget.note_shortage()
        if pool.is_for_holders:
            if idle := pool.take() or self.pool(target).take():
                self.budget.remove(idle)
                return idle
            if self.budget.close_newest():
                await asyncio.sleep(0)  # the transport closes its socket in a callback
                return None
        raise Failure("too many open files; raise the limit with `ulimit -n`")

    def format_request(self, gateway: Gateway, path: str, fields: Document, used: Snapshot) -> bytes:
        self.credentials.read_if_due()
        authorization = f"Authorization: Bearer {used.token}\r\n" if used.token else ""
        headers = f"HTTP/1.1\r\nHost: {gateway.authority}\r\nUser-Agent: lockd-python\r\n{authorization}"
        if not path.startswith("lease/"):
            return f"GET {gateway.path}/v1/{path}?{urlencode(fields, quote_via=quote)} {headers}\r\n".encode()
        body = json.dumps(fields)  # in ASCII
        return (f"POST {gateway.path}/v1/{path} {headers}Content-Type: application/json\r\n"
                f"Content-Length: {len(body)}\r\n\r\n{body}").encode()

    def close_idle(self, idle_seconds: float = _IDLE_SECONDS) -> None:
        for key, pool in list(self._pools.items()):
            if pool.answered + idle_seconds <= now() and not pool.is_connecting:
                del self._pools[key]
            pool.close(idle_seconds)
            if not pool.is_for_holders and self.budget.is_exceeded():
                pool.close(_SURPLUS_SECONDS, keep=1)
