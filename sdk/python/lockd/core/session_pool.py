# SPDX-License-Identifier: Apache-2.0
"""The sessions that Client.lock() and Client.lead() use.

Each lock has a session to itself, because revoking a lock stops the renewal of its whole session. A session whose lease
is healthy is reused afterwards, so that a lock costs only its acquire and its release.
"""

from __future__ import annotations

from lockd.core.engine import Engine, Operation
from lockd.core.session_state import CLOSE_BRIEFLY_MS, Lease, SessionState
from lockd.errors import Error
from lockd.library import atomic

_IDLE_MAX = 32

SessionKey = tuple["float | None", "str | None"]
"""The TTL and the label."""


class SessionPool:
    def __init__(self, engine: Engine) -> None:
        self.engine = engine
        self.successor: SessionPool | None = None
        """The pool for the cluster that has replaced this one in a restore or forced recovery."""
        self._idle: list[tuple[SessionKey, Lease]] = []  # oldest first
        self._releases: dict[str, tuple[Lease, Operation]] = {}  # unconfirmed ones that did not wait, by lock name

    def newest(self) -> SessionPool:
        return self.successor.newest() if self.successor else self

    # ---- Jobs ----

    def take(self, key: SessionKey) -> Lease:
        """Return an idle session, or a new one that is being opened."""
        for entry in reversed([entry for entry in self._idle if entry[0] == key]):
            self._idle.remove(entry)
            if _is_healthy(entry[1]):
                return entry[1]
            entry[1].close(CLOSE_BRIEFLY_MS)
        session = Lease(self.engine, *key, None, None)
        session.pooled = True
        session.open_async()
        return session

    def give_back(self, key: SessionKey, session: Lease) -> None:
        """Keep a session that neither holds nor waits for a lock."""
        if self.engine.closing or not _is_healthy(session):
            session.close(CLOSE_BRIEFLY_MS)
            return
        self._idle.append((key, session))
        if len(self._idle) > _IDLE_MAX:
            self._idle.pop(0)[1].close(CLOSE_BRIEFLY_MS)

    def add_release(self, name: str, session: Lease, release: Operation) -> None:
        """Remember a release that the program does not wait for, until it is confirmed."""
        entry = self._releases[name] = session, release

        def remove() -> None:
            if self._releases.get(name) is entry:
                del self._releases[name]

        release.wakers.add(remove)

    def find_release(self, names: tuple[str, ...], session: Lease) -> Operation | None:
        """Return a release that an acquire in `session` must wait for. The library orders only one session's."""
        for name in names:
            releaser, release = self._releases.get(name, (session, None))
            if release and releaser is not session and not release.is_done():
                return release
        return None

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
