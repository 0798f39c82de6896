# SPDX-License-Identifier: Apache-2.0
"""The sessions that Client.lock() and Client.lead() use.

Each lock has a session to itself, because revoking a lock stops the renewal of its whole session. A session whose lease
is healthy is reused afterwards, so that a lock costs only its acquire and its release.

Direct calls take and return sessions on the caller's thread, where a signal handler can interrupt any statement. Each
such step can therefore be repeated by a job; see Offer.
"""

from __future__ import annotations

from lockd.core.callbacks import Job
from lockd.core.engine import Engine, Operation
from lockd.core.session_state import CLOSE_BRIEFLY_MS, Lease, SessionState
from lockd.errors import Error
from lockd.library import atomic

_IDLE_MAX = 32
_POOL = 0  # as a taker; the number of an Operation is never 0

SessionKey = tuple["float | None", "str | None"]
"""The TTL and the label."""


class Offer:
    """One idle period of a session. Only one taker gets the session, even if the offer is added to the pool again."""

    def __init__(self, key: SessionKey, session: Lease) -> None:
        self.key, self.session = key, session
        self._state: dict[str, int] = {}

    def take(self, taker: int) -> bool:
        """Decides and records the winner in one step."""
        return self._state.setdefault("taker", taker) == taker

    def is_taken_by(self, taker: int) -> bool:
        return self._state.get("taker") == taker


class SessionPool:
    def __init__(self, engine: Engine) -> None:
        self.engine = engine
        self.successor: SessionPool | None = None
        """The pool for the cluster that has replaced this one in a restore or forced recovery."""
        self.collectors: set[Job] = set()
        """For each direct release, the function that returns its session. It stays here after an interrupt."""
        self._idle: dict[Offer, None] = {}  # oldest first
        self._releases: dict[str, tuple[Lease, Operation]] = {}  # unconfirmed ones that did not wait, by lock name

    def newest(self) -> SessionPool:
        return self.successor.newest() if self.successor else self

    # ---- For jobs and direct calls ----

    def offers(self, key: SessionKey) -> list[Offer]:
        """Newest first. This is no generator, because Python discards an interrupt in a generator's finalizer."""
        return [offer for offer in reversed(list(self._idle)) if offer.key == key]

    def take(self, offer: Offer, taker: int) -> bool:
        """Fails if another taker came first, or if the session is no longer healthy."""
        if not _is_healthy(offer.session):
            self.engine.post(self._trim)
            return False
        return self._remove(offer, taker)

    def give_back(self, offer: Offer) -> None:
        """Keep a session that neither holds nor waits for a lock."""
        self._idle[offer] = None
        if len(self._idle) > _IDLE_MAX or self.engine.closing or not _is_healthy(offer.session):
            self.engine.post(self._trim)

    def find_release(self, names: tuple[str, ...], session: Lease) -> Operation | None:
        """Return a release that an acquire in `session` must wait for. The library orders only one session's."""
        for name in names:
            releaser, release = self._releases.get(name, (session, None))
            if release and releaser is not session and not release.is_done():
                return release
        return None

    def _remove(self, offer: Offer, taker: int) -> bool:
        is_taken = offer.take(taker)
        self._idle.pop(offer, None)
        return is_taken

    # ---- Jobs ----

    def open(self, key: SessionKey) -> Lease:
        """Return a new session that is being opened."""
        session = Lease(self.engine, *key, None, None)
        session.pooled = True
        session.open_async()
        return session

    def collect(self) -> None:
        """Recover the sessions of callers that were interrupted after their release."""
        for collect in list(self.collectors):
            collect()

    def _trim(self) -> None:
        kept = 0
        for offer in reversed(list(self._idle)):
            if kept < _IDLE_MAX and not self.engine.closing and _is_healthy(offer.session):
                kept += 1
            elif self._remove(offer, _POOL):
                offer.session.close(CLOSE_BRIEFLY_MS)

    def add_release(self, name: str, session: Lease, release: Operation) -> None:
        """Remember a release that the program does not wait for, until it is confirmed."""
        entry = self._releases[name] = session, release

        def remove() -> None:
            if self._releases.get(name) is entry:
                del self._releases[name]

        release.wakers.add(remove)

    def open_successor(self) -> int:
        """Connect to the new cluster, and return the status."""
        if self.successor is None:
            try:
                self.successor = SessionPool(self.engine.open_successor())
            except Error as error:
                return error.status
        return 0


def _is_healthy(session: Lease) -> bool:
    return not session.closing and atomic.lockd_session_get_state(session.handle) == SessionState.SAFE
