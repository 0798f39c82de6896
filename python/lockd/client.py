# SPDX-License-Identifier: Apache-2.0
"""The blocking client, which connects to a cluster and creates sessions and event streams."""

from __future__ import annotations

from collections.abc import Callable

from lockd.core.engine import Engine, with_grace
from lockd.core.read import Holder as Holder
from lockd.core.read import HolderRead
from lockd.core.signal_safe_context import Scope
from lockd.library import check_timeout
from lockd.observation import Observation
from lockd.session import Session, SessionState
from lockd.watch import Watch


class Client(Scope):
    """Keeps a connection to each node of a cluster and follows its leader.

    The constructor does not wait for a connection. The first call that needs the cluster reports any failure.

    Args:
        endpoints: "host:port,host:port". Defaults to $LOCKD_ENDPOINTS, then to 127.0.0.1:7600.
        owner: User name shown with each session. Defaults to the current user.
        host: Host name shown with each session. Defaults to this host.
    """

    def __init__(self, endpoints: str | None = None, *, owner: str | None = None, host: str | None = None) -> None:
        self._engine = Engine(endpoints, owner, host)
        super().__init__(self._engine, self._engine.close)
        self._engine.start()

    def session(
        self,
        ttl: float | None = None,
        *,
        label: str | None = None,
        on_state: Callable[[SessionState], None] | None = None,
        timeout: float | None = 10.0,
    ) -> Session:
        """Open a session, whose lease is renewed in the background until the session is closed.

        Args:
            ttl: Length of the lease in seconds. The default is 10, or the cluster's minimum if that is higher.
            label: Description shown in session and lock listings.
            on_state: Called in the background for each change of the session's state.
            timeout: Seconds to wait for the cluster. None waits indefinitely.
        """
        return Session(self, ttl, label, on_state, timeout)

    def observe(self, election: str, after: int = 0) -> Observation:
        """Return a stream of an election's leader changes, or of a lock's holder changes.

        The stream starts with the current state. To resume instead, pass the last event's revision as `after`.
        """
        return Observation(self, election, after)

    def watch(self, prefix: str = "", resume: str | None = None, *, timeout: float | None = 2.0) -> Watch:
        """Return a stream of events for all locks whose names start with `prefix`.

        Every event after the call returns is delivered or reported as a gap. The call waits up to `timeout` seconds
        for the watch to start. If it starts later, the stream reports a gap.

        To continue an earlier watch instead, pass the `resume` cursor of that watch or of its last event.
        """
        return Watch(self, prefix, resume, timeout)

    def holder(self, name: str, *, timeout: float | None = 10.0) -> Holder | None:
        """Return the holder of a lock or the leader of an election, or None if there is none."""
        read = HolderRead(self._engine, name, timeout)
        try:
            read.run(read.send, with_grace(timeout))
        finally:
            read.abandoned = True
        return read.holder

    def close(self, timeout: float | None = 10.0) -> None:
        """Close the client and its streams. Sessions that are still open keep their locks until they expire.

        After `timeout` seconds, the call returns and closing continues in the background.
        """
        engine, timeout = self._engine, check_timeout(timeout)
        if not engine.has_ended():
            engine.check_may_wait(engine.closed.doing)
            engine.post(engine.close)
            engine.closed.wait_for(engine.closed.is_done, timeout)

    def _exited(self, error: BaseException | None) -> None:
        self.close()
