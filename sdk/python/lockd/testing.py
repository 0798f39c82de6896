# SPDX-License-Identifier: Apache-2.0
"""Guards for unit tests. They need no cluster and protect nothing.

Pass one to the function under test, or let a mock of Client.lock() return it.
"""

from __future__ import annotations

import math
import re
from collections.abc import Sequence
from functools import partial
from types import TracebackType

from lockd import aio_guard, guard
from lockd.core.attempt import LOSS_TEXTS, Attempt, StopReason
from lockd.core.callbacks import Job
from lockd.core.decorator_refusal import NoDecorator
from lockd.core.engine import Engine, Operation
from lockd.core.lock_options import LockOptions, to_names
from lockd.errors import LockLost, Misuse, NotHolder
from lockd.library import to_bytes

__all__ = ["AsyncFakeGuard", "FakeGuard"]


class _InlineEngine(Engine):
    def open_handle(self) -> None:
        pass

    def post(self, job: Job) -> None:
        job()


class _FakeAttempt(Attempt):
    def __init__(self, name: str | Sequence[str], token: int, remaining: float) -> None:
        super().__init__(_InlineEngine(None, None, None), LockOptions(to_names(name), None, None, None, None, 0, 0))
        self.tokens = dict.fromkeys(self.options.names, token)
        self.needs_cooldown, self.value, self._remaining = True, "", remaining

    def signal(self, reason: StopReason) -> None:
        if reason in (StopReason.RECALLED, StopReason.CANCELLED):
            self._signals.setdefault("stop", reason)
        else:
            self._signal_ending(reason)
        self.notify()

    def remaining(self) -> float:
        return 0.0 if self.is_ending() else self._remaining

    def until_margin(self) -> float:
        return math.inf

    def new_value_change(self, value: str) -> tuple[Operation, Job]:
        change = Operation(self.engine, self.options.subject.after("changing the value of"))
        if len(to_bytes(value, "value") or b"") > 4096 or re.search(r"[\0-\x1f\x7f-\x9f]", value or ""):
            raise Misuse(change.doing, text="a value must be at most 4096 bytes without control characters")
        if not self.is_ending():
            self.value = value
        return change, partial(change.finish, NotHolder.number if self.is_ending() else 0)

    def leave(self) -> None:
        self.signal(StopReason.RELEASED)
        self.left.finish(0)

    def prepare_leave(self) -> Job:
        return self.leave

    def is_released(self) -> bool:
        return self.left.is_done()

    def check_kept(self) -> None:
        if text := LOSS_TEXTS.get(self._signals["ending"]):
            raise LockLost(self.options.subject.after("holding"), text=text)


class _Controls:
    _fake: _FakeAttempt

    def signal(self, reason: StopReason) -> None:
        """Ask the code to stop. LOST and REVOKED also make the guard invalid, and its block raise LockLost."""
        self._fake.signal(StopReason(reason))

    @property
    def value(self) -> str:
        """The argument of the last successful set_value(), or an empty string."""
        return self._fake.value

    @property
    def cooldown_declined(self) -> bool:
        """Whether the code has called decline_cooldown()."""
        return not self._fake.needs_cooldown

    @property
    def released(self) -> bool:
        """Whether the guard's block has ended."""
        return self._fake.is_released()


class FakeGuard(_Controls, guard.Guard):
    """A lockd.Guard that is valid, with a constant `remaining`, until it is signalled or its `with` block ends."""

    def __init__(self, name: str | Sequence[str] = "test", token: int = 1, *, remaining: float = 10.0) -> None:
        self._fake = _FakeAttempt(name, token, remaining)
        super().__init__(None, self._fake, guard.Cancellation())


class AsyncFakeGuard(_Controls, aio_guard.Guard, NoDecorator):
    """The same for lockd.aio.Guard. Call signal() on the event loop; it cancels the task in the `async with` block."""

    def __init__(self, name: str | Sequence[str] = "test", token: int = 1, *, remaining: float = 10.0) -> None:
        self._attempt = self._fake = _FakeAttempt(name, token, remaining)
        self._task = None

    def _is_cancelled_by_others(self) -> bool:
        return self._task is not None and super()._is_cancelled_by_others()

    async def __aenter__(self) -> AsyncFakeGuard:
        if self._task is not None:
            raise Misuse("entering a lock's block", text="it was entered before; create a guard for each block")
        super().__init__(None, self._fake)
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        await self._exit(error)
