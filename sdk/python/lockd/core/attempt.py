# SPDX-License-Identifier: Apache-2.0
"""The interface between the guards of Client.lock() and Client.lead(), and the back end that holds their lock."""

from __future__ import annotations

import enum
from collections.abc import Callable, Iterator
from functools import partial
from typing import NamedTuple, Protocol

from lockd.core import log
from lockd.core.callbacks import Job
from lockd.core.claim_with_options import NAMES_RULE
from lockd.core.engine import GRACE, Engine, Notifier, Operation
from lockd.core.lock_options import LockOptions
from lockd.errors import Misuse
from lockd.library import NAME_RULE


class StopReason(enum.Enum):
    """Why the code under a Guard should stop."""

    RECALLED = "recalled"  # the holder is asked to release the lock, which is still valid
    REVOKED = "revoked"  # an operator has taken the lock away
    LOST = "lost"  # the lease has ended, or less than the safety margin of it remains
    CANCELLED = "cancelled"  # the program has cancelled the call; the lock is still valid
    RELEASED = "released"  # the code has returned, and there was no other reason before


LOSS_TEXTS = {
    StopReason.REVOKED: "the lock was revoked before the code returned",
    StopReason.LOST: "the lease ended before the code returned",
}


class Wait(NamedTuple):
    """Asks the caller to wait until `ready()` is true or `seconds` have passed."""

    notifier: Notifier
    ready: Callable[[], object]
    seconds: float


class Request(Protocol):
    """The caller performs the waits of steps(), and then owns `attempt`. After any exception, it posts abandon()."""

    @property
    def attempt(self) -> Attempt:
        ...

    def steps(self, *, may_block: bool = False) -> Iterator[Wait]:
        ...

    def abandon(self) -> None:
        ...


class Attempt(Operation):
    """As an Operation, this is one attempt to acquire the lock. Its waiters are also notified of recalls and losses.

    After the grant, any thread may call the methods, except for leave().
    """

    def __init__(self, engine: Engine, options: LockOptions) -> None:
        super().__init__(engine, options.subject.after("acquiring"), NAMES_RULE if options.names[1:] else NAME_RULE)
        self.options = options
        self.tokens: dict[str, int] = {}
        self.needs_cooldown = options.period_ms > 0
        self.left = Operation(self.engine, options.subject.after("releasing"))
        """Finishes when the lock is released or the request is withdrawn, or when a release need not wait."""
        self._signals: dict[str, StopReason] = {}  # "stop" and "ending"; setdefault() keeps the first of any thread

    def stop_reason(self) -> StopReason | None:
        self._update_signals()
        return self._signals.get("stop")

    def is_ending(self) -> bool:
        self._update_signals()
        return "ending" in self._signals

    def cancel(self) -> None:
        if self.stop_reason() is None:
            self._signals.setdefault("stop", StopReason.CANCELLED)
            self.notify()

    def was_deposed(self) -> bool:
        """Whether the cluster or the lease, and not the program, asked the code to stop."""
        return self.stop_reason() in (StopReason.RECALLED, StopReason.REVOKED, StopReason.LOST)

    def _signal_ending(self, reason: StopReason) -> None:
        self._signals.setdefault("stop", reason)
        self._signals.setdefault("ending", reason)

    def check_cooldown(self) -> None:
        """Called after the wait for `left`. An exception would suggest that the job has not run."""
        if self.needs_cooldown and self.is_release_unconfirmed():
            log.warn("the cluster has not confirmed the cooldown of %s, so another host may run the job again",
                     self.options.subject)

    # ---- For the back end to override ----

    def remaining(self) -> float:
        raise NotImplementedError

    def until_margin(self) -> float:
        raise NotImplementedError

    def _update_signals(self) -> None:
        """Add the signals that follow from the clock and the state of the lease."""

    def new_value_change(self, value: str) -> tuple[Operation, Job]:
        """Return the operation and the job that starts it."""
        raise NotImplementedError

    def leave(self) -> None:
        """The job that releases the lock, because the code has returned."""
        raise NotImplementedError

    def prepare_leave(self) -> Callable[[], object]:
        """Return the C callable that starts the release when the code returns."""
        return partial(self.engine.jobs.put, self.leave)

    def collect_release(self) -> None:
        """Called after the callable of prepare_leave()."""

    def release_timeout(self, error: BaseException | None) -> float:
        """Return how long to wait for `left` after a block that has ended with this error."""
        return GRACE

    def is_released(self) -> bool:
        """Whether the release has begun."""
        raise NotImplementedError

    def is_release_unconfirmed(self) -> bool:
        """This is false for a lost lock."""
        return False

    def check_kept(self) -> None:
        """Raise LockLost unless the lock was safe until the code returned. Called after the wait for `left`."""
        raise NotImplementedError

    def log_lost_leadership(self) -> None:
        """An election campaigns again instead of raising LockLost."""


class GuardBase:
    """The attributes of lockd.Guard and lockd.aio.Guard."""

    _attempt: Attempt

    @property
    def name(self) -> str:
        """The name of the lock, or the first of the names that were passed."""
        return self._attempt.options.names[0]

    @property
    def token(self) -> int:
        """The fencing token of `name`, which increases with each grant. The protected resource should reject older
        tokens. Overlapping shared holders have the same token; permits are not fenced."""
        return self._attempt.tokens[self.name]

    @property
    def tokens(self) -> dict[str, int]:
        """The fencing tokens by name."""
        return dict(self._attempt.tokens)

    @property
    def remaining(self) -> float:
        """Seconds for which the lock may still be used if no renewal succeeds. It is 0 once the lock is lost."""
        return self._attempt.remaining()

    @property
    def valid(self) -> bool:
        """Whether the lock is still held. This reads the clock, so it is correct even after the process was paused."""
        return self._attempt.remaining() > 0

    def decline_cooldown(self) -> None:
        """Release the lock without the cooldown of `once_per` when the block ends, so that the job can be retried."""
        if self._attempt.is_released():
            raise Misuse(self._attempt.options.subject.after("declining the cooldown of"),
                         text="the block has ended; call decline_cooldown() inside it, or run `lockctl wake`")
        self._attempt.needs_cooldown = False

    def __repr__(self) -> str:
        return f"<{type(self).__name__} {self.name!r} token={self.token}>"
