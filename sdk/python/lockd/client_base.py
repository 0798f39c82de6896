# SPDX-License-Identifier: Apache-2.0
"""Gives a client a back end of its own in each process that uses it."""

from __future__ import annotations

from typing import Any

from lockd.backend import Backend
from lockd.core.engine import Engine
from lockd.core.green_threads import NativeRLock
from lockd.core.process import Process, current_process
from lockd.errors import Closed


class ClientBase:
    """Guards, sessions, leases and streams refer to the engine that made them, so inherited ones stay invalid."""

    def _start(self, backend: Backend) -> None:
        self._first_backend, self._is_closed = backend, False
        # Inherited entries are never freed, because their finalizers could act on the parent's connections.
        self._backends = {current_process(): backend}
        self._mutexes: dict[Process, Any] = {}  # a fork can copy a mutex while it is locked
        backend.engine.start()
        backend.engine.close_when_dropped(self)

    @property
    def _backend(self) -> Backend:
        return self._backends.get(current_process()) or self._reconnect()

    @property
    def _engine(self) -> Engine:
        return self._backend.engine

    def _begin_close(self) -> list[Engine]:
        """Prevent reconnection, and return the engines of this process."""
        self._is_closed = True
        backend = self._backends.get(current_process())
        return list(backend.engine.with_successors()) if backend else []

    def _reconnect(self) -> Backend:
        """Other threads wait for the first. A signal handler cannot, so it opens a back end too, and one is closed."""
        process = current_process()
        with self._mutexes.setdefault(process, NativeRLock()):
            if process not in self._backends:
                if self._is_closed:
                    raise Closed("reconnecting after a fork")
                backend = self._first_backend.reopen()
                backend.engine.start()
                backend.engine.close_when_dropped(self)
                if self._backends.setdefault(process, backend) is not backend or self._is_closed:
                    backend.engine.post_from_finalizer(backend.engine.close)  # needs no event loop
        return self._backends[process]
