# SPDX-License-Identifier: Apache-2.0
"""Streams of lock events."""

from __future__ import annotations

import ctypes
import enum
from dataclasses import dataclass, field
from functools import partial
from typing import TYPE_CHECKING

from lockd.core.callbacks import callback
from lockd.core.engine import Engine
from lockd.core.subscription import Subscription, on_refused
from lockd.library import (
    NewsFunction,
    NewsRecord,
    StartFunction,
    WatchOptions,
    atomic,
    library,
    to_bytes,
    to_ms,
)
from lockd.stream import Stream

if TYPE_CHECKING:
    from lockd.client import Client

_RULE = "prefix must be at most 512 bytes without control characters; resume must come from an earlier event"
_RESUME_UNKNOWN = "0-0"  # LOCKD_RESUME_UNKNOWN


class NewsKind(enum.IntEnum):
    GAP = 2  # events were missed
    GRANTED = 10
    RELEASED = 11  # the holder released the lock or closed its session
    LOST = 12  # the holder's session expired
    BROKEN = 13  # an operator revoked the lock
    RECALLED = 14  # the holder was asked to release the lock
    RESTING = 15  # a cooldown started
    WOKEN = 16  # the cooldown ended


@dataclass(frozen=True)
class News:
    """A lock event."""

    kind: int  # a NewsKind, or a plain integer for a kind added by a later version
    name: str
    value: str
    token: int
    session: str  # the session concerned; empty if there is none
    owner: str
    host: str
    pid: int
    resume: str  # pass to Client.watch() to resume after this event
    label: str = ""  # of the session
    cause: str = ""  # of a recall or an end, such as "revoked" or "max-hold"; see history in lockctl(1)
    revoked: bool = False  # the recall or the end was a revocation
    time: float = field(default=0, compare=False)  # an estimate on the scale of time.time(); 0 for a gap
    age_is_minimum: bool = False  # the event may be earlier than `time`, because the node applied it late


def _kind(number: int) -> int:
    try:
        return NewsKind(number)
    except ValueError:
        return number


def _to_news(news: NewsRecord) -> News:
    return News(
        kind=_kind(news.kind),
        name=news.name.decode(),
        value=news.value.decode(),
        token=news.token,
        session=news.session.decode(),
        owner=news.owner.decode(),
        host=news.host.decode(),
        pid=news.pid,
        resume=news.resume.decode(),
        label=news.label.decode(),
        cause=news.cause.decode(),
        revoked=bool(news.revoked),
        time=news.time_ms / 1000,
        age_is_minimum=bool(news.age_is_minimum),
    )


_on_news = callback(NewsFunction, lambda stream, record: partial(stream.received, _to_news(record[0])))
_on_start = callback(StartFunction, lambda stream, resume: partial(stream.started, resume.decode()))


class PrefixSubscription(Subscription[News]):
    def __init__(self, engine: Engine, prefix: str, resume: str | None, timeout: float | None) -> None:
        super().__init__(engine, f"watching {prefix!r}", _RULE, library.lockd_watch_stop)
        # If the watch starts later than start_timeout, the library reports a gap.
        late_ms = 0 if timeout is None else max(1, to_ms(timeout, "timeout"))
        self.start_timeout = late_ms / 1000 if late_ms else None
        self._options = WatchOptions(
            size=ctypes.sizeof(WatchOptions),
            prefix=to_bytes(prefix, "prefix"),
            resume=to_bytes(resume, "resume"),
            late_ms=late_ms,
            on_news=_on_news,
            on_start=_on_start,
            user=self.number,
            on_refused=on_refused,
        )
        self.resume = resume or _RESUME_UNKNOWN
        self._started = self._has_cursor = bool(resume)

    def is_started(self) -> bool:
        return self._started or self.has_ended()

    def pop(self) -> News | None:
        news = super().pop()
        if news:
            self.resume = news.resume
        return news

    def send(self) -> int:
        status: int = atomic.lockd_watch_with(self.engine.handle, self._options, self.handle)
        return status

    def received(self, event: News) -> None:
        self._has_cursor = True  # keep the earlier cursor: the start cursor would skip this event
        super().received(event)

    def started(self, resume: str) -> None:
        if not self._has_cursor:
            self.resume = resume
        self._started = True
        self.notify()


class Watch(Stream[News]):
    """Delivers each lock event once, in order for each lock. Created by Client.watch()."""

    _subscription: PrefixSubscription

    def __init__(self, client: Client, prefix: str, resume: str | None, timeout: float | None = 2.0) -> None:
        super().__init__(client, PrefixSubscription(client._engine, prefix, resume, timeout))

    @property
    def resume(self) -> str:
        """The cursor with which Client.watch() continues after the events read so far, even if there were none."""
        return self._subscription.resume

    def _await_start(self) -> None:
        self._subscription.wait_for(self._subscription.is_started, self._subscription.start_timeout)
        self._subscription.raise_if_refused()
