# SPDX-License-Identifier: Apache-2.0
"""Streams of an election's leader changes."""

from __future__ import annotations

import ctypes
import enum
from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING

from lockd.core.callbacks import callback
from lockd.core.engine import Engine
from lockd.core.subscription import Subscription, on_refused
from lockd.errors import about
from lockd.library import NAME_RULE, EventFunction, EventRecord, Observer, atomic, library, to_bytes
from lockd.stream import Stream

if TYPE_CHECKING:
    from lockd.client import Client


class EventKind(enum.IntEnum):
    LEADER = 0  # reports the current or new leader or, if the token is unchanged, its new value
    VACANT = 1  # the election has no leader
    GAP = 2  # changes up to `revision` were missed; the next event reports the current state


@dataclass(frozen=True)
class Event:
    """A change of an election's leader or of its value."""

    kind: EventKind
    revision: int  # pass as `after` to Client.observe() to resume
    token: int
    value: str
    owner: str
    host: str
    pid: int


def _to_event(event: EventRecord) -> Event:
    return Event(
        kind=EventKind(event.kind),
        revision=event.revision,
        token=event.token,
        value=event.value.decode(),
        owner=event.owner.decode(),
        host=event.host.decode(),
        pid=event.pid,
    )


_on_event = callback(EventFunction, lambda stream, record: partial(stream.received, _to_event(record[0])))


def check_arguments(election: str, after: int) -> bytes | None:
    """Return the encoded name."""
    encoded = to_bytes(election, "the name of an election")
    if not 0 <= after < 2**64:
        raise ValueError(f"after must be the revision of an event, not {after!r}")
    return encoded


class ElectionSubscription(Subscription[Event]):
    def __init__(self, engine: Engine, election: str, after: int) -> None:
        super().__init__(engine, about(f"observing {election!r}", election), NAME_RULE, library.lockd_observe_stop)
        encoded = check_arguments(election, after)
        self._options = Observer(ctypes.sizeof(Observer), encoded, after, _on_event, on_refused, self.number)

    def send(self) -> int:
        status: int = atomic.lockd_observe_with(self.engine.handle, self._options, self.handle)
        return status


class Observation(Stream[Event]):
    """Delivers each leader change once, in order. Created by Client.observe()."""

    def __init__(self, client: Client, election: str, after: int) -> None:
        super().__init__(client, client._backend.new_observation(election, after))
