# SPDX-License-Identifier: Apache-2.0
"""Reading locks and sessions."""

from __future__ import annotations

import ctypes
from collections.abc import Callable
from dataclasses import dataclass
from typing import Generic, TypeVar

from lockd.core.engine import ATTEMPT_MS, Engine, Operation
from lockd.errors import NotFound, about
from lockd.library import NAME_RULE, LockInfo, LockList, SessionList, library, to_bytes, to_ms
from lockd.library import SessionInfo as SessionRecord

Row = TypeVar("Row")

_LIST_ATTEMPT_MS = 60_000  # a long list takes many round trips, and each attempt starts with the first


@dataclass(frozen=True)
class Holder:
    """The holder of a lock, or the leader of an election."""

    name: str
    value: str  # as given to acquire() or campaign()
    token: int
    revision: int  # of the grant
    waiting: int  # sessions in the queue
    session: str
    label: str
    owner: str
    host: str
    pid: int


@dataclass(frozen=True)
class SessionInfo:
    """A session of any client."""

    id: str
    label: str
    owner: str
    host: str
    pid: int
    ttl: float
    held: int  # number of locks
    waiting: int  # number of queued requests


class Read(Operation, Generic[Row]):
    """A blocking call of the C library that returns a list. The caller posts send(), and finally sets `abandoned`."""

    attempt_ms = _LIST_ATTEMPT_MS

    def __init__(self, engine: Engine, doing: str, misuse: str, timeout: float | None) -> None:
        super().__init__(engine, doing, misuse)
        self._timeout_ms = to_ms(timeout, "timeout")
        self.abandoned = False
        self.rows: list[Row] = []

    def fetch(self, timeout_ms: int) -> int:
        """Set `rows` and return the status. This runs on a thread of its own."""
        raise NotImplementedError

    def send(self) -> None:
        self.engine.offload_in_attempts(
            self.fetch, self._timeout_ms, lambda: self.abandoned, self.answer, self.attempt_ms
        )

    def answer(self, status: int) -> None:
        if status in (0, NotFound.number):
            self.finish(0)
        else:
            self.finish(status, self.engine.last_error())


class HolderRead(Read[Holder]):
    attempt_ms = ATTEMPT_MS

    def __init__(self, engine: Engine, name: str, timeout: float | None) -> None:
        super().__init__(engine, about(f"reading the holder of {name!r}", name), NAME_RULE, timeout)
        self._name = to_bytes(name, "a name")

    def fetch(self, timeout_ms: int) -> int:
        status, self.rows = _fetch_locks(library.lockd_show, self.engine, self._name, timeout_ms)
        return status


class LocksRead(Read[Holder]):
    def __init__(self, engine: Engine, prefix: str, timeout: float | None) -> None:
        super().__init__(engine, f"listing the locks below {prefix!r}", "prefix is limited to 512 bytes", timeout)
        self._prefix = to_bytes(prefix, "prefix")

    def fetch(self, timeout_ms: int) -> int:
        status, self.rows = _fetch_locks(library.lockd_list, self.engine, self._prefix, timeout_ms)
        return status


class SessionsRead(Read[SessionInfo]):
    def __init__(self, engine: Engine, timeout: float | None) -> None:
        super().__init__(engine, "listing the sessions", "", timeout)

    def fetch(self, timeout_ms: int) -> int:
        found = ctypes.POINTER(SessionList)()
        status: int = library.lockd_sessions(self.engine.handle, None, timeout_ms, found)
        if status == 0:
            self.rows = [_to_session(session) for session in found.contents.sessions[: found.contents.n]]
            library.lockd_session_list_free(found)
        return status


def _fetch_locks(
    function: Callable[..., int], engine: Engine, name: bytes | None, timeout_ms: int
) -> tuple[int, list[Holder]]:
    found = ctypes.POINTER(LockList)()
    status = function(engine.handle, name, None, timeout_ms, found)
    if status != 0:
        return status, []
    holders = [_to_holder(lock) for lock in found.contents.locks[: found.contents.n]]
    library.lockd_lock_list_free(found)
    return status, holders


def _to_session(session: SessionRecord) -> SessionInfo:
    return SessionInfo(
        id=session.id.decode(),
        label=session.label.decode(),
        owner=session.owner.decode(),
        host=session.host.decode(),
        pid=session.pid,
        ttl=session.ttl_ms / 1000,
        held=session.held,
        waiting=session.waiting,
    )


def _to_holder(lock: LockInfo) -> Holder:
    session = lock.holder
    return Holder(
        name=lock.name.decode(),
        value=lock.value.decode(),
        token=lock.token,
        revision=lock.granted_revision,
        waiting=lock.waiting,
        session=session.id.decode(),
        label=session.label.decode(),
        owner=session.owner.decode(),
        host=session.host.decode(),
        pid=session.pid,
    )
