# SPDX-License-Identifier: Apache-2.0
"""The sessions that Client.lock() and Client.lead() use.

Each lock has a session to itself, because revoking a lock stops the renewal of its whole session. A session whose lease
is healthy is reused afterwards, so that a lock costs only its acquire and its release. A few idle sessions are kept for
as long as the client is open. The surplus that many concurrent callers need is closed soon after their last use.

Direct calls take and return sessions on the caller's thread, where a signal handler can interrupt any statement. Each
such step can therefore be repeated by a job; see Offer.
"""

from __future__ import annotations

from collections import deque
from functools import partial

from lockd.core.callbacks import Job
from lockd.core.engine import Engine, Operation
from lockd.core.session_state import CLOSE_BRIEFLY_MS, Lease, SessionState
from lockd.errors import Error
from lockd.library import atomic

_IDLE_MAX = 1024
_KEPT = 32  # the newest idle sessions, which do not expire
_SURPLUS_SECONDS = 1.5  # any other session is closed after one to two such periods without a use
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
        # An index of _idle, newest first. It can list a taken offer. If it lacks one, that session is only not reused.
        self._by_key: dict[SessionKey, deque[Offer]] = {}
        self._is_expiry_scheduled = False
        self._closing: set[Lease] = set()
        self._releases: dict[str, tuple[Lease, Operation]] = {}  # unconfirmed ones that did not wait, by lock name
        engine.close_idle_sessions = self._close_all

    def newest(self) -> SessionPool:
        return self.successor.newest() if self.successor else self

    # ---- For jobs and direct calls ----

    def newest_offer(self, key: SessionKey) -> Offer | None:
        try:
            return self._by_key[key][0]
        except LookupError:
            return None

    def take(self, offer: Offer, taker: int) -> bool:
        """Fails if another taker came first, or if the session is no longer healthy. Either way, the offer is gone."""
        if not _is_healthy(offer.session):
            self.engine.post(partial(self._close, offer))
            taker = _POOL
        return self._remove(offer, taker) and taker != _POOL

    def give_back(self, offer: Offer) -> None:
        """Keep a session that neither holds nor waits for a lock."""
        if len(self._idle) >= _IDLE_MAX or not _is_healthy(offer.session):
            self.engine.post(partial(self._close, offer))
            return
        self._idle[offer] = None
        self._by_key.setdefault(offer.key, deque()).appendleft(offer)
        if self.engine.closing:
            self.engine.post(partial(self._close, offer))
        elif len(self._by_key) > _KEPT:  # with a label for each job, for example, a surplus would never be used
            self.engine.post(self._close_surplus)
        elif len(self._idle) > _KEPT and not self._is_expiry_scheduled:
            self.engine.post(self._schedule_expiry)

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
        try:
            self._by_key[offer.key].remove(offer)
        except (KeyError, ValueError):
            pass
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

    def _surplus(self) -> list[Offer]:
        return list(self._idle)[:-_KEPT]

    def _schedule_expiry(self) -> None:
        if not self._is_expiry_scheduled and (surplus := self._surplus()):
            self._is_expiry_scheduled = self.engine.post_later(_SURPLUS_SECONDS, partial(self._expire, set(surplus)))
            if not self._is_expiry_scheduled:
                self._close_surplus()

    def _expire(self, earlier_surplus: set[Offer]) -> None:
        """A session that was used in the meantime has another offer."""
        self._is_expiry_scheduled = False
        for offer in earlier_surplus.intersection(self._surplus()):
            self._close(offer)
        self._schedule_expiry()

    def _close_surplus(self) -> None:
        for offer in self._surplus():
            self._close(offer)
        for key in list(self._by_key):
            if not self._by_key[key]:
                del self._by_key[key]

    def _close_all(self, then: Job) -> None:
        """Call `then` once the cluster has confirmed the closes, including earlier ones, or they have timed out."""
        self.collect()
        for offer in list(self._idle):
            self._close(offer)
        _when_closed(list(self._closing), then)

    def _close(self, offer: Offer) -> None:
        session = offer.session
        if self._remove(offer, _POOL):
            self._closing.add(session)
            session.closed.when_done(partial(self._closing.discard, session))
            session.close(CLOSE_BRIEFLY_MS)

    def add_release(self, name: str, session: Lease, release: Operation) -> None:
        """Remember a release that the program does not wait for, until it is confirmed."""
        entry = self._releases[name] = session, release

        def remove() -> None:
            if self._releases.get(name) is entry:
                del self._releases[name]

        release.when_done(remove)

    def open_successor(self) -> int:
        """Connect to the new cluster, and return the status."""
        if self.successor is None:
            try:
                self.successor = SessionPool(self.engine.open_successor())
            except Error as error:
                return error.status
        return 0


def _when_closed(sessions: list[Lease], then: Job) -> None:
    while sessions:
        closed = sessions.pop().closed
        if not closed.is_done():
            closed.when_done(partial(_when_closed, sessions, then))
            return
    then()


def _is_healthy(session: Lease) -> bool:
    return not session.closing and atomic.lockd_session_get_state(session.handle) == SessionState.SAFE
