# SPDX-License-Identifier: Apache-2.0
"""Finds out whether a request waits because the holders of a semaphore use another size."""

from __future__ import annotations

import ctypes
import time

from lockd.core.engine import Engine, Operation, Semaphore
from lockd.core.read import Read
from lockd.errors import Deadline, Held, WaitExpired
from lockd.library import Views, library

SECONDS = 0.25  # by which a check can delay an error

# A read lists the holders and waiters, so one for each waiter would have quadratic cost.
_REUSE_SECONDS = 1.0
_CHECKS_MAX = 16


class SizeCheck(Read[str]):
    """Its row, if any, names both sizes."""

    def __init__(self, engine: Engine, semaphore: Semaphore) -> None:
        super().__init__(engine, "reading the size of a semaphore", "", SECONDS)
        self._names, self._size = semaphore
        self.is_logged = False  # by one of the waiters that share this check
        self.reusable_until = time.monotonic() + _REUSE_SECONDS

    def fetch(self, timeout_ms: int) -> int:
        deadline = time.monotonic() + timeout_ms / 1000
        for name in self._names:
            found, left_ms = ctypes.POINTER(Views)(), int((deadline - time.monotonic()) * 1000)
            if left_ms <= 0 or library.lockd_look(self.engine.handle, name.encode(), None, left_ms, found) != 0:
                continue
            for view in (pointer.contents for pointer in found.contents.views[: found.contents.n]):
                if not view.shared and view.of not in (0, self._size):
                    self.rows = [f"the semaphore {name!r} has size {view.of}, not {self._size}, until all permits are "
                                 "released; all clients must use the same size"]
            library.lockd_views_free(found)
        return 0

    def amend(self, error: BaseException) -> None:
        if self.rows:
            error.args = (f"{error} ({self.rows[0]})",)


def start(acquire: Operation) -> SizeCheck | None:
    """Return a new or recent check, or None if there are too many or the request is not for a semaphore."""
    engine, semaphore = acquire.engine, acquire.semaphore
    if semaphore is None:
        return None
    checks = {key: check for key, check in engine.size_checks.items() if time.monotonic() < check.reusable_until}
    if semaphore not in checks and len(checks) < _CHECKS_MAX:
        checks[semaphore] = SizeCheck(engine, semaphore)
        engine.post(checks[semaphore].send)
        engine.size_checks = checks  # replaced as a whole, because other threads read it
    return checks.get(semaphore)


def start_after(acquire: Operation, error: BaseException) -> SizeCheck | None:
    return start(acquire) if isinstance(error, (Held, WaitExpired, Deadline)) else None


def explain(acquire: Operation, error: BaseException) -> None:
    """Add both sizes to the error of an acquire if they differ."""
    if check := start_after(acquire, error):
        check.wait_for(check.is_done, SECONDS)
        check.amend(error)
