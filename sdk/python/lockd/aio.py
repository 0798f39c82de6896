# SPDX-License-Identifier: Apache-2.0
"""The asyncio API. Its classes mirror those of the package lockd, whose docstrings describe the arguments.

    import lockd.aio

    async with lockd.aio.Client() as client, client.lock("jobs/nightly") as guard:
        print("token", guard.token)

A method that creates a session, a lock or a stream can be awaited or used in `async with`. If a task is cancelled in
such a method, the request is withdrawn and a late result is released. A release or close that has begun continues
after a cancellation.

The objects belong to one event loop and are not thread-safe. Callbacks run on that loop; an `async def` callback
runs as a task.
"""

from __future__ import annotations

import time
from collections.abc import Awaitable, Callable, Coroutine, Generator, Sequence
from contextlib import AbstractAsyncContextManager
from functools import partial
from types import TracebackType
from typing import Any, Generic, TypeVar

from lockd import aio_guard
from lockd.aio_guard import Guard, GuardedBlock, Result
from lockd.backend import FilePath, SSLContext, WebSettings, open_backend
from lockd.client_base import ClientBase
from lockd.core import nesting
from lockd.core.claim import Claim, ClaimBase, GrantClaim, Recall
from lockd.core.engine import GRACE, deadline_after, time_until, with_grace
from lockd.core.claim_with_options import HoldBase, HoldClaim
from lockd.core.session_state import DEFAULT_TIMEOUT, SessionBase, SessionState
from lockd.core.session_state import Lease as SessionLease
from lockd.core.asyncio_engine import LoopEngine, explain_sizes, run, wait_for, wait_for_signal
from lockd.core.lock_options import LockOptions, to_names
from lockd.core.named_lease import LeaseAcquire, LeaseBase, LeaseOptions, LeaseState
from lockd.core.read import Holder, LocksRead, Read, Row, SessionInfo, SessionsRead
from lockd.core.subscription import Item, Subscription, until_next_check
from lockd.library import check_timeout, to_cooldown_ms, to_ms
from lockd.observation import Event
from lockd.watch import News, PrefixSubscription

__all__ = ["Client", "Guard", "Hold", "Lease", "Lock", "Observation", "Pending", "Session", "Stream", "Watch"]

_Resource = TypeVar("_Resource", bound="_Scope")


class _Scope:
    async def __aenter__(self: _Resource) -> _Resource:
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        await self._exit(error)

    async def _exit(self, error: BaseException | None) -> None:
        """Post the cleanup job before the first suspension, so that a cancellation cannot prevent it."""
        raise NotImplementedError


class Pending(Coroutine[Any, Any, _Resource]):
    """A coroutine that returns a resource. In `async with`, it also releases the resource at the end of the block."""

    def __init__(self, coroutine: Coroutine[Any, Any, _Resource]) -> None:
        self._coroutine = coroutine

    def __await__(self) -> Generator[Any, None, _Resource]:
        return self._coroutine.__await__()

    def send(self, value: Any) -> Any:
        return self._coroutine.send(value)

    def throw(self, *error: Any) -> Any:
        return self._coroutine.throw(*error)

    def close(self) -> None:
        self._coroutine.close()

    async def __aenter__(self) -> _Resource:
        self._resource = await self._coroutine
        return self._resource

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        await self._resource._exit(error)


class Client(ClientBase, _Scope):
    """See lockd.Client. The client attaches to the running event loop when it is first used."""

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
        self._start(open_backend(LoopEngine, endpoints, owner, host, web))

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
        release_nowait: bool = False,
        shared: bool = False,
        permits: tuple[int, int] | None = None,
        once_per: float | None = None,
    ) -> AbstractAsyncContextManager[Guard]:
        """Hold a lock for an `async with` block, and cancel the block when it should stop.

        As with asyncio.timeout(), the block receives CancelledError. If that leaves the block, it becomes Recalled or
        LockLost. A block that catches it can drain; it is cancelled once more if the lock then ends. If the lock was
        lost, leaving the block normally raises LockLost too.
        """
        options = LockOptions(
            to_names(name), value, ttl, label, margin, lock_delay, max_hold, release_nowait, shared, permits, once_per
        )
        return GuardedBlock(self, partial(self._backend.new_request, options, wait, timeout))

    async def lead(
        self,
        name: str,
        work: Callable[[Guard], Awaitable[Result]],
        value: str | None = None,
        *,
        ttl: float | None = None,
        label: str | None = None,
        margin: float | None = None,
        lock_delay: float = 0,
        max_hold: float = 0,
    ) -> Result:
        """Await `work(guard)` each time that this process is elected, and cancel it as lock() does.

        Cancelling this call cancels `work`, waits for it and releases the lock.
        """
        options = LockOptions((name,), value, ttl, label, margin, lock_delay, max_hold)
        return await aio_guard.lead(self, options, work)

    def session(
        self,
        ttl: float | None = None,
        *,
        label: str | None = None,
        on_state: Callable[[SessionState], object] | None = None,
        timeout: float | None = 10.0,
    ) -> Pending[Session]:
        """Open a session. Raises Deadline if the cluster does not answer within `timeout` seconds."""
        self._backend.check_supports("session")
        return Pending(Session(self, SessionLease(self._engine, ttl, label, on_state, timeout))._open(timeout))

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
    ) -> Pending[Lease]:
        """Acquire a lock without a session. Nothing renews it in the background."""
        options = LeaseOptions(
            value, ttl, wait, timeout, request_id, label, lock_delay, max_hold, unless_cooldown, shared, permits
        )
        acquire = self._backend.new_lease_acquire(name, options)
        return Pending(_acquire_lease(self, acquire))

    def lease(self, name: str, token: int, request_id: str | None = None) -> Lease:
        """Return an existing lease, such as one that another process has acquired."""
        return Lease(self, self._backend.new_lease_state(name, token, request_id))

    async def withdraw_lease(self, name: str, request_id: str, *, timeout: float | None = 10.0) -> None:
        """Remove a request from the queue, or release its lease. Succeeds also if there is neither."""
        withdrawal = self._backend.new_withdrawal(name, request_id, timeout)
        await run(withdrawal, withdrawal.send, withdrawal.patience)

    def observe(self, election: str, after: int = 0) -> Pending[Observation]:
        """Return a stream of an election's leader changes, or of a lock's holder changes."""
        return Pending(Observation(self, self._backend.new_observation(election, after))._open())

    def watch(self, prefix: str = "", resume: str | None = None, *, timeout: float | None = 2.0) -> Pending[Watch]:
        """Return a stream of events for all locks whose names start with `prefix`."""
        self._backend.check_supports("watch")
        return Pending(Watch(self, PrefixSubscription(self._engine, prefix, resume, timeout))._open())

    async def holder(self, name: str, *, timeout: float | None = 10.0) -> Holder | None:
        """Return the holder of a lock or the leader of an election, or None if there is none."""
        holders = await self._read(self._backend.new_holder_read(name, timeout), timeout)
        return holders[0] if holders else None

    async def list_locks(self, prefix: str = "", *, timeout: float | None = 10.0) -> list[Holder]:
        """Return the held locks whose names start with `prefix`, sorted by name."""
        self._backend.check_supports("list_locks")
        return await self._read(LocksRead(self._engine, prefix, timeout), timeout)

    async def list_sessions(self, *, timeout: float | None = 10.0) -> list[SessionInfo]:
        """Return the sessions of all clients."""
        self._backend.check_supports("list_sessions")
        return await self._read(SessionsRead(self._engine, timeout), timeout)

    async def close(self, timeout: float | None = 10.0) -> None:
        """Close the client and its streams. Sessions that are still open keep their locks until they expire."""
        deadline = deadline_after(timeout)
        engines = [engine for engine in self._begin_close() if not engine.has_ended()]
        for engine in engines:
            engine.check_may_wait(engine.closed.doing)
            engine.post(engine.close)
        for engine in engines:
            await wait_for(engine.closed, engine.closed.is_done, time_until(deadline))

    async def _read(self, read: Read[Row], timeout: float | None) -> list[Row]:
        try:
            await run(read, read.send, with_grace(timeout))
        finally:
            read.abandoned = True
        return read.rows

    async def _exit(self, error: BaseException | None) -> None:
        await self.close()


async def _acquire_lease(client: Client, acquire: LeaseAcquire) -> Lease:
    try:
        await run(acquire, acquire.send, acquire.patience)
        return Lease(client, acquire.state)
    except BaseException as error:
        acquire.engine.post(acquire.abandon)
        await explain_sizes(acquire, error)
        raise


class Lease(_Scope, LeaseBase):
    """See lockd.Lease. Created by Client.acquire_lease() or Client.lease()."""

    def __init__(self, client: Client, state: LeaseState) -> None:
        self._client, self._state = client, state

    async def renew(self, *, ttl: float | None = None, value: str | None = None, timeout: float | None = 10.0) -> None:
        """Restart the TTL. Optionally change the TTL or the published value."""
        renewal = self._state.new_renewal(ttl, value, timeout)
        await run(renewal, renewal.send, renewal.patience)

    async def release(self, *, cooldown: float = 0, timeout: float | None = 10.0) -> None:
        """End the lease, and keep the lock unavailable for `cooldown` seconds."""
        release = self._state.new_release(cooldown, timeout)
        await run(release, release.send, release.patience)

    async def _exit(self, error: BaseException | None) -> None:
        release = self._state.new_release(0, DEFAULT_TIMEOUT)
        if error is None:
            await run(release, release.send_unless_released, release.patience)
        elif not release.engine.is_forked():
            release.engine.post(release.send_unless_released)
            await wait_for(release, release.is_done, GRACE)


class Session(_Scope, SessionBase):
    """See lockd.Session. Created by Client.session()."""

    def __init__(self, client: Client, lease: SessionLease) -> None:
        self._client, self._lease = client, lease

    def acquire(
        self,
        name: str,
        value: str | None = None,
        *,
        wait: float | None = None,
        timeout: float | None = None,
        on_recall: Callable[[Recall], object] | None = None,
    ) -> Pending[Lock]:
        """Acquire an exclusive lock."""
        claim = GrantClaim(self._lease, name, value, wait, timeout, on_recall)
        return Pending(_acquire(claim, lambda: Lock(self, claim)))

    def acquire_with(
        self,
        *names: str,
        value: str | None = None,
        wait: float | None = None,
        timeout: float | None = None,
        shared: bool = False,
        permits: tuple[int, int] | None = None,
        cache: bool = False,
        unless_cooldown: bool = False,
        unless_deadlock: bool = False,
        lock_delay: float = 0,
        max_hold: float = 0,
        on_recall: Callable[[Recall], object] | None = None,
        release_nowait: bool = False,
    ) -> Pending[Hold]:
        """Acquire one or more locks with options. If the call fails, none of them is held."""
        claim = HoldClaim(
            self._lease,
            names,
            value=value,
            wait=wait,
            timeout=timeout,
            shared=shared,
            permits=permits,
            cache=cache,
            unless_cooldown=unless_cooldown,
            unless_deadlock=unless_deadlock,
            lock_delay_ms=to_cooldown_ms(lock_delay, "lock_delay"),
            max_hold_ms=to_cooldown_ms(max_hold, "max_hold"),
            on_recall=on_recall,
            release_nowait=release_nowait,
        )
        nesting.check(claim.engine, names, wait)

        def make_hold() -> Hold:
            if shared:  # permits are often acquired for other tasks
                nesting.remember(claim)
            return Hold(self, claim)

        return Pending(_acquire(claim, make_hold))

    def campaign(
        self,
        election: str,
        value: str,
        *,
        wait: float | None = None,
        timeout: float | None = None,
        on_recall: Callable[[Recall], object] | None = None,
    ) -> Pending[Lock]:
        """Wait to become leader and publish `value`, such as an address. Release the returned lock to resign."""
        return self.acquire(election, value, wait=wait, timeout=timeout, on_recall=on_recall)

    async def close(self, timeout: float | None = 10.0) -> bool:
        """Close the session and release its locks. Returns False if the cluster did not confirm the close."""
        lease, timeout_ms = self._lease, to_ms(timeout, "timeout")
        if lease.engine.is_forked():
            return True
        if not lease.closed.is_done():
            lease.engine.check_may_wait(lease.closed.doing)
            lease.engine.post(partial(lease.close, timeout_ms))
            await wait_for(lease.closed, lease.closed.is_done, with_grace(timeout))
        return lease.is_confirmed_closed()

    async def _open(self, timeout: float | None) -> Session:
        try:
            await run(self._lease, self._lease.open_async, timeout)
        except BaseException:
            self._lease.engine.post(self._lease.abandon_async)
            raise
        return self

    async def _exit(self, error: BaseException | None) -> None:
        await self.close()


async def _acquire(claim: Claim, make_result: Callable[[], _Resource]) -> _Resource:
    try:
        await run(claim, claim.acquire, claim.timeout)
        claim.check_grant()
        return make_result()
    except BaseException as error:
        claim.engine.post(claim.abandon)
        await explain_sizes(claim, error)
        raise


class _Held(_Scope, ClaimBase):
    def __init__(self, session: Session, claim: Claim) -> None:
        self.session = session
        self._claim = claim

    async def wait_recalled(self, timeout: float | None = None) -> Recall | None:
        """Wait until the lock is recalled or lost, and return `recall`. Returns None after `timeout` seconds."""
        self._claim.engine.check_may_wait(self._claim.subject.after("waiting for a recall of"))
        self._claim.is_watched = True
        await wait_for_signal(self._claim, self._claim.get_recall, check_timeout(timeout))
        return self.recall

    async def wait_lost(self, timeout: float | None = None) -> bool:
        """Wait until `recall` is TAKEN and return True. Returns False after `timeout` seconds."""
        self._claim.engine.check_may_wait(self._claim.subject.after("waiting for the loss of"))
        self._claim.is_watched = True
        return await wait_for_signal(self._claim, self._claim.is_lost, check_timeout(timeout))

    async def set_value(self, value: str, *, timeout: float | None = 10.0) -> None:
        """Publish another value for each held lock. Raises NotHolder unless the locks are held exclusively."""
        operation, job = self._claim.new_value_change(value)
        await run(operation, job, check_timeout(timeout))

    async def _release(self, cooldown_ms: int, timeout: float | None) -> None:
        operation = self._claim.new_release()
        await run(operation, partial(self._claim.release, operation, cooldown_ms), check_timeout(timeout))

    async def _exit(self, error: BaseException | None) -> None:
        left = self._claim.left
        if left.engine.is_forked():
            return
        left.engine.post(self._claim.leave)
        if not isinstance(error, GeneratorExit):  # a coroutine that is being destroyed cannot wait
            left.engine.check_may_wait(left.doing)
            await wait_for(left, left.is_done, DEFAULT_TIMEOUT if error is None else GRACE)
            self._claim.check_left(error)


class Lock(_Held):
    """See lockd.Lock. Leaving its `async with` block releases it."""

    def __init__(self, session: Session, claim: GrantClaim) -> None:
        super().__init__(session, claim)
        self.name, self.token, self.revision = claim.name, claim.token, claim.revision

    async def release(self, *, timeout: float | None = 10.0) -> None:
        """Release the lock. Raises SessionExpired or NotHolder if the lock had already been lost."""
        await self._release(0, timeout)


class Hold(_Held, HoldBase):
    """See lockd.Hold. Leaving its `async with` block releases the locks."""

    _claim: HoldClaim

    async def share(self, timeout: float | None = 10.0) -> None:
        """Downgrade to shared mode and get a new token. Raises NotHolder unless this is a single exclusive lock."""
        operation = self._claim.new_downgrade()
        await run(operation, partial(self._claim.downgrade, operation, to_ms(timeout, "timeout")), with_grace(timeout))

    async def release(self, cooldown: float = 0, *, timeout: float | None = 10.0) -> None:
        """Release the locks, and keep them unavailable for `cooldown` seconds."""
        await self._release(to_cooldown_ms(cooldown, "cooldown"), timeout)


_Stream = TypeVar("_Stream", bound="Stream[Any]")


class Stream(_Scope, Generic[Item]):
    """An ordered stream that buffers events until they are read. A cancelled read loses no event.

    Use `async for` or call next_event(). Iteration ends when the stream or its client is closed.
    """

    def __init__(self, client: Client, subscription: Subscription[Item]) -> None:
        self._client, self._subscription = client, subscription

    async def next_event(self, timeout: float | None = None) -> Item | None:
        """Return the next event, or None if `timeout` seconds pass or the stream is closed.

        Raises Denied and Unreachable as the blocking interface does.
        """
        subscription, left = self._subscription, check_timeout(timeout)
        subscription.engine.check_may_wait(subscription.doing)
        started = time.monotonic()
        while True:
            is_last = subscription.has_ended() or left == 0
            event = subscription.pop()
            if event is not None or is_last:
                return event
            await wait_for(subscription, subscription.is_readable, until_next_check(left))
            left = None if timeout is None else max(0, started + timeout - time.monotonic())

    def __aiter__(self: _Stream) -> _Stream:
        return self

    async def __anext__(self) -> Item:
        event = await self.next_event()
        if event is None:
            raise StopAsyncIteration
        return event

    async def close(self) -> None:
        """Stop the stream. Buffered events can still be read."""
        engine = self._subscription.engine
        if not engine.has_ended():
            engine.check_may_wait(self._subscription.closed.doing)
            engine.post(self._subscription.close)

    async def _open(self: _Stream) -> _Stream:
        try:
            await run(self._subscription, self._subscription.subscribe, None)
            await self._await_start()
        except BaseException:
            self._subscription.engine.post(self._subscription.close)
            raise
        return self

    async def _await_start(self) -> None:
        """Wait until the cluster has confirmed the stream, if events could be missed otherwise."""

    async def _exit(self, error: BaseException | None) -> None:
        await self.close()


class Observation(Stream[Event]):
    """Delivers each leader change once, in order. Created by Client.observe()."""


class Watch(Stream[News]):
    """Delivers each lock event once, in order for each lock. Created by Client.watch()."""

    _subscription: PrefixSubscription

    @property
    def resume(self) -> str:
        """The cursor with which Client.watch() continues after the events read so far, even if there were none."""
        return self._subscription.resume

    async def _await_start(self) -> None:
        await wait_for(self._subscription, self._subscription.is_started, self._subscription.start_timeout)
        self._subscription.raise_if_refused()
