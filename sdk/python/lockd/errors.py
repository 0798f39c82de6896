# SPDX-License-Identifier: Apache-2.0
"""One exception class for each error status of the C library. lockd(3) describes the statuses."""

from __future__ import annotations

import enum

from lockd.core.statuses import describe


class Outcome(enum.IntEnum):
    DONE = 0  # the request took effect exactly once
    NOT_DONE = 1  # the request had no effect and is safe to retry
    UNKNOWN = 2  # the request may have taken effect, or may do so later


class Phrase(str):
    """Words about a lock. An error takes its `lock_name` from the phrase that names its operation."""

    __slots__ = ("lock_name",)  # each held lock has several phrases
    lock_name: str | None

    def after(self, words: str) -> Phrase:
        return about(f"{words} {self}", self.lock_name)


def about(words: str, lock_name: str | None) -> Phrase:
    phrase = Phrase(words)
    phrase.lock_name = lock_name
    return phrase


class Error(Exception):
    """Base class of lockd errors. Raised directly for a status that has no subclass.

    Attributes:
        lock_name: The lock or election of the failed call, the first of several, or None if the call has none.
        unavailable: The cause is an outage or a limit, and not another holder.
    """

    number = 0  # the status code that this class represents
    lock_name: str | None = None
    unavailable = False

    def __init__(
        self,
        doing: str,
        status: int | None = None,
        reason: str = "",
        *,
        text: str = "",
        unavailable: bool | None = None,
    ) -> None:
        """`doing` names the operation. `text` replaces the description of the status, and `reason` follows it."""
        self.status = self.number if status is None else status
        self.lock_name = doing.lock_name if isinstance(doing, Phrase) else None
        self.unavailable = _shows_outage(self.status, reason) if unavailable is None else unavailable
        text = text or describe(self.status)[2]
        reason = reason.removeprefix(f"{text}: ")
        super().__init__(f"{doing}: {text}" + (f" ({reason})" if reason and reason != text else ""))

    @property
    def name(self) -> str:
        """The status name, such as "WAIT_EXPIRED"."""
        return describe(self.status)[0]

    @property
    def outcome(self) -> Outcome:
        """Whether the failed request took effect."""
        return Outcome(describe(self.status)[1])

    def __reduce__(self) -> tuple[object, ...]:
        fields = {"lock_name": self.lock_name, "unavailable": self.unavailable}
        return _restore, (type(self), self.status, self.args), fields


def _shows_outage(status: int, reason: str) -> bool:
    if status in (NotHolder.number, SessionExpired.number):  # the causes in lockd_session_last_error(3)
        return "no connection" in reason or "no quorum" in reason
    return _classes.get(status) in (Busy, Deadline, DiskFull, LeaderChanged, Limit, NotLeader, Unreachable)


def _restore(kind: type[Error], status: int, args: tuple[object, ...]) -> Error:
    error = kind.__new__(kind, *args)
    error.status = status
    return error


class Queued(Error):
    """The wait of a lease request with an ID has ended, and the request is still in the queue."""

    number = 1


class Held(Error):
    number = 2


class Skipped(Held):
    """Client.lock() with `once_per` did not run the block. `name` is HELD, or RESTING during the cooldown."""


class WaitExpired(Error):
    number = 3


class Cancelled(Error):
    number = 4


class NotHolder(Error):
    number = 5


class LockLost(NotHolder):
    """The lock of Client.lock() or Client.lead() ended before the code returned. Another holder may have run since."""


class NotFound(Error):
    number = 6


class SessionExpired(Error):
    number = 7


class Stale(Error):
    number = 8


class Mismatch(Error):
    number = 9


class Window(Error):
    number = 10


class Invalid(Error):
    number = 11


class Limit(Error):
    number = 12


class Busy(Error):
    number = 13


class NotLeader(Error):
    number = 14


class LeaderChanged(Error):
    number = 15


class Protocol(Error):
    number = 17


class WrongCluster(Error):
    number = 18


class DiskFull(Error):
    number = 19


class Unsettled(Error):
    number = 20


class NotReady(Error):
    number = 21


class Resting(Error):
    """The lock is in a cooldown or a lock-delay. Use the name InCooldown."""

    number = 22


InCooldown = Resting


class Deadlock(Error):
    number = 23


class Recalled(Error):
    number = 24


class TooOld(Error):
    number = 25


class Denied(Error):
    number = 26


class LockedOut(Error):
    number = 27


class Moved(Error):
    """Never raised: the library retries in the lock's new group."""

    number = 28


class Incomplete(Error):
    """An administrative change is recorded, but some Raft groups have not confirmed it."""

    number = 29


class Deadline(Error):
    number = 64


class WaitDeadline(Deadline, WaitExpired):
    """The `wait` of an acquire has passed, and the cluster has not answered."""


class Unreachable(Error):
    number = 65


class Closed(Error):
    number = 66


class NoMemory(Error):
    number = 67


class Forked(Error):
    number = 68


class Misuse(Error):
    number = 69


class Damaged(Error):
    number = 70


_classes = {kind.number: kind for kind in Error.__subclasses__()}


def error_of(status: int, doing: str, reason: str = "", *, text: str = "") -> Error:
    return _classes.get(status, Error)(doing, status, reason, text=text)


def skipped(doing: str, status: int) -> Skipped:
    cause = "it is in use" if status == Held.number else "it is in cooldown"
    return Skipped(doing, status, text=f"the job is skipped, because {cause}")


def check(status: int, doing: str, reason: str = "", *, misuse: str = "") -> None:
    """Raise unless `status` is OK. `doing` names the operation; `misuse` replaces `reason` for the status MISUSE."""
    if status != 0:
        raise error_of(status, doing, misuse if status == Misuse.number else reason)
