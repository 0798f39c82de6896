# SPDX-License-Identifier: Apache-2.0
"""The addresses of a gateway's host.

An old address may belong to another server, which must not receive a request or its bearer token. A new connection
therefore awaits a current lookup. If that fails or is slow, the known addresses serve only where the risk is low, or
where a lease is at stake.
"""

from __future__ import annotations

import _socket
import asyncio
import contextlib
import ipaddress
import math
import os

from lockd.core.clock import now
from lockd.web.failure import Failure
from lockd.web.workers import Workers

_LOOKUP_INTERVAL = 1  # a result is current for this time
_STALLED_SECONDS = 10  # after which another lookup may begin
_TRUST_SECONDS = 30  # after a lookup or a response, for which the addresses are unlikely to have another owner
_TRUSTED_PATIENCE = 0.2  # below the shortest hedge delay


class Resolver:
    def __init__(self, host: str, port: int, uses_tls: bool, workers: Workers) -> None:
        self.addresses: list[str] = []
        self._host, self._port, self._workers, self._seed = host, port, workers, os.urandom(8).hex()
        self._lookup: asyncio.Future[str] | None = None  # the latest; its result is an error message
        self._began = self._next_lookup = -math.inf
        self._trusted_until = math.inf if uses_tls else -math.inf  # another server would fail the handshake
        with contextlib.suppress(ValueError):
            self.addresses, self._next_lookup = [str(ipaddress.ip_address(host))], math.inf

    async def resolve(self, patience: float | None) -> list[str]:
        """With `patience`, addresses of any age are returned once the lookup has failed or taken that many seconds."""
        self.look_up()
        if not (lookup := self._lookup):
            return self.addresses
        if not self.addresses:
            patience = None
        elif now() < self._trusted_until:
            patience = _TRUSTED_PATIENCE
        if not lookup.done():
            await asyncio.wait([lookup], timeout=None if patience is None else self._began + patience - now())
        if patience is None and (problem := lookup.result()):
            raise Failure(f"cannot resolve {self._host}: {problem}")
        return self.addresses

    def note_response(self) -> None:
        """The response confirms only one address, so a gateway that is in use is also looked up regularly."""
        if self._lookup:
            self._extend_trust()
            if now() >= self._began + _TRUST_SECONDS:
                self.look_up()

    def look_up(self) -> None:
        """Update the addresses in the background."""
        if now() >= self._next_lookup:
            lookup = asyncio.get_running_loop().create_future()
            self._workers.run(lambda: self._ask_in_thread(lookup))
            self._lookup, self._began, self._next_lookup = lookup, now(), now() + _STALLED_SECONDS

    def _ask_in_thread(self, lookup: asyncio.Future[str]) -> None:
        try:
            rows, problem = _socket.getaddrinfo(self._host, self._port, 0, _socket.SOCK_STREAM), ""  # never patched
        except Exception as error:
            rows, problem = [], str(error) or repr(error)
        with contextlib.suppress(RuntimeError):  # the client is closed
            lookup.get_loop().call_soon_threadsafe(self._adopt, lookup, [row[4][0] for row in rows], problem)

    def _adopt(self, lookup: asyncio.Future[str], addresses: list[str], problem: str) -> None:
        if addresses:
            self._extend_trust()
            if set(addresses) != set(self.addresses):  # each client has its own stable order within a family
                self.addresses = sorted(set(addresses), key=lambda address: (
                    (":" in address) != (":" in addresses[0]), hash(self._seed + address)))
        if lookup is self._lookup:
            self._next_lookup = now() + _LOOKUP_INTERVAL
        lookup.set_result(problem)

    def _extend_trust(self) -> None:
        self._trusted_until = max(self._trusted_until, now() + _TRUST_SECONDS)
