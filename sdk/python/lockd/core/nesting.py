# SPDX-License-Identifier: Apache-2.0
"""Warns once for each client if a thread or task waits for a lock that it already shares.

Such a request succeeds until another one queues between the two, so tests rarely reveal it.
"""

from __future__ import annotations

import weakref
from collections.abc import Sequence
from contextvars import ContextVar
from typing import TYPE_CHECKING

from lockd.core import log

if TYPE_CHECKING:
    from lockd.core.claim_with_options import HoldClaim
    from lockd.core.engine import Engine
    from lockd.web.lock import WebLock

_DEPTH_MAX = 32  # limits the cost for a caller that holds thousands of locks
_MESSAGE = ("the caller already holds %r, so this nested request can deadlock as soon as another request waits; pass "
            "the lock to the inner code instead")

_claims: ContextVar[Sequence[weakref.ref[HoldClaim | WebLock]]] = ContextVar("lockd.shared_claims", default=())


def _held_claims() -> list[HoldClaim | WebLock]:
    return [claim for reference in _claims.get() if (claim := reference()) and not claim.released]


def remember(claim: HoldClaim | WebLock) -> None:
    """Record a grant. The tasks that the caller starts from now on inherit it."""
    _claims.set([weakref.ref(held) for held in (*_held_claims()[-_DEPTH_MAX:], claim)])


def check(engine: Engine, names: tuple[str, ...], wait: float | None) -> None:
    if not _claims.get() or wait == 0 or engine.nesting_warning.locked():
        return
    for claim in _held_claims():
        if claim.engine is engine and (common := set(names).intersection(claim.names)) and claim.is_in_use():
            if engine.nesting_warning.acquire(blocking=False):
                log.warn(_MESSAGE, min(common), stack_info=True)
            return
