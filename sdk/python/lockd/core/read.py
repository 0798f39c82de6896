# SPDX-License-Identifier: Apache-2.0
"""Reading the holder of a lock."""

from __future__ import annotations

import ctypes
from dataclasses import dataclass

from lockd.core.engine import Engine, Operation
from lockd.errors import NotFound
from lockd.library import NAME_RULE, LockInfo, LockList, library, to_bytes, to_ms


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


class HolderRead(Operation):
    def __init__(self, engine: Engine, name: str, timeout: float | None) -> None:
        super().__init__(engine, f"reading the holder of {name!r}", NAME_RULE)
        self._name, self._timeout_ms = to_bytes(name, "a name"), to_ms(timeout, "timeout")
        self._found = ctypes.POINTER(LockList)()
        self.abandoned = False
        self.holder: Holder | None = None

    def send(self) -> None:
        self.engine.offload_in_attempts(
            lambda timeout_ms: library.lockd_show(self.engine.handle, self._name, None, timeout_ms, self._found),
            self._timeout_ms,
            lambda: self.abandoned,
            self.answer,
        )

    def answer(self, status: int) -> None:
        if status == 0:
            self.holder = _to_holder(self._found.contents.locks[0])
            library.lockd_lock_list_free(self._found)
        if status in (0, NotFound.number):
            self.finish(0)
        else:
            self.finish(status, self.engine.last_error())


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
