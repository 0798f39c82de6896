# SPDX-License-Identifier: Apache-2.0
"""The blocking client, which connects to a cluster and creates sessions and event streams."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from lockd import guard
from lockd.backend import FilePath, SSLContext, WebSettings, open_backend
from lockd.client_base import ClientBase
from lockd.core import size_check
from lockd.core.engine import Engine, deadline_after, time_until, with_grace
from lockd.core.lock_options import LockOptions, to_names
from lockd.core.named_lease import LeaseOptions
from lockd.core.read import Holder as Holder
from lockd.core.read import LocksRead, Read, Row, SessionInfo, SessionsRead
from lockd.core.signal_safe_context import Scope
from lockd.guard import Cancellation, Guard, Result, to_cancellation
from lockd.lease import Lease
from lockd.observation import Observation
from lockd.session import Session, SessionState
from lockd.watch import Watch


class Client(ClientBase, Scope):
    """Connects to the nodes of a cluster with the C library, or to its lockd-web gateways over HTTP.

    The constructor does not wait for a connection. The first call that needs the cluster reports any failure. A
    client that is dropped without close() causes a ResourceWarning, and is closed once it holds no lock.

    Args:
        endpoints: "host:port,host:port". Defaults to $LOCKD_ENDPOINTS, lockctl.conf or 127.0.0.1:7600. URLs, as in
            "https://a:7680,https://b:7680", select HTTP. Without the C library, the default is $LOCKD_GATEWAYS.
        owner: User name shown with each session. Defaults to the current user.
        host: Host name shown with each session. Defaults to this host.
        bearer_token: For HTTP, the token of a gateway user. Defaults to $LOCKD_BEARER_TOKEN.
        ssl_context: For HTTPS, instead of `ca_file`, `cert_file` and `key_file`.
        bearer_token_file: A file with the token, instead of `bearer_token`. Defaults to $LOCKD_BEARER_TOKEN_FILE.
        ca_file: For HTTPS, the CAs to trust. Defaults to $LOCKD_TLS_CA, then to the system's CAs.
        cert_file: For HTTPS, a client certificate with any intermediate certificates.
        key_file: Its unencrypted key, unless `cert_file` contains it.
        shuffle_gateways: Use the URLs in a random order, which spreads clients over the gateways.
        allow_plaintext: Permit a bearer token with http:// URLs outside loopback, for example in a service mesh that
            encrypts the traffic. Without it or LOCKD_ALLOW_PLAINTEXT=1, such a URL raises Misuse.

    The client follows changes of these files, and keeps the last valid contents of an unusable one.

    Over HTTP, `owner`, `host`, session(), watch() and the two lists raise Misuse.
    """

    def __init__(
        self,
        endpoints: str | None = None,
        *,
        owner: str | None = None,
        host: str | None = None,
        bearer_token: str | None = None,
        ssl_context: SSLContext | None = None,
        bearer_token_file: FilePath | None = None,
        ca_file: FilePath | None = None,
        cert_file: FilePath | None = None,
        key_file: FilePath | None = None,
        shuffle_gateways: bool = False,
        allow_plaintext: bool = False,
    ) -> None:
        web = WebSettings(bearer_token, ssl_context, bearer_token_file, ca_file, cert_file, key_file, shuffle_gateways,
                          allow_plaintext)
        backend = open_backend(Engine, endpoints, owner, host, web)
        super().__init__(backend.engine, backend.engine.close)
        self._start(backend)

    def lock(
        self,
        name: str | Sequence[str],
        value: str | None = None,
        *,
        ttl: float | None = None,
        wait: float | None = None,
        timeout: float | None = None,
        label: str | None = None,
        margin: float | None = None,
        lock_delay: float = 0,
        max_hold: float = 0,
        cancellation: Cancellation | None = None,
        release_nowait: bool = False,
        shared: bool = False,
        permits: tuple[int, int] | None = None,
        once_per: float | None = None,
    ) -> Guard:
        """Acquire a lock for a `with` block. The client opens, renews and replaces the session.

        This call acquires the lock, and its result serves one block: entering it again raises Misuse. As a
        decorator, the result releases the lock and raises TypeError.

        The block should stop when the guard has a `stop_reason`. If the lock was lost or its lease reached the margin
        before the end of the block, leaving it raises LockLost, unless the block has raised an exception. A lost lock
        is never acquired again.

        Args:
            name: Name of the lock, or a list of up to 64 distinct names. The call acquires all of them or none, in
                sorted order, and the block is asked to stop if any of them is lost.
            value: Text that other clients can read while the lock is held.
            ttl: Length of the lease in seconds. The default is 10, or the cluster's minimum if that is higher.
            wait: Maximum seconds to wait. None waits through any outage, and 0 does not queue.
            timeout: Maximum seconds for this call, as for Session.acquire().
            label: Description shown with the holder.
            margin: The code is asked to stop when this many seconds of the lease remain. The default is a tenth of
                the TTL, and the maximum is half of it.
            lock_delay: Seconds for which the lock stays unavailable if the lease expires.
            max_hold: Seconds after which the lock is recalled. 0 means never.
            cancellation: Ends the wait with Cancelled, or asks the block to stop.
            release_nowait: Leave the block without waiting for the cluster to confirm the release. Other clients can
                find the lock held a moment longer, and only a loss that this client has heard of raises LockLost.
            shared: Acquire in shared mode, like a read lock.
            permits: (count, size) acquires `count` permits of a semaphore that has `size` permits.
            once_per: Run the block at most once in this many seconds, measured from the grant. The call raises Skipped
                if the lock is held or in cooldown. The end of the block, even by an exception, starts a cooldown for
                the rest of the period on every name, unless the block calls Guard.decline_cooldown(). A crash or a
                loss of the lock starts `lock_delay` instead.

        Raises Held, WaitExpired and Deadline as Session.acquire() does. The request is then withdrawn.
        """
        options = LockOptions(
            to_names(name), value, ttl, label, margin, lock_delay, max_hold, release_nowait, shared, permits, once_per
        )
        return guard.acquire(self, self._backend.new_request(options, wait, timeout), to_cancellation(cancellation))

    def lead(
        self,
        name: str,
        work: Callable[[Guard], Result],
        value: str | None = None,
        *,
        ttl: float | None = None,
        label: str | None = None,
        margin: float | None = None,
        lock_delay: float = 0,
        max_hold: float = 0,
        cancellation: Cancellation | None = None,
    ) -> Result | None:
        """Call `work(guard)` each time that this process is elected. The other arguments are those of lock().

        The campaign continues through any outage. If `work` returns or raises a lockd.Error after a recall, a
        revocation or a loss, the lock is released and the campaign begins again. Otherwise, the result or exception of
        `work` ends the call. After a cancellation, the call waits for `work`, releases the lock and returns the result
        of `work`, or None if there is none.

        Permanent errors end the call, such as Invalid, Denied, or Unreachable for a rejected certificate.
        """
        options = LockOptions((name,), value, ttl, label, margin, lock_delay, max_hold)
        return guard.lead(self, options, work, to_cancellation(cancellation))

    def session(
        self,
        ttl: float | None = None,
        *,
        label: str | None = None,
        on_state: Callable[[SessionState], object] | None = None,
        timeout: float | None = 10.0,
    ) -> Session:
        """Open a session, whose lease is renewed in the background until the session is closed.

        Args:
            ttl: Length of the lease in seconds. The default is 10, or the cluster's minimum if that is higher.
            label: Description shown in session and lock listings.
            on_state: Called in the background for each change of the session's state.
            timeout: Seconds to wait for the cluster. None waits indefinitely.
        """
        self._backend.check_supports("session")
        return Session(self, ttl, label, on_state, timeout)

    def acquire_lease(
        self,
        name: str,
        value: str | None = None,
        *,
        ttl: float | None = None,
        wait: float | None = None,
        timeout: float | None = None,
        request_id: str | None = None,
        label: str | None = None,
        lock_delay: float = 0,
        max_hold: float = 0,
        unless_cooldown: bool = False,
        shared: bool = False,
        permits: tuple[int, int] | None = None,
    ) -> Lease:
        """Acquire a lock without a session. Nothing renews it in the background.

        Args:
            name, value, wait, timeout: As for Session.acquire().
            ttl: The lease expires this many seconds after its last renewal. The default is that of a session.
            request_id: A new random string for each attempt. A call with the same ID, in any process, finds the same
                grant or queue position. When `wait` ends, the call raises Queued: repeat it or call withdraw_lease().
            label: Description shown with the holder.
            lock_delay: Seconds for which the lock stays unavailable if the lease expires.
            max_hold: Seconds after which the lock is recalled. 0 means never.
            unless_cooldown: Raise InCooldown instead of waiting for a cooldown to end.
            shared, permits: As for Session.acquire_with(). A shared lease requires a `request_id`.
        """
        options = LeaseOptions(
            value, ttl, wait, timeout, request_id, label, lock_delay, max_hold, unless_cooldown, shared, permits
        )
        acquire = self._backend.new_lease_acquire(name, options)
        jobs, abandon = acquire.engine.jobs, acquire.abandon
        try:
            acquire.run(acquire.send, acquire.patience)
            return Lease(self, acquire.state)
        except BaseException as error:
            jobs.put(abandon)  # calls no Python function, so a signal handler cannot prevent it
            size_check.explain(acquire, error)
            raise

    def lease(self, name: str, token: int, request_id: str | None = None) -> Lease:
        """Return an existing lease, such as one that another process has acquired. `remaining` is 0 until renew().

        A shared lease also needs the `request_id` of its acquire.
        """
        return Lease(self, self._backend.new_lease_state(name, token, request_id))

    def withdraw_lease(self, name: str, request_id: str, *, timeout: float | None = 10.0) -> None:
        """Remove a request from the queue, or release its lease. Succeeds also if there is neither.

        The request ID must not be used again.
        """
        withdrawal = self._backend.new_withdrawal(name, request_id, timeout)
        withdrawal.run_release(withdrawal.send, withdrawal.patience)

    def observe(self, election: str, after: int = 0) -> Observation:
        """Return a stream of an election's leader changes, or of a lock's holder changes.

        The stream starts with the current state. To resume instead, pass the last event's revision as `after`.
        """
        return Observation(self, election, after)

    def watch(self, prefix: str = "", resume: str | None = None, *, timeout: float | None = 2.0) -> Watch:
        """Return a stream of events for all locks whose names start with `prefix`.

        Every event after the call returns is delivered or reported as a gap. The call waits up to `timeout` seconds
        for the watch to start. If it starts later, the stream reports a gap. If the cluster has too many watches, the
        call or the stream raises Limit.

        To continue an earlier watch instead, pass the `resume` cursor of that watch or of its last event.
        """
        self._backend.check_supports("watch")
        return Watch(self, prefix, resume, timeout)

    def holder(self, name: str, *, timeout: float | None = 10.0) -> Holder | None:
        """Return the holder of a lock or the leader of an election, or None if there is none."""
        holders = self._read(self._backend.new_holder_read(name, timeout), timeout)
        return holders[0] if holders else None

    def list_locks(self, prefix: str = "", *, timeout: float | None = 10.0) -> list[Holder]:
        """Return the held locks whose names start with `prefix`, sorted by name. A shared lock shows one holder.

        A long list is read in pages, so it is not a snapshot of one moment.
        """
        self._backend.check_supports("list_locks")
        return self._read(LocksRead(self._engine, prefix, timeout), timeout)

    def list_sessions(self, *, timeout: float | None = 10.0) -> list[SessionInfo]:
        """Return the sessions of all clients."""
        self._backend.check_supports("list_sessions")
        return self._read(SessionsRead(self._engine, timeout), timeout)

    def close(self, timeout: float | None = 10.0) -> None:
        """Close the client and its streams. Sessions that are still open keep their locks until they expire.

        The same applies to a lock of lock() or lead() whose code still runs. Its guard reports LOST at once.
        Waiting acquires are cancelled, which takes up to 3 s if the cluster does not respond; see lockd_close(3).
        Over HTTP, the guard reports CANCELLED, and the end of the code still releases the lock.

        After `timeout` seconds, the call returns and closing continues in the background.
        """
        deadline = deadline_after(timeout)
        for engine in self._begin_close():
            if not engine.has_ended():
                engine.check_may_release(engine.closed.doing)
                engine.post(engine.close)
                engine.post_barrier()
                engine.closed.wait_for(engine.closed.is_done, time_until(deadline))

    def _read(self, read: Read[Row], timeout: float | None) -> list[Row]:
        try:
            read.run(read.send, with_grace(timeout))
        finally:
            read.abandoned = True
        return read.rows

    def _exited(self, error: BaseException | None) -> None:
        self.close()
